/**
 * Reconciles one declaration, an object that asks for a release's CA to be published (`declaration.ts`). It checks that
 * no rival declaration overrides or contests it, has `publish.ts` copy the CA from the source Secret to the target
 * Secret, and reports the result. Hints, full syncs and the `sync` subresource of a TenantProjection call it.
 */
import type { Failure } from '../../core/failure.ts'
import { shortList } from '../../core/lists.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { readApplication } from '../../credentials/secret/application.ts'
import type { KubeCallOptions } from '../../k8s/kube.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease, StoredSecret, TenantProjection } from '../../k8s/objects.ts'
import { PROJECTION_KIND, RELEASE_KIND } from '../../k8s/resource.ts'
import {
  type AnchorClaim,
  type AnchorDeclaration,
  asksForCa,
  isNotDeleting,
  labelClaim,
  PUBLISH_RELEASE_LABEL,
  projectionClaim,
  RELEASE_LABEL,
  type Source,
} from './declaration.ts'
import { releaseEvent, secretEvent } from './events.ts'
import { getRelease, kindOf, type Listed, listLabelled, listProjections } from './find.ts'
import { sourceFor, targetName } from './names.ts'
import { type AnchorOutcome, type AnchorVerdict, isReady, verdict } from './outcome.ts'
import { publish, withdraw } from './publish.ts'
import type { AnchorServices, Scope } from './services.ts'
import { withStatus } from './status.ts'

/** The most rounds of one reconciliation. A lost race starts a new round, which reads everything again. */
const MAX_ROUNDS = 5
const RACED: readonly Failure['reason'][] = ['kube_conflict', 'kube_exists', 'kube_absent']

/** A verdict and the object to report it on. */
interface Attempt extends AnchorVerdict {
  readonly projection?: TenantProjection
  readonly helmRelease?: HelmRelease
}

/**
 * The function that makes one attempt to publish, for each kind of declaration. Each returns undefined if the object
 * does not exist or declares nothing.
 */
const ATTEMPTS = { projection: byProjection, label: byLabel, name: byName }

/**
 * Publishes a declaration's CA as `<release>.tenant-ca`. Idempotent. A missing, empty or rejected source is an outcome,
 * not a failure, and leaves the target unchanged. Fails with a `kube_*` reason; a rejected write is first reported on
 * the declaration.
 */
export async function reconcile(
  services: AnchorServices,
  { method, namespace, name }: AnchorDeclaration,
  options: KubeCallOptions = {},
): Promise<Result<AnchorOutcome>> {
  if (!isDnsLabel(namespace) || !isDnsSubdomain(name)) return ok({ is: 'absent' })
  const scope = { ...services, namespace, options }
  // Remembers a write from a round that later lost a race.
  let wrote = false
  const runRound = async (): Promise<Result<AnchorOutcome>> => {
    const attempt = await ATTEMPTS[method](scope, name)
    if (!attempt.ok) return attempt
    if (attempt.value === undefined) return ok({ is: 'absent' })
    wrote ||= attempt.value.wrote
    return report(scope, { ...attempt.value, wrote }, method)
  }
  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const done = await runRound()
    if (done.ok || !RACED.includes(done.failure.reason)) return done
  }
  return fail({ reason: 'kube_conflict' })
}

/**
 * Reconciles a declaration and logs any failure. Full syncs and hints use it, because their callers do not see each
 * failure.
 */
export const reconcileAndLog: typeof reconcile = async (services, { method, namespace, name }, options) => {
  const done = await reconcile(services, { method, namespace, name }, options)
  if (!done.ok)
    services.deps.log('warn', 'anchor_failed', { method, namespace, name, failure: done.failure.reason })
  return done
}

async function report(
  scope: Scope,
  done: Attempt,
  method: AnchorDeclaration['method'],
): Promise<Result<AnchorOutcome>> {
  const { projection, helmRelease, reason, message, wrote, events, failure } = done
  const next = projection && withStatus(projection, done, scope.kube.serverNow())
  if (next !== undefined) {
    const updated = await scope.kube.updateTenantProjectionStatus(next, scope.options)
    if (!updated.ok) return updated
  }
  const onRelease = helmRelease && releaseEvent(helmRelease, done, method)
  if (onRelease !== undefined) scope.emit(onRelease)
  for (const event of events) scope.emit(event)
  return failure ? fail(failure) : ok({ is: 'done', ready: isReady(done), reason, message, wrote })
}

async function byProjection(scope: Scope, name: string): Promise<Result<Attempt | undefined>> {
  const found = await scope.kube.getTenantProjection(scope.namespace, name, scope.options)
  if (!found.ok) return found
  const projection = found.value
  if (projection === undefined || !isNotDeleting(projection)) return ok(undefined)
  const claim = projectionClaim(projection)
  const done = await project(scope, projection, claim)
  if (!done.ok) return done
  if (!isReady(done.value) || !claim.hasUnsupportedTypes) return ok({ ...done.value, projection })
  const message = `spec.projections has an entry of a type other than CACert, which is left alone; ${done.value.message}`
  return ok({ ...done.value, reason: 'UnsupportedProjectionType', message, projection })
}

