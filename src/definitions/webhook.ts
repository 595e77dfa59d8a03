/**
 * The types and the parser for a webhook in an ApplicationDefinition. Such a webhook is an external server that lists a
 * release's accounts (`AccountReview`, `sources/webhook.ts`) or computes the value to store for a password
 * (`FormatReview`, `webhook-format.ts`). `webhook-client.ts` makes the calls.
 */
import { isObject, type Json, textAt } from '../core/json.ts'
import { certificatesIn } from '../core/pem.ts'
import { decodeData } from '../core/text.ts'
import { isDnsLabel } from '../k8s/names.ts'
import { checkFields, FieldError } from './fields.ts'
import { CLUSTER_SERVICES, hostProblem, isListed, plainHost, type WebhookHosts } from './webhook-hosts.ts'

export interface Webhook {
  readonly url: string
  /** The name that the server's certificate must have. */
  readonly host: string
  /** The CA certificates to trust (PEM). Defaults to the system's CAs. */
  readonly ca: string | undefined
  readonly timeoutMs: number
  /** Whether the host may resolve to a loopback or link-local address. Only a host that is listed exactly may. */
  readonly mayBeLocal: boolean
}

/** The result of a call. `response.uid` matches the request; `why` never quotes the response. */
export type Reply =
  { readonly ok: true; readonly response: Json } | { readonly ok: false; readonly why: string }

export interface WebhookReview {
  readonly kind: 'AccountReview' | 'FormatReview'
  readonly request: Json
}

export interface Webhooks {
  readonly hosts: WebhookHosts
  /** Why this runtime cannot call webhooks. Not set if it can. */
  readonly unable?: string
  readonly ask: (webhook: Webhook, review: WebhookReview, signal?: AbortSignal) => Promise<Reply>
}

/** A `Webhooks` that never calls one, for code that only reads definitions. */
export const NO_WEBHOOKS: Webhooks = {
  hosts: CLUSTER_SERVICES,
  unable: 'webhooks are not called here',
  ask: async () => ({ ok: false, why: 'webhooks are not called here' }),
}

export interface WebhookContext {
  /** The name of the definition that declares the webhook, for messages. */
  readonly definition: string
  readonly webhooks: Webhooks
}

const DEFAULT_SECONDS = 5
const MAX_SECONDS = 10

/**
 * Parses a `webhook` block, with `clientConfig` as in `admissionregistration.k8s.io/v1`. `more` lists the
 * extra fields to allow. Throws on unknown fields, forbidden hosts, and a runtime that cannot verify the
 * server.
 */
export function readWebhook(
  value: unknown,
  path: string,
  { hosts, unable }: Webhooks,
  more: readonly string[],
): Webhook {
  if (!isObject(value)) throw new FieldError(path, 'required: an object such as {clientConfig: {service: …}}')
  checkFields(value, ['clientConfig', 'timeoutSeconds', ...more], path)
  const seconds = value.timeoutSeconds ?? DEFAULT_SECONDS
  if (!isIntegerIn(seconds, 1, MAX_SECONDS)) {
    throw new FieldError(`${path}.timeoutSeconds`, `must be a whole number from 1 to ${MAX_SECONDS}`)
  }
  const field = `${path}.clientConfig`
  const config = value.clientConfig
  if (!isObject(config)) throw new FieldError(field, 'required: an object with service or url')
  checkFields(config, ['service', 'url', 'caBundle'], field)
  const isService = config.service !== undefined
  if (isService === (config.url !== undefined))
    throw new FieldError(field, 'exactly one of service and url is required')
  const address = `${field}.${isService ? 'service' : 'url'}`
  const url = isService ? readService(config.service, address) : readUrl(config.url, address)
  const host = plainHost(new URL(url).hostname)
  const forbidden = hostProblem(host, hosts)
  if (forbidden !== undefined) throw new FieldError(address, forbidden)
  const ca = config.caBundle === undefined ? undefined : readCaBundle(config.caBundle, `${field}.caBundle`)
  if (unable !== undefined) throw new FieldError(field, unable)
  return { url, host, ca, timeoutMs: seconds * 1000, mayBeLocal: isListed(host, hosts) }
}

/** Validates an https URL by kube-apiserver's rules (`k8s.io/apiserver/pkg/util/webhook`): no user, query or fragment. */
function readUrl(value: unknown, field: string): string {
  if (typeof value !== 'string' || !URL.canParse(value) || new URL(value).protocol !== 'https:') {
    throw new FieldError(field, 'must be an https URL')
  }
  if (/[?#@\s\\]/.test(value)) throw new FieldError(field, 'must have no user, query or fragment')
  return value
}

function readService(value: unknown, field: string): string {
  if (!isObject(value)) throw new FieldError(field, 'must be an object with namespace and name')
  checkFields(value, ['namespace', 'name', 'port', 'path'], field)
  for (const key of ['namespace', 'name']) {
    if (!isDnsLabel(textAt(value, key) ?? '')) throw new FieldError(`${field}.${key}`, 'must be a DNS label')
  }
  const port = value.port ?? 443
  if (!isIntegerIn(port, 1, 65_535)) throw new FieldError(`${field}.port`, 'must be a port')
  const path = value.path ?? '/'
  const url = `https://${value.name}.${value.namespace}.svc:${port}${path}`
  // Reject a path that URL parsing would change, or read as a query or another host.
  if (URL.canParse(url) && new URL(url).pathname === path) return url
  throw new FieldError(`${field}.path`, 'must be a plain absolute path')
}

function readCaBundle(value: unknown, field: string): string {
  const pem = typeof value === 'string' ? decodeData(value) : undefined
  if (pem !== undefined && certificatesIn(pem) !== undefined) return pem
  throw new FieldError(field, 'must be base64-encoded PEM certificates')
}

const isIntegerIn = (value: unknown, min: number, max: number): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
