import { Hono } from 'hono'
import { onTestFinished } from 'vitest'
import type { Bindings } from '../../src/handlers/context.ts'
import { type Limits, MAIN_LIMITS } from '../../src/node/limits.ts'
import { type Serving, serve } from '../../src/node/server.ts'

export type Received = Required<Bindings> & Pick<Request, 'method' | 'headers' | 'signal'> & { path: string }

/** Runs the production server with one handler until the test ends. */
export async function serveHandler(
  handler: (request: Received) => Response | Promise<Response>,
  limits: Partial<Limits> = {},
): Promise<Serving> {
  const app = new Hono<{ Bindings: Required<Bindings> }>().all('*', ({ env, req: { method, path, raw } }) =>
    handler({ ...env, method, path, headers: raw.headers, signal: raw.signal }),
  )
  const server = await serve({
    app,
    limits: { ...MAIN_LIMITS, ...limits },
    port: 0,
    address: '127.0.0.1',
    group: 'example.org',
    drainMs: 0,
    log: () => undefined,
  })
  onTestFinished(server.stop)
  return server
}
