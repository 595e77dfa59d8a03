/**
 * Sends a `KubeRequest` through the client of `node-https.ts`. The `Send` implementations on Node and `node-issuer.ts`
 * build on it. It returns the status before the body, so that a caller can drop a response, for example to retry a 401.
 */
import type { IncomingMessage } from 'node:http'
import { createCollector } from '../core/bytes.ts'
import type { HeaderLists, HttpsClient } from './node-https.ts'
import type { KubeAnswer, KubeRequest } from './send.ts'

/** A response whose headers have arrived. Read or drop it to free its connection. */
export interface OpenAnswer {
  readonly status: number
  readonly read: () => Promise<KubeAnswer>
  readonly drop: () => void
}

/** Sends a request with the additional headers in `more`. */
export async function openAnswer(
  { open }: Pick<HttpsClient, 'open'>,
  { method, path, headers, body = '', signal, maxBytes, isStream }: KubeRequest,
  more: HeaderLists,
): Promise<OpenAnswer> {
  const answer = await open(path, { method, headers: { ...headers, ...more }, body, signal })
  const { statusCode: status = 0 } = answer
  const head = { status, header: (name: string) => textOf(answer.headers[name]) }
  const drop = () => void answer.destroy()
  if (isStream && status === 200)
    return { status, drop, read: async () => ({ ...head, bytes: undefined, chunks: answer }) }
  // Start reading now: the body may break off before the caller asks for it.
  const whole = readBody(answer, maxBytes)
  whole.then(
    (bytes) => bytes === undefined && answer.destroy(),
    () => undefined,
  )
  return { status, read: async () => ({ ...head, bytes: await whole }), drop }
}

const textOf = (value: string | string[] | undefined): string | null =>
  typeof value === 'string' ? value : (value?.join(', ') ?? null)

/** Reads a response body. Above `maxBytes` it pauses the message and returns undefined. Rejects when the body breaks off. */
function readBody(message: IncomingMessage, maxBytes: number): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const { take, bytes } = createCollector(maxBytes)
  return new Promise((resolve, reject) => {
    const onData = (chunk: Buffer<ArrayBuffer>) => {
      if (take(chunk)) return
      message.off('data', onData).pause()
      resolve(undefined)
    }
    // A destroyed message emits no more events.
    if (message.destroyed) return reject(message.errored ?? new Error(BROKE_OFF))
    message
      .on('data', onData)
      .once('end', () => resolve(bytes()))
      .once('error', reject)
      .once('close', () => {
        if (!message.readableEnded) reject(new Error(BROKE_OFF))
      })
  })
}

const BROKE_OFF = 'the body broke off'
