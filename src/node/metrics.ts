/**
 * Implements the mint service's `Metrics` with prom-client, and serves them without authentication. `node.ts` loads
 * this file only if `MINTONCE_METRICS_PORT` is set. A worker has no metrics.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client'
import type { TlsConfig } from '../config/tls.ts'
import type { Log, Metrics } from '../core/deps.ts'
import type { ExpiryMode } from '../credentials/expiry/expiry.ts'
import { ENGINES } from '../engines/index.ts'
import { cutOff } from './limits.ts'
import type { Serving } from './server.ts'
import type { Tls } from './tls.ts'

interface MetricsOptions {
  /** The port to listen on. 0 picks a free port. */
  readonly port: number
  /** The address to listen on. Undefined means all interfaces. */
  readonly address: string | undefined
  readonly version: string
  readonly expiry: ExpiryMode
  readonly log: Log
}

export interface MetricsServing extends Serving {
  readonly metrics: Metrics
  readonly trackServing: (files: TlsConfig, tls: Tls) => void
}

/** The histogram buckets in seconds, up to the longest request timeout that can be configured. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 50]
const RECEIVE_MS = 10_000
/** A valid kind of a CRD: a DNS-1035 label in any case. */
const KIND = /^[A-Za-z]([-A-Za-z0-9]{0,61}[A-Za-z0-9])?$/
const MAX_CONNECTIONS = 32
const MAX_KINDS = 100

/**
 * Serves `GET /metrics` for Prometheus on a separate port, which does not keep the process alive. Rejects if it cannot
 * listen.
 */
export async function openMetrics(options: MetricsOptions): Promise<MetricsServing> {
  const { port, address, log } = options
  const registry = new Registry()
  collectDefaultMetrics({ register: registry })
  const metrics = { ...requestMetrics(registry), ...stateMetrics(registry, options) }
  const server = createServer(
    { requestTimeout: RECEIVE_MS, headersTimeout: RECEIVE_MS },
    (asked, outgoing) => {
      asked.resume()
      // A pipelined response has no socket yet. Scrapers do not pipeline, and each response would wait in memory.
      if (outgoing.socket === null) return cutOff(asked.socket)
      answer(registry, asked, outgoing).catch((error: unknown) => {
        log('error', 'metrics_failed', { error: error instanceof Error ? error.name : 'thrown value' })
        outgoing.destroy()
      })
    },
  )
  server.maxConnections = MAX_CONNECTIONS
  server.listen({ port, ...(address === undefined ? {} : { host: address }) })
  await once(server, 'listening')
  server.unref()
  const at = server.address() as AddressInfo
  log('info', 'metrics_listening', { address: at.address, port: at.port })
  return {
    metrics,
    trackServing({ selfSigned }, tls) {
      metrics.trackCertificate('serving', async () => {
        const { validFromDate, validToDate } = tls.served()
        const endsAt = validToDate.getTime()
        // A self-signed certificate is backdated, so its dates would overstate a short validity period.
        return { endsAt, lifetimeMs: selfSigned?.lifetimeMs ?? endsAt - validFromDate.getTime() }
      })
    },
    address: at.address,
    port: at.port,
    stop: async () => {
      const closed = once(server, 'close')
      server.close()
      server.closeAllConnections()
      await closed
    },
  }
}

/** Creates the counters and histograms of docs/reference/metrics.md. */
function requestMetrics(registry: Registry): Pick<Metrics, 'request' | 'applied' | 'kubeCall'> {
  const registers = [registry]
  const requests = new Counter({
    name: 'mintonce_requests_total',
    help: 'Requests answered, excluding probes.',
    labelNames: ['verb', 'code', 'kind'],
    registers,
  })
  // A series of `requests` first appears with the value 1, so an alert would miss its first increase.
  const failedMints = new Counter({
    name: 'mintonce_failed_mints_total',
    help: 'Mint requests that failed with a status of 500 or higher.',
    registers,
  })
  const durations = new Histogram({
    name: 'mintonce_request_duration_seconds',
    help: 'How long requests took.',
    labelNames: ['verb', 'kind'],
    buckets: BUCKETS,
    registers,
  })
  const calls = new Histogram({
    name: 'mintonce_kube_call_duration_seconds',
    help: 'How long calls to the Kubernetes API took.',
    labelNames: ['call', 'outcome'],
    buckets: BUCKETS,
    registers,
  })
  const applying = new Histogram({
    name: 'mintonce_apply_duration_seconds',
    help: 'How long engines took to apply a password that somebody waited for.',
    labelNames: ['engine'],
    buckets: BUCKETS,
    registers,
  })
  for (const { name } of ENGINES) applying.zero({ engine: name })

  const bounded = boundedKinds()
  return {
    request({ verb, code, kind: given }, seconds) {
      const kind = bounded(given)
      requests.inc({ verb, code, kind })
      durations.observe({ verb, kind }, seconds)
      if (verb === 'mint' && code >= 500) failedMints.inc()
    },
    applied: (labels, seconds) => applying.observe(labels, seconds),
    kubeCall: ({ call, outcome }, seconds) => calls.observe({ call, outcome }, seconds),
  }
}

