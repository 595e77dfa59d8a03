import type { Failure } from '../core/failure.ts'
import { ok, type Result } from '../core/result.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { accountsOf } from './accounts-of.ts'
import { readBefore } from './before.ts'
import { carryOver, type Found, type Outcome, settledOutcome } from './carry-over.ts'
import type { Converted, Convertible, ConvertOptions, ConvertServices } from './convertible.ts'
import { hasAppliedPasswords, hasLastApplied } from './leftovers.ts'
import { findFree } from './migrated-secret.ts'
import type { Note } from './notes.ts'

/** `checked` holds passwords. It is separate from `converted`, so that it is not printed by mistake. */
export interface Conversion {
  readonly converted: Converted
  /**
   * By username, the legacy password (base64, or empty) that the account Secret was made from or compared
   * with. Excludes accounts that were minted since.
   */
  readonly checked: ReadonlyMap<string, string>
}

/**
 * Converts the legacy password of each tenant account that has no account Secret, or only a seed. Accounts
 * converted earlier are compared with their current legacy password. The legacy Secret and the values stay
 * unchanged. After a failure, the next run continues from what was written.
 */
export async function convertRelease(
  services: ConvertServices,
  of: Convertible,
  options: ConvertOptions,
): Promise<Result<Conversion>> {
  const { accounts, skips } = await accountsOf(of, of.release)
  const found: Found[] = []
  for (const account of accounts) {
    const free = await findFree(services, of, account, options)
    if (!free.ok) return free
    found.push({ account, free: free.value })
  }
  const held = found.flatMap(({ free }) => (free.is === 'held' ? [free.skip] : []))
  const before = found.some(needsBefore) ? await readBefore(services, of, options) : ok(undefined)
  if (!before.ok) return before
  const settled = await Promise.all(found.map((each) => settledOutcome(of, before.value, each)))
  const todo = found.filter(({ free }) => free.is === 'absent' || free.is === 'unissued')
  const carried = await carryOver(services, of, { todo, before: before.value }, options)
  if (!carried.ok) return carried
  const outcomes = [...settled, ...carried.value]
  return ok({
    converted: {
      accounts: outcomes.flatMap(({ converted }) => converted ?? []),
      skips: [...skips, ...held, ...outcomes.flatMap((outcome) => outcome.skips ?? [])],
      notes: notesOf(of, todo.length > 0 ? before.value : undefined, outcomes),
    },
    checked: new Map(outcomes.flatMap(({ checked }) => (checked === undefined ? [] : [checked]))),
  })
}

const needsBefore = ({ free }: Found): boolean =>
  free.is === 'absent' || free.is === 'unissued' || (free.is === 'settled' && free.migrated !== undefined)

function notesOf(
  { rules, release }: Convertible,
  before: StoredSecret | undefined,
  outcomes: readonly Outcome[],
): readonly Note[] {
  const { name } = release.metadata
  return [
    ...(before !== undefined && hasLastApplied(before)
      ? [{ is: 'LastApplied', secret: before.metadata.name } as const]
      : []),
    ...(hasAppliedPasswords(rules, release) ? [{ is: 'ReleaseLastApplied', release: name } as const] : []),
    ...outcomes.flatMap(({ note }) => note ?? []),
  ]
}

export const isPassing = ({ reason }: Failure): boolean =>
  reason === 'kube_overloaded' ||
  reason === 'kube_timeout' ||
  reason === 'kube_unreachable' ||
  reason === 'kube_error'
