/** Finds the `status.id` of an earlier response in the record of an account Secret. */
import type { Secret } from '../../k8s/objects.ts'
import { passwordId } from './origin.ts'
import { readRecord } from './record.ts'
import { readReplacedIds } from './replaced-ids.ts'

export const isPasswordId = (text: string): boolean => /^[0-9a-f]{16}$/.test(text)

export const PASSWORD_ID_RULE = 'must be the status.id of a response, which has 16 hexadecimal digits'

/**
 * What the record shows about a password id.
 *
 * - `newest`: no later operation is recorded.
 * - `replaced`: a later mint or revocation is recorded.
 * - `unknown`: nothing shows that the password was replaced. The id may be too old, or belong to another account.
 */
type IdState = 'newest' | 'replaced' | 'unknown'

/**
 * Returns the state of a password id, based only on the record. A value that was changed from outside does not prove
 * that the engine has lost the password.
 */
export function findPasswordId(secret: Secret | undefined, id: string): IdState {
  const record = readRecord(secret?.metadata.annotations)
  if (!secret || !record) return 'unknown'
  const { history } = record
  const index = history.findIndex(
    (_, at) => passwordId(secret, { ...record, history: history.slice(at) }) === id,
  )
  if (index === 0) return 'newest'
  const operation = history[0]?.operation
  if (operation !== 'Mint' && operation !== 'Revoke') return 'unknown'
  return index > 0 || readReplacedIds(history).includes(id) ? 'replaced' : 'unknown'
}

export const recordsId = (secret: Secret | undefined, id: string): boolean =>
  findPasswordId(secret, id) !== 'unknown'
