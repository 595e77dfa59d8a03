/**
 * Updates the published CA certificates (trust anchors) after hints about Secrets and TenantProjections, for
 * `follow.ts`. A "declaration" is an object that asks for a CA to be published: see `../trust-anchor/declaration.ts`.
 */
import { createOnceAtATime, forEachLimited } from '../../core/concurrency.ts'
import type { Later } from '../../core/deps.ts'
import type { Failure } from '../../core/failure.ts'
import type { Result } from '../../core/result.ts'
import type { PlatformServices } from '../services.ts'
import { anchorServicesWith } from '../services.ts'
import type { AnchorDeclaration } from '../trust-anchor/declaration.ts'
import type { Changes } from '../trust-anchor/find.ts'
import type { AnchorOutcome } from '../trust-anchor/outcome.ts'
import type { AnchorServices } from '../trust-anchor/services.ts'
import type { Hint, Hinted } from './parse.ts'

export type FollowAnchorHints = (later: Later, hints: readonly Hint[]) => Promise<Hinted>

/** The number of declarations or namespaces to process concurrently. */
const CONCURRENCY = 4
/** How long a running reconciliation holds back another of the same declaration or namespace. */
const ALIVE_MS = 60_000

/**
 * Reconciles the hinted TenantProjections, and then every declaration that they or the hinted Secrets affect. A burst
 * of hints for one declaration or namespace costs at most two reconciliations.
 */
export function createFollowAnchorHints(services: PlatformServices): FollowAnchorHints {
  const { now } = services.deps
  const oncePerDeclaration = createOnceAtATime<Result<AnchorOutcome>>({ now, aliveMs: ALIVE_MS })
  const oncePerNamespace = createOnceAtATime<Hinted>({ now, aliveMs: ALIVE_MS })
  const withTimeout = () => ({ signal: AbortSignal.timeout(services.deadlineMs) })
  /** The pending changes, by namespace. Each reconciliation of a namespace takes all of them. */
  const pending = new Map<string, Changes>()

  async function reconcileAll(anchors: AnchorServices, declarations: readonly AnchorDeclaration[]) {
    const distinct = new Map(
      declarations.map((each) => [`${each.method}/${each.namespace}/${each.name}`, each]),
    )
    const failures: Failure[] = []
    const namespacesWithDeletions = new Set<string>()
    let isStillRunning = false
    await forEachLimited([...distinct], CONCURRENCY, async ([key, declaration]) => {
      const done = await oncePerDeclaration(key, async () => {
        // Loaded on demand, because minting never parses certificates.
        const { reconcileAndLog } = await import('../trust-anchor/reconcile.ts')
        return reconcileAndLog(anchors, declaration, withTimeout())
      })
      if (done === undefined) isStillRunning = true
      else if (!done.ok) failures.push(done.failure)
      else if (done.value.is === 'absent') namespacesWithDeletions.add(declaration.namespace)
    })
    return { isStillRunning, failures, namespacesWithDeletions }
  }

  async function reconcileNamespace(anchors: AnchorServices, namespace: string): Promise<Hinted> {
    const changes = pending.get(namespace) ?? { secrets: new Set() }
    pending.delete(namespace)
    const { affectedBy } = await import('../trust-anchor/find.ts')
    const found = await affectedBy({ ...anchors, namespace, options: withTimeout() }, changes)
    const { isStillRunning, failures } = await reconcileAll(anchors, found.declarations)
    return { isStillRunning, failures: [...found.failures, ...failures] }
  }

  return async (later, hints) => {
    const anchors = anchorServicesWith(services, later)
    if (anchors === undefined) return { isStillRunning: false, failures: [] }
    const projections = hints.flatMap((hint) =>
      hint.is === 'projection' ? { method: hint.is, ...hint.target } : [],
    )
    const first = await reconcileAll(anchors, projections)
    const namespaces = new Set<string>()
    for (const hint of hints) {
      if (hint.is !== 'secret' && hint.is !== 'projection') continue
      const { namespace } = hint.target
      const changes = pending.get(namespace) ?? { secrets: new Set() }
      if (hint.is === 'secret') changes.secrets.add(hint.target.secret)
      else changes.projectionChanged = true
      changes.projectionDeleted ||= first.namespacesWithDeletions.has(namespace)
      pending.set(namespace, changes)
      namespaces.add(namespace)
    }
    const results: Hinted[] = [first]
    await forEachLimited([...namespaces], CONCURRENCY, async (namespace) => {
      const result = await oncePerNamespace(namespace, () => reconcileNamespace(anchors, namespace))
      results.push(result ?? { isStillRunning: true, failures: [] })
    })
    return {
      isStillRunning: results.some((result) => result.isStillRunning),
      failures: results.flatMap((result) => result.failures),
    }
  }
}
