import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'

export interface Storm {
  /** Default: 127.0.0.1. */
  readonly host?: string
  readonly port: number
  readonly connections: number
  /** What each connection sends, all at once. */
  readonly bytes: string
  readonly isTls?: boolean
  /** Nobody reads the responses. */
  readonly isDeaf?: boolean
}

/** Many connections that stay open. */
export interface Raging {
  /** The status codes received so far, each with how often it came. */
  readonly codes: () => Readonly<Record<string, number>>
  /** Connections that the server closed or refused. */
  readonly closed: () => number
  /** Connections that have neither got a response nor been closed. */
  readonly waiting: () => number
  readonly end: () => void
}

/** Opens all connections at once, and sends the same bytes on each. */
export function startStorm({
  host = '127.0.0.1',
  port,
  connections,
  bytes,
  isTls = false,
  isDeaf = false,
}: Storm): Raging {
  const codes: Record<string, number> = {}
  let closed = 0
  const settled = new Set<Socket>()
  const sent = Buffer.from(bytes, 'latin1')
  const open = (): Socket => {
    const socket = isTls ? connectTls({ port, host, rejectUnauthorized: false }) : connect({ port, host })
    socket
      .on('error', () => undefined)
      .once('close', () => {
        closed += 1
        settled.add(socket)
      })
    socket.write(sent)
    if (isDeaf) return socket.pause()
    return socket.on('data', (data) => {
      for (const [, code = ''] of data.toString('latin1').matchAll(/HTTP\/1\.1 (\d{3}) /g)) {
        codes[code] = (codes[code] ?? 0) + 1
        settled.add(socket)
      }
    })
  }
  const sockets = Array.from({ length: connections }, open)
  return {
    codes: () => codes,
    closed: () => closed,
    waiting: () => connections - settled.size,
    end: () => {
      for (const socket of sockets) socket.destroy()
    },
  }
}
