/**
 * Certificates without cert-manager (docs/contributing/design-decisions.md). The pods share one CA in a
 * Secret. Each pod signs its own serving certificate, and writes it to the files that its servers read.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import type { Config } from '../config/config.ts'
import type { SelfSignedConfig, TlsConfig } from '../config/tls.ts'
import type { Deps } from '../core/deps.ts'
import { isObject, type Json, textAt } from '../core/json.ts'
import { JSON_PATCH, type KubeCall, type KubeResult } from '../k8s/call.ts'
import { joinPath } from '../k8s/names.ts'
import { CA_NAME, caCertificate, newKey, pemOf, servingCertificate } from './certificates.ts'

type Options = SelfSignedConfig &
  Pick<TlsConfig, 'certFile' | 'keyFile'> &
  Pick<Config, 'group' | 'frontProxy' | 'admission'> &
  Pick<Deps, 'now' | 'log'> &
  Partial<Pick<Deps, 'metrics'>> & { readonly call: KubeCall }

interface Ca {
  readonly key: KeyObject
  readonly certificate: X509Certificate
}

const YEAR_MS = 365 * 86_400_000
const CA_LIFETIME_MS = 10 * YEAR_MS
/** How far certificates are backdated, because kube-apiserver's clock may be behind. */
const CLOCK_SKEW_MS = 3_600_000

/**
 * Writes the first serving certificate, or throws an Error that explains the failure. Returns a function to call every
 * few seconds, which renews whatever is due and logs its failures.
 */
export async function openSelfSigned(options: Options): Promise<() => Promise<void>> {
  const { now, log, lifetimeMs } = options
  const warn = (error: Error) => log('warn', 'certificate_upkeep_failed', { why: error.message })
  let ca = await loadCa(options)
  let serving = await issue(ca, options)
  options.metrics?.trackCertificate('ca', async () => ({
    endsAt: ca.certificate.validToDate.getTime(),
    lifetimeMs: CA_LIFETIME_MS,
  }))

  async function publish() {
    await Promise.all(trustingObjects(options).map((path) => injectCa(path, ca, options).catch(warn)))
  }
  async function followCa() {
    ca = await loadCa(options)
    await publish()
  }
  async function renewServing() {
    const isFresh = isValidFor(serving, (lifetimeMs * 2) / 3, now())
    if (!(isFresh && serving.verify(ca.certificate.publicKey))) serving = await issue(ca, options)
  }

  await publish()
  return async () => {
    await followCa().catch(warn)
    // While the Secret cannot be read, the last known CA signs.
    await renewServing().catch(warn)
  }
}

/** Whether a certificate is valid from now on for this long. One that was issued while the clock was ahead is not. */
const isValidFor = (
  { validFromDate, validToDate }: X509Certificate,
  milliseconds: number,
  now: number,
): boolean => validFromDate.getTime() <= now && now + milliseconds < validToDate.getTime()

/**
 * Returns the validity period of a new CA certificate. A renewal only ever widens it, so that a pod with a wrong clock
 * cannot invalidate the CA for the others.
 */
function chooseCaValidity(previous: X509Certificate | undefined, now: number) {
  return {
    from: Math.min(now - CLOCK_SKEW_MS, previous?.validFromDate.getTime() ?? now),
    to: Math.max(now + CA_LIFETIME_MS, previous?.validToDate.getTime() ?? now),
  }
}

