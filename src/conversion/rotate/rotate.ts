import { own, textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { decodeData, encodeData } from '../../core/text.ts'
import { generatePassword } from '../../credentials/password.ts'
import type { HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import { type DueAccount, finish, type Rotated, type RotationOf, type Round } from './finish.ts'
import {
  holds,
  keepPending,
  missingIn,
  type Pending,
  type PendingAccount,
  pendingNameOf,
  readPending,
  rotatedIn,
  rotatedSecret,
} from './pending.ts'
import type { Patience, RotationServices } from './rotator.ts'
import { hold, lift } from './suspension.ts'

/** Someone may resume the release during a rotation, which starts a new round. */
const MAX_ROUNDS = 5
const MAX_TRIES = 10

/**
 * Rotates passwords while the release is suspended: saves them as pending, changes them in the engine, then
 * writes them to the legacy Secret. One of the two Secrets always holds the password that works.
 *
 * Safe to interrupt, repeat and run concurrently: no account is rotated twice. A failed run lifts our
 * suspension; a killed run leaves that to the next one.
 */
export async function rotate(
  services: RotationServices,
  of: RotationOf,
  patience: Patience,
): Promise<Result<Rotated>> {
  const done = await rounds(services, of, patience)
  if (done.ok && (done.value.is === 'rotated' || done.value.is === 'gone')) return done
  // Best effort. The pending passwords stay for the next run.
  await lift(services, of)
  return done
}

async function rounds(
  services: RotationServices,
  of: RotationOf,
  patience: Patience,
): Promise<Result<Rotated>> {
  for (let rounds = 0; rounds < MAX_ROUNDS; rounds += 1) {
    const round = await roundOf(services, of, patience)
    if (!round.ok || round.value !== undefined) return round as Result<Rotated>
  }
  return ok({ is: 'hindered', why: 'the release keeps being resumed during the rotation' })
}

async function roundOf(services: RotationServices, of: RotationOf, patience: Patience): Promise<Round> {
  const isThere = await hasWork(services, of)
  if (!isThere.ok) return isThere
  if (!isThere.value) {
    const lifted = await lift(services, of)
    return lifted.ok ? ok({ is: 'rotated', usernames: [] }) : lifted
  }
  const held = await hold(services, of, patience)
  if (!held.ok || held.value.is !== 'held') return held as Result<Rotated>
  const unfit = await of.recheck(held.value.release)
  if (!unfit.ok) return unfit
  if (unfit.value !== undefined) return ok({ is: 'unfit', unfit: unfit.value })
  const pending = await pendingOf(services, of)
  if (!pending.ok) return pending
  if (pending.value === 'unreadable') return ok({ is: 'hindered', why: unreadable(of) })
  return pending.value === undefined
    ? ok(undefined)
    : change(services, of, { pending: pending.value, held: held.value.release }, patience)
}

async function change(
  services: RotationServices,
  of: RotationOf,
  begun: { readonly pending: Pending; readonly held: HelmRelease },
  patience: Patience,
): Promise<Round> {
  const changed = await changeAll(services, of, begun.pending)
  if (!changed.ok) return changed
  if (changed.value !== undefined) return ok({ is: 'hindered', why: changed.value })
  return finish(services, of, begun, patience)
}

const unreadable = ({ uid }: RotationOf): string =>
  `Secret ${pendingNameOf(uid)} in the platform's namespace is corrupt: it may hold the password of the engine`

async function hasWork(
  { kube, platformNamespace }: RotationServices,
  of: RotationOf,
): Promise<Result<boolean>> {
  const pending = await kube.getSecret(platformNamespace, pendingNameOf(of.uid))
  if (!pending.ok) return pending
  if (pending.value !== undefined) return ok(true)
  const secret = await kube.getSecret(of.namespace, of.secretName)
  return secret.ok ? ok(dueIn(secret.value, of).length > 0) : secret
}

/** The accounts that have a password in the Secret and are not yet rotated. */
function dueIn(secret: StoredSecret | undefined, { accounts }: RotationOf): readonly DueAccount[] {
  if (secret === undefined) return []
  const rotated = rotatedIn(secret)
  return accounts.filter(({ username, key }) => !rotated.has(username) && textAt(own(secret, 'data'), key))
}

/** Returns the pending passwords, generating them if needed. Undefined if no account is due. */
async function pendingOf(
  services: RotationServices,
  of: RotationOf,
): Promise<Result<Pending | 'unreadable' | undefined>> {
  const begun = await readPending(services, of.uid)
  if (!begun.ok || begun.value !== undefined) return begun
  // Read after the suspension, because an upgrade may have changed the Secret until then.
  const secret = await services.kube.getSecret(of.namespace, of.secretName)
  if (!secret.ok) return secret
  const accounts = dueIn(secret.value, of).map(
    ({ username, key }): PendingAccount => ({
      username,
      key,
      password: generatePassword(services.deps),
      previous: textAt(secret.value?.data, key) ?? '',
    }),
  )
  return accounts.length === 0 ? ok(undefined) : keepPending(services, { ...of, accounts })
}

/** Applies the pending passwords to the engine and the Secret. Returns what prevented it, if anything. */
async function changeAll(
  services: RotationServices,
  of: RotationOf,
  pending: Pending,
): Promise<Result<string | undefined>> {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    // Read again: if another run has just finished, its passwords win.
    const read = await services.kube.getSecret(of.namespace, of.secretName)
    if (!read.ok) return read
    const secret = read.value
    if (secret === undefined) return ok(`Secret ${of.secretName} is gone`)
    const missing = missingIn(secret, pending)
    const engines = await changeEngines(services, of, { missing, secret })
    if (!engines.ok || engines.value !== undefined) return engines
    if (missing.every((account) => holds(secret, account))) return ok(undefined)
    const changed = missing.map(({ username, key, password }) => ({
      username,
      key,
      data: encodeData(password),
    }))
    const written = await services.kube.updateSecret(
      rotatedSecret(secret, changed, pending.secret.metadata.uid),
    )
    if (!written.ok && written.failure.reason !== 'kube_conflict') return written
  }
  return fail({ reason: 'kube_conflict' })
}

async function changeEngines(
  services: RotationServices,
  of: RotationOf,
  { missing, secret }: { readonly missing: readonly PendingAccount[]; readonly secret: StoredSecret },
): Promise<Result<string | undefined>> {
  for (const { username, key, password, previous } of missing) {
    const rotator = of.accounts.find((account) => account.username === username)?.rotator
    if (rotator === undefined) return ok(`there is no rotator for ${JSON.stringify(username)}`)
    if (rotator.by !== 'exec') continue
    const known = [textAt(secret.data, key), previous].flatMap((data) => decodeData(data) ?? [])
    const passwords = { pending: password, known: [...new Set(known)].filter((each) => each !== password) }
    const changed = await rotator.change(services, of, passwords)
    if (!changed.ok) return changed
    if (changed.value !== undefined) return ok(`user ${JSON.stringify(username)}: ${changed.value}`)
  }
  return ok(undefined)
}
