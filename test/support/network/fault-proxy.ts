/** A proxy that breaks connections at a chosen step. It terminates TLS to recognize the steps after the handshake. */
import { EventEmitter, once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { connect as connectTls, createSecureContext, TLSSocket } from 'node:tls'
import type { KeyPair } from '../certificates.ts'

const HOST = '127.0.0.1'

/** At `query`, the server never receives the query. At `result`, the client receives an incomplete response. */
const STEPS = ['greeting', 'TLS', 'authentication', 'query', 'result'] as const

const ACTIONS = {
  stall: () => undefined,
  reset: (socket: Socket) => socket.resetAndDestroy(),
  close: (socket: Socket) => socket.end(),
}

export interface Fault {
  readonly action: keyof typeof ACTIONS
  readonly step: (typeof STEPS)[number]
}

/** The stalls come first, so that the other faults can be tested while their timeouts run. */
export const FAULTS: readonly Fault[] = (['stall', 'reset', 'close'] as const).flatMap((action) =>
  STEPS.map((step) => ({ action, step })),
)

interface Protocol {
  /** Forwards the messages that precede the TLS handshake. */
  readonly negotiate: (client: Socket, server: Socket) => Promise<void>
  readonly isQuery: (message: Buffer) => boolean
}

async function read(socket: Socket, length?: number): Promise<Buffer> {
  for (;;) {
    const data = socket.read(length)
    if (data) return data
    await once(socket, 'readable')
  }
}

const SSL_REQUEST_BYTES = { mysql: 36, postgresql: 8 }

const MYSQL: Protocol = {
  async negotiate(client, server) {
    client.write(await read(server))
    server.write(await read(client, SSL_REQUEST_BYTES.mysql))
  },
  // Only a command has the sequence number 0.
  isQuery: (message) => message[3] === 0,
}

const PROTOCOLS = {
  postgresql: {
    async negotiate(client, server) {
      server.write(await read(client, SSL_REQUEST_BYTES.postgresql))
      client.write(await read(server))
    },
    // Query, Parse or Bind.
    isQuery: (message) => 'QPB'.includes(message.toString('latin1', 0, 1)),
  },
  mysql: MYSQL,
  mariadb: MYSQL,
  https: { negotiate: async () => undefined, isQuery: () => true },
} satisfies Record<string, Protocol>

export interface ProxyTarget {
  readonly protocol: keyof typeof PROTOCOLS
  readonly port: number
  readonly ca: string | undefined
  /** The proxy presents it to clients. */
  readonly certificate: KeyPair
}

export type FaultProxy = Awaited<ReturnType<typeof startFaultProxy>>

/** More than the framing at the end of a chunked HTTP response, and less than the shortest result of a database. */
const WITHHELD_BYTES = 9

const ignore = () => undefined

export async function startFaultProxy({ protocol, port, ca, certificate }: ProxyTarget) {
  const { negotiate, isQuery }: Protocol = PROTOCOLS[protocol]
  const [cert, key] = await Promise.all([readFile(certificate.certFile), readFile(certificate.keyFile)])
  const secureContext = createSecureContext({ cert, key })
  const open = new Set<Socket>()
  const broken = new Set<Socket>()
  const events = new EventEmitter()
  let fault: Fault | undefined

  async function relay(client: Socket): Promise<void> {
    const server = connect({ host: HOST, port, noDelay: true }).on('error', ignore)
    open.add(client)
    client.on('error', ignore).once('close', () => {
      open.delete(client)
      server.destroy()
    })
    server.once('close', () => broken.has(client) || client.destroySoon())

    /** A broken connection stays broken. Its data is still read, in order to notice when the client closes it. */
    function breaksAt(step: Fault['step']): boolean {
      if (fault?.step === step && !broken.has(client)) {
        broken.add(client)
        server.destroy()
        ACTIONS[fault.action](client)
        events.emit('break')
      }
      return broken.has(client)
    }

    if (breaksAt('greeting')) return void client.resume()
    await negotiate(client, server)
    const clientHello = await read(client)
    if (breaksAt('TLS')) return void client.resume()
    client.unshift(clientHello)

    const secureClient = new TLSSocket(client, { isServer: true, secureContext }).on('error', ignore)
    const secureServer = connectTls({ socket: server, host: HOST, ca }).on('error', ignore)
    let hasQueried = false
    secureClient.on('data', (data: Buffer) => {
      hasQueried ||= isQuery(data)
      if (!breaksAt(hasQueried ? 'query' : 'authentication')) secureServer.write(data)
    })
    secureServer.on('data', (data: Buffer) => {
      if (broken.has(client)) return
      if (!hasQueried || fault?.step !== 'result') return void secureClient.write(data)
      secureClient.write(data.subarray(0, -WITHHELD_BYTES))
      breaksAt('result')
    })
  }

  function disconnect(): void {
    for (const client of open) client.destroy()
  }

  const listener = createServer({ noDelay: true }, (client) => relay(client).catch(() => client.destroy()))
  await once(listener.listen(0, HOST), 'listening')
  return {
    port: (listener.address() as AddressInfo).port,
    /** If established connections are past the step, it closes them to make their clients reconnect. */
    inject(next: Fault): void {
      fault = next
      if (STEPS.indexOf(next.step) < STEPS.indexOf('query')) disconnect()
    },
    /** Connections that are already broken do not recover. */
    clearFault(): void {
      fault = undefined
    },
    whenNextBreaks: () => once(events, 'break'),
    countBroken: () => broken.size,
    countBrokenAndOpen: () => [...broken].filter((client) => open.has(client)).length,
    countOpen: () => open.size,
    stop(): void {
      listener.close()
      disconnect()
    },
  }
}
