import type { Deps } from '../core/deps.ts'
import { inTurns } from '../core/in-turns.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { isAdoptable, releaseUidIn } from '../credentials/account-secret.ts'
import { type Application, applicationOf, KIND_LABEL, NAME_LABEL } from '../credentials/application.ts'
import { nameAccounts } from '../credentials/release-accounts.ts'
import { ACCOUNT_SELECTOR } from '../credentials/view.ts'
import type { DefinitionLookup } from '../definitions/lookup.ts'
import { resolveDeclared } from '../definitions/resolve.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { Kube, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import type { HelmRelease, KubeEvent, StoredSecret } from '../k8s/objects.ts'
import { type Asker, carryOut, type Done } from './carry-out.ts'
import { legacyPasswords } from './legacy.ts'
import { type Step, stepsOf } from './plan.ts'
import { warningEvents } from './warnings.ts'

export interface SyncServices {
  readonly kube: Kube
  readonly definitions: DefinitionLookup
  readonly deps: Pick<Deps, 'now' | 'randomBytes' | 'log'>
  /** Best effort, after the response. */
  readonly emit: (event: KubeEvent) => void
  /** How long an undeclared account keeps its Secret, in milliseconds. */
  readonly graceMs: number
}

export interface SyncTarget {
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
  /** The release is not an application, or its kind has no minted credentials. */
  | { readonly is: 'unserved'; readonly why: string }

/** The freshly read inputs of a plan. */
interface Read {
  readonly release: HelmRelease
  readonly application: Application
  readonly rules: CredentialRules
  readonly steps: readonly Step[]
}

/** After a lost race, the sync reads and plans again. */
const MAX_ROUNDS = 4

/**
 * Makes the account Secrets of one release match what it declares, following `planOf`. It is idempotent, and
 * safe to repeat after a failure.
 */
export async function sync(
  services: SyncServices,
  target: SyncTarget,
  { signal, ...asker }: Asker & { readonly signal?: AbortSignal },
): Promise<Result<SyncOutcome>> {
  const options = signal === undefined ? {} : { signal }
  const done: Done[] = []
  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const read = await readPlan(services, target, options)
    if (!read.ok) return read
    if ('is' in read.value) return ok(read.value)
    const carried = await carryOut(services, read.value, { ...asker, ...options })
    done.push(...carried.done)
    if (carried.is === 'failed') return fail(carried.failure)
    // Only warnings remain.
    if (carried.is === 'finished') return ok({ is: 'synced', report: reportOf(services, read.value, done) })
  }
  return fail({ reason: 'kube_conflict' })
}

function reportOf({ emit }: SyncServices, { release, steps }: Read, done: readonly Done[]): SyncReport {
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

type Options = { readonly signal?: AbortSignal }

/** The release is read again before any deletion, in case it changes after this read. */
export async function readPlan(
  services: SyncServices,
  { namespace, release: name }: SyncTarget,
  { seedsDeployed = false, ...options }: Options & { readonly seedsDeployed?: boolean },
): Promise<Result<Read | Exclude<SyncOutcome, { is: 'synced' }>>> {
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
  const release = read.value
  const application = applicationOf(release)
  if (application === undefined) return ok({ is: 'unserved', why: 'the HelmRelease is not an application' })
  if (!known.ok) return known
  const rules = known.value.rulesFor(application.kind)
  if (!rules.ok) return rules
  if (rules.value === undefined) {
    return ok({ is: 'unserved', why: `applications of kind ${application.kind} have no minted credentials` })
  }
  const listed = await secretsOfRelease(services, application, { namespace, release: name }, options)
  if (!listed.ok) return listed
  const declared = await resolveDeclared(rules.value, release)
  if (declared.failure !== undefined) return fail(declared.failure)
  const secrets = await withOthers(services, listed.value, nameAccounts(declared, name), namespace, options)
  if (!secrets.ok) return secrets
  const now = kube.serverNow()
  const input = { release, rules: rules.value, declared, secrets: secrets.value, now, graceMs, seedsDeployed }
  const steps = await withLegacy(services, await stepsOf(input), { release, rules: rules.value }, options)
  return steps.ok ? ok({ release, application, rules: rules.value, steps: steps.value }) : steps
}

type Secrets = ReadonlyMap<string, StoredSecret>

/** Lists the account Secrets of this application only. */
async function secretsOfRelease(
  { kube }: SyncServices,
  { kind, name }: Application,
  { namespace, release }: SyncTarget,
  options: Options,
): Promise<Result<Secrets>> {
  const list = (page: ListOptions) => kube.listSecrets(namespace, page)
  const labelSelector = `${ACCOUNT_SELECTOR},${KIND_LABEL}=${kind},${NAME_LABEL}=${name}`
  const found = await listAll(list, { ...options, labelSelector }, (secret) =>
    secret.metadata.name.startsWith(`${release}.`) ? ([secret.metadata.name, secret] as const) : undefined,
  )
  return found.ok ? ok(new Map(found.value)) : found
}

/** Keeps one release from flooding the API server. */
const READS_AT_ONCE = 8

/** Adds Secrets that have an account Secret's name but were not listed. */
async function withOthers(
  { kube }: SyncServices,
  listed: Secrets,
  { accounts }: ReturnType<typeof nameAccounts>,
  namespace: string,
  options: Options,
): Promise<Result<Secrets>> {
  const names = accounts.flatMap(({ secretName }) => (listed.has(secretName) ? [] : [secretName]))
  const found = new Map<string, Result<StoredSecret | undefined>>()
  await inTurns(names, READS_AT_ONCE, async (name) => {
    found.set(name, await kube.getSecret(namespace, name, options))
  })
  const all = new Map(listed)
  for (const [name, secret] of found) {
    if (!secret.ok) return secret
    if (secret.value !== undefined) all.set(name, secret.value)
  }
  return ok(all)
}

/** A plaintext password from the old chart still works, and a seed would lock its users out. */
async function withLegacy(
  { kube }: SyncServices,
  steps: readonly Step[],
  { release, rules }: Pick<Read, 'release' | 'rules'>,
  options: Options,
): Promise<Result<readonly Step[]>> {
  const legacy = legacyPasswords(kube, { release, rules }, options)
  const kept: Step[] = []
  for (const step of steps) {
    const has = isSeeding(step, release) ? await legacy.has(step.account.username) : ok(false)
    if (!has.ok) return has
    if (!isSeeding(step, release) || !has.value) kept.push(step)
    // The old password still works: warn, and write nothing.
    else
      kept.push({
        do: 'warn',
        about: { is: step.do === 'seed' ? 'missing' : 'leftover', account: step.account },
      })
  }
  return ok(kept)
}

/** Whether a step gives the account a new value. Taking over another create's seed counts. */
const isSeeding = (
  step: Step,
  { metadata }: HelmRelease,
): step is Extract<Step, { do: 'seed' | 'replace' | 'adopt' }> =>
  step.do === 'seed' ||
  step.do === 'replace' ||
  (step.do === 'adopt' &&
    releaseUidIn(step.holder.secret) !== metadata.uid &&
    !isAdoptable(step.holder.secret))
