/**
 * Writes account Secrets for the validating webhook. `seedAccounts` runs before the response, so that the Secrets exist
 * when Flux installs the chart. `adoptSecrets` runs after the response to an update. To "adopt" a Secret is to make the
 * stored HelmRelease its owner, which is not possible while the release is being created.
 */
import { forEachLimited } from '../../../core/concurrency.ts'
import type { Failure } from '../../../core/failure.ts'
import { ok, type Result } from '../../../core/result.ts'
import { type ExistingSecret, readUsername } from '../../../credentials/secret/account-secret.ts'
import { mayBeKnown } from '../../../credentials/secret/origin.ts'
import { resolveDeclared } from '../../../definitions/resolve.ts'
import type { KubeCallOptions } from '../../../k8s/kube.ts'
import type { StoredSecret } from '../../../k8s/objects.ts'
import { legacySecretLookup } from '../../accounts/legacy.ts'
import { type NamedAccount, nameAccounts } from '../../accounts/release-accounts.ts'
import {
  adoptedSecret,
  classifySecret,
  hasOwner,
  readReleaseUid,
  reassignedSeed,
} from '../../accounts/release-secret.ts'
import { type AuthoredOptions, isRace, logWrite, seed } from '../carry-out.ts'
import { mapConcurrently } from '../concurrency.ts'
import {
  isAbandonedSeed,
  isTerminating,
  listSecretsOf,
  MANY,
  needsAdoption,
  readExistingSecret,
  readExistingSecrets,
} from '../existing-secrets.ts'
import type { ServedRelease } from '../served.ts'
import { type AdmissionServices, readServed } from './reads.ts'
import { type AdmissionRequest, type AdmissionVerdict, allowed, deny, denyAsForbidden } from './verdict.ts'

interface Seeding extends ServedRelease {
  /** Whether the API server has stored the release. Until then, it cannot own a Secret. */
  readonly isStored: boolean
}

type Decision =
  | { readonly do: 'nothing' }
  | { readonly do: 'create' }
  /** Reuse the seed of a failed create, with its value. */
  | { readonly do: 'take'; readonly secret: StoredSecret }
  /** It belongs to this release: complete its owner and annotations. */
  | { readonly do: 'adopt'; readonly secret: StoredSecret }
  /** Another Secret has the name. `why` explains what to do. */
  | { readonly do: 'reject'; readonly why: string }

interface PlannedAccount {
  readonly account: NamedAccount
  readonly planned: Result<Decision>
}

/** Decides what to do for one account. Never deletes or replaces a Secret. */
export function decide(existing: ExistingSecret, account: NamedAccount, seeding: Seeding): Decision {
  if (existing.is === 'absent') return { do: 'create' }
  const { secret } = existing
  const reject = (why: string): Decision => ({
    do: 'reject',
    why: `Secret ${JSON.stringify(secret.metadata.name)} has the name needed for user ${JSON.stringify(account.username)}: ${why}`,
  })
  if (existing.is === 'foreign') {
    const { why, advice = 'delete it or rename the user, then try again' } = existing
    return reject(`${why}; it is left alone: ${advice}`)
  }
  if (isTerminating(secret)) return reject('it is being deleted: try again when it is gone')
  const { release, isStored, rules } = seeding
  const adopted = () => adoptedSecret(secret, release, rules.declaredBy)
  if (existing.is === 'ours') {
    return isStored && needsAdoption(secret, seeding) ? { do: 'adopt', secret: adopted() } : { do: 'nothing' }
  }
  if (!isAbandonedSeed(existing, account, seeding)) return reject(whyLeftover(existing, account.username))
  return { do: 'take', secret: isStored ? adopted() : reassignedSeed(secret, release.metadata.uid) }
}

