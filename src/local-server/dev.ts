/** `mintonce dev`: runs the mint service locally. */
import { resolve } from 'node:path'
import { createApp } from '../app.ts'
import type { Config } from '../config/config.ts'
import { shellWord } from '../core/text.ts'
import { withWebUiIfOn } from '../handlers/hosted-web-ui.ts'
import { createHttpsClient } from '../k8s/node-https.ts'
import type { Send } from '../k8s/send.ts'
import { createDeps, servicesFor } from '../node/command-services.ts'
import { startExpiryTimer } from '../node/expiry-timer.ts'
import { type App, serve } from '../node/server.ts'
import { openTls } from '../node/tls.ts'
import { originOf, whyNotListening } from './address.ts'

/** Serves the app, over HTTPS if a certificate is configured. `addWebUi` puts the sandbox's web UI in front of it. */
export async function listen(config: Config, kube: Send, addWebUi?: (app: App) => App) {
  const { group, port, listenAddress: address = '127.0.0.1' } = config
  const { now, log } = createDeps(config)
  const tls = config.tls && (await openTls({ ...config.tls, clientAuthority: () => undefined, now, log }))
  const services = servicesFor(config, kube)
  const api = createApp(services)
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

/** Only a warning: an unreachable cluster may come back. */
export async function warnUnlessReady(origin: string, complain: (text: string) => void): Promise<void> {
  // This process is probing its own port, and sends no credentials.
  const answer = await createHttpsClient(origin, { rejectUnauthorized: false }).fetch(
    new Request(`${origin}/readyz`),
  )
  const text = await answer.text()
  if (!answer.ok) complain(text.trimEnd())
}

export interface NamedCluster {
  /** Undefined for kubectl's own file. */
  readonly path: string | undefined
  readonly context: string
  readonly server: string
  readonly namespace: string
}

interface Invitation {
  readonly origin: string
  readonly group: string
  readonly audiences: readonly string[]
  /** Undefined for the sandbox. */
  readonly cluster: NamedCluster | undefined
}

/** The commands that `dev` prints, ready to paste into a shell. */
export function invitationOf({ origin, group, audiences, cluster }: Invitation): string {
  const api = (namespace: string) => `${origin}/apis/${group}/v1alpha1/namespaces/${namespace}/credentials`
  if (cluster === undefined) {
    return [
      `The sandbox is served on ${origin}. It protects nothing: its tokens are fixed.`,
      `Open the page at ${origin}/ui/, or call the API:`,
      '',
      `API=${api('tenant-acme')}`,
      ...callsOf('tenant-admin', 'postgres-orders.web'),
      '',
      'Other credentials: orders.web, postgres-orders.report, mariadb-shop.app, clickhouse-events.etl, redis-cache.default',
      'Other tokens: tenant-viewer (read-only), pipeline (a ServiceAccount that may mint), stranger (no permissions)',
      'Except for orders.web, a credential is listed only after its first mint.',
      'To use kubectl, see "Try it without a cluster" in docs/kubectl.md.',
      ...(origin.startsWith('https:') ? ['Give curl the CA of your certificate with --cacert.'] : []),
      '',
    ].join('\n')
  }
  const file = cluster.path ? ` --kubeconfig ${shellWord(resolve(cluster.path))}` : ''
  const rule = { apiGroups: [group], resources: ['credentials'], verbs: ['get', 'list'] }
  const mint = { ...rule, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] }
  return [
    `Served on ${origin}: context ${cluster.context} (${cluster.server}), with the rights of that context.`,
    'These commands create a ServiceAccount that may mint in one namespace, and use the Secret $NAME.account:',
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

function callsOf(token: string, credential: string): readonly string[] {
  const curl = `curl -sS -H "Authorization: Bearer ${token}"`
  return [
    `${curl} $API`,
    `${curl} -X POST $API/${credential}/mint`,
    `${curl} $API/${credential}`,
    `${curl} -X POST $API/${credential}/revoke`,
  ]
}