/** Creates the gauges of docs/reference/metrics.md. */
function stateMetrics(
  registry: Registry,
  { version, expiry }: MetricsOptions,
): Pick<Metrics, 'scanned' | 'trackOpen' | 'trackCertificate'> {
  const gauge = (name: string, help: string, ...labelNames: string[]) =>
    new Gauge({ name, help, labelNames, registers: [registry] })
  /** A gauge that asks its sources at each scrape. */
  function polled(name: string, help: string, ...labelNames: string[]) {
    const sources = new Map<readonly string[], () => number | Promise<number>>()
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      async collect() {
        for (const [labels, read] of sources) this.labels(...labels).set(await read())
      },
    })
    return sources
  }
  const open = {
    waits: polled('mintonce_open_waits', 'Mint and revoke requests that are waiting for an engine.'),
    watches: polled('mintonce_open_watches', 'Watches of Credentials.'),
  }
  const overduePasswords = gauge(
    'mintonce_overdue_passwords',
    'Expired passwords that a scan has found but not yet revoked.',
  )
  const lastScan = gauge(
    'mintonce_expiry_last_look_timestamp_seconds',
    'When a scan for overdue passwords last covered every namespace.',
  )
  gauge('mintonce_expiry_info', 'Always 1: MINTONCE_EXPIRY is a label.', 'mode').set({ mode: expiry }, 1)
  const ends = polled(
    'mintonce_certificate_end_timestamp_seconds',
    'When a certificate expires.',
    'certificate',
  )
  const lifetimes = polled(
    'mintonce_certificate_lifetime_seconds',
    'The total validity period of a certificate.',
    'certificate',
  )
  gauge('mintonce_build_info', 'Always 1: the version is a label.', 'version').set({ version }, 1)

  return {
    scanned({ overdue, isComplete, at }) {
      // A scan that failed to list cannot confirm that the overdue passwords were revoked.
      if (isComplete || overdue > 0) overduePasswords.set(overdue)
      if (isComplete) lastScan.set(at / 1000)
    },
    trackOpen: (what, count) => open[what].set([], count),
    trackCertificate(certificate, read) {
      ends.set([certificate], async () => (await read()).endsAt / 1000)
      lifetimes.set([certificate], async () => (await read()).lifetimeMs / 1000)
    },
  }
}

/**
 * Returns a function that maps a kind to its metric label. The kind comes from a label that anyone who writes Secrets
 * can set, so only the first `MAX_KINDS` valid ones get their own series. The rest become `other`.
 */
function boundedKinds(): (kind: string) => string {
  const known = new Set([''])
  return (kind) => {
    if (!known.has(kind) && known.size <= MAX_KINDS && KIND.test(kind)) known.add(kind)
    return known.has(kind) ? kind : 'other'
  }
}

async function answer(registry: Registry, asked: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  const [path] = (asked.url ?? '').split('?', 1)
  if (path !== '/metrics') return end(outgoing, 404, 'there is only /metrics here\n')
  if (asked.method !== 'GET' && asked.method !== 'HEAD') {
    return end(outgoing, 405, 'GET or HEAD only\n', { Allow: 'GET, HEAD' })
  }
  const text = await registry.metrics()
  end(outgoing, 200, text, { 'Content-Type': registry.contentType })
}

function end(
  outgoing: ServerResponse,
  code: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  outgoing.writeHead(code, {
    'Content-Type': 'text/plain; charset=utf-8',
    'Content-Length': Buffer.byteLength(text),
    'Cache-Control': 'no-store',
    'X-Content-Type-Options': 'nosniff',
    ...headers,
  })
  outgoing.end(text)
}
