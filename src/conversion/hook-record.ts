import type { Deps } from '../core/deps.ts'
import { inTurns } from '../core/in-turns.ts'
import { isSameJson } from '../core/json.ts'
import { type Failed, ok, type Result } from '../core/result.ts'
import { toTimestamp } from '../core/text.ts'
import type { NamedAccount } from '../credentials/release-accounts.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { isHookCause, type Skip } from './causes.ts'
import { writtenIn } from './find-plaintext.ts'
import { encodedIn, readLegacySecret } from './legacy-secret.ts'
import { readSecretState } from './migrated-secret.ts'
import {
  chartVersionOf,
  isRecordKey,
  type RecordedRelease,
  recordedOnce,
  shortSkips,
  withSkips,
} from './record.ts'
import { type ConversionRecord, changeRecord, type EntryChange, type RecordPlace } from './record-store.ts'
import { accountsOf, type Convertible, type ConvertServices, type KindRelease } from './releases.ts'
import { readableBy } from './switched.ts'

interface Services extends RecordPlace {
  readonly deps: Pick<Deps, 'now'>
}

interface RecordOptions {
  readonly concurrency: number
  readonly signal?: AbortSignal
}

/**
 * Records each release's chart version, once. This must come before any other write, because the job needs it
 * to detect the switch. A release that is already on the new chart is not recorded, and any entry of an
 * earlier release of that name is removed.
 */
export async function recordReleases(
  services: Services & ConvertServices,
  releases: readonly KindRelease[],
  recorded: ConversionRecord['releases'],
  { concurrency, signal }: RecordOptions,
): Promise<Result<undefined>> {
  const call: CallOptions = signal === undefined ? {} : { signal }
  const at = toTimestamp(services.deps.now())
  // One invalid key would make the whole write fail.
  const todo = releases.filter(({ key, release }) => {
    const entry = recorded.get(key)
    return isRecordKey(key) && (entry?.uid !== release.metadata.uid || entry.chartVersion === '')
  })
  const unseen = todo.filter(({ key, release }) => recorded.get(key)?.uid !== release.metadata.uid)
  const switched = await switchedOf(services, unseen, { concurrency, call })
  if (!switched.ok) return switched
  const changes = new Map<string, EntryChange>()
  for (const of of todo) {
    const { uid } = of.release.metadata
    const seen = { uid, kind: of.application.kind, chartVersion: chartVersionOf(of.release), at }
    const isNew = switched.value.has(of)
    changes.set(of.key, (current) => (isNew ? ofThis(current, uid) : recordedOnce(current, seen)))
  }
  return changes.size === 0 ? ok(undefined) : changeRecord(services, changes, call)
}

/** Fails when our credentials are refused. */
async function switchedOf(
  services: ConvertServices,
  releases: readonly KindRelease[],
  { concurrency, call }: { readonly concurrency: number; readonly call: CallOptions },
): Promise<Result<ReadonlySet<KindRelease>>> {
  const switched = new Set<KindRelease>()
  let failed: Failed | undefined
  const each = async (of: KindRelease) => {
    if (failed !== undefined) return
    const found = await usesNewChart(services, of, call)
    if (!found.ok) failed = found
    else if (found.value) switched.add(of)
  }
  await inTurns(releases, concurrency, each, call.signal)
  return failed ?? ok(switched)
}

const ofThis = (current: RecordedRelease | undefined, uid: string): RecordedRelease | undefined =>
  current?.uid === uid ? current : undefined

interface Left {
  readonly of: KindRelease
  readonly skips: readonly Skip[]
  readonly isDone: boolean
}

/** Records the hook's skips in one batch. */
export async function recordSkips(services: Services, releases: readonly Left[]): Promise<Result<undefined>> {
  const at = toTimestamp(services.deps.now())
  const changes = new Map<string, EntryChange>()
  for (const { of, skips, isDone } of releases) {
    if (!isDone) changes.set(of.key, (current) => leftOut(current, of, skips, at))
  }
  return changes.size === 0 ? ok(undefined) : changeRecord(services, changes)
}

/** Replaces the hook's skips and keeps the job's. */
function leftOut(
  current: RecordedRelease | undefined,
  { release }: KindRelease,
  skips: readonly Skip[],
  at: string,
): RecordedRelease | undefined {
  if (current?.uid !== release.metadata.uid) return current
  const { skipped = [] } = current
  const ofHook = skipped.filter(({ cause }) => isHookCause(cause))
  const isSame = isSameJson(
    ofHook.map(({ cause, message }) => ({ cause, message })),
    shortSkips(skips),
  )
  const ofJob = skipped.filter(({ cause }) => !isHookCause(cause))
  return isSame ? current : withSkips(current, skips, at, ofJob)
}

/** The hook checks only the label, not definitions or Roles. */
const NO_ROUTES = { definitions: [], roles: [] }

/**
 * Whether a release already uses the new chart: every tenant account has an account Secret and no plaintext
 * password. The job would wait in vain for such a release to switch. Returns false when in doubt: the release
 * has no tenant accounts, has no chart version yet, or cannot be read. Fails only if our credentials are
 * refused.
 */
async function usesNewChart(
  services: ConvertServices,
  of: Convertible,
  call: CallOptions,
): Promise<Result<boolean>> {
  const { release, rules } = of
  if (chartVersionOf(release) === '' || writtenIn(rules, release).length > 0) return ok(false)
  const { accounts, skips } = await accountsOf(of, release)
  if (accounts.length === 0 || skips.length > 0) return ok(false)
  const before = await readLegacySecret(services, of, call)
  if (!before.ok) return inDoubt(before)
  const secret = before.value
  if (accounts.some(({ username }) => encodedIn(of, secret, username) !== '')) return ok(false)
  if (secret !== undefined && readableBy(secret, release, NO_ROUTES) !== undefined) return ok(false)
  return haveSecrets(services, of, accounts, call)
}

/** Seeds count, because an application created with the new chart starts with them. */
async function haveSecrets(
  services: ConvertServices,
  of: Convertible,
  accounts: readonly NamedAccount[],
  call: CallOptions,
): Promise<Result<boolean>> {
  for (const account of accounts) {
    const state = await readSecretState(services, of, account, call)
    if (!state.ok) return inDoubt(state)
    if (state.value.is !== 'settled' && state.value.is !== 'unissued') return ok(false)
  }
  return ok(true)
}

const inDoubt = (failed: Failed): Result<boolean> =>
  failed.failure.reason === 'kube_unauthenticated' ? failed : ok(false)
