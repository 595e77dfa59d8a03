import { own, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { fromBase64 } from '../core/text.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { KubeEvent, StoredSecret } from '../k8s/objects.ts'
import type { Publishable } from './certificates.ts'
import type { Source } from './declaration.ts'
import {
  certificateEvents,
  collisionEvent,
  contractEvent,
  occupiedEvent,
  refusedEvent,
  stuckEvent,
} from './events.ts'
import { TENANT_CA_LABEL } from './labels.ts'
import { isDataKey } from './names.ts'
import { refused, type Verdict, verdict } from './outcome.ts'
import type { Selectors } from './selectors-digest.ts'
import type { AnchorServices } from './services.ts'
import {
  CA_KEY,
  CA_TYPE,
  type Desired,
  hasSelectors,
  healed,
  isLeftOver,
  isOwnedBy,
  isPublishedFor,
  isStuck,
  newTarget,
  type Owner,
  releaseOfTarget,
  targetName,
} from './target.ts'

export interface Wanted {
  readonly namespace: string
  readonly release: string
  readonly owner: Owner
  readonly source: Source
  /** Must be read before the source, so that a concurrent write of a newer CA makes ours conflict. */
  readonly target: StoredSecret | undefined
  readonly selectors: Selectors
}

/**
 * Creates or updates the target, for all three legs. A lost race fails with `kube_conflict`, `kube_exists` or
 * `kube_absent`, and the caller must read everything again.
 */
export async function publish(
  services: AnchorServices,
  wanted: Wanted,
  options: CallOptions,
): Promise<Result<Verdict>> {
  const { namespace, release, source, target } = wanted
  if (!isDnsSubdomain(source.name))
    return ok(verdict('SourceInvalid', 'the source name is not a valid Secret name'))
  if (!isDataKey(source.key)) return ok(verdict('SourceInvalid', 'the source key is not a valid Secret key'))
  const missing = () => verdict('SourceNotFound', `there is no Secret ${source.name} yet`)
  if (source.name === targetName(release)) {
    return ok(target === undefined ? missing() : await judgeCanonical(target))
  }
  const found = await services.kube.getSecret(namespace, source.name, options)
  if (!found.ok) return found
  if (found.value === undefined) return ok(missing())
  const read = await readSource(services, found.value, source.key)
  if ('reason' in read) return ok(read)
  const desired: Desired = {
    ...wanted,
    source: source.name,
    pem: read.pem,
    selectors: wanted.selectors.digest,
  }
  const { again } = wanted.selectors
  const place = { target, events: read.events, count: read.certificates.length, again }
  return write(services, desired, place, options)
}

type Readable = Publishable & { readonly events: readonly KubeEvent[] }

async function readSource(
  { deps }: AnchorServices,
  secret: StoredSecret,
  key: string,
): Promise<Verdict | Readable> {
  const { name } = secret.metadata
  const value = textAt(secret.data, key)
  if (value === undefined) return verdict('SourceNotReady', `Secret ${name} has no key ${key} yet`)
  // Loaded on demand, to keep it out of a cold start.
  const { publishable } = await import('./certificates.ts')
  const read = await publishable(fromBase64(value) ?? new Uint8Array())
  if (read.ok) {
    const events = certificateEvents(secret, key, read.value.certificates, deps.now())
    return { ...read.value, events }
  }
  const event = refusedEvent(secret, key, read.failure)
  if (event === undefined) return verdict('SourceNotReady', `key ${key} of Secret ${name} is empty`)
  return verdict('SourceRejected', `${event.note}; any published CA is unchanged`, { events: [event] })
}

interface Place {
  readonly target: StoredSecret | undefined
  readonly events: readonly KubeEvent[]
  readonly count: number
  readonly again: Selectors['again']
}

export const logWrite = (
  { deps }: Pick<AnchorServices, 'deps'>,
  what: 'created' | 'updated' | 'deleted',
  { namespace, release }: Pick<Wanted, 'namespace' | 'release'>,
): void => deps.log('info', 'anchor_secret', { what, namespace, secret: targetName(release) })

async function write(
  services: AnchorServices,
  desired: Desired,
  { target, events, count, again }: Place,
  options: CallOptions,
): Promise<Result<Verdict>> {
  const { kube } = services
  const name = targetName(desired.release)
  const many = `${count} ${count === 1 ? 'certificate' : 'certificates'}`
  const done = (wrote: boolean) =>
    verdict('Projected', `${many} of Secret ${desired.source} published as Secret ${name}`, { wrote, events })
  const written = (what: 'created' | 'updated') => {
    logWrite(services, what, desired)
    return ok(done(true))
  }
  if (target === undefined) {
    const created = await kube.createSecret(newTarget(desired), options)
    return created.ok ? written('created') : refused(created, events)
  }
  if (!isOwnedBy(target, desired.owner) && !isLeftOver(target, desired.release)) {
    const why = `Secret ${name} exists, but does not belong to this declaration: delete or rename it`
    return ok(verdict('ProjectionCollision', why, { events: [...events, collisionEvent(target)] }))
  }
  if (target.metadata.deletionTimestamp !== undefined) {
    return ok(
      verdict('ProjectionTerminating', `Secret ${name} is being deleted, and will then be recreated`, {
        events,
      }),
    )
  }
  const fresh = await withFreshSelectors(target, desired, again)
  if (!fresh.ok) return fresh
  const next = healed(target, fresh.value)
  if (next === undefined) return ok(done(false))
  if (isStuck(target, next)) {
    const why = `Secret ${name} is immutable and out of date: delete it, and it will be recreated`
    return ok(verdict('ProjectionImmutable', why, { events: [...events, stuckEvent(target)] }))
  }
  const updated = await kube.updateSecret(next, options)
  return updated.ok ? written('updated') : refused(updated, events)
}

/**
 * Reads the definitions again before changing the digest. Otherwise two replicas with caches of different
 * ages would keep overwriting each other.
 */
async function withFreshSelectors(
  target: StoredSecret,
  desired: Desired,
  again: Selectors['again'],
): Promise<Result<Desired>> {
  if (hasSelectors(target, desired.selectors)) return ok(desired)
  const selectors = await again()
  return selectors.ok ? ok({ ...desired, selectors: selectors.value }) : selectors
}

/**
 * Checks a source that already has the target's name, and writes nothing. Unless it holds a private key it
 * counts as published, as in Cozystack (`reconcileSourceAtCanonicalName` in
 * `internal/controller/cacert/reconciler.go`). An Event lists how it differs from a proper target.
 */
async function judgeCanonical(secret: StoredSecret): Promise<Verdict> {
  const { publishable } = await import('./certificates.ts')
  const { isLockedKey } = await import('./private-key.ts')
  const bytesOf = (key: string) => fromBase64(textAt(secret.data, key) ?? '') ?? new Uint8Array()
  const { name } = secret.metadata
  const keys = Object.keys(secret.data ?? {})
  for (const key of keys) {
    const value = bytesOf(key)
    const read = await publishable(value)
    if ((!read.ok && read.failure.is === 'private-key') || isLockedKey(value)) {
      return verdict(
        'CanonicalNameOccupied',
        `the source is Secret ${name} itself, which tenants would read, and it holds a private key, or a keystore that may contain one`,
        { events: [occupiedEvent(secret)] },
      )
    }
  }
  const { ok: hasCertificates } = await publishable(bytesOf(CA_KEY))
  const deviations = deviationsOf(secret, {
    hasCertificates,
    extra: keys.filter((key) => key !== CA_KEY).length,
  })
  const itself = `the source is Secret ${name} itself, and is left as it is`
  if (deviations.length === 0) return verdict('Projected', itself)
  return verdict('Projected', `${itself}, though ${deviations.join('; and ')}`, {
    events: [contractEvent(secret, deviations)],
  })
}

function deviationsOf(
  secret: StoredSecret,
  { hasCertificates, extra }: { readonly hasCertificates: boolean; readonly extra: number },
): readonly string[] {
  const { type, metadata } = secret
  const isCopy = isPublishedFor(secret, releaseOfTarget(metadata.name) ?? '')
  return [
    ...(type === CA_TYPE ? [] : [`its type is not ${CA_TYPE}`]),
    ...(hasCertificates ? [] : [`its key ${CA_KEY} is not a valid certificate bundle`]),
    ...(extra === 0 ? [] : [`it has ${extra} other ${extra === 1 ? 'key' : 'keys'}`]),
    ...(own(metadata.labels, TENANT_CA_LABEL) === 'true' ? [] : [`it lacks the label ${TENANT_CA_LABEL}`]),
    ...(isCopy
      ? ['it is a copy of another Secret, and nobody renews it: name the original as the source']
      : []),
  ]
}
