/** Timeouts, abort signals, sleeps and the age check of caches. They use only APIs that Node and workers share. */

export interface TimeLimit {
  /** Fires with a `TimeoutError`, or earlier with the other signal's reason. */
  readonly signal: AbortSignal
  /** Clears the timer and the listener. */
  readonly clear: () => void
  /** Like `clear`, but also fires the signal. See `Abortable`. */
  readonly abort: () => void
}

/**
 * A signal for a Request, to be fired when the request is over. Until it fires, undici holds the request for two more
 * garbage collections (`lib/web/fetch/request.js`), and the heap grows.
 */
type Abortable = Pick<TimeLimit, 'signal' | 'abort'>

/**
 * A timeout that can be cancelled. `AbortSignal.timeout` keeps its listeners in memory until it fires, which adds up
 * under load.
 */
export function timeLimit(milliseconds: number, other?: AbortSignal): TimeLimit {
  const { controller, leave } = following(other)
  const expire = () => controller.abort(new DOMException('The time is over', 'TimeoutError'))
  const timer = setTimeout(expire, milliseconds)
  const clear = () => {
    clearTimeout(timer)
    leave()
  }
  const abort = () => {
    clear()
    controller.abort(RELEASED)
  }
  return { signal: controller.signal, clear, abort }
}

/** Returns a signal that `abort` fires, and that also fires when the other signal does, with its reason. */
export function abortable(other: AbortSignal): Abortable {
  const { controller, leave } = following(other)
  const abort = () => {
    leave()
    controller.abort(RELEASED)
  }
  return { signal: controller.signal, abort }
}

function following(other: AbortSignal | undefined) {
  const controller = new AbortController()
  const follow = () => controller.abort(other?.reason)
  if (other?.aborted) follow()
  else other?.addEventListener('abort', follow, { once: true })
  return { controller, leave: () => other?.removeEventListener('abort', follow) }
}

/**
 * The reason with which `abort` fires a signal. It is shared, because creating an Error with a stack each time is
 * expensive.
 */
const RELEASED = 'not needed any more'

/** Rejects with the signal's reason when it fires. For use with `Promise.race`. */
export const whenAborted = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason), { once: true })
  })

export const sleep = (milliseconds: number): Promise<void> =>
  new Promise((resolve) => {
    setTimeout(resolve, milliseconds)
  })

/** Resolves in the next turn of the event loop, after pending requests and responses have been sent. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 0))

/** An interruptible sleep. A ring between two sleeps makes the next one return immediately. */
export function createAlarm() {
  let rung = Promise.withResolvers<void>()
  return {
    ring: () => rung.resolve(),
    async sleep(milliseconds: number): Promise<void> {
      const timer = setTimeout(rung.resolve, milliseconds)
      await rung.promise
      clearTimeout(timer)
      rung = Promise.withResolvers()
    },
  }
}

/** Whether less than `maxAgeMs` has passed since a time. False if there is no such time, or if the clock was set back. */
export const isFresh = (since: number | undefined, maxAgeMs: number, now: number): boolean =>
  since !== undefined && now >= since && now - since < maxAgeMs
