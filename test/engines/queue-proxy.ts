import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse } from 'yaml'
import { type Daemon, startDaemon } from '../support/processes/daemon.ts'
import { freePorts } from '../support/processes/ports.ts'
import { goTools } from '../support/tools/go.ts'

const SERVICE = join(import.meta.dirname, '../../knative/serving/service.yaml')
/** knative.dev/serving, pkg/networking/constants.go: neither can be chosen. */
const ADMIN_PORT = 8022
const METRICS_PORT = 9090
const START_TIMEOUT_MS = 60_000

/** Knative's own sidecar in front of what listens on `userPort`, with the settings of the shipped Service. */
export async function startQueueProxy(userPort: number, folder: string) {
  const queueProxy = join(await goTools('knative'), 'queue')
  const [port = 0, tlsPort = 0] = await freePorts(2)
  const env = await environment(port, tlsPort, userPort)
  const daemon = await startDaemon('queue-proxy', queueProxy, [], join(folder, 'queue-proxy.log'), env)
  try {
    await listening(daemon, [port, ADMIN_PORT, METRICS_PORT])
  } catch (error) {
    await daemon.end()
    throw error
  }
  return { origin: `http://127.0.0.1:${port}`, stop: daemon.end }
}

/** As knative.dev/serving renders it in pkg/reconciler/revision/resources/queue.go, without request metrics. */
async function environment(port: number, tlsPort: number, userPort: number) {
  const { spec } = parse(await readFile(SERVICE, 'utf8')).spec.template
  const { containerConcurrency, timeoutSeconds, containers } = spec
  const { readinessProbe } = containers[0]
  const httpGet = { ...readinessProbe.httpGet, port: userPort, host: '127.0.0.1', scheme: 'HTTP' }
  return {
    SERVING_NAMESPACE: 'mintonce',
    SERVING_SERVICE: 'mintonce',
    SERVING_CONFIGURATION: 'mintonce',
    SERVING_REVISION: 'mintonce-00001',
    SERVING_POD: 'mintonce-00001-deployment-0',
    SERVING_POD_IP: '127.0.0.1',
    HOST_IP: '127.0.0.1',
    SYSTEM_NAMESPACE: 'knative-serving',
    METRICS_DOMAIN: 'knative.dev/internal/serving',
    QUEUE_SERVING_PORT: String(port),
    QUEUE_SERVING_TLS_PORT: String(tlsPort),
    USER_PORT: String(userPort),
    CONTAINER_CONCURRENCY: String(containerConcurrency),
    REVISION_TIMEOUT_SECONDS: String(timeoutSeconds),
    REVISION_RESPONSE_START_TIMEOUT_SECONDS: '0',
    REVISION_IDLE_TIMEOUT_SECONDS: '0',
    SERVING_LOGGING_CONFIG: '',
    SERVING_LOGGING_LEVEL: '',
    ENABLE_HTTP2_AUTO_DETECTION: 'false',
    ENABLE_HTTP_FULL_DUPLEX: 'false',
    ENABLE_MULTI_CONTAINER_PROBES: 'false',
    TRACING_CONFIG_BACKEND: 'none',
    // The threshold is Knative's default.
    SERVING_READINESS_PROBE: JSON.stringify({ ...readinessProbe, httpGet, successThreshold: 1 }),
  }
}

async function listening(daemon: Daemon, ports: readonly number[]): Promise<void> {
  const until = performance.now() + START_TIMEOUT_MS
  for (const port of ports) {
    while (!(await answers(port))) {
      if (performance.now() > until || !daemon.isRunning()) {
        throw new Error(`the queue-proxy does not listen on ${port}:\n${await daemon.lastLines()}`)
      }
      await sleep(20)
    }
  }
  // Another one that has the fixed ports would have answered in its place.
  if (!daemon.isRunning()) throw new Error(`the queue-proxy has ended:\n${await daemon.lastLines()}`)
}

const answers = (port: number): Promise<boolean> =>
  fetch(`http://127.0.0.1:${port}/`, { headers: { 'K-Network-Probe': 'probe' } }).then(
    async (response) => {
      await response.body?.cancel()
      return true
    },
    () => false,
  )
