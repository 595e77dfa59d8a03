import { randomBytes } from 'node:crypto'
import type { Config } from '../config/config.ts'
import type { Deps } from '../core/deps.ts'
import { noMetrics } from '../core/deps.ts'
import { createLog } from '../core/log.ts'
import type { Serving } from './server.ts'

/** Commands log to standard error, apart from their own output. */
export function createDeps(config: Pick<Config, 'logLevel'>): Deps {
  const now = () => Date.now()
  return {
    now,
    randomBytes: (length) => new Uint8Array(randomBytes(length)),
    log: createLog(config.logLevel, now, (line) => process.stderr.write(`${line}\n`)),
    metrics: noMetrics,
  }
}

/** Explains a failure to listen, with advice. */
export function whyNotListening(error: unknown, where: string, setting = 'PORT'): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  if (code === 'EADDRINUSE')
    return `${where} is in use: choose another port with ${setting} (0: any that is free)`
  if (code === 'EACCES')
    return `${where} is not allowed for this user: choose a port above 1023 with ${setting}`
  return `cannot listen on ${where}: ${String(code ?? error)}`
}

/** Where `serving` is reached from this machine. */
export function originOf({ address, port }: Pick<Serving, 'address' | 'port'>): string {
  const host = address === '0.0.0.0' || address === '::' ? 'localhost' : address
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
