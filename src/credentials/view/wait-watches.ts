/** The watches that wake the waiting requests of a namespace: one of its account Secrets, and those of the engines. */
import type { Deps } from '../../core/deps.ts'
import { type TimeLimit, timeLimit } from '../../core/time-limit.ts'
import type { Engines } from '../../engines/applied.ts'
import type { Stored } from '../../engines/engine.ts'
import type { Kube } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { watchRenewing } from '../../k8s/renewing-watch.ts'
import { changes } from '../../k8s/watch.ts'
import { ACCOUNT_SELECTOR } from './view.ts'

interface Options extends Pick<Deps, 'now'> {
  readonly kube: Pick<Kube, 'watchSecrets'>
  readonly engines: Pick<Engines, 'follow'>
}

/** One waiting request. */
export interface Listener {
  readonly written: Stored
  /** Receives each later version of the written Secret, or undefined if it has been deleted. */
  readonly onSecret: (secret: StoredSecret | undefined) => void
  readonly onEngineChange: () => void
}

export interface Lifetime {
  /** Fires when the wait has ended. */
  readonly signal: AbortSignal
  /** Fires when the server is stopping, which no unused watch may delay. */
  readonly stopping?: AbortSignal | undefined
}

interface NamespaceWatch {
  /** Whether the watch of the Secrets is open. */
  isLive: boolean
  /** The version of its last event. A wait whose write is older may have missed a change. */
  version: bigint
  /** Runs while no request is waiting, and then closes the watches. */
  idle?: TimeLimit
  readonly stop: AbortController
  readonly listeners: Set<Listener>
}

/**
 * How long the watches stay open for the next wait. Reopening them takes a list and two TLS handshakes, because closing
 * a watch closes its connection. The time is short, because a wait may inherit a connection that has died silently.
 */
const IDLE_MS = 5000
/** The most namespaces for which unused watches stay open. */
const MAX_NAMESPACES = 16

/**
 * Returns a function that adds a wait to the watches of its namespace. The watch of the Secrets starts from the version
 * of a write, so no list is required.
 */
export function shareWatches({ kube, engines, now }: Options) {
  const watches = new Map<string, NamespaceWatch>()

  function open({ namespace, resourceVersion }: Stored): NamespaceWatch {
    const stop = new AbortController()
    const listeners = new Set<Listener>()
    const watch = { isLive: false, version: BigInt(resourceVersion), stop, listeners }
    watches.set(namespace, watch)
    const wakeAll = () => {
      for (const { onEngineChange } of listeners) onEngineChange()
    }
    engines.follow(namespace, wakeAll, stop.signal)
    void followSecrets(namespace, watch)
    return watch
  }

  async function followSecrets(namespace: string, watch: NamespaceWatch): Promise<void> {
    const events = await watchRenewing(
      (options) => kube.watchSecrets(namespace, options),
      { labelSelector: ACCOUNT_SELECTOR, resourceVersion: `${watch.version}`, signal: watch.stop.signal },
      now,
    )
    if (!events.ok) return
    watch.isLive = true
    for await (const { object, isDeleted } of changes(events)) {
      watch.version = BigInt(object.metadata.resourceVersion)
      for (const { written, onSecret } of watch.listeners) {
        if (object.metadata.name === written.secretName && isNewer(object, written))
          onSecret(isDeleted ? undefined : object)
      }
    }
    // The next wait starts another watch.
    watch.isLive = false
    forget(namespace, watch)
  }

  function forget(namespace: string, watch: NamespaceWatch): void {
    if (watches.get(namespace) === watch) watches.delete(namespace)
  }

  function closeWhenIdle(namespace: string, watch: NamespaceWatch, stopping: Lifetime['stopping']): void {
    const close = () => {
      watch.idle?.clear()
      watch.stop.abort()
      forget(namespace, watch)
    }
    if (watch.isLive && watches.size <= MAX_NAMESPACES && !stopping?.aborted) {
      watch.idle = timeLimit(IDLE_MS, stopping)
      watch.idle.signal.addEventListener('abort', close)
    } else {
      close()
    }
  }

  return (listener: Listener, { signal, stopping }: Lifetime): Pick<NamespaceWatch, 'isLive' | 'version'> => {
    const { namespace } = listener.written
    const watch = watches.get(namespace) ?? open(listener.written)
    watch.idle?.clear()
    watch.listeners.add(listener)
    signal.addEventListener('abort', () => {
      watch.listeners.delete(listener)
      if (watch.listeners.size === 0) closeWhenIdle(namespace, watch, stopping)
    })
    return watch
  }
}

export const isNewer = ({ metadata }: StoredSecret, { resourceVersion }: Stored): boolean =>
  BigInt(metadata.resourceVersion) > BigInt(resourceVersion)
