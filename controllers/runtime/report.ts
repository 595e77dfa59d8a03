/** Creates Kubernetes Events for the Login controller and the operator. */
import type { Fetch, Log } from '../../src/core/deps.ts'
import { toEventObject } from '../../src/k8s/event.ts'
import type { KubeEvent } from '../../src/k8s/objects.ts'
import { describeError } from '../k8s/call-error.ts'
import { send } from '../k8s/client.ts'
import { METADATA_ONLY } from '../k8s/media-types.ts'
import { eventsPath } from '../k8s/paths.ts'
import { discard } from '../k8s/responses.ts'

const REPORTING_CONTROLLER = 'delivery.credentials.cozystack.io/mintonce'

export interface EventContent {
  readonly reason: string
  readonly note: string
  readonly isWarning: boolean
}

interface EventServices {
  readonly cluster: {
    readonly createEvent: (event: KubeEvent, now: number, instance: string) => Promise<void>
  }
  readonly log: Log
  readonly now: () => number
}

export const createEventWriter =
  (fetch: Fetch) => async (event: KubeEvent, now: number, instance: string) => {
    const path = eventsPath(event.regarding.namespace)
    const body = { ...toEventObject(event, now, instance), reportingController: REPORTING_CONTROLLER }
    await send(fetch, { what: 'create an Event', method: 'POST', path, body, accept: METADATA_ONLY }, discard)
  }

/** Creates an Event, in which `instance` names the reporting process. A failure is logged and otherwise ignored. */
export async function sendEvent(
  { cluster, log, now }: EventServices,
  instance: string,
  about: Pick<KubeEvent, 'action' | 'regarding'>,
  { reason, note, isWarning }: EventContent,
): Promise<void> {
  const event: KubeEvent = { ...about, type: isWarning ? 'Warning' : 'Normal', reason, note }
  await cluster
    .createEvent(event, now(), instance)
    .catch((error) => log('warn', 'event_failed', { error: describeError(error) }))
}
