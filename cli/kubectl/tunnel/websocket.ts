/**
 * One connection to a pod's port, in the kubelet's WebSocket protocol. The first byte of a message names its channel: 0
 * carries the data, and 1 an error. The server's first message on each channel only repeats the port.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { Duplex } from 'node:stream'
import { WebSocket } from 'ws'

const PROTOCOL = 'v4.channel.k8s.io'
const DATA_CHANNEL = 0
const HANDSHAKE_TIMEOUT_MS = 30_000
/** The interval between heartbeats, which is the same as between the pings of `kubectl port-forward`. */
const HEARTBEAT_MS = 5000
/**
 * How long the pod must be silent after the client's last byte before the connection is closed. The protocol cannot
 * close only one direction.
 */
const LINGER_MS = 1000

/**
 * Opens a connection to a pod's port through the socket of `kubectl proxy`. Rejects if the upgrade fails. The signal
 * closes the connection.
 */
export async function connectOverWebSocket(
  socketPath: string,
  path: string,
  signal: AbortSignal,
): Promise<Duplex> {
  signal.throwIfAborted()
  const webSocket = new WebSocket(`ws://localhost${path}`, PROTOCOL, {
    createConnection: () => connect(socketPath),
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    perMessageDeflate: false,
  })
  signal.addEventListener('abort', () => webSocket.terminate())
  // Data can arrive together with the handshake, so the stream must listen first.
  const stream = streamOf(webSocket)
  await once(webSocket, 'open')
  keepAlive(webSocket)
  return stream
}

function streamOf(webSocket: WebSocket): Duplex {
  let hasPort = false
  let linger: NodeJS.Timeout | undefined
  const stream = new Duplex({
    read: () => webSocket.resume(),
    // A failed write is not an error here: the client must still get what the pod sent before it closed.
    write: (chunk, _, done) => webSocket.send(Buffer.concat([Buffer.of(DATA_CHANNEL), chunk]), () => done()),
    final(done) {
      linger = setTimeout(() => webSocket.close(), LINGER_MS).unref()
      done()
    },
  })
  webSocket.on('message', (message: Buffer) => {
    if (message[0] !== DATA_CHANNEL) return
    linger?.refresh()
    if (hasPort && !stream.push(message.subarray(1))) webSocket.pause()
    hasPort = true
  })
  // `close` follows every error.
  webSocket.on('error', () => undefined).on('close', () => stream.push(null))
  return stream
}

/**
 * Sends a ping and an empty message at regular intervals. A load balancer closes a connection without traffic. So does
 * the node, which counts messages but not pings.
 */
function keepAlive(webSocket: WebSocket): void {
  const heartbeat = setInterval(() => {
    webSocket.ping()
    webSocket.send(Buffer.alloc(0))
  }, HEARTBEAT_MS).unref()
  webSocket.on('close', () => clearInterval(heartbeat))
}
