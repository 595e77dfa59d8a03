import { own, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import type { Declarations } from '../definitions/resolve.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { type Skip, skip } from './causes.ts'
import type { Note } from './notes.ts'
import type { DueAccount, RotationOf } from './rotate/finish.ts'
import { rotatedIn } from './rotate/pending.ts'
import { rotate } from './rotate/rotate.ts'
import type { Patience, RotationServices } from './rotate/rotator.ts'
import { rotatorOf } from './rotate/rotator.ts'

interface PlatformOf {
  readonly release: HelmRelease
  readonly rules: Pick<CredentialRules, 'legacy'>
  readonly kind: string
  readonly declared: Declarations
}

interface PlatformAccounts {
  /** Accounts that have a rotator, including those already rotated. */
  readonly rotatable: readonly DueAccount[]
  /** Users that have a rotator and still have their old password. */
  readonly due: readonly string[]
  /** Users that have no rotator and still have their old password. */
  readonly notRotated: readonly string[]
}

/** A password that was rotated by hand counts once the administrator sets the `rotated` annotation. */
export function platformAccounts(
  secret: StoredSecret | undefined,
  { rules, kind, declared }: PlatformOf,
): PlatformAccounts {
  const rotated = secret === undefined ? undefined : rotatedIn(secret)
  const isDue = (username: string) =>
    Boolean(textAt(own(secret, 'data'), rules.legacy.key(username))) && rotated?.has(username) !== true
  const usernames = declared.accounts
    .filter(({ owner }) => owner === 'platform')
    .map(({ username }) => username)
  const rotatable = usernames.flatMap((username) => {
    const rotator = rotatorOf(kind, username)
    return rotator === undefined ? [] : [{ username, key: rules.legacy.key(username), rotator }]
  })
  const isRotatable = (username: string) => rotatable.some((each) => each.username === username)
  return {
    rotatable,
    due: usernames.filter((username) => isRotatable(username) && isDue(username)),
    notRotated: usernames.filter((username) => !isRotatable(username) && isDue(username)),
  }
}

/** Tells the administrator about the side effects of these rotations. */
export const notesOfRotated = (kind: string, usernames: readonly string[]): readonly Note[] =>
  usernames.flatMap((username) => {
    const rotator = rotatorOf(kind, username)
    return rotator?.by === 'exec' ? [{ is: 'Restarts', username, what: rotator.after }] : []
  })

/** `gone`: the release no longer exists. `ended`: the signal has fired. */
export type PlatformRotated =
  | { readonly is: 'rotated'; readonly usernames: readonly string[] }
  | { readonly is: 'skipped'; readonly skip: Skip }
  | { readonly is: 'gone' | 'ended' }

/** Rotates the accounts, and turns anything that prevents it into a skip. */
export async function rotatePlatform(
  services: RotationServices,
  { release, rules, recheck }: PlatformOf & Pick<RotationOf, 'recheck'>,
  accounts: readonly DueAccount[],
  patience: Patience,
): Promise<Result<PlatformRotated>> {
  const { namespace = '', name, uid } = release.metadata
  const of = { namespace, release: name, uid, secretName: rules.legacy.secretName(name), accounts, recheck }
  const rotated = await rotate(services, of, patience)
  if (!rotated.ok) return rotated
  const about = `release ${JSON.stringify(name)}`
  const skipped = (skip: Skip) => ok({ is: 'skipped', skip } as const)
  switch (rotated.value.is) {
    case 'elsewhere':
      return skipped(skip('SuspendedElsewhere', about))
    case 'unfit':
      return skipped(rotated.value.unfit)
    case 'hindered':
      return skipped(skip('RotationFailed', about, rotated.value.why))
    case 'late':
      return skipped(skip('RotationFailed', about, 'it was not Ready in time'))
    default:
      return ok(rotated.value)
  }
}
