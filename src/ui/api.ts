/** The calls that the web UI makes. */

import { send } from '../client/call.ts'
import { type Address, type Answer, type Credential, createClient } from '../client/client.ts'
import { toExchange } from '../client/exchange.ts'
import { ifUnchanged } from '../client/guard.ts'
import { type Page, readPages } from '../client/pages.ts'
import type { Fetch } from '../core/deps.ts'
import { parseHttpDate } from '../core/text.ts'
import { BLOCK_SELECTOR, DELIVERY_API } from '../core/web-ui.ts'
import type { AccountSet } from '../k8s/crds/account-set.ts'
import type { Login } from '../k8s/crds/login.ts'
import type { Verb } from './issue/request.ts'
import { type Block, type BlockConfigMap, findBlocks } from './teams/blocks.ts'

export type Api = ReturnType<typeof createApi>

interface ApiOptions {
  readonly baseUrl: string
  readonly group: string
  /** The bearer token. Only the sandbox has one. Elsewhere, a proxy or `mintonce ui` authenticates. */
  readonly token: string | undefined
  readonly fetch: Fetch
  readonly now: () => number
}

const PAGE_SIZE = 500
/** The time limit of a call. It is longer than any request timeout of the mint service. */
const TIME_LIMIT_MS = 60_000
/** The time limit of a dry run, for which a button waits. */
const DRY_RUN_LIMIT_MS = 5000
/**
 * The difference from the server's clock that is ignored, because the Date header has one-second resolution and is
 * delayed by the network.
 */
const SKEW_TOLERANCE_MS = 5000

export function createApi({ baseUrl, group, token, ...browser }: ApiOptions) {
  let skewMs = 0
  const fetch: Fetch = async (request) => {
    const response = await browser.fetch(request)
    const serverTime = parseHttpDate(response.headers.get('Date') ?? '')
    const difference = serverTime === undefined ? skewMs : serverTime - browser.now()
    skewMs = Math.abs(difference) > SKEW_TOLERANCE_MS ? difference : 0
    return response
  }
  const client = createClient({ baseUrl, group, token, fetch })
  const limited = () => ({ signal: AbortSignal.timeout(TIME_LIMIT_MS) })

  /** Reads objects of one kind. The client cannot list all namespaces, and knows only Credentials. */
  function reader<T>(apiVersion: string, kind: string, labelSelector?: string) {
    const root = apiVersion === 'v1' ? 'api' : 'apis'
    const urlIn = (namespace: string) =>
      `${baseUrl}/${root}/${apiVersion}${namespace && `/namespaces/${namespace}`}/${kind.toLowerCase()}s`
    return {
      get: ({ namespace, name }: Address) =>
        send<T>(toExchange(fetch), token, {
          url: `${urlIn(namespace)}/${name}`,
          apiVersion,
          kind,
          ...limited(),
        }),

      /** Lists the objects in a namespace, or in all namespaces if it is empty. */
      async list(namespace: string): Promise<Answer<readonly T[]>> {
        const call = { url: urlIn(namespace), apiVersion, kind: `${kind}List` }
        const items: T[] = []
        const last = await readPages(items, (next) => {
          const query = { limit: PAGE_SIZE, continue: next, labelSelector }
          return send<Page<T>>(toExchange(fetch), token, { ...call, query, ...limited() })
        })
        return last.ok ? { ...last, value: items } : last
      },
    }
  }

  /** Returns the preconditions with which a write succeeds only if the account has not changed since it was displayed. */
  const guarded = (shown: Credential) => ({ preconditions: ifUnchanged(shown), ...limited() })

  return {
    /** The server's time, because expiry times are based on its clock. */
    now: () => browser.now() + skewMs,
    credentials: reader<Credential>(`${group}/v1alpha1`, 'Credential'),
    logins: reader<Login>(DELIVERY_API, 'Login'),
    accountSets: reader<AccountSet>(DELIVERY_API, 'AccountSet'),
    async listBlocks(namespace: string): Promise<Answer<readonly Block[]>> {
      const listed = await reader<BlockConfigMap>('v1', 'ConfigMap', BLOCK_SELECTOR).list(namespace)
      return listed.ok ? { ...listed, value: await findBlocks(listed.value) } : listed
    },
    dryRun: (verb: Verb, address: Address) =>
      client[verb](address, { dryRun: true, signal: AbortSignal.timeout(DRY_RUN_LIMIT_MS) }),
    mint: (shown: Credential, expirationSeconds: number | undefined, reason?: string) =>
      client.mint(shown.metadata, { ...guarded(shown), expirationSeconds, reason }),
    revoke: (shown: Credential, reason?: string) =>
      client.revoke(shown.metadata, { ...guarded(shown), reason }),
  }
}
