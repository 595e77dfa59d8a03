/** The API of many Credentials, in memory, with pages and preconditions. */
import type { PluginVerb } from '../../../../cli/kubectl/flags.ts'
import { run } from '../../../../cli/kubectl/run.ts'
import type { Anything } from '../../../support/kube.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
export const TEAM = 'orders.analysts'
export const ENDED = 'AccountSet orders has locked the user, and ended its sessions'

/** `path` is NAMESPACE/NAME, or a name in `db`. */
export function credential(path: string, spec: object = {}): Anything {
  const [name, namespace = 'db'] = path.split('/').reverse()
  return {
    metadata: { name, namespace, uid: `uid-${path}`, resourceVersion: '1' },
    spec: { user: 'user', accountSet: 'orders', ...spec },
    status: {
      password: { origin: 'NotIssued' },
      history: [],
      conditions: [{ type: 'Applied', status: 'True', message: ENDED }],
    },
  }
}

export function write(item: Anything, operation: 'Mint' | 'Revoke', by: string, more: object = {}): Anything {
  const resourceVersion = String(Number(item.metadata.resourceVersion) + 1)
  const origin = operation === 'Mint' ? 'Minted' : 'Revoked'
  item.metadata.resourceVersion = resourceVersion
  item.status.password = { origin, by, at: 'now', id: `id-${resourceVersion}` }
  item.status.history.unshift({ operation, by, at: 'now', ...more })
  return item
}

export const team = () => credential(TEAM, { team: TEAM, user: '' })
export const mintedBy = (by: string, path: string, spec?: object) => write(credential(path, spec), 'Mint', by)
export const member = (person: string, path: string) => mintedBy(person, path, { team: TEAM, person })

export interface Hooks {
  /** Runs before each revoke, and may answer in its place. */
  readonly onRevoke?: (item: Anything) => Response | undefined
  readonly onList?: (url: URL) => Response | undefined
  /** Answers the requests that are not about Credentials. */
  readonly onCluster?: (request: Request) => Promise<Response>
  readonly isPipeClosed?: boolean
  /** Sent with the response to each revoke. */
  readonly warning?: string
  /** More fields of the status in that response. */
  readonly response?: object
}

export function serve(items: Anything[], { onRevoke, onList, onCluster, warning, response }: Hooks = {}) {
  function list(url: URL, namespace: string | undefined): Response {
    const shown = items.filter(({ metadata }) => !namespace || metadata.namespace === namespace)
    const start = Number(url.searchParams.get('continue'))
    const end = start + Number(url.searchParams.get('limit'))
    const metadata = end < shown.length ? { continue: String(end) } : {}
    return Response.json({ apiVersion, kind: 'CredentialList', metadata, items: shown.slice(start, end) })
  }

  return async (request: Request): Promise<Response> => {
    const url = new URL(request.url)
    if (!url.pathname.includes(`/${apiVersion}`))
      return onCluster?.(request) ?? statusOf(404, 'NotFound', 'none')
    const [, namespace, name] =
      /(?:namespaces\/([^/]+)\/)?credentials(?:\/([^/]+)\/revoke)?$/.exec(url.pathname) ?? []
    if (!name) return onList?.(url) ?? list(url, namespace)
    const item = items.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace)
    const { preconditions, reason } = ((await request.json()) as Anything).spec
    const refusal = onRevoke?.(item)
    if (refusal) return refusal
    const { metadata } = item
    if (
      preconditions &&
      (preconditions.resourceVersion !== metadata.resourceVersion || preconditions.uid !== metadata.uid)
    )
      return statusOf(409, 'Conflict', 'changed')
    if (!url.searchParams.has('dryRun')) write(item, 'Revoke', 'admin', { reason })
    const status = { username: 'user', issuedAt: 'now', ...response }
    const headers = warning ? { Warning: `299 - "${warning}"` } : {}
    return Response.json(
      { apiVersion, kind: 'CredentialRequest', metadata, status },
      { status: 201, headers },
    )
  }
}

export async function runAgainst(
  respond: (request: Request) => Response | Promise<Response>,
  verb: PluginVerb,
  args: readonly string[],
  isPipeClosed = false,
) {
  const { open, requests } = fakeKubectl(respond, 'db')
  const output = { stdout: '', stderr: '' }
  const code = await run(verb, args, {
    env: {},
    open,
    print: async (text) => {
      if (isPipeClosed) throw new Error('EPIPE')
      output.stdout += text
    },
    say: (line) => {
      output.stderr += `${line}\n`
    },
    findStdoutProblem: () => undefined,
    isTerminal: false,
    whenInterrupted: () => () => undefined,
  })
  return { code, ...output, requests }
}

/** `live` has the names of the passwords that still work afterwards. */
export async function revokeAmong(items: Anything[], args: readonly string[], hooks: Hooks = {}) {
  const ended = await runAgainst(serve(items, hooks), 'revoke', args, hooks.isPipeClosed)
  const live = items.filter(({ status }) => status.password.origin === 'Minted')
  return { ...ended, live: live.map(({ metadata }) => metadata.name) }
}
