/** What a local server prints when it starts. Its commands are ready to paste into a shell. */
import { resolve } from 'node:path'
import { shortList } from '../../src/core/lists.ts'
import { shellWord } from '../../src/core/text.ts'
import type { Target } from '../../src/credentials/account.ts'
import { formatColumns } from '../shared/columns.ts'
import type { SandboxAccounts } from './accounts.ts'

export interface NamedCluster {
  /** The path of the kubeconfig. Undefined for the default kubeconfig. */
  readonly path: string | undefined
  readonly context: string
  readonly server: string
  readonly namespace: string
}

export interface Endpoint {
  readonly origin: string
  readonly group: string
  readonly audiences: readonly string[]
  /** Whether the server has the web UI. A worker serves it only behind an authenticating proxy. */
  readonly hasWebUi: boolean
}

/** The most accounts to name in one namespace. */
const MAX_NAMES = { loaded: 20, builtIn: 6 }

export function sandboxBanner(endpoint: Endpoint, accounts: SandboxAccounts): string {
  const { origin, group } = endpoint
  const { namespace, name, requireReason } = accounts.suggested
  return [
    ...introduceSandbox(endpoint, accounts),
    `API=${credentialsUrl(origin, group, namespace)}`,
    ...callsOf('tenant-admin', name, requireReason && withSpec({ reason: 'Trying mintonce' })),
    '',
    'Other tokens: tenant-viewer (read-only), pipeline (a ServiceAccount that can mint), stranger (no permissions)',
    ...(accounts.loaded.length === 0
      ? ['To load your own ApplicationDefinition, see docs/mint-service/declaring-accounts.md.']
      : []),
    `To use the kubectl plugins, add: --server ${origin} --token-file <(echo tenant-admin)`,
    ...adviseOnTls(origin),
    '',
  ].join('\n')
}

export function clusterBanner({ origin, group, audiences }: Endpoint, cluster: NamedCluster): string {
  const file = cluster.path ? ` --kubeconfig ${shellWord(resolve(cluster.path))}` : ''
  const rule = { apiGroups: [group], resources: ['credentials'], verbs: ['get', 'list'] }
  const mint = { ...rule, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] }
  return [
    introduceCluster(origin, cluster),
    'These commands create a ServiceAccount that can mint in one namespace. They require the Secret $NAME.account:',
    '',
    `NAMESPACE=${shellWord(cluster.namespace)} NAME=orders.web`,
    `kube() { kubectl${file} --context ${shellWord(cluster.context)} -n "$NAMESPACE" "$@"; }`,
    'kube create serviceaccount mintonce-dev',
    // `kubectl create role` rejects a resource that the cluster does not serve.
    "kube apply -f - <<'EOF'",
    'apiVersion: rbac.authorization.k8s.io/v1',
    'kind: Role',
    'metadata: { name: mintonce-dev }',
    'rules:',
    ...[rule, mint].map((each) => `  - ${JSON.stringify(each)}`),
    'EOF',
    'kube create rolebinding mintonce-dev --role mintonce-dev --serviceaccount "$NAMESPACE:mintonce-dev"',
    `TOKEN=$(kube create token mintonce-dev --audience ${shellWord(audiences[0] ?? '')})`,
    `API=${credentialsUrl(origin, group, '$NAMESPACE')}`,
    ...callsOf('$TOKEN', '$NAME'),
    '',
  ].join('\n')
}

export const introduceCluster = (origin: string, cluster: NamedCluster): string =>
  `Served on ${origin}: context ${cluster.context} (${cluster.server}), with the permissions of that context.`

export const introduceSandbox = (
  { origin, hasWebUi }: Endpoint,
  { loaded, builtIn }: SandboxAccounts,
): readonly string[] => [
  `The sandbox is served on ${origin}. It is not secure, because its tokens are fixed.`,
  '',
  ...listAccounts('BUILT-IN ACCOUNTS', builtIn, MAX_NAMES.builtIn),
  ...listAccounts('ACCOUNTS FROM YOUR MANIFESTS', loaded, MAX_NAMES.loaded),
  hasWebUi ? `Open the web UI at ${origin}/ui/, or call the API:` : 'Call the API from another terminal:',
  '',
]

function listAccounts(heading: string, accounts: readonly Target[], limit: number): readonly string[] {
  const rows = [...Map.groupBy(accounts, ({ namespace }) => namespace)].map(([namespace, own]) => {
    const names = own.map(({ name }) => name)
    return [namespace, shortList(names.sort(), limit)]
  })
  return rows.length === 0 ? [] : [formatColumns([['NAMESPACE', heading], ...rows]), '']
}

export const adviseOnTls = (origin: string): readonly string[] =>
  origin.startsWith('https:') ? ['Pass the CA of your certificate to curl with --cacert.'] : []

export const credentialsUrl = (origin: string, group: string, namespace: string): string =>
  `${origin}/apis/${group}/v1alpha1/namespaces/${namespace}/credentials`

export const curlAs = (token: string): string => `curl -sS -H "Authorization: Bearer ${token}"`

/** The flags of curl for a request with a body. */
export const withSpec = (spec: object): string =>
  `-H 'Content-Type: application/json' -d ${shellWord(JSON.stringify({ spec }))}`

function callsOf(token: string, credential: string, mintFlags = '-X POST'): readonly string[] {
  const curl = curlAs(token)
  return [
    `${curl} $API`,
    `${curl} ${mintFlags} $API/${credential}/mint`,
    `${curl} $API/${credential}`,
    `${curl} -X POST $API/${credential}/revoke`,
  ]
}
