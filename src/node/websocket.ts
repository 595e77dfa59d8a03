/**
 * Lets `server.ts` serve a watch of Credentials over a WebSocket. The app handles the request like any other watch, and
 * the server upgrades the connection only if the response is successful.
 */
import { type IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/**
 * Whether a request asks to watch Credentials over a WebSocket, as browser dashboards do. Any other upgrade, such as that
 * of `curl --http2`, is served as an ordinary request.
 */
export const isWebSocketWatch = ({ method, headers, url = '' }: IncomingMessage): boolean =>
  method === 'GET' &&
  headers.upgrade?.toLowerCase() === 'websocket' &&
  /\/credentials\?(.*&)?watch=(1|true)(&|$)/.test(url)

/**
 * A response object for an upgrade request, which lets it pass through the app like any other request. Node itself
 * provides only the socket.
 */
export class UpgradeResponse extends ServerResponse {
  constructor(incoming: IncomingMessage, socket: Socket) {
    super(incoming)
    this.shouldKeepAlive = false
    this.assignSocket(socket.on('error', () => undefined))
    this.once('finish', () => socket.destroySoon())
  }
}

/** Sends each chunk as one text message, as kube-apiserver does. */
export async function sendOverWebSocket(
  incoming: IncomingMessage,
  events: ReadableStream<Uint8Array>,
): Promise<void> {
  const { WebSocketServer } = await import('ws')
  // Pongs to a client that does not read would pile up in memory.
  const server = new WebSocketServer({ noServer: true, maxPayload: 1024, autoPong: false })
  server.handleUpgrade(incoming, incoming.socket, Buffer.alloc(0), (socket) => {
    socket.on('error', () => socket.terminate()).on('message', () => socket.terminate())
    socket.on('ping', (data) => socket.bufferedAmount === 0 && socket.pong(data))
    const write = (chunk: Uint8Array) =>
      new Promise<void>((sent) => socket.send(chunk, { binary: false }, () => sent()))
    events.pipeTo(new WritableStream({ write })).then(
      () => socket.close(1000),
      () => socket.terminate(),
    )
  })
}
