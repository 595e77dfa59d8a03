/**
 * Syncs one HelmRelease: reads it and its account Secrets, plans the changes (`plan.ts`), makes them (`carry-out.ts`),
 * and reports the remaining problems as Events. A hint, a full sync or a call to the `sync` subresource starts it.
 */
import type { Deps } from '../../core/deps.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { toCredentialName } from '../../credentials/naming.ts'
import { mayBeKnown } from '../../credentials/secret/origin.ts'
import type { DefinitionLookup } from '../../definitions/lookup.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease, KubeEvent } from '../../k8s/objects.ts'
import { legacySecretLookup } from '../accounts/legacy.ts'
import { nameAccounts } from '../accounts/release-accounts.ts'
import { isAdoptable, readReleaseUid } from '../accounts/release-secret.ts'
import { type AuthoredOptions, carryOut, type Done, isRace, type Plan } from './carry-out.ts'
import { mapConcurrently } from './concurrency.ts'
import { listSecretsOf } from './existing-secrets.ts'
import { planOf, type SyncStep, warn } from './plan.ts'
import { removalEvent } from './removed-users.ts'
import { findRules, type Unserved } from './served.ts'
import { warningEvents } from './warnings.ts'

export interface SyncServices {
  readonly kube: Kube
  readonly definitions: DefinitionLookup
  readonly deps: Pick<Deps, 'now' | 'randomBytes' | 'log'>
  /** Sends an Event. It is best effort, and does not delay the response. */
  readonly emit: (event: KubeEvent) => void
  /** How long an undeclared account keeps its Secret, in milliseconds. */
  readonly graceMs: number
}

export interface ReleaseName {
  readonly namespace: string
  readonly release: string
}

/** What a sync did: names of Credentials. */
export interface SyncReport {
  readonly created: readonly string[]
  readonly adopted: readonly string[]
  readonly marked: readonly string[]
  readonly deleted: readonly string[]
  /** The number of problems that it must not fix. They are reported as Events on the release. */
  readonly warnings: number
}

export type SyncOutcome =
  | { readonly is: 'synced'; readonly report: SyncReport }
  /** There is no such release. */
  | { readonly is: 'absent' }
  | Unserved

/** The most rounds of one sync. After a lost race, the sync reads and plans again. */
const MAX_ROUNDS = 4

/**
 * Makes the account Secrets of one release match what it declares, following `planOf`. It is idempotent, and
 * safe to repeat after a failure.
 */
export async function sync(
  services: SyncServices,
  target: ReleaseName,
  options: AuthoredOptions,
): Promise<Result<SyncOutcome>> {
  const allDone: Done[] = []
  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const plan = await readPlan(services, target, options)
    if (!plan.ok) return plan
    if ('is' in plan.value) return ok(plan.value)
    const { done, failures } = await carryOut(services, plan.value, options)
    allDone.push(...done)
    reportRemovals(services, plan.value, done)
    if (failures.length === 0) return ok({ is: 'synced', report: report(services, plan.value, allDone) })
    const failure = failures.find((each) => !isRace(each))
    if (failure !== undefined) return fail(failure)
  }
  return fail({ reason: 'kube_conflict' })
}

/**
 * Sends an Event for the newly marked accounts whose password may still work, in case admission has missed their
 * removal. A Secret is marked only once, so this cannot wait for the last round.
 */
function reportRemovals({ emit }: SyncServices, plan: Plan, done: readonly Done[]): void {
  const written = new Set(done.map(({ credential }) => credential))
  const stillValid = plan.steps.flatMap((step) =>
    step.do === 'mark' && written.has(toCredentialName(step.name)) && mayBeKnown(step.secret)
      ? step.name
      : [],
  )
  const event = removalEvent(plan, stillValid)
  if (event !== undefined) emit(event)
}

function report({ emit }: SyncServices, { release, steps }: Plan, done: readonly Done[]): SyncReport {
  const warnings = steps.flatMap((step) => (step.do === 'warn' ? [step.about] : []))
  for (const event of warningEvents(release, warnings)) emit(event)
  const names = (what: Done['what']) =>
    done.filter((each) => each.what === what).map(({ credential }) => credential)
  return {
    created: names('created'),
    adopted: names('adopted'),
    marked: names('marked'),
    deleted: names('deleted'),
    warnings: warnings.length,
  }
}

/**
 * Reads a release, its rules and its Secrets, and plans the sync. `carryOut` reads the release again before a `delete`
 * step, in case it changes after this read.
 */
export async function readPlan(
  services: SyncServices,
  { namespace, release: name }: ReleaseName,
  { seedsDeployed = false, ...options }: KubeCallOptions & { readonly seedsDeployed?: boolean },
): Promise<Result<Plan | Exclude<SyncOutcome, { is: 'synced' }>>> {
  const { kube, definitions, graceMs } = services
  if (!isDnsLabel(namespace) || !isDnsSubdomain(name)) return ok({ is: 'absent' })
  // Names are split at the first dot, so a release name must not contain one.
  if (!isDnsLabel(name)) return ok({ is: 'unserved', why: 'the name of the HelmRelease is not a DNS label' })
  const [read, known] = await Promise.all([
    kube.getHelmRelease(namespace, name, options),
    definitions.read(options),
  ])
  if (!read.ok) return read
  if (read.value === undefined) return ok({ is: 'absent' })
  const found = findRules(read.value, known)
  if (!found.ok) return found
  const served = found.value
  if ('is' in served) return ok(served)
  const listed = await listSecretsOf(services, served, options)
  if (!listed.ok) return listed
  const declared = await resolveDeclared(served.rules, served.release)
  if (declared.failure !== undefined) return fail(declared.failure)

  const secrets = new Map(listed.value.filter(([secretName]) => secretName.startsWith(`${name}.`)))
  // A Secret without our labels may have an account Secret's name.
  const unlisted = nameAccounts(declared, name).accounts.filter(({ secretName }) => !secrets.has(secretName))
  const others = await mapConcurrently(unlisted, (each) =>
    kube.getSecret(namespace, each.secretName, options),
  )
  for (const other of others) {
    if (!other.ok) return other
    if (other.value !== undefined) secrets.set(other.value.metadata.name, other.value)
  }
  const steps = planOf({ ...served, declared, secrets, now: kube.serverNow(), graceMs, seedsDeployed })
  return keepLegacyPasswords(kube, { ...served, steps }, options)
}

/**
 * Replaces each seeding step with a warning if the user has a password in a legacy Secret. That password still works,
 * and a seed would lock its users out.
 */
async function keepLegacyPasswords(kube: Kube, plan: Plan, options: KubeCallOptions): Promise<Result<Plan>> {
  const findLegacySecret = legacySecretLookup(kube, plan, options)
  const steps = [...plan.steps]
  for (const [index, step] of plan.steps.entries()) {
    if (!isSeeding(step, plan.release)) continue
    const { account } = step
    const legacy = await findLegacySecret(account.username)
    if (!legacy.ok) return legacy
    if (legacy.value) steps[index] = warn({ is: step.do === 'seed' ? 'missing' : 'leftover', account })
  }
  return ok({ ...plan, steps })
}

/** Whether a step gives the account a new value. Taking over another create's seed counts. */
const isSeeding = (
  step: SyncStep,
  { metadata }: HelmRelease,
): step is Extract<SyncStep, { do: 'seed' | 'replace' | 'adopt' }> =>
  step.do === 'seed' ||
  step.do === 'replace' ||
  (step.do === 'adopt' &&
    readReleaseUid(step.existing.secret) !== metadata.uid &&
    !isAdoptable(step.existing.secret))
