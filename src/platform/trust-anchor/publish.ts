/**
 * Copies a release's CA certificates from the "source", a key of a Secret that may also hold the CA's private key, to
 * the "target", the Secret `<release>.tenant-ca` that tenants may read. `reconcile.ts` calls it for a "declaration",
 * the object that asks for the copy: a Cozystack TenantProjection (a "projection"), a labelled source Secret, or a
 * HelmRelease whose kind is in the table in `names.ts`.
 */
import { isSameJson, own, textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { fromBase64 } from '../../core/text.ts'
import type { Application } from '../../credentials/secret/application.ts'
import { selectsSecret } from '../../definitions/secret-selectors.ts'
import { isDataKey, isDnsSubdomain } from '../../k8s/names.ts'
import type { StoredSecret, TenantProjection } from '../../k8s/objects.ts'
import { PROJECTION_KIND } from '../../k8s/resource.ts'
import { publishable, type Rejection } from './certificates.ts'
import { isNotDeleting, type Source } from './declaration.ts'
import { certificateEvents, secretEvent } from './events.ts'
import { targetName } from './names.ts'
import { type AnchorVerdict, judgeFailedWrite, verdict } from './outcome.ts'
import { isLockedKey } from './private-key.ts'
import { digestSelectors } from './selectors-digest.ts'
import { isNotServed, type Scope } from './services.ts'
import {
  CA_KEY,
  CA_TYPE,
  type Desired,
  hasSelectors,
  healed,
  isFromEarlierDeclaration,
  isLabelledByPlatform,
  isOwnedBy,
  isPublishedFor,
  isShownToTenants,
  newTarget,
  TENANT_CA_LABEL,
} from './target.ts'

/**
 * What to publish for the HelmRelease named `release`. `owner` is the TenantProjection or HelmRelease that will own the
 * target. `application` selects the ApplicationDefinition whose `spec.secrets` (the "selectors") decide whether tenants
 * see the target.
 */
interface Wanted extends Pick<Desired, 'release' | 'owner'> {
  readonly application: Application | undefined
  readonly source: Source
  /**
   * The published Secret, if it exists. It must be read before the source, so that a concurrent write of a newer CA
   * makes ours conflict.
   */
  readonly target: StoredSecret | undefined
}

/**
 * Creates or updates the target, for every kind of declaration. A lost race fails with `kube_conflict`,
 * `kube_exists` or `kube_absent`, and the caller must read everything again.
 */
export async function publish(scope: Scope, wanted: Wanted): Promise<Result<AnchorVerdict>> {
  const { kube, namespace, options } = scope
  const { release, owner, target } = wanted
  const { name, key } = wanted.source
  const selectors = await selectorsDigest(scope, wanted.application, 'load')
  if (!selectors.ok) return selectors
  if (!isDnsSubdomain(name)) return ok(verdict('SourceInvalid', 'the source name is not a valid Secret name'))
  if (!isDataKey(key)) return ok(verdict('SourceInvalid', 'the source key is not a valid Secret key'))

  const isTarget = name === targetName(release)
  const found = isTarget ? ok(target) : await kube.getSecret(namespace, name, options)
  if (!found.ok) return found
  const source = found.value
  if (source === undefined) return ok(verdict('SourceNotFound', `there is no Secret ${name} yet`))
  if (isTarget) return ok(await checkInPlace(source, release))
  if (textAt(source.data, key) === undefined)
    return ok(verdict('SourceNotReady', `Secret ${name} has no key ${key} yet`))
  const parsed = await publishable(bytesAt(source, key))
  if (!parsed.ok) return ok(rejected(source, key, parsed.failure))

  const { pem, certificates } = parsed.value
  const count = `${certificates.length} ${certificates.length === 1 ? 'certificate' : 'certificates'}`
  const success = verdict(
    'Projected',
    `${count} of Secret ${name} published as Secret ${targetName(release)}`,
  )
  const desired = { namespace, release, owner, source: name, pem, selectors: selectors.value }
  const done = await write(scope, wanted, desired, success)
  const warnings = certificateEvents(source, key, certificates, kube.serverNow())
  return done.ok ? ok({ ...done.value, events: [...warnings, ...done.value.events] }) : done
}

const bytesAt = ({ data }: StoredSecret, key: string) =>
  fromBase64(textAt(data, key) ?? '') ?? new Uint8Array()

function rejected(source: StoredSecret, key: string, rejection: Rejection): AnchorVerdict {
  const value = `key ${key} of Secret ${source.metadata.name}`
  // A blank value gets no Event, because the operator has yet to fill it in.
  if (rejection.is === 'blank') return verdict('SourceNotReady', `${value} is empty`)
  const reject = (reason: string, note: string) =>
    verdict('SourceRejected', `${note}; any published CA is unchanged`, [secretEvent(source, reason, note)])
  if (rejection.is === 'invalid')
    return reject('CACertInvalid', `${value} is not published: ${rejection.why}`)
  const note = `${value} holds a private key and is not published: name a key that holds only the CA certificate`
  return reject('CACertPrivateKeyRefused', note)
}

/**
 * Creates the target, or updates it if it belongs to this declaration or an earlier one. Returns `success` if the
 * target ends up as desired.
 */
async function write(
  scope: Scope,
  { target, application }: Wanted,
  desired: Desired,
  success: AnchorVerdict,
): Promise<Result<AnchorVerdict>> {
  const { kube, options } = scope
  const name = targetName(desired.release)
  if (target === undefined) {
    const created = await kube.createSecret(newTarget(desired), options)
    return created.ok ? written(scope, 'created', name, success) : judgeFailedWrite(created)
  }
  if (!isOwnedBy(target, desired.owner) && !isFromEarlierDeclaration(target, desired.release)) {
    const advice = 'but does not belong to this declaration: delete or rename it'
    const note = `Secret ${name} has the name that the published CA needs, ${advice}`
    const event = secretEvent(target, 'CACertSecretCollision', note)
    return ok(verdict('ProjectionCollision', `Secret ${name} exists, ${advice}`, [event]))
  }
  if (!isNotDeleting(target)) {
    return ok(verdict('ProjectionTerminating', `Secret ${name} is being deleted, and will then be recreated`))
  }
  // Read the definitions again before changing the digest. Otherwise two replicas with caches of different
  // ages would keep overwriting each other.
  const selectors = hasSelectors(target, desired)
    ? ok(desired.selectors)
    : await selectorsDigest(scope, application, 'read')
  if (!selectors.ok) return selectors
  const next = healed(target, { ...desired, selectors: selectors.value })
  if (isSameJson(next, target)) {
    const isNeeded = await needsReadmission(scope, target, application)
    if (!isNeeded.ok) return judgeFailedWrite(isNeeded)
    if (!isNeeded.value) return ok(success)
  }
  if (target.immutable === true && !isSameJson(next.data, target.data)) {
    const why = `Secret ${name} is immutable and out of date: delete it, and it will be recreated`
    return ok(verdict('ProjectionImmutable', why, [secretEvent(target, 'CACertProjectionImmutable', why)]))
  }
  const updated = await kube.updateSecret(next, options)
  return updated.ok ? written(scope, 'updated', name, success) : judgeFailedWrite(updated)
}

/**
 * Whether an unchanged target must be written again. Cozystack's webhook decides at admission whether tenants see a
 * Secret, and decides nothing while the Cozystack API is down. A dry run shows whether it would decide now, so that
 * nothing is stored during the outage, or on a platform without that webhook.
 */
async function needsReadmission(
  scope: Scope,
  target: StoredSecret,
  application: Application | undefined,
): Promise<Result<boolean>> {
  if (application === undefined || isLabelledByPlatform(target)) return ok(false)
  const secrets = await readSelectors(scope, application, 'load')
  if (!secrets.ok) return secrets
  const { name, labels = {} } = target.metadata
  const isSelected = selectsSecret(secrets.value, { name, namespace: scope.namespace, labels, application })
  // A selector that was removed during the outage has left the target visible.
  if (!isSelected && !isShownToTenants(target)) return ok(false)
  const admitted = await scope.kube.updateSecret(target, { ...scope.options, dryRun: true })
  return admitted.ok ? ok(isLabelledByPlatform(admitted.value)) : admitted
}

/** Deletes the target of a projection that no longer asks for a CA, if that projection owns it. */
export async function withdraw(
  scope: Scope,
  projection: TenantProjection,
  target: StoredSecret | undefined,
): Promise<Result<AnchorVerdict>> {
  const { kube, namespace, options } = scope
  const { name, generation, uid } = projection.metadata
  const success = verdict('Projected', 'spec.projections asks for no CA: none is published')
  if (!target || !isNotDeleting(target) || !isOwnedBy(target, { ...PROJECTION_KIND, name }))
    return ok(success)
  // Read the projection again: it may have asked for a CA in the meantime.
  const again = await kube.getTenantProjection(namespace, name, options)
  if (!again.ok) return again
  const { metadata } = again.value ?? {}
  if (metadata?.uid !== uid || metadata.generation !== generation) return fail({ reason: 'kube_conflict' })
  const deleted = await kube.deleteSecret(namespace, target.metadata.name, target.metadata, options)
  return deleted.ok ? written(scope, 'deleted', target.metadata.name, success) : judgeFailedWrite(deleted)
}

function written(
  { deps, namespace }: Scope,
  what: string,
  secret: string,
  done: AnchorVerdict,
): Result<AnchorVerdict> {
  deps.log('info', 'anchor_secret', { what, namespace, secret })
  return ok({ ...done, wrote: true })
}

/** How to get the definitions: `load` uses the cache of definitions, and `read` bypasses it. */
type Lookup = 'load' | 'read'

/** `spec.secrets` in the application's definition. Undefined without a definition. */
async function readSelectors(
  scope: Scope,
  application: Application | undefined,
  how: Lookup,
): Promise<Result<unknown>> {
  if (application === undefined) return ok(undefined)
  const definitions = await scope.definitions[how](scope.options)
  if (!definitions.ok) return isNotServed(definitions) ? ok(undefined) : definitions
  return ok(definitions.value.secretsOf(application.kind))
}

/** Returns the digest of `spec.secrets` in the application's definition. Empty without a definition. */
async function selectorsDigest(
  scope: Scope,
  application: Application | undefined,
  how: Lookup,
): Promise<Result<string>> {
  const secrets = await readSelectors(scope, application, how)
  if (!secrets.ok) return secrets
  return ok(secrets.value === undefined ? '' : digestSelectors(secrets.value))
}

/**
 * Checks a source that already has the target's name, and writes nothing. Unless it holds a private key it
 * counts as published, as in Cozystack (`reconcileSourceAtCanonicalName` in
 * `internal/controller/cacert/reconciler.go`). An Event lists how it differs from a proper target.
 */
async function checkInPlace(secret: StoredSecret, release: string): Promise<AnchorVerdict> {
  const { name, labels } = secret.metadata
  const itself = `the source is Secret ${name} itself`
  const keys = Object.keys(secret.data ?? {})
  for (const value of keys.map((key) => bytesAt(secret, key))) {
    const parsed = await publishable(value)
    if ((!parsed.ok && parsed.failure.is === 'private-key') || isLockedKey(value)) {
      const danger = 'holds a private key, or a keystore that may contain one'
      const note = `Secret ${name} has the name that tenants read and ${danger}: create it under another name`
      const event = secretEvent(secret, 'CACertCanonicalNameOccupied', note)
      return verdict('CanonicalNameOccupied', `${itself}, which tenants would read, and it ${danger}`, [
        event,
      ])
    }
  }
  const extra = keys.filter((key) => key !== CA_KEY).length
  const deviations = [
    secret.type !== CA_TYPE && `its type is not ${CA_TYPE}`,
    !(await publishable(bytesAt(secret, CA_KEY))).ok && `its key ${CA_KEY} is not a valid certificate bundle`,
    extra > 0 && `it has ${extra} other ${extra === 1 ? 'key' : 'keys'}`,
    own(labels, TENANT_CA_LABEL) !== 'true' && `it lacks the label ${TENANT_CA_LABEL}`,
    isPublishedFor(secret, release) &&
      'it is a copy of another Secret, and nobody renews it: name the original as the source',
  ]
    .filter(Boolean)
    .join('; and ')
  if (deviations === '') return verdict('Projected', `${itself}, and is left as it is`)
  const note = `Secret ${name} counts as published, but is not what ${targetName('<release>')} should be: ${deviations}`
  const event = secretEvent(secret, 'CACertCanonicalNameContract', note)
  return verdict('Projected', `${itself}, and is left as it is, though ${deviations}`, [event])
}
