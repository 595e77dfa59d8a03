/**
 * Reads, validates and caches the ConfigMap `kube-system/extension-apiserver-authentication`, in which kube-apiserver
 * publishes its `--requestheader-*` flags. They tell `auth/front-proxy.ts` which client certificate identifies
 * kube-apiserver, and which headers name the user. `mintonce doctor` runs the same validation.
 */

import type { X509Certificate } from 'node:crypto'
import type { RequestHeaderConfig } from '../auth/front-proxy.ts'
import { FRONT_PROXY_CA, FRONT_PROXY_NAMES, type FrontProxyPins } from '../config/tls.ts'
import type { Log } from '../core/deps.ts'
import { type Remark, remark, toSentence } from '../core/finding.ts'
import { parseJson, textAt, textsOf } from '../core/json.ts'
import type { Kube } from '../k8s/kube.ts'
import { isLastIntermediate, parseBundle } from './tls.ts'

export type ParsedRequestHeader =
  | { readonly ok: true; readonly config: RequestHeaderConfig }
  | { readonly ok: false; readonly problems: readonly Remark[] }

const AUTHORITY = 'requestheader-client-ca-file'
const CLIENT_AUTHORITY = 'client-ca-file'
const ALLOWED_NAMES = 'requestheader-allowed-names'
const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/

/**
 * Parses the ConfigMap's `data`. Rejects two settings that upstream accepts, because they could let any certificate
 * holder pose as any user: an empty list of allowed names, and a CA that also signs users' certificates. `pins` can
 * only narrow what the cluster trusts.
 */
export function parseRequestHeader(data: unknown, pins: FrontProxyPins): ParsedRequestHeader {
  const problems: Remark[] = []
  const config = {
    authority: readAuthority(data, pins.fingerprints, problems),
    userAuthority: textIn(data, CLIENT_AUTHORITY),
    allowedNames: readNames(data, pins.names, problems),
    usernameHeaders: readHeaders(data, 'requestheader-username-headers', problems),
    uidHeaders: readHeaders(data, 'requestheader-uid-headers', problems),
    groupHeaders: readHeaders(data, 'requestheader-group-headers', problems),
    extraHeaderPrefixes: readHeaders(data, 'requestheader-extra-headers-prefix', problems),
  }
  if (config.usernameHeaders.length === 0) problems.push(remark('requestheader-username-headers: is empty'))
  return problems.length === 0 ? { ok: true, config } : { ok: false, problems }
}

function readNames(data: unknown, pinned: readonly string[], problems: Remark[]): readonly string[] {
  const allowed = readTexts(data, ALLOWED_NAMES, problems)
  if (allowed.length === 0 && pinned.length === 0) {
    problems.push(
      remark(
        `${ALLOWED_NAMES}: is empty, so every certificate from that CA could act as any user`,
        `set ${FRONT_PROXY_NAMES} to the common name of the API server's --proxy-client-cert-file`,
      ),
    )
  }
  if (allowed.length === 0 || pinned.length === 0) return [...allowed, ...pinned]
  const names = allowed.filter((name) => pinned.includes(name))
  if (names.length === 0) {
    problems.push(
      remark(
        `${ALLOWED_NAMES}: has none of the names in ${FRONT_PROXY_NAMES}`,
        `remove that setting, or choose from ${JSON.stringify(allowed)}`,
      ),
    )
  }
  return names
}

