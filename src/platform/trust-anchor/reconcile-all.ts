/**
 * The part of a full sync that publishes CA certificates, which catches changes that no hint has reported, such as a
 * renewed CA. A "declaration" is an object that asks for a CA to be published (`declaration.ts`).
 */
import { forEachLimited } from '../../core/concurrency.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import type { KubeCallOptions } from '../../k8s/kube.ts'
import type { AnchorDeclaration } from './declaration.ts'
import { listFallbacks, listProjections } from './find.ts'
import { reconcileAndLog } from './reconcile.ts'
import type { AnchorServices } from './services.ts'

export interface AnchorsReport {
  readonly declarations: number
  /** Declarations whose CA is published, or that ask for none. */
  readonly ready: number
  /** Declarations whose Secret was created, updated or deleted. */
  readonly written: number
  /** Declarations that could not be reconciled. Each failure is also logged. */
  readonly failures: number
}

const CONCURRENCY = 8

/**
 * Reconciles the declarations of all namespaces. If a list fails, nothing is written. Fails with a `kube_*`
 * reason or `caller_gone`.
 */
export async function reconcileAllAnchors(
  services: AnchorServices,
  options: KubeCallOptions = {},
): Promise<Result<AnchorsReport>> {
  const scope = { ...services, namespace: undefined, options }
  const projections = await listProjections(scope)
  if (!projections.ok) return projections
  const fallbacks = await listFallbacks(scope, projections.value)
  if (!fallbacks.ok) return fallbacks
  const declarations = [...projections.value, ...fallbacks.value]
  const report = { declarations: declarations.length, ready: 0, written: 0, failures: 0 }
  const reconcileAndCount = async (declaration: AnchorDeclaration) => {
    const done = await reconcileAndLog(services, declaration, options)
    if (!done.ok) report.failures += 1
    else if (done.value.is === 'done') {
      if (done.value.ready) report.ready += 1
      if (done.value.wrote) report.written += 1
    }
  }
  await forEachLimited(declarations, CONCURRENCY, reconcileAndCount, options.signal)
  if (options.signal?.aborted) return fail({ reason: 'caller_gone' })
  services.deps.log('info', 'anchor_sweep', report)
  return ok(report)
}
