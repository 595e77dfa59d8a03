import { ok, type Result } from '../../core/result.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { dropPending, holds, missingIn, type Pending } from './pending.ts'
import type { Ended } from './poll.ts'
import type { Patience, ReleaseTarget, RotationServices, Rotator } from './rotator.ts'
import { isStillHeld, lift, upgrade } from './suspension.ts'

/** An account whose password tenants could read. */
export interface DueAccount {
  readonly username: string
  /** The key in the legacy Secret. */
  readonly key: string
  readonly rotator: Rotator
}

/** Why a release must not be rotated now. */
export interface Unfit {
  readonly cause: 'NotSwitched' | 'StillTenantReadable'
  readonly message: string
}

export interface RotationOf extends ReleaseTarget {
  /** The HelmRelease's UID. */
  readonly uid: string
  /** The legacy Secret. */
  readonly secretName: string
  readonly accounts: readonly DueAccount[]
  /** Called once the release is suspended, before passwords are generated. Undefined means proceed. */
  readonly recheck: (held: HelmRelease) => Promise<Result<Unfit | undefined>>
}

export type Rotated =
  /** All accounts are rotated. `usernames` lists those that this run rotated. */
  | { readonly is: 'rotated'; readonly usernames: readonly string[] }
  /** Somebody else has suspended the release. */
  | { readonly is: 'elsewhere' }
  /** `why` never contains a password. The pending passwords are kept for the next run. */
  | { readonly is: 'hindered'; readonly why: string }
  /** `recheck` refused the rotation. */
  | { readonly is: 'unfit'; readonly unfit: Unfit }
  | Ended

/** Undefined means that the release changed in the meantime, and the round must be repeated. */
export type Round = Result<Rotated | undefined>

interface Begun {
  readonly pending: Pending
  /** The release as it was when the suspension took effect. */
  readonly held: HelmRelease
}

/** Completes a rotation only if the release stayed suspended: an upgrade could restore old passwords. */
export async function finish(
  services: RotationServices,
  of: RotationOf,
  { pending, held }: Begun,
  patience: Patience,
): Promise<Round> {
  const read = await services.kube.getHelmRelease(of.namespace, of.release)
  if (!read.ok) return read
  if (read.value === undefined) return ok({ is: 'gone' })
  if (!isStillHeld(read.value, held)) return ok(undefined)
  const usernames = pending.accounts.map(({ username }) => username)
  const isByUpgrade = of.accounts.some(
    ({ username, rotator }) => rotator.by === 'upgrade' && usernames.includes(username),
  )
  if (isByUpgrade) {
    const upgraded = await upgradeTo(services, of, { pending, held: read.value }, patience)
    if (upgraded !== 'upgraded') return upgraded
  }
  const dropped = await dropPending(services, pending)
  if (!dropped.ok) return dropped
  const lifted = await lift(services, of)
  return lifted.ok ? ok({ is: 'rotated', usernames }) : lifted
}

/** Upgrades the release, and checks that the chart left the new passwords in the Secret. */
async function upgradeTo(
  services: RotationServices,
  of: RotationOf,
  { pending, held }: Begun,
  patience: Patience,
): Promise<Round | 'upgraded'> {
  const upgraded = await upgrade(services, of, held, patience)
  if (!upgraded.ok || upgraded.value === undefined) return upgraded as Round
  if (upgraded.value !== 'upgraded') return ok(upgraded.value)
  const kept = await services.kube.getSecret(of.namespace, of.secretName)
  if (!kept.ok) return kept
  const secret = kept.value
  const isKept = secret !== undefined && missingIn(secret, pending).every((each) => holds(secret, each))
  return isKept
    ? 'upgraded'
    : ok({ is: 'hindered', why: `its chart has overwritten Secret ${of.secretName}` })
}
