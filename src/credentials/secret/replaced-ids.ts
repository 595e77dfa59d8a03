/**
 * Remembers the ids of a slot's older passwords. Five jobs fill the history of a slot, but the cleanup of a job that
 * has outlasted its TTL must still find that slot. The newest entry therefore lists the ids of the minted passwords
 * that have left the history, separated by spaces.
 *
 * The list is stored in `wrote`, which a Credential does not show.
 */
import { textAt } from '../../core/json.ts'
import { utf8 } from '../../core/text.ts'
import { type HistoryEntry, MAX_UNKNOWN_BYTES } from './record.ts'

type History = readonly HistoryEntry[]

/** The maximum number of ids to keep, chosen so that the list fits into `MAX_UNKNOWN_BYTES`. */
const MAX_REPLACED_IDS = 40

/** Returns the replaced ids, newest first. After writes by version 0.10.0, the list is in an older entry. */
export const readReplacedIds = (history: History): readonly string[] =>
  history.flatMap(({ wrote }) => textAt(wrote, 'replaced')?.split(' ') ?? [])

const readMintedIds = (history: History): readonly string[] =>
  history.flatMap(({ operation, wrote }) => (operation === 'Mint' && wrote ? wrote.id : []))

export const withoutReplacedIds = (history: History): History =>
  history.map((entry) => {
    if (!entry.wrote) return entry
    const { replaced: _ids, ...wrote } = entry.wrote
    return { ...entry, wrote }
  })

/**
 * Returns `next`, with its newest entry listing the minted ids that `before` has a record of and that `next` has no
 * room for.
 */
export function withReplacedIds(next: History, before: History): History {
  const history = withoutReplacedIds(next)
  const [newest, ...older] = history
  const kept = readMintedIds(history)
  const ids = [...readMintedIds(before), ...readReplacedIds(before)].filter((id) => !kept.includes(id))
  if (!newest?.wrote || ids.length === 0) return history
  const wrote = { ...newest.wrote, replaced: ids.slice(0, MAX_REPLACED_IDS).join(' ') }
  // A reader would drop all of `wrote` if these fields were too large.
  const { expiresAt, isRetirement } = newest
  const isReadable = utf8(JSON.stringify({ expiresAt, isRetirement, wrote })).length <= MAX_UNKNOWN_BYTES
  return isReadable ? [{ ...newest, wrote }, ...older] : history
}
