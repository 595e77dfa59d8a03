import type { Later } from '../core/deps.ts'
import type { Failure } from '../core/failure.ts'
import { inTurns } from '../core/in-turns.ts'
import { createOnceAtATime } from '../core/once-at-a-time.ts'
import type { Result } from '../core/result.ts'
import type { ListOptions, Page } from '../k8s/kube.ts'
import { type Declaration, declarationKey, declaredName } from '../trust-anchor/declaration.ts'
import type { AnchorOutcome } from '../trust-anchor/outcome.ts'
import type { AnchorServices } from '../trust-anchor/services.ts'
import type { Hint, Hinted } from './parse-hint.ts'
import type { Services } from './services.ts'
import { anchorServicesWith } from './sync-services.ts'

/** The pending hints of one namespace. */
interface Waiting {
  readonly secrets: ReadonlySet<string>
  /** Whether any hint named a TenantProjection. Those have already been reconciled. */
  readonly hasProjections: boolean
  /** Whether one of them is gone. */
  readonly isGone: boolean
}

type Wait = readonly [namespace: string, more: Partial<Waiting>]

const NOTHING: Waiting = { secrets: new Set(), hasProjections: false, isGone: false }

export type FollowAnchorHints = (later: Later, hints: readonly Hint[]) => Promise<Hinted>

/** How many declarations, or namespaces, at a time. */
const CONCURRENCY = 4
/** After this time, a running reconcile no longer holds back another. */
const ALIVE_MS = 60_000

/**
 * Reconciles the hinted TenantProjections, and then every declaration that they or the hinted Secrets affect. A burst
 * of hints for one declaration or namespace costs at most two passes.
 */
export function createFollowAnchorHints(services: Services): FollowAnchorHints {
  const { now } = services.deps
  const onceEach = createOnceAtATime<Result<AnchorOutcome>>({ now, aliveMs: ALIVE_MS })
  const oncePerNamespace = createOnceAtATime<Hinted>({ now, aliveMs: ALIVE_MS })
  /** Each pass over a namespace takes all of its pending hints. */
  const waiting = createWaiting()

  const reconcileEach = async (anchors: AnchorServices, declarations: readonly Declaration[]) => {
    const failures: Failure[] = []
    /** Namespaces in which a declaration was deleted. */
    const gone = new Set<string>()
    let goesOn = false
    await inTurns(declarations, CONCURRENCY, async (declaration) => {
      const done = await onceEach(declarationKey(declaration), () =>
        reconcileOne(services, anchors, declaration),
      )
      if (done === undefined) goesOn = true
      else if (!done.ok) failures.push(done.failure)
      else if (done.value.is === 'absent') gone.add(declaration.namespace)
    })
    return { goesOn, failures, gone }
  }

  const lookIn = async (anchors: AnchorServices, namespace: string): Promise<Hinted> => {
    const found = await declarationsOf(services, anchors, { namespace, ...waiting.take(namespace) })
    const done = await reconcileEach(anchors, found.declarations)
    return { goesOn: done.goesOn, failures: [...found.failures, ...done.failures] }
  }

  return async (later, hints) => {
    const anchors = anchorServicesWith(services, later)
    if (anchors === undefined) return { goesOn: false, failures: [] }
    const { gone, ...first } = await reconcileEach(anchors, projectionsIn(hints))
    const done: Hinted[] = [first]
    const namespaces = new Set<string>()
    for (const [namespace, more] of waitsIn(hints, gone)) {
      namespaces.add(namespace)
      waiting.add(namespace, more)
    }
    await inTurns([...namespaces], CONCURRENCY, async (namespace) => {
      const looked = await oncePerNamespace(namespace, () => lookIn(anchors, namespace))
      done.push(looked ?? { goesOn: true, failures: [] })
    })
    return { goesOn: done.some(({ goesOn }) => goesOn), failures: done.flatMap(({ failures }) => failures) }
  }
}

