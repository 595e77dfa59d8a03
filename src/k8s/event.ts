/** Builds the Kubernetes Events of the mint service and the controllers. The caller sends them. */
import type { Json } from '../core/json.ts'
import { cutBytes, fingerprint, toMicroTimestamp } from '../core/text.ts'
import type { KubeEvent } from './objects.ts'

const MAX_NOTE_BYTES = 1024
const MAX_NAME = 128
/**
 * The most characters of the object's name that start an Event's name. With a dash and the five random characters that
 * the API server adds, a generated name stays under 63.
 */
const MAX_PREFIX = 55

/**
 * Builds an `events.k8s.io/v1` Event that passes the API server's validation
 * (`k8s.io/kubernetes/pkg/apis/core/validation/events.go`): it is in the namespace of its object, its time has six
 * decimals, and its note is truncated by bytes.
 */
export function toEventObject(event: KubeEvent, atMilliseconds: number, reportingInstance: string): Json {
  const { namespace } = event.regarding
  return {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { namespace, ...nameOf(event) },
    eventTime: toMicroTimestamp(atMilliseconds),
    reportingController: 'credentials.cozystack.io/mintonce',
    reportingInstance: cutBytes(reportingInstance, MAX_NAME) || 'mintonce',
    type: event.type,
    reason: event.reason,
    action: event.action,
    note: cutBytes(event.note, MAX_NOTE_BYTES),
    regarding: { ...event.regarding },
  }
}

/**
 * Returns the `name` or `generateName` of an Event. A deduplicated Event is named after its content, so the API server
 * rejects repeats.
 */
function nameOf({ regarding, reason, note, isDeduplicated }: KubeEvent): Json {
  const prefix = `${regarding.name.slice(0, MAX_PREFIX).replace(/[^a-z0-9]+$/, '')}-`
  if (isDeduplicated !== true) return { generateName: prefix }
  return { name: `${prefix}${fingerprint(`${regarding.kind}/${regarding.uid}/${reason}/${note}`)}` }
}