function whyLeftover({ secret }: Extract<ExistingSecret, { is: 'leftover' }>, username: string): string {
  const other = readUsername(secret)
  if (other !== undefined && other !== username) {
    return `it belongs to user ${JSON.stringify(other)}: delete it when that user is gone, or rename one of them`
  }
  const what = 'it belongs to an earlier application of this name'
  if (mayBeKnown(secret)) {
    return `${what}, and somebody may know its password: delete it, or transfer it with \`mintonce adopt\`, then try again`
  }
  if (hasOwner(secret)) return `${what}: wait until it has been collected, or delete it, then try again`
  // The garbage collector ignores a Secret without an owner. A full sync deletes it after the grace period.
  return readReleaseUid(secret) === undefined
    ? `${what}: delete it, then try again`
    : `${what}, and nothing owns it: delete it, or wait until a sweep deletes it after the grace period, then try again`
}

/** How long a create spends on marking the seeds of earlier attempts with its own UID. */
const REASSIGN_MS = 2000

/**
 * Creates, takes over or adopts a Secret for each account. Writes nothing if it finds that a name is taken. Accounts
 * with a legacy password are left for conversion.
 *
 * A retry continues from what was written. Each retry of a create has a new UID, and a slow API server may never allow
 * for rewriting every seed. The chart can use a seed as it is, so missing Secrets come first, and a sync adopts the
 * seeds for which no time was left.
 */
export async function seedAccounts(
  services: AdmissionServices,
  seeding: Seeding,
  accounts: readonly NamedAccount[],
  options: AuthoredOptions,
): Promise<AdmissionVerdict> {
  const findLegacySecret = legacySecretLookup(services.kube, seeding, options)
  const conflicts: string[] = []
  const warnings: string[] = []

  function plan(account: NamedAccount, existing: Result<ExistingSecret>): Result<Decision> {
    if (!existing.ok) return existing
    const decision = decide(existing.value, account, seeding)
    if (decision.do === 'reject') conflicts.push(decision.why)
    return ok(decision)
  }

  async function write(account: NamedAccount, planned: Result<Decision>): Promise<Result<unknown>> {
    if (!planned.ok || planned.value.do === 'nothing' || planned.value.do === 'reject') return planned
    const decision = planned.value
    const legacy = decision.do === 'adopt' ? ok(undefined) : await findLegacySecret(account.username)
    if (!legacy.ok) return legacy
    if (legacy.value) {
      const user = JSON.stringify(account.username)
      warnings.push(`user ${user} has a legacy password in Secret "${legacy.value}": convert it`)
      return ok(undefined)
    }
    const written =
      decision.do === 'create'
        ? await seed(services, seeding, account, options)
        : await services.kube.updateSecret(decision.secret, options)
    const what = decision.do === 'create' ? 'created' : 'adopted'
    if (written.ok && !options.dryRun) logWrite(services.deps, seeding, what, account.name, options.by)
    return written
  }

  /** Carries out the decision for one account. After a lost race, reads again and retries once. */
  async function writeOrRetry({ account, planned }: PlannedAccount): Promise<Result<unknown>> {
    const written = await write(account, planned)
    if (written.ok || !isRace(written.failure)) return written
    return write(account, plan(account, await readExistingSecret(services, seeding, account, options)))
  }

  function rejectionAfter(results: readonly Result<unknown>[]): AdmissionVerdict | undefined {
    const failures = results.flatMap((result) => (result.ok ? [] : result.failure))
    // A rejection, such as a full quota, tells the tenant more than a timeout does.
    const failure = failures.find(({ reason }) => reason !== 'kube_timeout') ?? failures[0]
    if (failure !== undefined) return seedingFailed(failure)
    return conflicts.length > 0 ? denyAsForbidden(conflicts.toSorted()) : undefined
  }

  const findExisting = await createSecretFinder(services, seeding, accounts.length, options)
  const plans = await mapConcurrently(accounts, async (account) => ({
    account,
    planned: plan(account, await findExisting(account)),
  }))
  const rejection = rejectionAfter(plans.map(({ planned }) => planned))
  if (rejection !== undefined) return rejection

  const canWait = ({ planned }: PlannedAccount) =>
    !seeding.isStored && planned.ok && planned.value.do === 'take'
  const required = plans.filter((each) => !canWait(each))
  const failure = rejectionAfter(await mapConcurrently(required, writeOrRetry))
  if (failure !== undefined) return failure

  const stopAt = services.deps.now() + REASSIGN_MS
  const reassigned = await mapConcurrently(plans.filter(canWait), async (each) =>
    services.deps.now() < stopAt ? writeOrRetry(each) : ok(undefined),
  )
  return rejectionAfter(reassigned) ?? allowed({ warnings: warnings.toSorted() })
}

