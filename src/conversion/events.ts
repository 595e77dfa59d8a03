import type { Deps } from '../core/deps.ts'
import { regardingRelease } from '../credentials/events.ts'
import type { Kube } from '../k8s/kube.ts'
import type { HelmRelease, KubeEvent } from '../k8s/objects.ts'
import { type CauseName, hintOf, type Skip } from './causes.ts'

const NAMED = 3

/** One Event for each cause. */
export const skipEvents = (release: HelmRelease, skips: readonly Skip[]): readonly KubeEvent[] =>
  [...Map.groupBy(skips, ({ cause }) => cause)].map(([cause, same]) => ({
    type: 'Warning',
    reason: 'ConversionSkipped',
    action: 'Convert',
    note: noteOf(cause, same),
    isStanding: true,
    regarding: regardingRelease(release),
  }))

function noteOf(cause: CauseName, same: readonly Skip[]): string {
  const named = same.slice(0, NAMED).map(({ message }) => message)
  const more = same.length > NAMED ? `; and ${same.length - NAMED} more` : ''
  return `${cause}: ${named.join('; ')}${more}; ${hintOf(cause)}`
}

/** Does not retry: the next run reports the same state again. */
export async function sendEvent(
  { createEvent }: Pick<Kube, 'createEvent'>,
  { now, log }: Pick<Deps, 'now' | 'log'>,
  event: KubeEvent,
): Promise<void> {
  const sent = await createEvent(event, now())
  if (!sent.ok) log('warn', 'event_lost', { reason: event.reason, failure: sent.failure.reason })
}
