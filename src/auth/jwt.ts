/**
 * Authenticates the tokens of the configured OIDC issuers by their signature, without a call to Kubernetes.
 * `key-set.ts` provides the issuer's public keys, and `claims.ts` turns a verified token into a caller.
 */
import { decodeProtectedHeader, errors, type JWTVerifyGetKey, type JWTVerifyOptions, jwtVerify } from 'jose'
import { type Deps, type Later, startNow } from '../core/deps.ts'
import type { Get } from '../core/get.ts'
import { type Json, textAt } from '../core/json.ts'
import { type Failed, ok, type Result } from '../core/result.ts'
import type { IssuerConfig } from './authentication-config.ts'
import { type Authenticator, askForAudience, type Caller, unauthenticated } from './authenticator.ts'
import { callerFrom, unverifiedClaims } from './claims.ts'
import { withoutSlash } from './issuer-url.ts'
import { createKeySet, type KeySet, type Keys } from './key-set.ts'

export interface JwtAuthenticatorOptions extends Pick<Deps, 'now' | 'log' | 'keepAlive'> {
  readonly issuers: readonly IssuerConfig[]
  /** Returns an HTTP client that trusts this CA (PEM), or by default the runtime's CAs. */
  readonly getFor: (certificateAuthority: string | undefined) => Get
  /** The clock skew to allow for `exp` and `nbf`. Capped at two minutes. */
  readonly clockToleranceSeconds?: number
  readonly timeoutMs?: number
}

/**
 * The accepted signature algorithms. All are asymmetric, so that a public key can never sign (RFC 8725, sections 2.1
 * and 3.1). Unlike kube-apiserver 1.36, we accept EdDSA.
 */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
]
const MAX_CLOCK_TOLERANCE_SECONDS = 120
const TIMEOUT_MS = 5000
const WRONG_ALGORITHM = unauthenticated('its algorithm is not accepted')

/**
 * Verifies JWTs of the configured issuers, and leaves all other tokens to the next authenticator. Keys come
 * only from the configured URLs: `jku`, `x5u` and `jwk` in a token's header are ignored.
 */
export function createJwtAuthenticator(options: JwtAuthenticatorOptions): Authenticator {
  const { issuers, getFor, now, log, keepAlive, timeoutMs = TIMEOUT_MS } = options
  const clockTolerance = Math.min(options.clockToleranceSeconds ?? 30, MAX_CLOCK_TOLERANCE_SECONDS)
  const verifiers = new Map(
    issuers.map((issuer) => {
      const get = getFor(issuer.certificateAuthority)
      const keySet = createKeySet({ issuer, get, now, log, keepAlive, timeoutMs })
      return [issuer.url, createVerifier(issuer, keySet, now, clockTolerance)]
    }),
  )
  return {
    name: 'jwt',
    async authenticate({ token, signal, later = startNow }) {
      if (token === undefined || issuers.length === 0) return ok(undefined)
      const claimed = textAt(unverifiedClaims(token), 'iss')
      if (claimed === undefined) return ok(undefined)
      const verify = verifiers.get(claimed)
      if (verify !== undefined) return verify(token, signal, later)
      const alike = issuers.find(({ url }) => withoutSlash(url) === withoutSlash(claimed))
      if (alike !== undefined) {
        const hint = `tokens name it ${alike.url.endsWith('/') ? 'without' : 'with'} a slash at the end: configure the same URL`
        log('warn', 'issuer_slash_differs', { issuer: alike.url, hint })
      }
      return ok(undefined)
    },
  }
}

function createVerifier(issuer: IssuerConfig, keySet: KeySet, now: Deps['now'], clockTolerance: number) {
  const rules = {
    algorithms: ALGORITHMS,
    issuer: issuer.url,
    audience: [...issuer.audiences],
    requiredClaims: ['exp'],
    clockTolerance,
  }
  const checkNow = (token: string, keys: Keys) =>
    // biome-ignore lint/style/noRestrictedGlobals: wraps a given time, reads no clock
    check(token, keys, { ...rules, currentDate: new Date(now()) })

  return async (token: string, signal: AbortSignal | undefined, later: Later): Promise<Result<Caller>> => {
    const cached = keySet.cached()
    // jose checks the algorithm too, but such a token must not cause a request to the issuer.
    if (cached === undefined && !hasAcceptedAlgorithm(token)) return WRONG_ALGORITHM
    if (cached !== undefined) keySet.refreshIfDue(later)
    const keys = cached === undefined ? await keySet.load(signal) : ok(cached)
    if (!keys.ok) return keys
    let checked = await checkNow(token, keys.value)
    if ('error' in checked && mayNeedNewerKeys(checked.error, token)) {
      const newer = await keySet.newerThan(keys.value, signal)
      if (!newer.ok) return newer
      if (newer.value !== undefined) checked = await checkNow(token, newer.value)
    }
    return 'error' in checked
      ? toRejection(checked.error, token, issuer)
      : callerFrom(checked.payload, issuer)
  }
}

type Checked = { readonly payload: Json } | { readonly error: unknown }

/** Verifies a token's signature and claims. Returns the error instead of throwing it. */
async function check(token: string, keys: JWTVerifyGetKey, options: JWTVerifyOptions): Promise<Checked> {
  try {
    return await jwtVerify(token, keys, options)
  } catch (error) {
    let last: Checked = { error }
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) return last
    // `kid` is optional (RFC 7515, section 4.1.4). Without it, try every matching key.
    for await (const key of error) {
      last = await check(token, () => key, options)
      // A claim error means that this key verified the signature.
      if (!('error' in last) || isClaimError(last.error)) break
    }
    return last
  }
}

/**
 * Whether the error suggests that the issuer has rotated its keys. Without `kid`, a failed signature is the only sign
 * of a rotated key.
 */
const mayNeedNewerKeys = (error: unknown, token: string): boolean =>
  error instanceof errors.JWKSNoMatchingKey ||
  (error instanceof errors.JWSSignatureVerificationFailed && headerField(token, 'kid') === undefined)

/**
 * Turns a verification error into a 401. Any error rejects the token, including the runtime's error for a key that it
 * cannot import.
 */
function toRejection(error: unknown, token: string, { audiences }: IssuerConfig): Failed {
  if (!hasAcceptedAlgorithm(token)) return WRONG_ALGORITHM
  if (!(error instanceof errors.JOSEError)) return unauthenticated('its key cannot be used')
  if (!isClaimError(error)) return unauthenticated(error.code)
  return unauthenticated(
    `${error.code}: ${error.claim}`,
    error.claim === 'aud' ? askForAudience(audiences) : undefined,
  )
}

const hasAcceptedAlgorithm = (token: string): boolean => ALGORITHMS.includes(headerField(token, 'alg') ?? '')

function headerField(token: string, name: string): string | undefined {
  try {
    return textAt(decodeProtectedHeader(token), name)
  } catch {
    return undefined
  }
}

const isClaimError = (error: unknown): error is { readonly claim: string } =>
  error instanceof errors.JWTClaimValidationFailed || error instanceof errors.JWTExpired
