/**
 * The entry point of the mint service on Node. It reads the settings, builds the app, opens the main port and the
 * optional metrics and admission ports, and shuts down gracefully on a signal. `worker.ts` is its counterpart for a
 * worker.
 */
import './node/require-version.ts'
import './node/crash.ts'
import { randomBytes as random } from 'node:crypto'
import { hostname } from 'node:os'
import { createApp } from './app.ts'
import { type Config, readConfig } from './config/config.ts'
import type { Log } from './core/deps.ts'
import { noMetrics } from './core/deps.ts'
import { textAt } from './core/json.ts'
import { readClaims } from './core/jwt.ts'
import { createLog } from './core/log.ts'
import { withWebUiIfOn } from './handlers/hosted-web-ui.ts'
import { readText } from './k8s/node-files.ts'
import { inClusterSend } from './k8s/node-in-cluster.ts'
import { createIssuerGet } from './k8s/node-issuer.ts'
import { createWebhookClient } from './k8s/node-webhook.ts'
import { startExpiryTimer } from './node/expiry-timer.ts'
import { openFront } from './node/front-proxy.ts'
import { openLogOutput } from './node/log.ts'
import type { MetricsServing } from './node/metrics.ts'
import { type Serving, serve } from './node/server.ts'
import type { PlatformServices } from './platform/services.ts'
import { withAdmissionIfOn } from './platform/sync/routes/hosted-admission.ts'
import { createServices } from './services.ts'
import { VERSION } from './version.ts'

/** Serves on `$PORT`: HTTP on Knative, HTTPS behind an APIService. */
async function main(): Promise<void> {
  const config = await readConfig(process.env, {
    readText,
    parseYaml: async (text) => (await import('./k8s/node-yaml.ts')).parseSettings(text),
    serviceAccountIssuers: await ownIssuer(process.env.MINTONCE_KUBE_TOKEN_FILE || undefined),
  })
  await requireFiles(config)
  const now = () => Date.now()
  const output = openLogOutput()
  const log = createLog(config.logLevel, now, output.write)
  const measuring = await openMetrics(config, log)
  const metrics = measuring?.metrics ?? noMetrics
  const deps = { now, randomBytes: (length: number) => new Uint8Array(random(length)), log, metrics }
  const kube = inClusterSend({
    url: config.kubeUrl,
    caFile: config.kubeCaFile,
    tokenFile: config.kubeTokenFile,
    now,
  })
  const { tls, ...front } =
    config.tls === undefined ? { tls: undefined } : await openFront(config.tls, config, { kube, deps })
  if (config.tls && tls) measuring?.trackServing(config.tls, tls)
  const runtime = {
    deps,
    kube,
    getFor: createIssuerGet,
    webhookFetch: createWebhookClient,
    instance: hostname(),
    ...front,
  }
  const services = createServices(config, runtime)
  const api = await withWebUiIfOn(createApp(services), config, log)
  const app = output.guard(await withAdmissionIfOn(api, config, services))
  const { group, port, listenAddress: address, drainMs } = config
  const admission = await openAdmission(config, services)
  const serving = serve({ app, group, port, address, drainMs, log, tls })
  const stopExpiry = startExpiryTimer(services.expiry, log)
  const stop = async () => {
    stopExpiry()
    await Promise.all([serving.then((main) => main.stop()), admission?.stop()])
    // Metrics stay available until the last request has ended.
    await measuring?.stop()
  }
  // A signal can arrive as soon as the port is open.
  arrangeStop(stop, output.broken, config)
  await serving
}

/** Throws an Error that names each unreadable file. Later, a missing file would look like an unreachable API server. */
async function requireFiles({ kubeUrl, kubeCaFile, kubeTokenFile }: Config): Promise<void> {
  const files = [
    ['MINTONCE_KUBE_TOKEN_FILE', kubeTokenFile],
    ...(kubeUrl.startsWith('https:') ? [['MINTONCE_KUBE_CA_FILE', kubeCaFile] as const] : []),
  ] as const
  const problems = await Promise.all(
    files.map(([name, file]) =>
      readText(file).then(
        () => [],
        (error: NodeJS.ErrnoException) => [`${name}: ${file} cannot be read (${error.code})`],
      ),
    ),
  )
  if (problems.flat().length > 0) throw new Error(`bad configuration:\n  ${problems.flat().join('\n  ')}`)
}

/** Starts the listener for admission webhooks if an admission port is configured. Its code is loaded only then. */
async function openAdmission(config: Config, services: PlatformServices): Promise<Serving | undefined> {
  if (config.admission === undefined || config.tls === undefined) return undefined
  const { openAdmission: open } = await import('./node/admission.ts')
  return open(config.admission, config.tls, config, services)
}

/** Starts the metrics listener if a metrics port is configured. Its code is loaded only then. */
async function openMetrics(
  { metricsPort: port, listenAddress: address, expiry }: Config,
  log: Log,
): Promise<MetricsServing | undefined> {
  if (port === undefined) return undefined
  const { openMetrics: open } = await import('./node/metrics.ts')
  return open({ port, address, version: VERSION, expiry, log })
}

/** Stops on a signal, or with exit code 1 when the log breaks. */
function arrangeStop(
  stop: () => Promise<void>,
  logBroken: Promise<string>,
  { drainMs, deadlineMs }: Config,
): void {
  let isStopping = false
  const end = () => {
    if (isStopping) return
    isStopping = true
    // This timeout is longer than any request may take, so that only a hung connection is cut off.
    setTimeout(() => process.exit(), drainMs + deadlineMs + 5000).unref()
    void stop().then(() => process.exit())
  }
  // The listeners stay installed. Without one, a second signal would kill the process in the middle of a write.
  process.on('SIGTERM', end)
  process.on('SIGINT', end)
  void logBroken.then((code) => {
    // Standard error may be broken too.
    process.stderr
      .on('error', () => undefined)
      .write(`mintonce: stopping: the log cannot be written (${code})\n`)
    process.exitCode = 1
    end()
  })
}

/** The issuer of this process's ServiceAccount token. Tokens from that issuer go to a TokenReview. */
async function ownIssuer(
  file = '/var/run/secrets/kubernetes.io/serviceaccount/token',
): Promise<readonly string[]> {
  const token = await readText(file).catch(() => '')
  const issuer = textAt(readClaims(token), 'iss')
  return issuer === undefined ? [] : [issuer]
}

main().catch((error: unknown) => {
  process.stderr.write(`mintonce: ${error instanceof Error ? error.message : 'could not start'}\n`)
  process.exitCode = 1
})
