/**
 * Invalidates the old passwords that a write would otherwise leave in the Secret. A new value invalidates the old
 * password only if it is written to the same location, for the same user and in the same format.
 */
import type { DeriveDeps } from '../../formats/format.ts'
import { formats } from '../../formats/index.ts'
import type { Secret } from '../../k8s/objects.ts'
import type { Account } from '../account.ts'
import { generatePassword } from '../password.ts'
import { describeLocation, describeRename, examineSecret, type Stray, strayValues } from '../secret/origin.ts'
import type { Written } from '../secret/record.ts'
import { allValues, hasOtherUsers, isSameLocation, replaceLines, valuesAt } from '../secret/value-location.ts'

/**
 * The maximum number of old values that get a new one, which can cost a bcrypt hash each. Further copies are removed
 * instead, unless they are inside a template's text.
 */
const MAX_REPLACED = 4

/**
 * Invalidates the account's earlier values elsewhere in the Secret that is about to be written, and warns of what may
 * still log in. Minting keeps a copy that someone made: some engines accept two passwords during a rotation.
 * Throws if `deps.signal` fires while a hash waits for its turn.
 */
export async function endOldValues(
  next: Secret,
  account: Account,
  operation: 'Mint' | 'Revoke',
  deps: DeriveDeps,
): Promise<{ readonly secret: Secret; readonly warnings: readonly string[] }> {
  const { existing, key, username, format, isHtpasswd } = account
  if (existing.is !== 'ours') return { secret: next, warnings: [] }
  const { secret: before, record } = existing
  const { last, isIntact } = examineSecret(before)

  // No id counts as current: an old value can come back with the template, if somebody has pasted it there.
  const found = strayValues(allValues(next.data, record.history), account, record, last, '')
  const strays = found.filter((stray) => {
    const isOriginal = isSameLocation(stray, stray.wrote)
    return isOriginal || (operation === 'Revoke' && stray.wasMinted)
  })
  if (last) strays.push(...leftBehind(before, next, account, last))
  const data = await overwrite(next.data, strays, account, deps)

  const ended = strays.find(({ wasMinted }) => wasMinted)
  const wasChangedOutside = record.history.length > 0 && !isIntact
  const hasOthers = operation === 'Revoke' && isHtpasswd && hasOtherUsers(data, account)
  const warnings = [
    ended && `this also revokes the password in ${describeLocation(ended)}`,
    describeRename(record, username),
    last && describeFormatChange(last.format, format.name),
    wasChangedOutside &&
      'the last value was changed from outside mintonce: find what else writes the Secret, or it may undo this too',
    hasOthers && `the key ${key} also lists other users, who can still log in`,
  ].filter((warning) => typeof warning === 'string')
  return { secret: { ...next, data }, warnings }
}

/**
 * Invalidates the stray values. A line of a file is removed. Anything else gets a new value, because a database keeps
 * its password when a key disappears.
 */
async function overwrite(
  data: Secret['data'],
  strays: readonly Stray[],
  { key, username }: Account,
  deps: DeriveDeps,
) {
  /** The new values, keyed by the old value so that its copies share one. */
  const newValues = new Map<string, Promise<string> | undefined>()
  function newValueFor({ text, wrote }: Stray): Promise<string> | undefined {
    if (!newValues.has(text)) {
      const oldFormat = formats.get(wrote.format)
      newValues.set(text, oldFormat?.derive({ username, password: generatePassword(deps) }, deps))
    }
    return newValues.get(text)
  }

  async function replace(stray: Stray) {
    const isLineOfFile = !stray.isTemplated && (stray.isHtpasswd || stray.key === key)
    return isLineOfFile ? stray : { ...stray, next: await newValueFor(stray) }
  }

  const withinLimit = strays.filter((stray, index) => stray.isTemplated || index < MAX_REPLACED)
  const replaced = await Promise.all(withinLimit.map(replace))
  // The last entry for a line wins, so only the strays without a new value are removed.
  return replaceLines(data, [...strays, ...replaced])
}

function describeFormatChange(from: string, to: string): string | undefined {
  const hasChanged = formats.has(from) && formats.has(to) && from !== to
  if (!hasChanged) return undefined
  return `the format has changed from ${from} to ${to}: check that the old password is rejected`
}

/**
 * Returns the htpasswd lines at the last written location if the account has moved to one that has no value yet. After
 * a rename to a new user, the old line is still the account's, even if somebody has replaced its hash.
 */
function leftBehind(before: Secret, next: Secret, account: Account, last: Written): readonly Stray[] {
  const hasMoved =
    last.isHtpasswd && !isSameLocation(last, account) && valuesAt(before.data, account).length === 0
  return hasMoved
    ? valuesAt(next.data, last).map((value) => ({ ...value, wrote: last, wasMinted: true }))
    : []
}
