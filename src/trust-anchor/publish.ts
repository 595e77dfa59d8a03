import { textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { fromBase64 } from '../core/text.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { KubeEvent, StoredSecret } from '../k8s/objects.ts'
import { judgeCanonical } from './canonical.ts'
import type { Publishable } from './certificates.ts'
import type { Source } from './claim.ts'
import { certificateEvents, collisionEvent, refusedEvent, stuckEvent } from './events.ts'
import { isDataKey } from './names.ts'
import type { Selectors } from './selectors-digest.ts'
import type { AnchorServices } from './services.ts'
import {
  type Desired,
  hasSelectors,
  healed,
  isLeftOver,
  isOwnedBy,
  isStuck,
  newTarget,
  type Owner,
  targetName,
} from './target.ts'
import { refused, type Verdict, verdict } from './verdict.ts'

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
