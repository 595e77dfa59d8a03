/**
 * Fetches and caches the public keys (the JSON Web Key Set) of one OIDC issuer, for `jwt.ts`. There is no timer: only
 * requests cause a fetch, and concurrent requests share one.
 */
import { createLocalJWKSet } from 'jose'
import { createShare } from '../core/concurrency.ts'
import type { Deps, Later } from '../core/deps.ts'
import { codeOf, isCertificateError } from '../core/error-code.ts'
import type { Get } from '../core/get.ts'
import { at, isObject, parseJson, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { fromUtf8 } from '../core/text.ts'
import { isFresh } from '../core/time-limit.ts'
import type { IssuerConfig } from './authentication-config.ts'
import { hasCredentials, isSecure, parseStrictUrl, wellKnownUrl } from './issuer-url.ts'

export type Keys = ReturnType<typeof createLocalJWKSet>

export interface KeySet {
  /** Returns the cached keys, or undefined if they are stale or were never fetched. */
  readonly cached: () => Keys | undefined
  /** Fetches the keys. Fails with `issuer_unavailable` or `caller_gone`. */
  readonly load: (signal?: AbortSignal) => Promise<Result<Keys>>
  /** Fetches aging keys in the background, so that a short outage of the issuer does not meet their expiry. */
  readonly refreshIfDue: (later: Later) => void
  /** Refreshes the keys for a token that matches none of them. Undefined if they were only just fetched. */
  readonly newerThan: (keys: Keys, signal?: AbortSignal) => Promise<Result<Keys | undefined>>
}

interface KeySetOptions extends Pick<Deps, 'now' | 'log' | 'keepAlive'> {
  readonly issuer: Pick<IssuerConfig, 'url' | 'discoveryUrl' | 'keySetUrl'>
  readonly get: Get
  /** The timeout for fetching the discovery document and the key set together. */
  readonly timeoutMs: number
}

/** How long keys are cached, and therefore how long a key that the issuer has withdrawn can still be accepted. */
export const MAX_AGE_MS = 10 * 60 * 1000
/** The age from which a token that uses the keys also refreshes them. */
export const REFRESH_AGE_MS = MAX_AGE_MS / 2
/** How long to wait before repeating a background refresh that failed. */
const REFRESH_COOL_DOWN_MS = 30 * 1000
/** The minimum age of the keys before a token with an unknown key triggers a refresh. */
export const UNKNOWN_KEY_COOL_DOWN_MS = 30 * 1000
/** How long to wait before retrying an issuer that failed. */
export const FAILURE_COOL_DOWN_MS = 5 * 1000

/** The size limit of an issuer's response. Even a large provider has only dozens of keys, each under 2 KiB. */
const MAX_BYTES = 256 * 1024

/**
 * Caches an issuer's keys. Stale keys are never used, even while the issuer is down. jose's remote key set
 * does not fit: it reads the system clock, has no discovery, and leaves redirects and size limits to `fetch`.
 */
export function createKeySet(options: KeySetOptions): KeySet {
  const { issuer, now, log, keepAlive, timeoutMs } = options
  let loaded: { readonly keys: Keys; readonly since: number } | undefined
  let failed: { readonly why: string; readonly since: number } | undefined
  let refreshedAt: number | undefined
  const share = createShare<Result<Keys>>({ now, keepAlive, timeoutMs })
  const unavailable = (why: string) => fail({ reason: 'issuer_unavailable', issuer: issuer.url, why })
  async function read(): Promise<Result<Keys>> {
    const since = now()
    const found = await fetchKeys(options)
    if ('why' in found) {
      failed = { why: found.why, since: now() }
      log('warn', 'issuer_unavailable', { issuer: issuer.url, why: found.why })
      return unavailable(found.why)
    }
    loaded = { keys: found.value, since }
    log('info', 'issuer_keys_read', { issuer: issuer.url })
    return ok(found.value)
  }

  async function load(signal: AbortSignal | undefined): Promise<Result<Keys>> {
    if (failed !== undefined && isFresh(failed.since, FAILURE_COOL_DOWN_MS, now()))
      return unavailable(failed.why)
    const first = await share(read, signal)
    if (first !== undefined) return first
    return signal?.aborted ? fail({ reason: 'caller_gone' }) : unavailable('did not answer in time')
  }

  return {
    cached: () => (loaded && isFresh(loaded.since, MAX_AGE_MS, now()) ? loaded.keys : undefined),
    load,
    refreshIfDue(later) {
      if (isFresh(loaded?.since, REFRESH_AGE_MS, now()) || isFresh(refreshedAt, REFRESH_COOL_DOWN_MS, now()))
        return
      refreshedAt = now()
      later(() => load(undefined))
    },
    async newerThan(keys, signal) {
      if (loaded !== undefined && loaded.keys !== keys) return ok(loaded.keys)
      if (loaded !== undefined && isFresh(loaded.since, UNKNOWN_KEY_COOL_DOWN_MS, now())) return ok(undefined)
      return load(signal)
    },
  }
}

/** A fetched value, or why the fetch failed. `why` never quotes the response. */
type Fetched<T> = { readonly value: T } | { readonly why: string }

async function fetchKeys(options: KeySetOptions): Promise<Fetched<Keys>> {
  const { issuer, get, timeoutMs } = options
  const signal = AbortSignal.timeout(timeoutMs)
  const url = issuer.keySetUrl === undefined ? await discover(options, signal) : { value: issuer.keySetUrl }
  if ('why' in url) return { why: `discovery: ${url.why}` }
  const answer = await getJson(get, url.value, signal)
  if ('why' in answer) return { why: `key set: ${answer.why}` }
  // RFC 7517, section 5. jose ignores unknown key types.
  const keys = at(answer.value, 'keys')
  if (!Array.isArray(keys) || !keys.every(isObject)) return { why: 'key set: is not a JSON Web Key Set' }
  return { value: createLocalJWKSet({ keys }) }
}

/**
 * Reads the URL of the key set from the discovery document. The document must name exactly this issuer (OpenID Connect
 * Discovery 1.0, section 4.3).
 */
async function discover({ issuer, get }: KeySetOptions, signal: AbortSignal): Promise<Fetched<string>> {
  const answer = await getJson(get, issuer.discoveryUrl ?? wellKnownUrl(issuer.url), signal)
  if ('why' in answer) return answer
  if (textAt(answer.value, 'issuer') !== issuer.url) return { why: 'the document names another issuer' }
  const value = textAt(answer.value, 'jwks_uri') ?? ''
  const url = parseStrictUrl(value)
  const allowLoopbackHttp = issuer.url.startsWith('http:')
  if (url === undefined || !isSecure(url, allowLoopbackHttp)) return { why: 'jwks_uri is not an https URL' }
  return hasCredentials(url) ? { why: 'jwks_uri has a username or password' } : { value }
}

async function getJson(get: Get, url: string, signal: AbortSignal): Promise<Fetched<unknown>> {
  try {
    const { status, bytes } = await get(url, { signal, maxBytes: MAX_BYTES })
    if (status >= 300 && status < 400) return { why: `answered ${status}: ${NO_REDIRECTS}` }
    if (status !== 200) return { why: `answered ${status}` }
    if (bytes === undefined) return { why: `answered more than ${MAX_BYTES} bytes` }
    const value = parseJson(fromUtf8(bytes) ?? '')
    return value === undefined ? { why: 'answered with invalid JSON' } : { value }
  } catch (error) {
    return { why: describeError(error) }
  }
}

const NO_REDIRECTS =
  "redirects are not followed: add the final URL of the issuer's key set to MINTONCE_KEY_SET_URLS"

const UNTRUSTED =
  "the issuer's certificate is not trusted: check its CA, hostname and expiry date. For a private CA, see docs/reference/configuration.md#private-cas"

/** Describes why a request failed, without quoting the error's message. */
function describeError(error: unknown): string {
  const code = codeOf(error)
  if (isCertificateError(error)) return code ? `${UNTRUSTED} (${code})` : UNTRUSTED
  // In workerd, a network error has neither a code nor a specific name.
  return code ?? (error instanceof Error && error.name !== 'Error' ? error.name : 'the connection failed')
}
