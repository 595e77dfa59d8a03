import { fail, ok, type Result } from '../core/result.ts'
import { applicationOf } from '../credentials/application.ts'
import type { CallOptions } from '../k8s/kube.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { labelledOf, namesOf, projectionsIfServed } from './contenders.ts'
import { type Declaration, isLive, labelledClaim, type Source } from './declaration.ts'
import { secretEvent } from './events.ts'
import { PUBLISH_RELEASE_LABEL } from './labels.ts'
import { sourceFor } from './names.ts'
import { type Verdict, verdict } from './outcome.ts'
import { publish } from './publish.ts'
import { selectorsOf } from './selectors-digest.ts'
import { type AnchorServices, isNotServed } from './services.ts'
import { RELEASE_KIND, targetName } from './target.ts'

/** The result of a label or name declaration. */
export interface ReleaseVerdict {
  readonly name: string | undefined
  /** The HelmRelease that receives the Events, if it exists. */
  readonly release: HelmRelease | undefined
  readonly verdict: Verdict
}

interface Place {
  readonly namespace: string
  readonly release: HelmRelease
  readonly target: StoredSecret | undefined
}

interface Request extends Place {
  readonly source: Source
}

/** Publishes a labelled Secret. Returns undefined if its labels ask for nothing. Fails as `publish` does. */
export async function judgeLabelled(
  services: AnchorServices,
  { namespace, secret: name }: Extract<Declaration, { leg: 'label' }>,
  options: CallOptions,
): Promise<Result<ReleaseVerdict | undefined>> {
  if (!services.legs.labels) return ok(undefined)
  const found = await services.kube.getSecret(namespace, name, options)
  if (!found.ok) return found
  const secret = found.value
  const claim = secret !== undefined && isLive(secret) ? labelledClaim(secret) : undefined
  if (secret === undefined || claim === undefined) return ok(undefined)
  if (claim.release === undefined) {
    const why = `Secret ${name} asks to be published: its label ${PUBLISH_RELEASE_LABEL} must name a HelmRelease`
    return ok(noRelease(secret, undefined, why))
  }
  const target = await services.kube.getSecret(namespace, targetName(claim.release), options)
  if (!target.ok) return target
  const release = await livingRelease(services, namespace, claim.release, options)
  if (!release.ok) return release
  if (release.value === undefined) {
    const why = `Secret ${name} asks to be published for HelmRelease ${claim.release}, which does not exist`
    return ok(noRelease(secret, claim.release, why))
  }
  const request = { namespace, release: release.value, target: target.value, uid: secret.metadata.uid }
  const done = await publishLabelled(services, request, options)
  return done.ok ? ok({ name: claim.release, release: release.value, verdict: done.value }) : done
}

const noRelease = (secret: StoredSecret, name: string | undefined, why: string): ReleaseVerdict => ({
  name,
  release: undefined,
  verdict: verdict('NoRelease', why, { events: [secretEvent(secret, 'CACertNoRelease', why)] }),
})

async function publishLabelled(
  services: AnchorServices,
  { uid, ...request }: Place & Pick<StoredSecret['metadata'], 'uid'>,
  options: CallOptions,
): Promise<Result<Verdict>> {
  const place = placeOf(request)
  const stronger = await projectionsIfServed(services, place, options)
  if (!stronger.ok) return stronger
  if (stronger.value.length > 0) return ok(superseded('a TenantProjection', place.release))
  const all = await labelledOf(services, place, options)
  if (!all.ok) return all
  if (all.value.length > 1) {
    const why = `more than one Secret asks to be published for HelmRelease ${place.release}: ${namesOf(all.value)}; remove the label from all but one`
    return ok(verdict('ReleaseContested', why))
  }
  // Use the labels from the list, which was read after the target.
  const [self] = all.value.filter(({ metadata }) => metadata.uid === uid)
  const claim = self === undefined ? undefined : labelledClaim(self)
  if (claim === undefined) return fail({ reason: 'kube_conflict' })
  return publishFor(services, { ...request, source: claim.source }, options)
}

/** Publishes a release's CA by the table of names. Returns undefined if the release or its row is missing. */
export async function judgeNamed(
  services: AnchorServices,
  { namespace, release: name }: Extract<Declaration, { leg: 'name' }>,
  options: CallOptions,
): Promise<Result<ReleaseVerdict | undefined>> {
  if (services.legs.names.size === 0) return ok(undefined)
  const release = await livingRelease(services, namespace, name, options)
  if (!release.ok) return release
  const rule = services.legs.names.get((release.value && applicationOf(release.value)?.kind) ?? '')
  if (release.value === undefined || rule === undefined) return ok(undefined)
  const target = await services.kube.getSecret(namespace, targetName(name), options)
  if (!target.ok) return target
  const source = { name: sourceFor(rule, name), key: rule.key }
  const request = { namespace, release: release.value, target: target.value, source }
  const done = await publishNamed(services, request, options)
  return done.ok ? ok({ name, release: release.value, verdict: done.value }) : done
}

async function publishNamed(
  services: AnchorServices,
  request: Request,
  options: CallOptions,
): Promise<Result<Verdict>> {
  const place = placeOf(request)
  const projections = await projectionsIfServed(services, place, options)
  if (!projections.ok) return projections
  if (projections.value.length > 0) return ok(superseded('a TenantProjection', place.release))
  const labelled = await labelledOf(services, place, options)
  if (!labelled.ok) return labelled
  if (labelled.value.length > 0) return ok(superseded('a labelled Secret', place.release))
  return publishFor(services, request, options)
}

const placeOf = ({ namespace, release }: Place) => ({ namespace, release: release.metadata.name })

const superseded = (by: string, release: string): Verdict =>
  verdict('Superseded', `${by} says which CA of HelmRelease ${release} is published`)

/** The release owns the target. The source cannot, because operators replace it. */
async function publishFor(
  services: AnchorServices,
  { release, ...request }: Request,
  options: CallOptions,
): Promise<Result<Verdict>> {
  const { name, uid } = release.metadata
  const selectors = await selectorsOf(services, release, options)
  if (!selectors.ok) return selectors
  const owner = { ...RELEASE_KIND, name, uid }
  return publish(services, { ...request, release: name, owner, selectors: selectors.value }, options)
}

/** Ignores a release that is being deleted: its target would be garbage-collected. */
async function livingRelease(
  { kube }: AnchorServices,
  namespace: string,
  name: string,
  options: CallOptions,
): Promise<Result<HelmRelease | undefined>> {
  const found = await kube.getHelmRelease(namespace, name, options)
  if (!found.ok) return isNotServed(found.failure) ? ok(undefined) : found
  return ok(found.value !== undefined && isLive(found.value) ? found.value : undefined)
}
