/** A pod can use the Login's Secret without getting the password, for example by mounting only the CA certificate. */
import { fullName } from '../../../k8s/crds/login.ts'
import { findKeysWith } from '../obstacles/setup.ts'
import type { ObservedState } from '../plan/step.ts'
import type { Delivery } from '../secret/secret.ts'

export function findPasswordKeys({ login, accounts }: ObservedState, last: Delivery): ReadonlySet<string> {
  // Without a current Secret, the last delivery comes from the status, which has no address.
  const address = last.address ?? accounts.get(fullName(last))?.address
  return findKeysWith('password', { spec: login.spec, accounts: [{ address }] })
}
