/**
 * Warns about users that were removed from a release. Many operators only stop managing a removed user, so its password
 * keeps working.
 */
import { shortList } from '../../core/lists.ts'
import { type CredentialName, toCredentialName } from '../../credentials/naming.ts'
import type { KubeEvent } from '../../k8s/objects.ts'
import { regardingApplication } from '../accounts/regarding.ts'
import type { ServedRelease } from './served.ts'

/** How many further Credentials an Event lists. */
const NAMED = 5

export const removalWarning = (name: CredentialName): string => describe(toCredentialName(name))

const describe = (credential: string): string =>
  `the password of a removed user may still work: run "kubectl revoke ${credential}"; if the engine no longer manages the user, add it back, revoke, then remove it`

/**
 * The warning as an Event, because the Cozystack API does not pass admission warnings on. It regards the application,
 * which is the object that tenants can read. Admission and a later sync build the same Event, so it is stored once.
 */
export function removalEvent(
  { application, release }: ServedRelease,
  names: readonly CredentialName[],
): KubeEvent | undefined {
  const [first, ...others] = names.map(toCredentialName).toSorted()
  if (first === undefined) return undefined
  return {
    type: 'Warning',
    reason: 'UserRemoved',
    action: 'Sync',
    note: describe(first) + (others.length > 0 ? `; likewise: ${shortList(others, NAMED)}` : ''),
    isDeduplicated: true,
    regarding: regardingApplication(application, release),
  }
}
