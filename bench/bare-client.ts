import { readFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'

interface BareOptions {
  readonly url: string
  /** PEM. */
  readonly ca?: string
  readonly token: string
  /** The Host header, if it differs from the URL. */
  readonly host?: string
}

/** Returns the response body. Rejects unless the status is 2xx. `token` replaces the client's own for this request. */
// biome-ignore lint/suspicious/noExplicitAny: nothing is checked here, on purpose
export type BareSend = (method: string, path: string, body?: object, token?: string) => Promise<any>

/** A minimal JSON client: one keep-alive agent, a bearer token, no checks. */
export function createBareClient({ url, ca, token, host }: BareOptions): BareSend {
  const isSecure = url.startsWith('https:')
  const { Agent, request } = isSecure ? https : http
  const agent = new Agent({
    keepAlive: true,
    timeout: 30_000,
    ...(isSecure && ca !== undefined ? { ca } : {}),
  })
  return (method, path, body, bearer = token) => {
    const text = body === undefined ? '' : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${bearer}`,
      ...(host && { host }),
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(text),
    }
    return new Promise((resolve, reject) => {
      request(new URL(path, url), { method, headers, agent }, (answer) => {
        let read = ''
        answer.setEncoding('utf8').on('data', (chunk: string) => {
          read += chunk
        })
        answer.once('end', () => {
          const isDone = (answer.statusCode ?? 500) < 300
          if (isDone) resolve(JSON.parse(read || '{}'))
          else reject(new Error(`${method} ${path}: ${answer.statusCode} ${read}`))
        })
      })
        .once('error', reject)
        .end(text)
    })
  }
}

/** The client of a baseline that runs as a process. */
export function clientFromEnvironment(): BareSend {
  const { KUBE_URL: url = '', CA_FILE = '', TOKEN_FILE = '' } = process.env
  return createBareClient({ url, ca: readFileSync(CA_FILE, 'utf8'), token: readFileSync(TOKEN_FILE, 'utf8') })
}

/** Reads a list in pages of 500, and counts its items. `path` ends in `?` or `&`. */
export async function countItems(send: BareSend, path: string, next = ''): Promise<number> {
  const { items, metadata } = await send('GET', `${path}limit=500&continue=${encodeURIComponent(next)}`)
  return items.length + (metadata.continue ? await countItems(send, path, metadata.continue) : 0)
}
