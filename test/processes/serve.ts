import { Hono } from 'hono'
import { onTestFinished } from 'vitest'
import type { Bindings } from '../../src/handlers/context.ts'
import { type Limits, MAIN_LIMITS } from '../../src/node/limits.ts'
import { type Serving, serve } from '../../src/node/server.ts'

export type Received = Required<Bindings> & Pick<Request, 'method' | 'headers' | 'signal'> & { path: string }

type Options = Parameters<typeof serve>[0]

/** Runs the production server on a free loopback port. */
export const serveApp = (app: Options['app'], more: Partial<Options> = {}): Promise<Serving> =>
  serve({
    app,
    port: 0,
    address: '127.0.0.1',
    group: 'example.org',
    drainMs: 0,
    log: () => undefined,
    ...more,
  })

/** Runs the production server with one handler until the test ends. */
export async function serveHandler(
  handler: (request: Received) => Response | Promise<Response>,
  limits: Partial<Limits> = {},
): Promise<Serving> {
  const app = new Hono<{ Bindings: Required<Bindings> }>().all('*', ({ env, req: { method, path, raw } }) =>
    handler({ ...env, method, path, headers: raw.headers, signal: raw.signal }),
  )
  const server = await serveApp(app, { limits: { ...MAIN_LIMITS, ...limits } })
  onTestFinished(server.stop)
  return server
}