function readAuthority(data: unknown, pinned: readonly string[], problems: Remark[]): string {
  const text = textIn(data, AUTHORITY)
  const bundle = parseBundle(text)
  if (bundle.length === 0) {
    problems.push(remark(`${AUTHORITY}: ${text === '' ? 'is empty' : 'must be certificates in PEM'}`))
    return ''
  }
  const forUsers = parseBundle(textIn(data, CLIENT_AUTHORITY))
  const aboveUsers = withIssuers(forUsers, bundle)
  const isAmong = (cas: readonly X509Certificate[], { publicKey }: X509Certificate) =>
    cas.some((each) => each.publicKey.equals(publicKey))
  const chosen = bundle.filter((ca) => pinned.length === 0 || pinned.includes(fingerprint(ca)))
  // Without pins, a root or a CA whose issuer is in this bundle is rejected only if it is itself listed for users, so
  // that running installations still start. tls.ts rejects the certificates of users.
  const isShared = (ca: X509Certificate) =>
    isAmong(pinned.length === 0 && !isLastIntermediate(ca, bundle) ? forUsers : aboveUsers, ca)
  const remedy = describePins(bundle.filter((ca) => !isAmong(aboveUsers, ca)))
  if (chosen.length === 0) {
    problems.push(remark(`${AUTHORITY}: has none of the certificates in ${FRONT_PROXY_CA}`, remedy))
  } else if (chosen.some(isShared)) {
    problems.push(
      remark(
        `${AUTHORITY}: is also in ${CLIENT_AUTHORITY}, or has signed a CA there, so a user's certificate could act as any user`,
        remedy,
      ),
    )
  }
  return chosen.join('')
}

/** Adds every candidate that has signed one of the certificates, directly or through other candidates. */
function withIssuers(certificates: readonly X509Certificate[], candidates: readonly X509Certificate[]) {
  const found = new Set(certificates)
  // The loop also visits what it adds.
  for (const each of found) for (const ca of candidates) if (each.verify(ca.publicKey)) found.add(ca)
  return [...found]
}

const fingerprint = (ca: X509Certificate): string => ca.fingerprint256.replaceAll(':', '').toLowerCase()

function describePins(separate: readonly X509Certificate[]): string {
  if (separate.length === 0) return "give the API server's front proxy a separate CA, or install on Knative"
  const subjects = separate.map(({ subject }) => JSON.stringify(subject)).join(', ')
  return `to trust only ${subjects}, set ${FRONT_PROXY_CA}=${separate.map(fingerprint).join()}`
}

/** Reads a JSON list of strings. A missing key is an empty list. */
function readTexts(values: unknown, key: string, problems: Remark[]): readonly string[] {
  const text = textIn(values, key)
  if (text === '') return []
  const parsed = parseJson(text)
  const texts = textsOf(parsed)
  if (!Array.isArray(parsed) || texts.length < parsed.length || texts.includes('')) {
    problems.push(remark(`${key}: must be a JSON list of strings`))
  }
  return texts
}

function readHeaders(values: unknown, key: string, problems: Remark[]): readonly string[] {
  const names = readTexts(values, key, problems)
  if (!names.every((name) => HEADER_NAME.test(name)))
    problems.push(remark(`${key}: must be names of HTTP headers`))
  return names.map((name) => name.toLowerCase())
}

const textIn = (values: unknown, key: string): string => textAt(values, key) ?? ''

interface ReaderOptions {
  readonly kube: Pick<Kube, 'getConfigMap'>
  readonly log: Log
  readonly pins: FrontProxyPins
}

/** Caches the front proxy configuration. */
export interface RequestHeaderReader {
  /** Returns the current configuration, or undefined while there is no valid one. */
  readonly current: () => RequestHeaderConfig | undefined
  /**
   * Reloads the ConfigMap and returns its problems. The last configuration survives a failed read, but is
   * dropped if the ConfigMap is missing or invalid.
   */
  readonly read: () => Promise<readonly string[]>
}

const NAMESPACE = 'kube-system'
const NAME = 'extension-apiserver-authentication'

export function createRequestHeaderReader({ kube, log, pins }: ReaderOptions): RequestHeaderReader {
  let known: { readonly text: string; readonly config: RequestHeaderConfig | undefined } | undefined
  return {
    current: () => known?.config,
    async read() {
      const answer = await kube.getConfigMap(NAMESPACE, NAME)
      if (!answer.ok) {
        log('warn', 'request_header_unread', { failure: answer.failure })
        return []
      }
      const parsed = parseRequestHeader(answer.value, pins)
      const problems = parsed.ok ? [] : parsed.problems.map(toSentence)
      const text = JSON.stringify(parsed)
      if (known?.text !== text) {
        known = { text, config: parsed.ok ? parsed.config : undefined }
        if (parsed.ok) log('info', 'request_header_read', { allowedNames: parsed.config.allowedNames })
        else log('error', 'request_header_refused', { problems })
      }
      return problems
    },
  }
}
