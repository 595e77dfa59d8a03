import type { Failure } from '../core/failure.ts'
import { ok, type Result } from '../core/result.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { convertPasswords, type Found, type Outcome, settledOutcome } from './convert-passwords.ts'
import { hasAppliedPasswords, hasLastApplied } from './find-plaintext.ts'
import { readLegacySecret } from './legacy-secret.ts'
import { readSecretState } from './migrated-secret.ts'
import type { Note } from './notes.ts'
import type { Converted, Convertible, ConvertOptions, ConvertServices } from './releases.ts'
import { accountsOf } from './releases.ts'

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
    const state = await readSecretState(services, of, account, options)
    if (!state.ok) return state
    found.push({ account, state: state.value })
  }
  const held = found.flatMap(({ state }) => (state.is === 'held' ? [state.skip] : []))
  const legacy = found.some(needsLegacySecret) ? await readLegacySecret(services, of, options) : ok(undefined)
  if (!legacy.ok) return legacy
  const settled = await Promise.all(found.map((each) => settledOutcome(of, legacy.value, each)))
  const todo = found.filter(({ state }) => state.is === 'absent' || state.is === 'unissued')
  const carried = await convertPasswords(services, of, { todo, legacy: legacy.value }, options)
  if (!carried.ok) return carried
  const outcomes = [...settled, ...carried.value]
  return ok({
    converted: {
      accounts: outcomes.flatMap(({ converted }) => converted ?? []),
      skips: [...skips, ...held, ...outcomes.flatMap((outcome) => outcome.skips ?? [])],
      notes: notesOf(of, todo.length > 0 ? legacy.value : undefined, outcomes),
    },
    checked: new Map(outcomes.flatMap(({ checked }) => (checked === undefined ? [] : [checked]))),
  })
}

const needsLegacySecret = ({ state }: Found): boolean =>
  state.is === 'absent' || state.is === 'unissued' || (state.is === 'settled' && state.migrated !== undefined)

function notesOf(
  { rules, release }: Convertible,
  legacy: StoredSecret | undefined,
  outcomes: readonly Outcome[],
): readonly Note[] {
  const { name } = release.metadata
  return [
    ...(legacy !== undefined && hasLastApplied(legacy)
      ? [{ is: 'LastApplied', secret: legacy.metadata.name } as const]
      : []),
    ...(hasAppliedPasswords(rules, release) ? [{ is: 'ReleaseLastApplied', release: name } as const] : []),
    ...outcomes.flatMap(({ note }) => note ?? []),
  ]
}

export const isTransient = ({ reason }: Failure): boolean =>
  reason === 'kube_overloaded' ||
  reason === 'kube_timeout' ||
  reason === 'kube_unreachable' ||
  reason === 'kube_error'
