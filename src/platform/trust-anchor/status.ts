/**
 * Reads and computes the Ready condition of a TenantProjection, the Cozystack object that asks for a CA to be
 * published. `reconcile.ts` writes the status.
 */
import { at, isObject, listAt, own, textAt } from '../../core/json.ts'
import { toTimestamp } from '../../core/text.ts'
import type { TenantProjection } from '../../k8s/objects.ts'
import { type AnchorVerdict, isReady } from './outcome.ts'

const READY = 'Ready'
/** The name under which `managedFields` lists our writes. It must match the field manager in `src/k8s/resource.ts`. */
const FIELD_MANAGER = 'mintonce'

/**
 * Returns the projection with its Ready condition updated as by `meta.SetStatusCondition`, or undefined if nothing
 * changes. A message from another controller is kept when only the wording differs; otherwise the two would overwrite
 * each other forever.
 */
export function withStatus(
  projection: TenantProjection,
  done: AnchorVerdict,
  now: number,
): TenantProjection | undefined {
  const { status, metadata } = projection
  const observedGeneration = metadata.generation ?? 0
  const conditions = conditionsIn(status)
  const old = conditions.find(isReadyCondition)
  const wanted = {
    type: READY,
    status: isReady(done) ? 'True' : 'False',
    observedGeneration,
    reason: done.reason,
  }
  const isCurrent = Object.entries(wanted).every(([field, value]) => own(old, field) === value)
  const keepsMessage = own(old, 'message') === done.message || !isMessageOurs(metadata)
  if (isCurrent && keepsMessage && own(status, 'observedGeneration') === observedGeneration) return undefined
  const since = textAt(old, 'status') === wanted.status ? textAt(old, 'lastTransitionTime') : undefined
  const condition = { ...wanted, message: done.message, lastTransitionTime: since ?? toTimestamp(now) }
  return {
    ...projection,
    status: {
      ...status,
      observedGeneration,
      conditions: [...conditions.filter((each) => !isReadyCondition(each)), condition],
    },
  }
}

export const readyReason = ({ status }: TenantProjection): string | undefined =>
  textAt(conditionsIn(status).find(isReadyCondition), 'reason')

const conditionsIn = (status: TenantProjection['status']): readonly unknown[] => {
  return listAt(status, 'conditions').filter(isObject)
}

/** Whether `managedFields` shows that we wrote the message. */
function isMessageOurs(metadata: TenantProjection['metadata']): boolean {
  const entries = own(metadata, 'managedFields')
  return (
    Array.isArray(entries) &&
    entries.some(
      (entry) =>
        textAt(entry, 'manager') === FIELD_MANAGER &&
        at(entry, 'fieldsV1', 'f:status', 'f:conditions', `k:{"type":"${READY}"}`, 'f:message') !== undefined,
    )
  )
}

const isReadyCondition = (condition: unknown): boolean => textAt(condition, 'type') === READY