async function project(
  scope: Scope,
  projection: TenantProjection,
  claim: AnchorClaim,
): Promise<Result<AnchorVerdict>> {
  const { name, uid, generation } = projection.metadata
  const { release, sources, isMalformed } = claim
  if (release === undefined)
    return ok(verdict('NoRelease', `the label ${RELEASE_LABEL} names no HelmRelease`))
  if (isMalformed)
    return ok(verdict('SourceInvalid', 'spec.projections must be a list of entries with a type'))
  if (sources.length > 1) {
    const why = 'spec.projections has more than one entry of type CACert: leave one of them'
    return ok(verdict('MultipleCACertProjections', why))
  }
  const target = await getSecret(scope, targetName(release))
  if (!target.ok) return target
  const [source] = sources
  if (source === undefined) return withdraw(scope, projection, target.value)
  const listed = await listProjections(scope, release)
  if (!listed.ok) return listed
  const rivals = listed.value.filter(asksForCa)
  // The projection changed after we read it: start again.
  if (rivals.find((each) => each.uid === uid)?.generation !== generation)
    return fail({ reason: 'kube_conflict' })
  if (rivals.length > 1) {
    const why = `more than one TenantProjection asks for the CA of HelmRelease ${release}: ${namesOf(rivals)}; leave one of them`
    return ok(verdict('ReleaseContested', why))
  }
  const helmRelease = await getRelease(scope, release)
  if (!helmRelease.ok) return helmRelease
  const owner = { ...PROJECTION_KIND, name, uid }
  const application = helmRelease.value && readApplication(helmRelease.value)
  return publish(scope, { release, application, owner, source, target: target.value })
}

async function byLabel(scope: Scope, name: string): Promise<Result<Attempt | undefined>> {
  if (!scope.settings.labels) return ok(undefined)
  const found = await getSecret(scope, name)
  if (!found.ok) return found
  const secret = found.value
  const claim = secret && labelClaim(secret)
  if (secret === undefined || claim === undefined) return ok(undefined)
  const { release } = claim
  const noRelease = (why: string) =>
    ok(verdict('NoRelease', why, [secretEvent(secret, 'CACertNoRelease', why)]))
  if (release === undefined) {
    return noRelease(
      `Secret ${name} asks to be published: its label ${PUBLISH_RELEASE_LABEL} must name a HelmRelease`,
    )
  }
  const target = await getSecret(scope, targetName(release))
  if (!target.ok) return target
  const owner = await getRelease(scope, release)
  if (!owner.ok) return owner
  if (owner.value === undefined || !isNotDeleting(owner.value)) {
    return noRelease(`Secret ${name} asks to be published for HelmRelease ${release}, which does not exist`)
  }
  return publishFallback(scope, owner.value, target.value, (labelled) => {
    // Use the labels from the list, which was read after the target.
    if (labelled.length <= 1) return labelled.find(({ uid }) => uid === secret.metadata.uid)?.sources[0]
    const why = `more than one Secret asks to be published for HelmRelease ${release}: ${namesOf(labelled)}; remove the label from all but one`
    return verdict('ReleaseContested', why)
  })
}

async function byName(scope: Scope, release: string): Promise<Result<Attempt | undefined>> {
  if (scope.settings.names.size === 0) return ok(undefined)
  const owner = await getRelease(scope, release)
  if (!owner.ok) return owner
  const rule = scope.settings.names.get(kindOf(owner.value))
  if (owner.value === undefined || !isNotDeleting(owner.value) || rule === undefined) return ok(undefined)
  const target = await getSecret(scope, targetName(release))
  if (!target.ok) return target
  const source = { name: sourceFor(rule, release), key: rule.key }
  return publishFallback(scope, owner.value, target.value, (labelled) =>
    labelled.length > 0 ? superseded('a labelled Secret', release) : source,
  )
}

/**
 * Publishes for a release that no TenantProjection claims. The release owns the target; the source cannot,
 * because operators replace it. `choose` gets the release's labelled Secrets, and returns the source, a reason
 * not to publish, or undefined if the declaration has changed meanwhile.
 */
async function publishFallback(
  scope: Scope,
  helmRelease: HelmRelease,
  target: StoredSecret | undefined,
  choose: (labelled: readonly Listed[]) => Source | AnchorVerdict | undefined,
): Promise<Result<Attempt>> {
  const { name, uid } = helmRelease.metadata
  const projections = await listProjections(scope, name)
  if (!projections.ok) return projections
  if (projections.value.some(asksForCa)) return ok(superseded('a TenantProjection', name))
  const labelled = await listLabelled(scope, name)
  if (!labelled.ok) return labelled
  const chosen = choose(labelled.value)
  if (chosen === undefined) return fail({ reason: 'kube_conflict' })
  if ('reason' in chosen) return ok({ ...chosen, helmRelease })
  const owner = { ...RELEASE_KIND, name, uid }
  const done = await publish(scope, {
    release: name,
    application: readApplication(helmRelease),
    owner,
    source: chosen,
    target,
  })
  return done.ok ? ok({ ...done.value, helmRelease }) : done
}

const getSecret = ({ kube, namespace, options }: Scope, name: string) =>
  kube.getSecret(namespace, name, options)

const superseded = (by: string, release: string): AnchorVerdict =>
  verdict('Superseded', `${by} says which CA of HelmRelease ${release} is published`)

/** Lists the names for a message. They are sorted, so that every replica writes the same message. */
const namesOf = (rivals: readonly Listed[]): string => shortList(rivals.map(({ name }) => name).toSorted())
