/** The sandbox's list and watch requests, with label selectors, field selectors and pagination. */
import { parseJson, textAt } from '../../src/core/json.ts'
import { decodeData, encodeData, utf8 } from '../../src/core/text.ts'
import { isLabelKey, isLabelValue } from '../../src/k8s/names.ts'
import { type KubeObject, type RequestPath, type ResourceType, withMetadata } from './objects.ts'
import { badRequest, StatusError } from './status.ts'
import { keyOf, type Store } from './store.ts'

type Selector = (object: KubeObject) => boolean

function parseSelectors(type: ResourceType, query: URLSearchParams): Selector {
  const terms = (name: string) => (query.get(name) || undefined)?.split(/,(?![^(]*\))/) ?? []
  const selectors = [
    ...terms('labelSelector').map(labelSelector),
    ...terms('fieldSelector').map((term) => fieldSelector(type, term)),
  ]
  return (object) => selectors.every((selects) => selects(object))
}

/** Parses one term of a label selector: `key`, `!key`, `key=a`, `key!=a`, `key<1`, `key in (a,b)` or `key notin (a,b)`. */
function labelSelector(term: string): Selector {
  const [, compared, bound] = /^([\w./-]+)<(\d+)$/.exec(term) ?? []
  if (compared)
    return ({ metadata }) => Number(textAt(metadata.labels, compared) || Number.NaN) < Number(bound)
  const [, not, key = '', operator, value, setOperator, set] =
    /^(!)?\s*([\w./-]+)(?:\s*(==?|!=)(.*)|\s+(in|notin)\s*\((.*)\))?$/s.exec(term.trim()) ?? []
  const values = (value ?? set)?.split(',').map((each) => each.trim())
  if (!isLabelKey(key) || (values && (not || !values.every(isLabelValue))))
    throw badRequest(`invalid label selector: ${term}`)
  const isNegated = not === '!' || operator === '!=' || setOperator === 'notin'
  return ({ metadata }) => {
    const label = textAt(metadata.labels, key)
    return (label !== undefined && (values?.includes(label) ?? true)) !== isNegated
  }
}

const FIELDS_OF_KIND: Readonly<Record<string, readonly string[]>> = {
  Pod: ['status.phase'],
  Secret: ['type'],
}

function fieldSelector({ kind }: ResourceType, term: string): Selector {
  const [, field = '', operator, value] = /^([\w.]+)(==?|!=)([^=\\]*)$/.exec(term) ?? []
  const supported = ['metadata.name', 'metadata.namespace', ...(FIELDS_OF_KIND[kind] ?? [])]
  if (!supported.includes(field)) throw badRequest(`the sandbox does not support the field selector ${term}`)
  return (object) => (textAt(object, ...field.split('.')) === value) !== (operator === '!=')
}

/** The sorted objects of lists that have more pages, so that all pages show one version. */
export type Snapshots = Map<string, readonly KubeObject[]>

const MAX_SNAPSHOTS = 64
/** The version in a `continue` token that stands for the current version. */
const LATEST = -1

/** Encodes a `continue` token in base64url. `after` is the key of the last object that was returned. */
const continueToken = (version: number, after: string): string =>
  encodeData(JSON.stringify({ version, after })).replaceAll('=', '').replaceAll('+', '-').replaceAll('/', '_')

function parseContinue(token: string | null): { readonly version: number; readonly after: string } {
  if (!token) return { version: LATEST, after: '' }
  const { version, after } = Object(
    parseJson(decodeData(token.replaceAll('-', '+').replaceAll('_', '/')) ?? ''),
  )
  if (typeof version !== 'number' || typeof after !== 'string') throw badRequest('invalid continue token')
  return { version, after }
}

export function listObjects(
  store: Store,
  snapshots: Snapshots,
  { type, namespace }: RequestPath,
  query: URLSearchParams,
) {
  const selects = parseSelectors(type, query)
  const limit = Number(query.get('limit'))
  if (!Number.isInteger(limit)) throw badRequest('limit must be a whole number')
  const from = parseContinue(query.get('continue'))
  const version = from.version === LATEST ? store.version() : from.version
  const snapshot = `${version}/${type.plural}/${namespace}`
  const objects =
    from.version === LATEST
      ? store.list(type, namespace).toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
      : snapshots.get(snapshot)
  if (objects === undefined) {
    // Like kube-apiserver, offer a token that continues the list at the latest version.
    const metadata = { continue: continueToken(LATEST, from.after) }
    throw new StatusError(410, 'Expired', 'the continue token is too old', { metadata })
  }
  const items = objects
    .filter((object) => keyOf(object) > from.after && selects(object))
    .slice(0, limit > 0 ? limit : undefined)
  const last = items[limit - 1]
  // kube-apiserver does not check whether any remaining object matches, so the next page may be empty.
  const next = last && last !== objects.at(-1) ? continueToken(version, keyOf(last)) : undefined
  if (next) snapshots.set(snapshot, objects)
  for (const old of [...snapshots.keys()].slice(0, -MAX_SNAPSHOTS)) snapshots.delete(old)
  return {
    kind: `${type.kind}List`,
    apiVersion: type.apiVersion,
    metadata: { resourceVersion: String(version), continue: next ?? (type.isCustom && '') },
    items: type.isCustom ? items : items.map((item) => ({ ...item, apiVersion: undefined, kind: undefined })),
  }
}

/** Streams the changes after a version. Unlike a real watch, it has no initial events or bookmarks. */
export function watchObjects(store: Store, { type, namespace }: RequestPath, request: Request): Response {
  const query = new URL(request.url).searchParams
  const timeoutMs = Number(query.get('timeoutSeconds')) * 1000
  const from = Number(query.get('resourceVersion'))
  if (!(from > 0)) throw badRequest('the sandbox watches only from a resourceVersion')
  const selects = parseSelectors(type, query)
  const selected = (object: KubeObject | undefined) =>
    object && (namespace === '' || object.metadata.namespace === namespace) && selects(object) && object
  let stop: (() => void) | undefined
  const body = new ReadableStream({
    start(controller) {
      const send = (event: string, object: object) =>
        controller.enqueue(utf8(`${JSON.stringify({ type: event, object })}\n`))
      const unfollow = store.follow(from, (change) => {
        if (change.type !== type) return
        const [before, after] = [selected(change.before), selected(change.after)]
        if (after) send(before ? 'MODIFIED' : 'ADDED', after)
        else if (before) send('DELETED', withMetadata(before, { resourceVersion: String(change.version) }))
      })
      if (unfollow === undefined) {
        send('ERROR', new StatusError(410, 'Expired', 'the resourceVersion is too old').status)
        controller.close()
        return
      }
      const close = () => {
        stop?.()
        controller.close()
      }
      const timer = timeoutMs > 0 ? setTimeout(close, timeoutMs) : undefined
      request.signal.addEventListener('abort', close)
      stop = () => {
        unfollow()
        if (timer) clearTimeout(timer)
        request.signal.removeEventListener('abort', close)
      }
    },
    cancel: () => stop?.(),
  })
  return new Response(body, {
    headers: { 'Content-Type': 'application/json', 'Transfer-Encoding': 'chunked' },
  })
}
