/** `mintonce dev`: runs the mint service locally. */
import { resolve } from 'node:path'
import { createApp } from '../../app.ts'
import type { Config } from '../../config/config.ts'
import { shellWord } from '../../core/text.ts'
import { withWebUiIfOn } from '../../handlers/hosted-web-ui.ts'
import { createHttpsClient } from '../../k8s/node-https.ts'
import type { Send } from '../../k8s/send.ts'
import { createDeps, servicesFor } from '../../node/command-services.ts'
import { startExpiryTimer } from '../../node/expiry-timer.ts'
import { type App, serve } from '../../node/server.ts'
import { openTls } from '../../node/tls.ts'
import { originOf, whyNotListening } from './address.ts'

/**
 * The API group of the sandbox's examples. Next to the default group, the sandbox serves the group of the standard
 * installation, which the manual and the kubectl plugins use.
 */
export const sandboxGroupOf = ({ group }: Config): string =>
  group === 'core.cozystack.io' ? 'credentials.cozystack.io' : group

interface ListenOptions {
  /** Puts the sandbox's web UI in front of the API. */
  readonly addWebUi?: ((app: App) => App) | undefined
  /** Served in addition to the configured API group. `/apis` and `/openapi` do not list it. */
  readonly extraGroup?: string
}

/** Serves the app, over HTTPS if a certificate is configured. */
export async function listen(config: Config, kube: Send, { addWebUi, extraGroup }: ListenOptions = {}) {
  const { group, port, listenAddress: address = '127.0.0.1' } = config
  const { now, log } = createDeps(config)
  const tls = config.tls && (await openTls({ ...config.tls, clientAuthority: () => undefined, now, log }))
  const services = servicesFor(config, kube)
  const api = createApi(services, extraGroup)
  const app = addWebUi?.(api) ?? (await withWebUiIfOn(api, config, log))
  const serving = await serve({ app, group, port, address, drainMs: 0, log, tls }).catch((cause: unknown) => {
    throw new Error(whyNotListening(cause, `${address}:${port}`), { cause })
  })
  const stopExpiry = startExpiryTimer(services.expiry, log)
  const stop = () => {
    stopExpiry()
    return serving.stop()
  }
  return { origin: originOf(serving).replace('http:', tls ? 'https:' : 'http:'), stop }
}

function createApi(services: ReturnType<typeof servicesFor>, extraGroup = services.group): App {
  const main = createApp(services)
  if (extraGroup === services.group) return main
  const extra = createApp({ ...services, group: extraGroup })
  return {
    fetch(request, bindings) {
      const isExtra = `${new URL(request.url).pathname}/`.startsWith(`/apis/${extraGroup}/`)
      return (isExtra ? extra : main).fetch(request, bindings)
    },
  }
}

/** This is only a warning, because an unreachable cluster can recover. */
export async function warnUnlessReady(origin: string, complain: (text: string) => void): Promise<void> {
  // This process is probing its own port, and sends no credentials.
  const answer = await createHttpsClient(origin, { rejectUnauthorized: false }).fetch(
    new Request(`${origin}/readyz`),
  )
  const text = await answer.text()
  if (!answer.ok) complain(text.trimEnd())
}

export interface NamedCluster {
  /** Undefined for the default kubeconfig. */
  readonly path: string | undefined
  readonly context: string
  readonly server: string
  readonly namespace: string
}

export interface Invitation {
  readonly origin: string
  readonly group: string
  readonly audiences: readonly string[]
  /** Undefined for the sandbox. */
  readonly cluster: NamedCluster | undefined
  /** A worker serves the web UI only behind an authenticating proxy. The default is true. */
  readonly hasWebUi?: boolean
}

/** The commands that `dev` prints, ready to paste into a shell. */
export function invitationOf({ origin, group, audiences, cluster, hasWebUi }: Invitation): string {
  const api = (namespace: string) => credentialsUrl(origin, group, namespace)
  if (cluster === undefined) {
    return [
      ...introduceSandbox(origin, hasWebUi),
      '',
      `API=${api('db')}`,
      ...callsOf('tenant-admin', 'orders.web'),
      '',
      'Other credentials: orders.web-a, orders.web-b, orders.analysts (a team)',
      'Other tokens: tenant-viewer (read-only), pipeline (a ServiceAccount that can mint), stranger (no permissions)',
      'Cozystack example, in the namespace tenant-acme (listed once minted): postgres-orders.web, postgres-orders.report, mariadb-shop.app, clickhouse-events.etl, redis-cache.default',
      'To use kubectl, see "Try it without a cluster" in docs/people/connecting-with-kubectl.md.',
      ...adviseOnTls(origin),
      '',
    ].join('\n')
  }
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
    `API=${api('$NAMESPACE')}`,
    ...callsOf('$TOKEN', '$NAME'),
    '',
  ].join('\n')
}

export const introduceCluster = (origin: string, cluster: NamedCluster): string =>
  `Served on ${origin}: context ${cluster.context} (${cluster.server}), with the permissions of that context.`

export const introduceSandbox = (origin: string, hasWebUi = true): readonly string[] => [
  `The sandbox is served on ${origin}. It is not secure, because its tokens are fixed.`,
  hasWebUi ? `Open the web UI at ${origin}/ui/, or call the API:` : 'Call the API:',
]

export const adviseOnTls = (origin: string): readonly string[] =>
  origin.startsWith('https:') ? ['Pass the CA of your certificate to curl with --cacert.'] : []

export const credentialsUrl = (origin: string, group: string, namespace: string): string =>
  `${origin}/apis/${group}/v1alpha1/namespaces/${namespace}/credentials`

export const curlAs = (token: string): string => `curl -sS -H "Authorization: Bearer ${token}"`

function callsOf(token: string, credential: string): readonly string[] {
  const curl = curlAs(token)
  return [
    `${curl} $API`,
    `${curl} -X POST $API/${credential}/mint`,
    `${curl} $API/${credential}`,
    `${curl} -X POST $API/${credential}/revoke`,
  ]
}