function createWaiting() {
  const byNamespace = new Map<string, Waiting>()
  return {
    add: (namespace: string, more: Partial<Waiting>): void => {
      const { secrets, hasProjections, isGone } = byNamespace.get(namespace) ?? NOTHING
      byNamespace.set(namespace, {
        secrets: new Set([...secrets, ...(more.secrets ?? [])]),
        hasProjections: hasProjections || more.hasProjections === true,
        isGone: isGone || more.isGone === true,
      })
    },
    take: (namespace: string): Waiting => {
      const taken = byNamespace.get(namespace) ?? NOTHING
      byNamespace.delete(namespace)
      return taken
    },
  }
}

/** The work that remains after the hinted TenantProjections have been reconciled. */
const waitsIn = (hints: readonly Hint[], gone: ReadonlySet<string>): readonly Wait[] =>
  hints.flatMap((hint): readonly Wait[] => {
    if (hint.is === 'secret') return [[hint.target.namespace, { secrets: new Set([hint.target.secret]) }]]
    if (hint.is !== 'projection') return []
    const { namespace } = hint.target
    return [[namespace, { hasProjections: true, isGone: gone.has(namespace) }]]
  })

function projectionsIn(hints: readonly Hint[]): readonly Declaration[] {
  const byKey = new Map<string, Declaration>()
  for (const hint of hints) {
    if (hint.is !== 'projection') continue
    const declaration: Declaration = { leg: 'projection', ...hint.target }
    byKey.set(declarationKey(declaration), declaration)
  }
  return [...byKey.values()]
}

async function reconcileOne(
  { deadlineMs, deps }: Services,
  anchors: AnchorServices,
  declaration: Declaration,
): Promise<Result<AnchorOutcome>> {
  // Loaded on demand, because a mint never parses certificates.
  const { reconcile } = await import('../trust-anchor/reconcile.ts')
  const done = await reconcile(anchors, declaration, { signal: AbortSignal.timeout(deadlineMs) })
  if (!done.ok) {
    const { leg, namespace } = declaration
    const name = declaredName(declaration)
    deps.log('warn', 'anchor_failed', { leg, namespace, name, failure: done.failure.reason })
  }
  return done
}

/** The distinct declarations that the pending hints affect. */
async function declarationsOf(
  { deadlineMs, deps }: Services,
  anchors: AnchorServices,
  { namespace, secrets, hasProjections, isGone }: Waiting & { readonly namespace: string },
): Promise<{ readonly declarations: readonly Declaration[]; readonly failures: readonly Failure[] }> {
  const listing = { ...anchors, kube: listingOnce(anchors.kube) }
  const byKey = new Map<string, Declaration>()
  const failures: Failure[] = []
  const signal = AbortSignal.timeout(deadlineMs)
  const take = (found: Result<readonly Declaration[]>, about: { readonly secret?: string }) => {
    if (found.ok) for (const each of found.value) byKey.set(declarationKey(each), each)
    else {
      failures.push(found.failure)
      deps.log('warn', 'anchor_failed', { namespace, ...about, failure: found.failure.reason })
    }
  }
  const { declarationsAbout } = await import('../trust-anchor/hinted.ts')
  await inTurns([...secrets], CONCURRENCY, async (secret) => {
    take(await declarationsAbout(listing, { namespace, secret }, { signal }), { secret })
  })
  if (hasProjections) {
    const { declarationsBeside } = await import('../trust-anchor/beside.ts')
    take(await declarationsBeside(listing, { namespace, isGone }, { signal }), {})
  }
  return { declarations: [...byKey.values()], failures }
}

type AnchorKube = AnchorServices['kube']
type List<T> = (namespace: string | undefined, options: ListOptions) => Promise<Result<Page<T>>>

/** Caches lists for the duration of one pass. */
const listingOnce = (kube: AnchorKube): AnchorKube => ({
  ...kube,
  listTenantProjections: once(kube.listTenantProjections),
  listHelmReleases: once(kube.listHelmReleases),
  listSecrets: once(kube.listSecrets),
})

function once<T>(list: List<T>): List<T> {
  const asked = new Map<string, ReturnType<List<T>>>()
  return (namespace, options) => {
    const { signal: _, ...page } = options
    const key = JSON.stringify([namespace, page])
    const answer = asked.get(key) ?? list(namespace, options)
    asked.set(key, answer)
    return answer
  }
}
