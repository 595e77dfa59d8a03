/** Lists the Credentials through the mint service, with bounded memory. */

import { send } from '../../src/client/call.ts'
import type { Answer, Credential, CredentialList } from '../../src/client/client.ts'
import { toExchange } from '../../src/client/exchange.ts'
import { readPages } from '../../src/client/pages.ts'
import { forEachLimited } from '../../src/core/concurrency.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { isUnapplied } from '../kubectl/wait.ts'
import { ReadError } from '../shared/cluster/reader.ts'

export interface MintService {
  readonly fetch: Fetch
  readonly group: string
  /** Undefined behind an APIService. */
  readonly serverCheck: { readonly url: string; readonly isTunneled: boolean } | undefined
}

export interface Listing {
  readonly credentials: readonly Credential[]
  /** The mint service warns about a list if it does not serve every namespace in question. */
  readonly listWarnings: readonly string[]
  /** Whether the list covers a namespace. */
  readonly isServed: (namespace: string) => boolean
}

const KIND = 'CredentialList'
const PAGE_SIZE = 500
/** Covers a cold start on Knative, and a list that waits for its turn. */
const PAGE_TIMEOUT_MS = 120_000
const CONCURRENCY = 2

/** Throws a `ReadError`. `chosen` are the namespaces that are marked for a mint service that does not serve all. */
export async function readCredentials(
  service: MintService,
  namespace: string | undefined,
  chosen: ReadonlySet<string>,
  keepsHistory: boolean,
): Promise<Listing> {
  // A list across chosen namespaces has no pages, and can be of any size. A list of one namespace has them.
  const maySplit = namespace === undefined && chosen.size > 0
  const whole = await list(maySplit ? skippingPartialLists(service) : service, namespace, keepsHistory)
  const lists = new Map<string, typeof whole>()
  if (maySplit && whole.warnings.length > 0)
    await forEachLimited(
      [...chosen],
      CONCURRENCY,
      async (each) => void lists.set(each, await list(service, each, keepsHistory)),
    )

  const credentials = [whole, ...[...chosen].flatMap((each) => lists.get(each) ?? [])].flatMap(
    ({ items }) => items,
  )
  const listed = new Set(credentials.map(({ metadata }) => metadata.namespace))
  const isServed = (each: string) => listed.has(each) || (lists.get(each) ?? whole).warnings.length === 0
  return { credentials, listWarnings: whole.warnings, isServed }
}

/** Replaces a list that has a warning with an empty one, without reading it. */
const skippingPartialLists = (service: MintService): MintService => ({
  ...service,
  async fetch(request) {
    const response = await service.fetch(request)
    const warning = response.ok && response.headers.get('Warning')
    if (!warning) return response
    await response.body?.cancel()
    const empty = { apiVersion: `${service.group}/v1alpha1`, kind: KIND, metadata: {}, items: [] }
    return Response.json(empty, { headers: { Warning: warning } })
  },
})

async function list(
  { fetch, group, serverCheck }: MintService,
  namespace: string | undefined,
  keepsHistory: boolean,
) {
  const apiVersion = `${group}/v1alpha1`
  const url = `${KUBE_ORIGIN}/apis/${apiVersion}${namespace ? `/namespaces/${namespace}` : ''}/credentials`
  const items: Credential[] = []
  const last = await readPages(items, async (next): Promise<Answer<CredentialList>> => {
    const query = { limit: PAGE_SIZE, continue: next }
    const signal = AbortSignal.timeout(PAGE_TIMEOUT_MS)
    const page = await send<CredentialList>(toExchange(fetch), undefined, {
      url,
      apiVersion,
      kind: KIND,
      query,
      signal,
    })
    if (!page.ok) return page
    return {
      ...page,
      value: { ...page.value, items: page.value.items.map((each) => trim(each, keepsHistory)) },
    }
  })
  if (last.ok) return { items, warnings: last.warnings }

  const { failure } = last
  const scope = namespace ? `in namespace ${namespace}` : 'in the cluster'
  const permission = `list credentials.${group} ${scope}${serverCheck ? ` at ${serverCheck.url}` : ''}`
  const status = failure.kind === 'status' ? failure.code : undefined
  throw new ReadError(`cannot ${permission}: ${failure.message}`, status, permission)
}

/** Drops the CA certificates, and the history before an applied password. They are most of a Credential's size. */
function trim(credential: Credential, keepsHistory: boolean): Credential {
  const {
    metadata,
    spec: { tls: _tls, tunnel: _tunnel, ...spec },
    status,
  } = credential
  if (keepsHistory || isUnapplied(credential)) return { metadata, spec, status }
  const current = status.history.findIndex(({ operation }) => operation !== 'Revoke')
  return { metadata, spec, status: { ...status, history: status.history.slice(0, Math.max(current, 0) + 1) } }
}
