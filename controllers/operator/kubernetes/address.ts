/**
 * Detects and writes a *move*: replacing the address in an account or team Secret, or a CA there that the operator uses too.
 * The callers in `../reconcile/` publish a move only after they have tried the server. Without a move, they write at once.
 */

import { parseServerAddress } from '../../../src/core/server-address.ts'
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { ADDRESS } from '../../../src/credentials/secret/address.ts'
import { TUNNEL_ADDRESS } from '../../../src/credentials/secret/tunnel.ts'
import { CallError } from '../../k8s/call-error.ts'
import {
  type AccountSecret,
  type Declaration,
  FOR_CLIENTS,
  fitsAnnotations,
  fitsDeclaration,
  summarizeSecret,
  withDeclaration,
} from './account-secret.ts'
import type { OperatorCluster } from './cluster.ts'

/** The current Secret of an account or a team, and what the AccountSet declares for it. */
export interface Declared {
  readonly secret: AccountSecret | undefined
  readonly declaration: Declaration
}

export const addressIn = (holder: Pick<Declaration, 'annotations'> | undefined) =>
  parseServerAddress(holder?.annotations[ADDRESS])

/** Whether the Secret has an address, and the declaration would send its clients somewhere else. */
export function changesAddress({ secret, declaration }: Declared): boolean {
  if (secret === undefined) return false
  // The declaration has no address while the admin Secret is unusable. Any TLS or tunnel change then counts, because it may
  // be meant for a new address.
  const keys = ADDRESS in declaration.annotations ? ([ADDRESS, TUNNEL_ADDRESS] as const) : FOR_CLIENTS
  return !fitsAnnotations(secret, declaration, keys) && addressIn(secret) !== undefined
}

/** Whether the Secret has a CA, and the declaration would replace it with one that the operator's connection can test. */
function replacesSharedCa({ secret, declaration }: Declared): boolean {
  if (secret === undefined) return false
  const published = (declaration.sharedCas ?? []).filter((key) => secret.annotations[key] !== undefined)
  return !fitsAnnotations(secret, declaration, published)
}

/** Whether the settings for clients must wait until the operator has tried them. */
export const isMoving = (declared: Declared): boolean =>
  changesAddress(declared) || replacesSharedCa(declared)

/** The part of the declaration that can be written at once. During a move, that excludes all of `FOR_CLIENTS`. */
export function withoutMove(declared: Declared): Declaration {
  const { declaration } = declared
  if (!isMoving(declared)) return declaration
  const annotations = { ...declaration.annotations }
  for (const key of FOR_CLIENTS) delete annotations[key]
  return { ...declaration, annotations }
}

/** Whether the Secret exists, and fits its declaration apart from the settings that a move holds back. */
export const fitsExceptForMove = (declared: Declared): boolean =>
  declared.secret !== undefined && fitsDeclaration(declared.secret, withoutMove(declared))

/**
 * Writes the whole declaration, including the new address and CA. Throws a `CallError` if the Secret has changed since it
 * was summarized, because it may then have a password that the new server lacks.
 */
export async function publishAddress(
  cluster: OperatorCluster,
  { namespace, credential, version }: AccountSecret,
  declaration: Declaration,
): Promise<AccountSecret> {
  const name = `${credential}${SECRET_SUFFIX}`
  const stored = await cluster.getSecret({ namespace, name })
  if (stored?.metadata.resourceVersion !== version)
    throw new CallError(`Secret "${name}" has just changed`, 409)
  return summarizeSecret(await cluster.writeSecret(withDeclaration(stored, declaration)))
}
