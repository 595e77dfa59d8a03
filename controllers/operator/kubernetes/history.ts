/** Finds the position of a password or a revocation in the history of an account Secret, which is newest first. */
import type { HistoryEntry } from '../../../src/credentials/secret/record.ts'
import { shortDigest } from '../../../src/credentials/secret/value-location.ts'
import type { Moment, Revocation } from '../../databases/desired-user.ts'

type History = readonly HistoryEntry[]

/** Identifies a revocation by the id of the value that it wrote, or by its time if the entry does not record that value. */
export const revokeId = ({ wrote, at }: HistoryEntry): string => wrote?.id ?? shortDigest('revoke', at)

/**
 * Whether the entry is a revocation that a restore must not undo. A Login's retirement does not count, so that a restore
 * across a routine rotation keeps the application working.
 */
const isFinal = ({ operation, isRetirement }: HistoryEntry): boolean =>
  operation === 'Revoke' && !isRetirement

const listRevocationIds = (history: History): readonly string[] => history.filter(isFinal).map(revokeId)

export const latestOf = (history: History): string =>
  history
    .map(({ at }) => at)
    .sort()
    .at(-1) ?? ''

/**
 * Finds when a password was minted, and which revocations precede it. A verifier that the history does not list was written
 * by something else, and counts as following the newest entry.
 */
export function findMint(credential: string, history: History, passwordId: string): Moment {
  const index = history.findIndex(({ wrote }) => wrote?.id === passwordId)
  const upToMint = history.slice(Math.max(index, 0))
  return { credential, at: upToMint[0]?.at ?? '', follows: listRevocationIds(upToMint) }
}

/**
 * Finds the newest final revocation. Its date is the latest among its own entry and all older ones, because a clock that was
 * ahead may have given an earlier password a later time.
 */
export function findRevocation(credential: string, history: History): Revocation | undefined {
  const [id, ...follows] = listRevocationIds(history)
  if (id === undefined) return undefined
  return { credential, id, at: latestOf(history.slice(history.findIndex(isFinal))), follows }
}

/**
 * Builds a revocation that has no entry in the history, such as the removal of an account. The operator dates it when it
 * applies it, but no earlier than `writtenAt`.
 */
export const undatedRevocation = (
  id: string,
  {
    credential,
    writtenAt = '',
  }: { readonly credential?: string; readonly writtenAt?: string | undefined } = {},
): Revocation => ({ credential, id, at: writtenAt, follows: [], isUndated: true })
