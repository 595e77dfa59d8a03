/** Process setup shared by `deliver` and `operator`: the probe port and graceful shutdown. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { hostname } from 'node:os'
import { serve } from '@hono/node-server'
import type { Hono } from 'hono'
import type { Log } from '../../core/deps.ts'
import { codeOf } from '../../core/error-code.ts'
import { sleep } from '../../core/time-limit.ts'
import { VERSION } from '../../version.ts'

/** Less than a pod's default grace period. */
const STOP_MS = 20_000

/** Differs in each process. */
export const nameInstance = (): string => `${hostname()}-${randomUUID().slice(0, 8)}`

interface Probes {
  readonly app: Hono
  readonly port: number
  readonly address: string | undefined
}

interface Running {
  readonly log: Log
  readonly signal: AbortSignal
  readonly namespaces: readonly string[]
  readonly probes: Probes | undefined
  /** Resolves when the running reconciliations have finished. */
  readonly finish: () => Promise<unknown>
}

export async function serveUntilStopped({ log, signal, namespaces, probes, finish }: Running): Promise<void> {
  const port = probes && (await listen(probes))
  log('info', 'started', { version: VERSION, namespaces, port })
  if (!signal.aborted) await once(signal, 'abort')
  await Promise.race([finish(), sleep(STOP_MS)])
  log('info', 'stopped', {})
}

async function listen({ app: { fetch }, port, address }: Probes): Promise<number> {
  const server = serve({ fetch, port, overrideGlobalObjects: false, ...(address && { hostname: address }) })
  await once(server, 'listening').catch((error) => {
    throw new Error(`cannot listen on --port ${port} (${codeOf(error)})`)
  })
  return (server.address() as AddressInfo).port
}