/** Reads the CA. Creates it if the Secret has none, and renews it in its last year or if it is not yet valid. */
async function loadCa(options: Options, attempts = 3): Promise<Ca> {
  const { call, now, log, namespace, secretName } = options
  const path = joinPath('api', 'v1', 'namespaces', namespace, 'secrets', secretName)
  const where = `the CA's Secret ${namespace}/${secretName}`
  const secret = must(await call({ method: 'GET', path, what: 'get Secret' }), `read ${where}`)
  const stored = caIn(secret, where)
  if (stored !== undefined && isValidFor(stored.certificate, YEAR_MS, now())) return stored

  // A renewal keeps the key, so pods and kube-apiserver can learn of it in any order.
  const key = stored?.key ?? newKey()
  const certificate = caCertificate(key, chooseCaValidity(stored?.certificate, now()))
  const data = { 'ca.crt': btoa(certificate.toString()), 'ca.key': btoa(pemOf(key)) }
  const written = await call({ method: 'PUT', path, body: { ...secret, data }, what: 'update Secret' })
  // The body carries the resourceVersion: if another pod wrote first, use its CA.
  if (!written.ok && written.failure.reason === 'kube_conflict' && attempts > 1)
    return loadCa(options, attempts - 1)
  must(written, `update ${where}`)
  log('info', stored === undefined ? 'ca_created' : 'ca_renewed', { validTo: certificate.validToDate })
  return { key, certificate }
}

/**
 * Reads the CA from its Secret. Returns undefined for an empty Secret. Throws for data that mintonce did not write, so
 * as not to overwrite it.
 */
function caIn({ data }: Json, where: string): Ca | undefined {
  if (!isObject(data) || Object.keys(data).length === 0) return undefined
  try {
    const key = createPrivateKey(atob(textAt(data, 'ca.key') ?? ''))
    const certificate = new X509Certificate(atob(textAt(data, 'ca.crt') ?? ''))
    if (certificate.subject === `CN=${CA_NAME}` && certificate.checkPrivateKey(key))
      return { key, certificate }
  } catch {
    // Reported below, without the parser's message.
  }
  throw new Error(`${where} holds something other than mintonce's CA: remove its data to get a new CA`)
}

async function issue(
  ca: Ca,
  { certFile, keyFile, dnsNames, lifetimeMs, now }: Options,
): Promise<X509Certificate> {
  const key = newKey()
  const certificate = servingCertificate(key, ca.key, dnsNames, {
    from: now() - CLOCK_SKEW_MS,
    to: now() + lifetimeMs,
  })
  await writeFile(keyFile, pemOf(key), { mode: 0o600 })
  await writeFile(certFile, certificate.toString())
  return certificate
}

/** The paths of the objects that tell kube-apiserver which CA to trust. */
function trustingObjects({ frontProxy, admission, group }: Options): readonly string[] {
  const apiService = joinPath('apis', 'apiregistration.k8s.io', 'v1', 'apiservices', `v1alpha1.${group}`)
  const webhooks = ['validatingwebhookconfigurations', 'mutatingwebhookconfigurations'].map((resource) =>
    joinPath('apis', 'admissionregistration.k8s.io', 'v1', resource, 'mintonce'),
  )
  return [...(frontProxy ? [apiService] : []), ...(admission === undefined ? [] : webhooks)]
}

async function injectCa(path: string, ca: Ca, { call, log }: Options): Promise<void> {
  const found = await call({ method: 'GET', path, what: 'get caBundle' })
  // The object may be applied after the pods.
  if (!found.ok && found.failure.reason === 'kube_absent') return
  const { spec, webhooks } = must(found, `read ${path}`)
  const places = Array.isArray(webhooks)
    ? webhooks.map((each, index) => ({
        pointer: `/webhooks/${index}/clientConfig`,
        holder: each.clientConfig,
      }))
    : [{ pointer: '/spec', holder: spec }]
  const value = btoa(ca.certificate.toString())
  const body = places
    .filter(({ holder }) => textAt(holder, 'caBundle') !== value)
    .map(({ pointer }) => ({ op: 'add', path: `${pointer}/caBundle`, value }))
  if (body.length === 0) return
  must(
    await call({ method: 'PATCH', path, body, contentType: JSON_PATCH, what: 'patch caBundle' }),
    `patch ${path}`,
  )
  log('info', 'ca_injected', { path })
}

function must(answer: KubeResult<Json>, action: string): Json {
  if (answer.ok) return answer.value
  const { reason } = answer.failure
  const isMissing = ['kube_absent', 'kube_forbidden', 'kube_invalid'].includes(reason)
  throw new Error(`cannot ${action} (${reason})${isMissing ? ": apply mintonce's manifests again" : ''}`)
}
