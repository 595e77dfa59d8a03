/** Sends a list of any length. A list holds its turn until the caller has read it, and only a page or two in memory. */
import type { Context } from 'hono'
import { describeCrash } from '../core/error-code.ts'
import type { Failure } from '../core/failure.ts'
import type { Turn } from '../core/turns.ts'
import { type CredentialPage, createPageReader, type PageReader } from '../credentials/view/pages.ts'
import type { KubeListOptions } from '../k8s/kube.ts'
import { JSON_HEADERS, reject } from './answer.ts'
import { afterResponse, type Env } from './context.ts'
import { openBody, type StreamedBody } from './list-body.ts'
import type { TakeTurn } from './list-turns.ts'
import type { Presentation } from './presentation.ts'
import type { Services } from './services.ts'

/**
 * The maximum length of a one-page list that is sent without streaming. Such a response waits for its reader without
 * holding a turn.
 */
const SMALL_LENGTH = 16 * 1024

const GONE: Failure = { reason: 'caller_gone' }

interface ListRequest {
  readonly namespace: string | undefined
  readonly selectors: KubeListOptions
  readonly format: Presentation
}

/** Returns the function that responds to a list request. The caller must already be authorized. */
export const createLister =
  (services: Services, takeTurn: TakeTurn) =>
  async (c: Context<Env>, request: ListRequest): Promise<Response> => {
    const turn = await takeTurn(c.get('caller').username, c.get('signal'))
    if (!turn.ok) return reject(c, turn.failure)
    const { release } = turn.value
    const started = startList(services, c, request, turn.value)
    const ended = started.then(({ sent }) => sent).then(release, release)
    // Keeps a worker alive until the turn is released, and makes Node finish the list before it stops.
    afterResponse(c)(() => ended)
    return (await started).response
  }

/**
 * Reads the first page and starts the response. That page determines the status and the warnings. `sent` resolves when
 * a streamed body has ended.
 */
async function startList(
  services: Services,
  c: Context<Env>,
  { namespace, selectors, format }: ListRequest,
  turn: Turn,
): Promise<{ readonly response: Response; readonly sent?: Promise<void> }> {
  const pages = createPageReader(services, namespace, { ...selectors, signal: c.get('signal') })
  const first = await pages.read()
  if (!first.ok) return { response: reject(c, first.failure) }
  const init = { headers: { ...JSON_HEADERS, ...format.headers(first.value.items, pages.warnings()) } }
  if (c.req.method === 'HEAD') return { response: new Response(null, init) }

  const encode = createEncoder(format, first.value.resourceVersion)
  const start = encode(first.value)
  if (start.end !== undefined && start.items.length <= SMALL_LENGTH)
    return { response: new Response(`${start.items}${start.end}`, init) }

  const body = openBody(c, turn)
  const sent = sendPages(body, start, pages, encode).then(
    (failure) => (failure ? abortList(services, c, body, failure) : body.close()),
    (error: unknown) => {
      services.deps.log('error', 'crashed', describeCrash(error))
      body.abort()
    },
  )
  return { response: new Response(body.readable, init), sent }
}

/** The JSON text of one page. Only the last has an `end`. */
interface Encoded {
  readonly items: string
  readonly end: string | undefined
}

/** Encodes the pages of one list in order. The metadata comes last, because only the last page has the `continue` token. */
function createEncoder({ listHead, itemsField, item }: Presentation, resourceVersion: string) {
  let opening = `${JSON.stringify(listHead).slice(0, -1)},"${itemsField}":[`
  let separator = ''
  return (page: CredentialPage): Encoded => {
    const elements = JSON.stringify(page.items.map(item)).slice(1, -1)
    const items = `${opening}${elements && separator}${elements}`
    opening = ''
    if (elements) separator = ','
    const metadata = JSON.stringify({ resourceVersion, continue: page.continue })
    return { items, end: page.isLast ? `],"metadata":${metadata}}\n` : undefined }
  }
}

/** Writes the pages to the body. Returns the failure if the list could not be completed. */
async function sendPages(
  body: StreamedBody,
  first: Encoded,
  pages: PageReader,
  encode: ReturnType<typeof createEncoder>,
): Promise<Failure | undefined> {
  let current = first
  while (await body.write(current.items)) {
    // The runtime accepts this separate write only once it has sent the last page.
    if (current.end !== undefined) return (await body.write(current.end)) ? undefined : GONE
    const page = await pages.read()
    if (!page.ok) return page.failure
    current = encode(page.value)
  }
  return GONE
}

/** Aborts the response and logs the cause. The HTTP status has already been sent, so only the log can report it. */
function abortList({ deps }: Services, c: Context<Env>, body: StreamedBody, cause: Failure): void {
  const failure = c.get('signal').aborted ? GONE : cause
  deps.log(failure === GONE ? 'info' : 'error', 'list_aborted', { path: c.req.path, failure })
  body.abort()
}
