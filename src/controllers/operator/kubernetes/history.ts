/** Finds the position of a password or a revocation in the history of an account Secret, which is newest first. */
import type { HistoryEntry } from '../../../credentials/secret/record.ts'
import { shortDigest } from '../../../credentials/secret/value-location.ts'
import type { Moment, Revocation } from '../../../databases/database.ts'

type History = readonly HistoryEntry[]

export const revokeId = ({ wrote, at }: HistoryEntry): string => wrote?.id ?? shortDigest('revoke', at)

/** A Login's retirement does not count, so that a restore across a routine rotation keeps the application working. */
const isFinal = ({ operation, isRetirement }: HistoryEntry): boolean =>
  operation === 'Revoke' && !isRetirement

const listRevocationIds = (history: History): readonly string[] => history.filter(isFinal).map(revokeId)

export const latestOf = (history: History): string =>
  history
    .map(({ at }) => at)
    .sort()
    .at(-1) ?? ''

/** A verifier that the history does not list was written from outside, after the newest entry. */
export function findMint(credential: string, history: History, passwordId: string): Moment {
  const index = history.findIndex(({ wrote }) => wrote?.id === passwordId)
  const upToMint = history.slice(Math.max(index, 0))
  return { credential, at: upToMint[0]?.at ?? '', follows: listRevocationIds(upToMint) }
}

/** The newest one. Its date is that of a password before it, if a clock that was ahead has made that later. */
export function findRevocation(credential: string, history: History): Revocation | undefined {
  const [id, ...follows] = listRevocationIds(history)
  if (id === undefined) return undefined
  return { credential, id, at: latestOf(history.slice(history.findIndex(isFinal))), follows }
}

export const undatedRevocation = (
  id: string,
  {
    credential,
    writtenAt = '',
  }: { readonly credential?: string; readonly writtenAt?: string | undefined } = {},
): Revocation => ({ credential, id, at: writtenAt, follows: [], isUndated: true })
