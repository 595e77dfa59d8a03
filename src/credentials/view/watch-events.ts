/** Decides what a watch on Credentials reports: for a change of a Secret, and for a change of the Applied condition. */
import { forEachLimited } from '../../core/concurrency.ts'
import type { Failure } from '../../core/failure.ts'
import type { Checked, Engines } from '../../engines/applied.ts'
import type { Stored } from '../../engines/engine.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { credentialNamedBy } from '../naming.ts'
import { type CredentialView, completeView, readCredential, type StoredCredential } from './view.ts'
import type { TrackedCredential, Tracker } from './watch-tracker.ts'

type ChangeType = 'ADDED' | 'MODIFIED' | 'DELETED'

export type CredentialEvent =
  | { readonly type: ChangeType; readonly view: CredentialView }
  | { readonly type: 'BOOKMARK'; readonly resourceVersion: string; readonly endsInitialEvents?: true }
  | { readonly type: 'ERROR'; readonly failure: Failure }

export type CheckedCredential = Checked<TrackedCredential>

export interface WatchContext {
  readonly kube: Pick<Kube, 'getSecret' | 'serverNow'>
  readonly engines: Engines
  readonly tracker: Tracker
  readonly signal: AbortSignal
}

/** The age up to which watches share a read of an operator's objects. */
export const SHARED_MS = 500
/**
 * How many Secrets one round rereads, in total and concurrently. Changes to other Secrets, such as revocations, wait
 * for those reads.
 */
const REREADS = { most: 50, atOnce: 8 }

/**
 * Turns the change of a Secret into the event to send, if any. `isReplayed` means that the change is not newer than the
 * list with which the watch began.
 */
export async function translateChange(
  { kube, engines, tracker }: WatchContext,
  { type, object: secret }: { readonly type: ChangeType; readonly object: StoredSecret },
  isReplayed: boolean,
): Promise<CredentialEvent | undefined> {
  const tracked = tracker.get(secret.metadata)
  const before = tracked && (tracked.view ?? identityOf(secret, tracked.stored))
  const current = sharedCredentialIn(secret)
  const updated = type === 'DELETED' ? undefined : current
  tracker.set(secret.metadata, updated)
  tracker.dropOldViews()
  const [checked] = await engines.check(updated ? [updated] : [], SHARED_MS)
  if (checked) {
    tracker.markSent(checked.stored, checked.applied)
    return { type: before || isReplayed ? type : 'ADDED', view: completeView(checked, kube.serverNow()) }
  }
  const view = current?.view ?? before
  const { resourceVersion } = secret.metadata
  if (view) return { type: 'DELETED', view: { ...view, metadata: { ...view.metadata, resourceVersion } } }
  // It may have been a Credential when the caller listed. Only a new list can tell.
  return isReplayed && type === 'MODIFIED'
    ? { type: 'ERROR', failure: { reason: 'kube_expired' } }
    : undefined
}

/**
 * Returns a minimal view, which is enough to report the deletion of a Credential whose Secret no longer declares an
 * account.
 */
function identityOf({ metadata }: StoredSecret, { namespace, username }: Stored): CredentialView {
  const { uid, resourceVersion, creationTimestamp } = metadata
  const name = credentialNamedBy(metadata.name) ?? ''
  return {
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp, labels: {} },
    spec: { user: username },
    status: { password: { origin: 'Unknown' }, history: [] },
  }
}

/**
 * Caches the Credential of each Secret object. Watches get the same object for the same event, so they can share one
 * copy.
 */
const shared = new WeakMap<StoredSecret, StoredCredential | undefined>()

function sharedCredentialIn(secret: StoredSecret): StoredCredential | undefined {
  if (!shared.has(secret)) shared.set(secret, readCredential(secret))
  return shared.get(secret)
}

/** Checks the conditions, and returns the Credentials to send. One whose Secret cannot be read again now is postponed. */
export async function recheckConditions(
  context: WatchContext,
  credentials: readonly TrackedCredential[],
  shouldSend: (credential: CheckedCredential) => boolean,
  maxAgeMs: number,
): Promise<readonly CredentialView[]> {
  const { kube, engines, tracker } = context
  const changed: CheckedCredential[] = []
  for (const each of await engines.check(credentials, maxAgeMs)) {
    if (shouldSend(each)) changed.push(each)
    else tracker.markSent(each.stored, each.applied)
  }
  const reread = await rereadViews(context, changed.filter(({ view }) => !view).slice(0, REREADS.most))
  return changed.flatMap((each) => {
    const view = each.view ?? reread.get(each)
    if (view) tracker.markSent(each.stored, each.applied)
    else tracker.postpone(each.stored)
    return view ? completeView({ ...each, view }, kube.serverNow()) : []
  })
}

/**
 * Rereads the Secrets of these Credentials, and returns their views. It leaves out a Secret that cannot be read, or
 * that has changed and will therefore get its own event.
 */
async function rereadViews({ kube, signal }: WatchContext, credentials: readonly TrackedCredential[]) {
  const views = new Map<TrackedCredential, CredentialView | undefined>()
  await forEachLimited(credentials, REREADS.atOnce, async (credential) => {
    const { namespace, secretName, resourceVersion } = credential.stored
    const secret = await kube.getSecret(namespace, secretName, { signal })
    if (secret.ok && secret.value?.metadata.resourceVersion === resourceVersion)
      views.set(credential, readCredential(secret.value)?.view)
  })
  return views
}
