/**
 * Reads and validates the settings of the mint service, and defines their defaults. They come from environment
 * variables, or from the text bindings of a worker. An unknown `MINTONCE_` variable is an error.
 */

import type { IssuerConfig } from '../auth/authentication-config.ts'
import type { EventSenders } from '../auth/event-sender.ts'
import type { LogLevel } from '../core/deps.ts'
import { LOG_LEVELS } from '../core/log.ts'
import { isHttpOnLoopback } from '../core/loopback.ts'
import type { ExpiryMode } from '../credentials/expiry/expiry.ts'
import { CLUSTER_SERVICES, type WebhookHosts } from '../definitions/webhook-hosts.ts'
import { readAnchors } from './anchors.ts'
import { type Host, readEventSenders, readIssuers, readKeys } from './callers.ts'
import { createVariableReader, type VariableReader, type Variables } from './reader.ts'
import {
  type AdmissionConfig,
  type FrontProxyPins,
  readAdmission,
  readFrontProxyPins,
  readTls,
  type TlsConfig,
} from './tls.ts'

/** The settings, read once at startup. docs/reference/configuration.md lists their variables. */
export interface Config {
  /** The API group served, version `v1alpha1`. */
  readonly group: string
  /** The audiences that a TokenReview accepts. */
  readonly audiences: readonly string[]
  readonly issuers: readonly IssuerConfig[]
  readonly clockToleranceSeconds: number
  readonly listenAddress: string | undefined
  readonly port: number
  readonly deadlineMs: number
  readonly kubeTimeoutMs: number
  readonly definitionsMaxAgeMs: number
  readonly drainMs: number
  /** The maximum number of mint and revoke requests that can wait for an engine concurrently. */
  readonly maxWaits: number
  /** How long to wait before deleting the Secret of an undeclared account, or a seed without a release. */
  readonly graceMs: number
  readonly expiry: ExpiryMode
  /** Whether to serve the web UI at `/ui/`. */
  readonly hasWebUi: boolean
  readonly logLevel: LogLevel
  readonly kubeUrl: string
  readonly kubeCaFile: string
  readonly kubeTokenFile: string
  /** The serving certificate, or undefined for plain HTTP. */
  readonly tls: TlsConfig | undefined
  /** Whether to trust identity headers from kube-apiserver's front proxy. */
  readonly frontProxy: boolean
  readonly frontProxyPins: FrontProxyPins
  readonly requestHeaderMaxAgeMs: number
  /** The port that serves metrics, or undefined if they are off. */
  readonly metricsPort: number | undefined
  readonly admission: AdmissionConfig | undefined
  /** The bearer tokens for the admission webhooks on the main port. Empty if they are not served there. */
  readonly admissionTokens: readonly string[]
  /** The hosts that a definition's webhooks may name. */
  readonly webhookHosts: readonly string[]
  /** The enabled ways to declare a CA for publishing. Undefined if publishing is off. */
  readonly anchors: ReturnType<typeof readAnchors>
  readonly eventSenders: EventSenders
  /** The HMAC keys of Flux's notification-controller. */
  readonly fluxKeys: readonly string[]
}

const ADMISSION_TOKENS = 'MINTONCE_ADMISSION_TOKENS'
/**
 * The variables of the commands that call a mint service. They are tolerated here, because a shell may have exported
 * them.
 */
const CALLER_VARIABLES = [
  'MINTONCE_SERVER',
  'MINTONCE_TOKEN_FILE',
  'MINTONCE_TOKEN_COMMAND',
  'MINTONCE_CA_FILE',
]

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
/** Matches a listen address, by its syntax only. Listening fails later if the machine lacks the address. */
const LISTEN_ADDRESS = /^(localhost|[\d.]+|[\da-fA-F:.]*:[\da-fA-F:.%a-z]*)$/
const ORIGIN = /^https?:\/\/[^/?#@\s]+$/
const DNS_SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)+$/

const isApiGroup = (text: string): boolean => DNS_SUBDOMAIN.test(text)

/** Whether this can be the URL of the API server. It receives the token, so plain HTTP is allowed only on loopback. */
const isKubeUrl = (url: string): boolean =>
  ORIGIN.test(url) && (url.startsWith('https:') || isHttpOnLoopback(url))

