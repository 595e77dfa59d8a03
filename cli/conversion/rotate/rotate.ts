/**
 * Rotates the passwords of platform accounts, such as MariaDB's `root`, which tenants could read in the legacy Secret.
 * This is the last step of `mintonce convert job` for a release, and is unrelated to the rotation of a Login.
 * `rotator.ts` lists the supported accounts, `pending.ts` stores the new passwords, and `suspension.ts` pauses Flux.
 */
import { textAt } from '../../../src/core/json.ts'
import { fail, ok, type Result } from '../../../src/core/result.ts'
import { decodeData } from '../../../src/core/text.ts'
import { generatePassword } from '../../../src/credentials/password.ts'
import type { HelmRelease, StoredSecret } from '../../../src/k8s/objects.ts'
import { legacyNameOf, readLegacySecrets, readSharedSecret } from '../../../src/platform/accounts/legacy.ts'
import type { ConvertedTarget } from '../clear-plaintext.ts'
import { legacyPassword, secretsOfUser } from '../find-plaintext.ts'
import type { RecordedRelease } from '../recorded-release.ts'
import { type JobServices, MAX_CONFLICTS } from '../services.ts'
import { quoteName } from '../skip-causes.ts'
import { hasSwitched, notSwitched, stillReadable } from '../switched.ts'
import {
  accountsToApply,
  deletePending,
  isApplied,
  type Pending,
  pendingNameOf,
  readPending,
  rotatedIn,
  savePending,
  withPending,
} from './pending.ts'
import { rotatorOf } from './rotator.ts'
import {
  isMarked,
  readAgain,
  resume,
  resumeAndUpgrade,
  rotationFailed,
  type Stopped,
  stayedSuspended,
  suspend,
  type Watch,
} from './suspension.ts'

interface Rotation extends ConvertedTarget, Watch {
  readonly recorded: RecordedRelease
}

/** The result of a rotation. `usernames` lists the accounts that this run rotated. */
type Rotated = { readonly is: 'rotated'; readonly usernames: readonly string[] } | Stopped

/**
 * The result of one round. Undefined means that the release changed in the meantime, or that no account is due any
 * more, and the round must be repeated.
 */
type Round = Result<Rotated | undefined>

/** The most rounds of one rotation. Someone may resume the release during a rotation, which starts a new round. */
const MAX_ROUNDS = 5

/** Each platform account's rotator, if it has one, by username. */
function rotatorsOf({ declared, application }: ConvertedTarget) {
  const platform = declared.accounts.filter(({ owner }) => owner === 'platform')
  return new Map(platform.map(({ username }) => [username, rotatorOf(application.kind, username)]))
}

/** The platform users that still have their old password: `due` with a rotator, `notRotated` without. */
export function unrotatedUsers(target: ConvertedTarget, legacy: readonly StoredSecret[]) {
  const due: string[] = []
  const notRotated: string[] = []
  for (const [username, rotator] of rotatorsOf(target)) {
    const [secret] = secretsOfUser(target, legacy, username)
    if (legacyPassword(target, legacy, username) === '' || rotatedIn(secret).has(username)) continue
    // A rotation writes all of its passwords to one Secret.
    if (rotator === undefined || target.rules.legacy.isPerUser) notRotated.push(username)
    else due.push(username)
  }
  return { due, notRotated }
}

/**
 * Rotates passwords while the release is suspended: saves them as pending, changes them in the engine, then
 * writes them to the legacy Secret. One of the two Secrets always holds the password that works.
 *
 * Safe to interrupt, repeat and run concurrently: no account is rotated twice. A failed run lifts our
 * suspension; a killed run leaves that to the next one.
 */
export async function rotate(services: JobServices, rotation: Rotation): Promise<Result<Rotated>> {
  const hasRotator = [...rotatorsOf(rotation).values()].some(Boolean)
  if (!hasRotator && !isMarked(rotation.release)) return ok({ is: 'rotated', usernames: [] })
  const result = await runRounds(services, rotation)
  if (result.ok && result.value.is === 'gone') return result
  const resumed = await resume(services, rotation.release)
  // An earlier problem takes precedence over a failure to resume.
  if (resumed.ok || !result.ok || result.value.is !== 'rotated') return result
  // One more try, so that the release does not stay suspended until the next run.
  await resume(services, rotation.release)
  return resumed
}

async function runRounds(services: JobServices, rotation: Rotation): Promise<Result<Rotated>> {
  for (let rounds = 0; rounds < MAX_ROUNDS; rounds += 1) {
    const isNeeded = await hasWork(services, rotation)
    if (!isNeeded.ok) return isNeeded
    if (!isNeeded.value) return ok({ is: 'rotated', usernames: [] })
    const suspended = await suspend(services, rotation)
    if (!suspended.ok) return suspended
    if (suspended.value.is !== 'reached') return ok(suspended.value)
    const round = await whileSuspended(services, rotation, suspended.value.release)
    if (!round.ok) return round
    if (round.value !== undefined) return ok(round.value)
  }
  return rotationFailed(rotation, 'the release keeps being resumed during the rotation')
}

async function hasWork(services: JobServices, rotation: Rotation): Promise<Result<boolean>> {
  const pending = await readPending(services, rotation.release)
  if (!pending.ok) return pending
  if (pending.value !== undefined) return ok(true)
  const legacy = await readLegacySecrets(services.kube, rotation)
  return legacy.ok ? ok(unrotatedUsers(rotation, legacy.value).due.length > 0) : legacy
}

