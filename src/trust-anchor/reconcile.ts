import type { Failure } from '../core/failure.ts'
import { fail, ok, type Result } from '../core/result.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import { type Declaration, declaredName } from './declaration.ts'
import { releaseEvent } from './events.ts'
import type { AnchorOutcome } from './outcome.ts'
import { isReady, type Verdict } from './outcome.ts'
import { judgeProjection } from './projection-leg.ts'
import { judgeLabelled, judgeNamed } from './release-legs.ts'
import type { AnchorServices } from './services.ts'
import { withStatus } from './status.ts'

/** A lost race starts a new round, which reads everything again. */
const MAX_ROUNDS = 5

const RACED: ReadonlySet<Failure['reason']> = new Set<Failure['reason']>([
  'kube_conflict',
  'kube_exists',
  'kube_absent',
])

/**
 * Publishes a declaration's CA as `<release>.tenant-ca`. Idempotent. A missing, empty or rejected source is
 * an outcome, not a failure, and leaves the target unchanged. Fails with a `kube_*` reason; a refused write
 * is first reported on the declaration.
 */
export async function reconcile(
  services: AnchorServices,
  declaration: Declaration,
  options: CallOptions = {},
): Promise<Result<AnchorOutcome>> {
  if (!isDnsLabel(declaration.namespace) || !isDnsSubdomain(declaredName(declaration))) {
    return ok({ is: 'absent' })
  }
  const progress = { wrote: false }
  for (let round = 1; round <= MAX_ROUNDS; round += 1) {
    const done = await once(services, declaration, progress, options)
    if (done.ok || !RACED.has(done.failure.reason)) return done
  }
  return fail({ reason: 'kube_conflict' })
}

/** Remembers a write from a round that later lost a race. */
interface Progress {
  wrote: boolean
}

async function once(
  services: AnchorServices,
  declaration: Declaration,
  progress: Progress,
  options: CallOptions,
): Promise<Result<AnchorOutcome>> {
  const looked = await look(services, declaration, options)
  if (!looked.ok) return looked
  if (looked.value === undefined) return ok({ is: 'absent' })
  const { release, verdict, conclude } = looked.value
  progress.wrote ||= verdict.wrote
  const done = { ...verdict, wrote: progress.wrote }
  const concluded = await conclude(done)
  if (!concluded.ok) return concluded
  for (const event of done.events) services.emit(event)
  return done.failure === undefined ? ok(outcomeOf(done, release)) : fail(done.failure)
}

interface Looked {
  readonly release: string | undefined
  readonly verdict: Verdict
  /** Reports the verdict, in a status or an Event. */
  readonly conclude: (done: Verdict) => Promise<Result<undefined>>
}

const outcomeOf = (done: Verdict, release: string | undefined): AnchorOutcome => ({
  is: 'done',
  ready: isReady(done),
  reason: done.reason,
  message: done.message,
  release,
  wrote: done.wrote,
})

async function look(
  services: AnchorServices,
  declaration: Declaration,
  options: CallOptions,
): Promise<Result<Looked | undefined>> {
  return declaration.leg === 'projection'
    ? lookAtProjection(services, declaration, options)
    : lookAtRelease(services, declaration, options)
}

async function lookAtProjection(
  services: AnchorServices,
  declaration: Extract<Declaration, { leg: 'projection' }>,
  options: CallOptions,
): Promise<Result<Looked | undefined>> {
  const judged = await judgeProjection(services, declaration, options)
  if (!judged.ok || judged.value === undefined) return judged as Result<undefined>
  const { projection, release, verdict } = judged.value
  const conclude = async (done: Verdict): Promise<Result<undefined>> => {
    const next = withStatus(projection, done, services.deps.now())
    if (next === undefined) return ok(undefined)
    const updated = await services.kube.updateTenantProjectionStatus(next, options)
    return updated.ok ? ok(undefined) : updated
  }
  return ok({ release, verdict, conclude })
}

async function lookAtRelease(
  services: AnchorServices,
  declaration: Exclude<Declaration, { leg: 'projection' }>,
  options: CallOptions,
): Promise<Result<Looked | undefined>> {
  const spoken = await (declaration.leg === 'label'
    ? judgeLabelled(services, declaration, options)
    : judgeNamed(services, declaration, options))
  if (!spoken.ok || spoken.value === undefined) return spoken as Result<undefined>
  const { name, release, verdict } = spoken.value
  const conclude = async (done: Verdict): Promise<Result<undefined>> => {
    const event = release === undefined ? undefined : releaseEvent(release, done, declaration.leg)
    if (event !== undefined) services.emit(event)
    return ok(undefined)
  }
  return ok({ release: name, verdict, conclude })
}
