/** The `Send` of a process in a pod, such as the mint service on Node. It authenticates as the pod's ServiceAccount. */
import { markNeverSent } from '../core/error-code.ts'
import { isBearerToken } from '../core/headers.ts'
import { isFresh } from '../core/time-limit.ts'
import { readText } from './node-files.ts'
import { createHttpsClient, type HttpsClient } from './node-https.ts'
import { type OpenAnswer, openAnswer } from './node-send.ts'
import type { KubeRequest, Send } from './send.ts'

interface InClusterOptions {
  /** `https://host:port` of the API server. */
  readonly url: string
  /** The path of the CA certificate (PEM). It is not read for an `http:` address. */
  readonly caFile: string
  readonly tokenFile: string
  readonly now: () => number
}

/** How long a file is cached. The kubelet replaces a token at 80 % of its TTL, which is usually an hour. */
export const READ_AGAIN_MS = 10_000
/** Matches the paths of reviews, which are POSTs that store nothing. */
const REVIEWS = /\/(tokenreviews|subjectaccessreviews|selfsubjectreviews)(\?|$)/

/**
 * Calls the Kubernetes API with the pod's rotating credentials. A 401 rereads them at once. If the token changed, a read
 * is repeated; a write never is. Rejects with the code `NO_CREDENTIALS` if there has never been a valid token.
 */
export function inClusterSend({ url, caFile, tokenFile, now }: InClusterOptions): Send {
  const token = createFileReader(() => readText(tokenFile).then(parseTokenFile), now)
  const ca = createFileReader(() => readText(caFile), now)
  let client: (HttpsClient & { readonly ca: string | undefined }) | undefined

  async function connected(): Promise<HttpsClient> {
    const trusted = url.startsWith('https:') ? await ca.read() : undefined
    if (client !== undefined && client.ca === trusted) return client
    client?.close()
    client = { ...createHttpsClient(url, trusted === undefined ? {} : { ca: trusted }), ca: trusted }
    return client
  }

  const open = async (request: KubeRequest, bearer: string): Promise<OpenAnswer> =>
    openAnswer(await connected(), request, { authorization: [`Bearer ${bearer}`] })

  return async (request) => {
    const firstToken = await token.read()
    const answer = await open(request, firstToken)
    if (answer.status !== 401) return answer.read()
    token.forget()
    ca.forget()
    const storesNothing = request.method === 'GET' || REVIEWS.test(request.path)
    if (!storesNothing) return answer.read()
    const bearer = await token.read()
    if (bearer === firstToken) return answer.read()
    answer.drop()
    return (await open(request, bearer)).read()
  }
}

export function parseTokenFile(text: string): string {
  const token = text.trim()
  if (isBearerToken(token)) return token
  // Fail here, because an error about an invalid header could quote the token.
  throw Object.assign(new Error('the token file holds no token'), { code: 'NO_CREDENTIALS' })
}

/** Caches a file for a few seconds. */
function createFileReader(read: () => Promise<string>, now: () => number) {
  let kept: { readonly text: string; readonly readAt: number } | undefined
  return {
    async read(): Promise<string> {
      const readAt = now()
      if (kept !== undefined && isFresh(kept.readAt, READ_AGAIN_MS, readAt)) return kept.text
      try {
        kept = { text: await read(), readAt }
      } catch (error) {
        // The file may be empty or missing while it is replaced. The last good content stays in use.
        if (kept === undefined) throw markNeverSent(error)
      }
      return kept.text
    },
    forget(): void {
      kept &&= { ...kept, readAt: Number.NEGATIVE_INFINITY }
    },
  }
}
