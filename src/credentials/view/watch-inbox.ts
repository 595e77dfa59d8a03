/**
 * Gives a watch of Credentials (`watch.ts`) one stream to loop over: the events of the Secrets, and the signals `tick`
 * and `news`, on which it rechecks `Applied` conditions. This `tick` is unrelated to the ticks of a platform.
 */
import { createAlarm } from '../../core/time-limit.ts'

const TICK_MS = 1000

/**
 * Merges a stream of items with a `tick` every second, and with `news` when an engine changes. `Promise.race` would
 * leak one reaction per tick while no item comes.
 */
export function createInbox<T>(signal: AbortSignal) {
  const ready = new Set<IteratorResult<T> | 'tick' | 'news'>()
  const alarm = createAlarm()
  const push = (item: IteratorResult<T> | 'tick' | 'news') => {
    ready.add(item)
    alarm.ring()
  }
  async function* merge(items: AsyncIterator<T>): AsyncGenerator<T | 'tick' | 'news'> {
    const timer = setInterval(push, TICK_MS, 'tick')
    void items.next().then(push)
    try {
      while (!signal.aborted) {
        await alarm.sleep(TICK_MS)
        for (const next of ready) {
          ready.delete(next)
          if (typeof next === 'string') yield next
          else if (next.done) return
          else {
            yield next.value
            void items.next().then(push)
          }
        }
      }
    } finally {
      clearInterval(timer)
      void items.return?.()
    }
  }
  return { merge, announceEngineChange: () => push('news') }
}
