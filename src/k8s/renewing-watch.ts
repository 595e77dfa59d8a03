/**
 * A long watch that is made of short ones. A dead connection looks like an idle one, so the API server must close each
 * of them on time. Resuming from the last version requires no list.
 */
import type { Deps } from '../core/deps.ts'
import { textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { abortable, isFresh } from '../core/time-limit.ts'
import type { WatchEvent, WatchOptions } from './kube.ts'

type Events<T> = AsyncGenerator<WatchEvent<T>>
type OpenWatch<T> = (options: WatchOptions) => Promise<Result<Events<T>>>

const ROUND_SECONDS = 20
/**
 * The shortest duration of a complete watch. One that is closed sooner has been interrupted, and after an outage its
 * version may mean nothing.
 */
const SHORTEST_ROUND_MS = (ROUND_SECONDS - 1) * 1000
const MAX_SILENCE_MS = (ROUND_SECONDS + 10) * 1000

const SILENT = { type: 'ERROR', failure: { reason: 'kube_timeout', call: 'watch' } } as const

/**
 * Opens a watch and keeps renewing it. It adds a bookmark after each renewal, which proves that the connection works.
 * The events end after an ERROR, if a watch is interrupted, or if it cannot be renewed.
 */
export async function watchRenewing<T>(
  open: OpenWatch<T>,
  options: WatchOptions,
  now: Deps['now'],
): Promise<Result<Events<T>>> {
  let { resourceVersion } = options

  async function startRound() {
    const startedAt = now()
    const { signal, abort } = abortable(options.signal)
    const opened = await open({ ...options, resourceVersion, timeoutSeconds: ROUND_SECONDS, signal })
    if (!opened.ok) abort()
    return opened.ok ? ok({ events: untilSilent(opened.value, abort), startedAt }) : opened
  }

  async function* renewed(first: { events: Events<T>; startedAt: number }): Events<T> {
    for (let round = first; ;) {
      for await (const event of round.events) {
        if (event.type === 'ERROR') return yield event
        resourceVersion = textAt(event.object, 'metadata', 'resourceVersion') ?? resourceVersion
        yield event
      }
      if (options.signal.aborted || isFresh(round.startedAt, SHORTEST_ROUND_MS, now())) return
      const next = await startRound()
      if (!next.ok) return
      round = next.value
      yield { type: 'BOOKMARK', object: { metadata: { resourceVersion } } as T }
    }
  }

  const first = await startRound()
  return first.ok ? ok(renewed(first.value)) : first
}

/**
 * Passes events on, and ends with an ERROR if none arrives for `MAX_SILENCE_MS`. Only the time spent waiting for the
 * API server counts, because a slow reader is no sign of a dead connection.
 */
async function* untilSilent<T>(events: Events<T>, close: () => void): Events<T> {
  let isSilent = false
  const giveUp = () => {
    isSilent = true
    close()
  }
  try {
    for (;;) {
      const timer = setTimeout(giveUp, MAX_SILENCE_MS)
      const next = await events.next().finally(() => clearTimeout(timer))
      if (isSilent) return yield SILENT
      if (next.done) return
      yield next.value
    }
  } finally {
    close()
    await events.return(undefined)
  }
}
