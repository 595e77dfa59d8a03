/** The address of a local server. */
import type { Serving } from '../../src/node/server.ts'

/** Explains a failure to listen, with advice. */
export function whyNotListening(error: unknown, where: string, setting = 'PORT'): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  if (code === 'EADDRINUSE')
    return `${where} is in use: choose another port with ${setting} (0: any that is free)`
  if (code === 'EACCES')
    return `${where} is not allowed for this user: choose a port above 1023 with ${setting}`
  return `cannot listen on ${where}: ${String(code ?? error)}`
}

/** The origin at which this machine can reach the server. */
export function originOf({ address, port }: Pick<Serving, 'address' | 'port'>): string {
  const host = address === '0.0.0.0' || address === '::' ? 'localhost' : address
  return `http://${host.includes(':') ? `[${host}]` : host}:${port}`
}
