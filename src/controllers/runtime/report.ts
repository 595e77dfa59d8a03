/** Status and Event reporting shared by the Login controller and the operator. */
import type { Log } from '../../core/deps.ts'
import { cutBytes, visible } from '../../core/text.ts'
import { describeError } from '../../k8s/client/call-error.ts'
import type { KubeEvent } from '../../k8s/objects.ts'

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

/** Sanitizes and truncates a status message, which may quote user input. */
export const tidy = (message: string): string => cutBytes(visible(message), 1024)

/** A failure to create the Event is logged and otherwise ignored. */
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