async function whileSuspended(
  services: JobServices,
  rotation: Rotation,
  suspended: HelmRelease,
): Promise<Round> {
  // Check again: charts, definitions and Roles may have changed during the wait.
  const { recorded } = rotation
  if (!hasSwitched(suspended, recorded)) return ok({ is: 'skipped', skip: notSwitched(suspended, recorded) })
  const legacy = await readLegacySecrets(services.kube, rotation)
  if (!legacy.ok) return legacy
  const readable = await stillReadable(services, legacy.value, suspended)
  if (!readable.ok) return readable
  if (readable.value !== undefined) return ok({ is: 'skipped', skip: readable.value })

  const pending = await pendingPasswords(services, rotation)
  if (!pending.ok) return pending
  if (pending.value === undefined) return ok(undefined)
  if (pending.value === 'corrupt') {
    const why = `Secret ${pendingNameOf(recorded.uid)} in the platform's namespace is corrupt: it may hold the password of the engine`
    return rotationFailed(rotation, why)
  }
  const stopped = await apply(services, rotation, pending.value)
  return stopped ?? finish(services, rotation, pending.value, suspended)
}

/** Returns the pending passwords, generating them if needed. Undefined if no account is due. */
async function pendingPasswords(services: JobServices, rotation: Rotation): ReturnType<typeof readPending> {
  const existing = await readPending(services, rotation.release)
  if (!existing.ok || existing.value !== undefined) return existing
  // Read after the suspension, because an upgrade may have changed the Secret until then.
  const legacy = await readLegacySecrets(services.kube, rotation)
  if (!legacy.ok) return legacy
  const accounts = unrotatedUsers(rotation, legacy.value).due.map((username) => ({
    username,
    key: rotation.rules.legacy.key(username),
    password: generatePassword(services.deps),
    previous: legacyPassword(rotation, legacy.value, username),
  }))
  return accounts.length === 0 ? ok(undefined) : savePending(services, rotation.release, accounts)
}

/** What prevented a step, or undefined if it succeeded. */
type Interruption = Result<Stopped> | undefined

/** Applies the pending passwords to the engine, then to the Secret, and then verifies both. */
async function apply(services: JobServices, rotation: Rotation, pending: Pending): Promise<Interruption> {
  for (let tries = 0; tries < MAX_CONFLICTS; tries += 1) {
    // Read again: if another run has just finished, its passwords win.
    const legacy = await readSharedSecret(services.kube, rotation)
    if (!legacy.ok) return legacy
    if (legacy.value === undefined) {
      return rotationFailed(rotation, `Secret ${legacyNameOf(rotation)} is gone`)
    }
    const stopped = await changeInEngine(services, rotation, pending, legacy.value)
    if (stopped !== undefined) return stopped
    if (isApplied(legacy.value, pending)) return undefined
    const written = await services.kube.updateSecret(withPending(legacy.value, pending))
    if (!written.ok && written.failure.reason !== 'kube_conflict') return written
  }
  return fail({ reason: 'kube_conflict' })
}

async function changeInEngine(
  services: JobServices,
  rotation: Rotation,
  pending: Pending,
  legacy: StoredSecret,
): Promise<Interruption> {
  for (const { username, key, password, previous } of accountsToApply(legacy, pending)) {
    const rotator = rotatorsOf(rotation).get(username)
    if (rotator === undefined)
      return rotationFailed(rotation, `there is no rotator for ${quoteName(username)}`)
    if (rotator.by !== 'exec') continue
    const known = new Set([textAt(legacy.data, key), previous].flatMap((data) => decodeData(data) ?? []))
    known.delete(password)
    const problem = await rotator.change(services, rotation.release, password, known)
    if (!problem.ok) return problem
    if (problem.value !== undefined) {
      return rotationFailed(rotation, `user ${quoteName(username)}: ${problem.value}`)
    }
  }
  return undefined
}

/** Completes a rotation only if the release stayed suspended: an upgrade could restore old passwords. */
async function finish(
  services: JobServices,
  rotation: Rotation,
  pending: Pending,
  suspended: HelmRelease,
): Promise<Round> {
  const read = await readAgain(services, suspended)
  if (!read.ok) return read
  if (read.value === undefined) return ok({ is: 'gone' })
  if (!stayedSuspended(read.value, suspended)) return ok(undefined)
  const usernames = pending.accounts.map(({ username }) => username)
  if (usernames.some((username) => rotatorsOf(rotation).get(username)?.by === 'upgrade')) {
    const upgraded = await resumeAndUpgrade(services, rotation, read.value)
    if (!upgraded.ok) return upgraded
    if (upgraded.value?.is !== 'reached') return ok(upgraded.value)
    const legacy = await readSharedSecret(services.kube, rotation)
    if (!legacy.ok) return legacy
    if (legacy.value === undefined || !isApplied(legacy.value, pending)) {
      return rotationFailed(rotation, `its chart has overwritten Secret ${legacyNameOf(rotation)}`)
    }
  }
  const deleted = await deletePending(services, pending)
  return deleted.ok ? ok({ is: 'rotated', usernames }) : deleted
}
