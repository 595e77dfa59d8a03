/**
 * The response body through which `list.ts` streams a list of Credentials. A *turn* is the permission to run one of the
 * few concurrent lists (`list-turns.ts`). It expires unless it is renewed.
 */
import type { Context } from 'hono'
import { utf8 } from '../core/text.ts'
import { timeLimit, whenAborted } from '../core/time-limit.ts'
import type { Turn } from '../core/turns.ts'
import type { Env } from './context.ts'
import { STALL_MS } from './list-turns.ts'

/** A response body that accepts text only as fast as the caller reads it. */
export interface StreamedBody {
  readonly readable: ReadableStream<Uint8Array>
  /** Sends the text. Returns false if the caller has gone or has stopped reading. */
  readonly write: (text: string) => Promise<boolean>
  readonly close: () => void
  /** Breaks the connection, so that the caller cannot mistake a part of the body for all of it. */
  readonly abort: () => void
}

/** Opens a streamed response body. It renews the turn for as long as the caller keeps reading. */
export function openBody(c: Context<Env>, turn: Turn): StreamedBody {
  let controller: TransformStreamDefaultController<Uint8Array>
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>({
    start(given) {
      controller = given
    },
  })
  const writer = writable.getWriter()

  async function write(text: string): Promise<boolean> {
    turn.renew()
    const { signal, clear } = timeLimit(STALL_MS, c.get('signal'))
    try {
      signal.throwIfAborted()
      await Promise.race([writer.write(utf8(text)), whenAborted(signal)])
      turn.renew()
      return true
    } catch {
      return false
    } finally {
      clear()
    }
  }

  return {
    readable,
    write,
    close: () => controller.terminate(),
    abort: c.env.disconnect ?? (() => controller.error(new Error('the response was aborted'))),
  }
}