/** Reads all settings. Throws one ConfigError that lists every mistake with its variable. */
export async function readConfig(variables: Variables, host: Host = {}): Promise<Config> {
  const env = Object.fromEntries(Object.entries(variables).filter((entry) => !isServiceLink(...entry)))
  const read = createVariableReader(env)
  const config: Config = {
    issuers: await readIssuers(read, host),
    group: read.matching('MINTONCE_API_GROUP', 'core.cozystack.io', isApiGroup, 'an API group'),
    audiences: read.list('MINTONCE_AUDIENCES', ['mintonce']),
    clockToleranceSeconds: read.whole('MINTONCE_CLOCK_TOLERANCE_SECONDS', 30, 0, 120),
    listenAddress: read.text('MINTONCE_LISTEN_ADDRESS'),
    port: read.port('PORT') ?? 8080,
    deadlineMs: read.whole('MINTONCE_DEADLINE_SECONDS', 20, 3, 50) * 1000,
    kubeTimeoutMs: read.whole('MINTONCE_KUBE_TIMEOUT_SECONDS', 5, 1, 24) * 1000,
    definitionsMaxAgeMs: read.whole('MINTONCE_DEFINITIONS_MAX_AGE_SECONDS', 30, 0, 30) * 1000,
    drainMs: read.whole('MINTONCE_DRAIN_SECONDS', 3, 0, 60) * 1000,
    // Knative sets K_SERVICE, and sends a pod only 50 requests at once. Waiting requests must leave room for revoke
    // requests there too.
    maxWaits: read.whole('MINTONCE_MAX_WAITS', env.K_SERVICE ? 25 : 100, 1, 150),
    graceMs: read.whole('MINTONCE_GRACE_SECONDS', 600, 1, 86_400) * 1000,
    // A process that scales to zero cannot keep a timer.
    expiry: read.oneOf('MINTONCE_EXPIRY', env.K_SERVICE ? 'off' : 'timer', ['timer', 'tick', 'off']),
    hasWebUi: read.isOn('MINTONCE_UI'),
    logLevel: read.oneOf('MINTONCE_LOG_LEVEL', 'info', LOG_LEVELS),
    kubeUrl: read.matching(
      'MINTONCE_KUBE_URL',
      inClusterUrl(env),
      isKubeUrl,
      'https://host:port (http only to a loopback address)',
    ),
    kubeCaFile: read.text('MINTONCE_KUBE_CA_FILE') ?? `${SERVICE_ACCOUNT}/ca.crt`,
    kubeTokenFile: read.text('MINTONCE_KUBE_TOKEN_FILE') ?? `${SERVICE_ACCOUNT}/token`,
    tls: readTls(read),
    frontProxy: read.isOn('MINTONCE_FRONT_PROXY'),
    frontProxyPins: readFrontProxyPins(read),
    requestHeaderMaxAgeMs: read.whole('MINTONCE_REQUEST_HEADER_MAX_AGE_SECONDS', 30, 1, 300) * 1000,
    metricsPort: read.port('MINTONCE_METRICS_PORT'),
    admission: readAdmission(read),
    admissionTokens: readKeys(read, ADMISSION_TOKENS),
    webhookHosts: readWebhookHosts(read),
    anchors: readAnchors(read),
    eventSenders: readEventSenders(read),
    fluxKeys: readKeys(read, 'MINTONCE_FLUX_KEYS'),
  }
  if (config.audiences.length === 0)
    read.reject('MINTONCE_AUDIENCES', 'must list at least one value, separated by commas')
  if (config.listenAddress && !LISTEN_ADDRESS.test(config.listenAddress))
    read.reject('MINTONCE_LISTEN_ADDRESS', 'must be an IP address or localhost')
  if (config.frontProxy && config.tls === undefined)
    read.reject(
      'MINTONCE_FRONT_PROXY',
      'needs MINTONCE_TLS_CERT_FILE: the proxy authenticates with a client certificate',
    )
  if (config.deadlineMs <= 2 * config.kubeTimeoutMs) {
    read.reject('MINTONCE_DEADLINE_SECONDS', 'must be more than twice MINTONCE_KUBE_TIMEOUT_SECONDS')
  }
  checkAdmissionTokens(read, config)
  // A misspelled variable would silently leave a default in force.
  for (const name of read.unread())
    if (name.startsWith('MINTONCE_') && !CALLER_VARIABLES.includes(name))
      read.reject(name, 'there is no such setting', { isRemovable: true })
  read.throwIfRejected()
  return config
}

function checkAdmissionTokens(
  read: VariableReader,
  { admissionTokens, admission, eventSenders, fluxKeys }: Config,
): void {
  // These keys only trigger syncs, and an event source keeps its key in a manifest.
  if ([...eventSenders.keys, ...fluxKeys].some((key) => admissionTokens.includes(key)))
    read.reject(ADMISSION_TOKENS, 'must differ from MINTONCE_EVENTS_KEYS and MINTONCE_FLUX_KEYS')
  if (admissionTokens.length > 0 && admission !== undefined)
    read.reject(ADMISSION_TOKENS, 'does not protect MINTONCE_ADMISSION_PORT: set only one of them')
}

const NAME = '[a-z0-9]([-a-z0-9]*[a-z0-9])?'
/** A hostname, a domain suffix, or an IP address as written in a URL. */
const HOST = new RegExp(`^(\\.?${NAME}(\\.${NAME})*|\\[[0-9a-f:.]+\\])$`)

export function readWebhookHosts(read: VariableReader): WebhookHosts {
  const name = 'MINTONCE_WEBHOOK_HOSTS'
  const hosts = read.list(name, CLUSTER_SERVICES).map((host) => host.toLowerCase())
  if (hosts.length === 0 || !hosts.every((host) => HOST.test(host)))
    read.reject(name, 'must be a comma-separated list of hostnames or domain suffixes such as .svc')
  return hosts
}

/**
 * Whether the kubelet set this variable for a Service in the pod's namespace. The names of our Services start with
 * "mintonce", and one such variable, `MINTONCE_ADMISSION_PORT=tcp://…`, even has the name of a setting.
 */
const isServiceLink = (name: string, value = ''): boolean =>
  /^MINTONCE_\w+_(SERVICE_(HOST|PORT)|PORT_\d+)(_|$)/.test(name) ||
  /^MINTONCE_(SERVICE|PORT)(_|$)/.test(name) ||
  (/^MINTONCE_\w+_PORT$/.test(name) && /^tcp:\/\//.test(value))

/**
 * Builds the URL of the API server from the variables that the kubelet sets. An IPv6 address needs brackets in a URL
 * (RFC 3986, section 3.2.2).
 */
function inClusterUrl({ KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port }: Variables): string {
  if (host === undefined) return 'https://kubernetes.default.svc'
  return `https://${host.includes(':') ? `[${host}]` : host}:${port ?? '443'}`
}