/**
 * Returns a function that finds and classifies an account's Secret. For many accounts, one list replaces the reads,
 * which alone could use up the time of a review. The list misses a Secret without our labels. Creating that one then
 * fails as a lost race, after which it is read.
 */
async function createSecretFinder(
  services: AdmissionServices,
  seeding: Seeding,
  count: number,
  options: KubeCallOptions,
): Promise<(account: NamedAccount) => Promise<Result<ExistingSecret>>> {
  const listed = count < MANY ? undefined : await listSecretsOf(services, seeding, options)
  if (!listed?.ok) return (account) => readExistingSecret(services, seeding, account, options)
  const secrets = new Map(listed.value)
  const { uid } = seeding.release.metadata
  return async ({ secretName, username }) => ok(classifySecret(secrets.get(secretName), username, uid))
}

/** Turns a failure during seeding into a rejection. Clients retry conflicts, so only a race is reported as one. */
function seedingFailed(failure: Failure): AdmissionVerdict {
  const what = 'the account Secrets could not be created'
  if (isRace(failure)) {
    const message = `${what}: somebody else is creating them at this moment: try again`
    return deny({ is: 'raced', message })
  }
  if (failure.reason === 'kube_quota_exceeded') {
    const quota = JSON.stringify(failure.quota)
    return denyAsForbidden([`${what}: resource quota ${quota} has no room for another Secret`])
  }
  if (failure.reason === 'kube_namespace_terminating') {
    return denyAsForbidden([`${what}: namespace ${JSON.stringify(failure.namespace)} is being terminated`])
  }
  return deny({ is: 'failed', what, failure })
}

const ADOPTIONS_AT_ONCE = 4

/**
 * Adopts the account Secrets of a stored release. Reads everything again instead of trusting the review. A
 * write that loses a race is left for next time. If other writes fail, returns the first failure.
 */
export async function adoptSecrets(
  services: AdmissionServices,
  { namespace, name, by }: Pick<AdmissionRequest, 'namespace' | 'name' | 'by'>,
  options: KubeCallOptions,
): Promise<Result<undefined>> {
  const stored = await services.kube.getHelmRelease(namespace, name, options)
  if (!stored.ok) return stored
  const served = await readServed(services, stored.value, options)
  if (!served.ok) return served
  if (served.value === undefined) return ok(undefined)
  const { rules, release } = served.value
  const declared = await resolveDeclared(rules, release)
  if (declared.causes.length > 0) return ok(undefined)
  const seeding = { ...served.value, isStored: true }
  const { accounts } = nameAccounts(declared, release.metadata.name)
  const existingSecrets = await readExistingSecrets(services, seeding, accounts, options)
  let outcome: Result<undefined> = ok(undefined)
  await forEachLimited(existingSecrets, ADOPTIONS_AT_ONCE, async ({ account, existing }) => {
    const decision = existing && decide(existing, account, seeding)
    if (decision?.do !== 'adopt') return
    const written = await services.kube.updateSecret(decision.secret, options)
    if (written.ok) logWrite(services.deps, seeding, 'adopted', account.name, by)
    else if (outcome.ok && !isRace(written.failure)) outcome = written
  })
  return outcome
}
