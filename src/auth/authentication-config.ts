/**
 * Validates the configuration of the OIDC issuers whose tokens `jwt.ts` verifies. `config/callers.ts` calls this at
 * startup. The file format is that of kube-apiserver, which the comments here call *upstream*.
 */
import { certificatesIn } from '../core/pem.ts'
import {
  type ConfigField,
  checkKeys,
  duplicate,
  enterField,
  expectList,
  expectText,
  isFilled,
  reportForbidden,
  reportInvalid,
  required,
} from './config-field.ts'
import { hasCredentials, isClusterHost, isSecure, parseStrictUrl, withoutSlash } from './issuer-url.ts'

interface PrefixedClaim {
  readonly claim: string
  /** The text to put before the value of the claim. It may be empty. */
  readonly prefix: string
}

/** How a token's claims are validated and mapped to a user. */
export interface ClaimRules {
  readonly username: PrefixedClaim
  readonly groups: PrefixedClaim | undefined
  /** The claim that holds the uid. */
  readonly uid: string | undefined
  /** Claims that must have exactly these values. */
  readonly requiredClaims: ReadonlyMap<string, string>
}

/** An issuer whose tokens are verified locally, without a TokenReview. */
export interface IssuerConfig extends ClaimRules {
  /** The issuer's URL, which must equal a token's `iss` exactly. */
  readonly url: string
  /** Overrides the well-known URL of the discovery document. */
  readonly discoveryUrl: string | undefined
  /** The URL of the key set. When set, discovery is skipped. */
  readonly keySetUrl: string | undefined
  /** The CA to trust, in PEM. Defaults to the CAs that the runtime trusts. */
  readonly certificateAuthority: string | undefined
  readonly audiences: readonly string[]
}

export interface ParseOptions {
  /** Key set URLs by `jwt[].issuer.url`. Upstream has no such field. */
  readonly keySetUrls?: ReadonlyMap<string, string>
  /** The cluster's own issuers, in addition to the default `kubernetes.default` names. */
  readonly serviceAccountIssuers?: readonly string[]
  /** Accepts `http` on loopback addresses. For tests and local development. */
  readonly allowLoopbackHttp?: boolean
}

type Parsed =
  | { readonly ok: true; readonly issuers: readonly IssuerConfig[] }
  | { readonly ok: false; readonly problems: readonly string[] }

const API_VERSIONS = ['apiserver.config.k8s.io/v1', 'apiserver.config.k8s.io/v1beta1']
const MAX_ISSUERS = 64
const NO_CEL = 'CEL expressions are not supported'
const NEEDS_PREFIX =
  'prefix is required when claim is set. It can be set to an empty string to disable prefixing'

/**
 * Parses kube-apiserver's `AuthenticationConfiguration` (`k8s.io/apiserver/pkg/apis/apiserver/validation`),
 * and reports every problem with its path. Unlike upstream it rejects CEL, anonymous access,
 * `egressSelectorType`, `system:` prefixes and the cluster's ServiceAccount issuer, whose revoked tokens only
 * a TokenReview detects.
 */
export function parseAuthenticationConfig(document: unknown, options: ParseOptions = {}): Parsed {
  const problems: string[] = []
  const root: ConfigField = { path: '', value: document ?? '', problems }
  if (!checkKeys(root, ['apiVersion', 'kind', 'jwt', 'anonymous'])) return { ok: false, problems }
  checkType(root)
  checkAnonymous(enterField(root, 'anonymous'))
  const entries = expectList(enterField(root, 'jwt'))
  if (entries.length > MAX_ISSUERS) {
    problems.push(`jwt: Too many: ${entries.length}: must have at most ${MAX_ISSUERS} items`)
  }
  const issuers = entries.slice(0, MAX_ISSUERS).map((entry) => readIssuer(entry, options))
  rejectDuplicates(entries, 'url')
  rejectDuplicates(entries, 'discoveryURL')
  checkKeySetUrls(issuers, options, problems)
  return problems.length === 0 ? { ok: true, issuers } : { ok: false, problems }
}

function checkType(root: ConfigField): void {
  const apiVersion = enterField(root, 'apiVersion')
  const kind = enterField(root, 'kind')
  if (!API_VERSIONS.includes(expectText(apiVersion) ?? '')) {
    reportInvalid(apiVersion, `must be ${API_VERSIONS.join(' or ')}`, apiVersion.value ?? '')
  }
  if (expectText(kind) !== 'AuthenticationConfiguration') {
    reportInvalid(kind, 'must be AuthenticationConfiguration', kind.value ?? '')
  }
}

/**
 * Rejects settings that enable anonymous access. Anonymous callers are never served, and the setting must not be
 * silently ignored.
 */
function checkAnonymous(field: ConfigField): void {
  checkKeys(field, ['enabled', 'conditions'])
  const enabled = enterField(field, 'enabled')
  const conditions = enterField(field, 'conditions')
  if (enabled.value !== undefined && enabled.value !== false) {
    reportInvalid(enabled, 'anonymous access is not supported')
  }
  if (isFilled(conditions)) reportForbidden(conditions, 'anonymous access is not supported')
}

function readIssuer(entry: ConfigField, options: ParseOptions): IssuerConfig {
  if (entry.value === undefined) required(entry)
  checkKeys(entry, ['issuer', 'claimMappings', 'claimValidationRules', 'userValidationRules'])
  const issuer = enterField(entry, 'issuer')
  checkKeys(issuer, [
    'url',
    'discoveryURL',
    'certificateAuthority',
    'audiences',
    'audienceMatchPolicy',
    'egressSelectorType',
  ])
  const egress = enterField(issuer, 'egressSelectorType')
  if (isFilled(egress)) reportForbidden(egress, 'mintonce connects to the issuer directly: remove this field')
  const url = readIssuerUrl(enterField(issuer, 'url'), options)
  return {
    url,
    discoveryUrl: readDiscoveryUrl(enterField(issuer, 'discoveryURL'), url, options),
    keySetUrl: options.keySetUrls?.get(url),
    certificateAuthority: readCertificates(enterField(issuer, 'certificateAuthority')),
    audiences: readAudiences(enterField(issuer, 'audiences'), enterField(issuer, 'audienceMatchPolicy')),
    ...readClaimRules(entry),
  }
}

function readIssuerUrl(field: ConfigField, options: ParseOptions): string {
  const text = expectText(field)
  if (!text) {
    if (!isFilled(field)) required(field)
    return ''
  }
  const url = checkUrl(field, text, options)
  const own = (options.serviceAccountIssuers ?? []).map(withoutSlash)
  if ((url !== undefined && isClusterHost(url)) || own.includes(withoutSlash(text))) {
    reportInvalid(
      field,
      "URL must not be the cluster's ServiceAccount issuer: a TokenReview checks those tokens",
    )
  }
  return text
}

function readDiscoveryUrl(field: ConfigField, issuer: string, options: ParseOptions): string | undefined {
  const text = expectText(field)
  if (!text) return undefined
  checkUrl(field, text, options)
  if (withoutSlash(text) === withoutSlash(issuer))
    reportInvalid(field, 'discoveryURL must be different from URL')
  return text
}

function checkUrl(field: ConfigField, text: string, options: ParseOptions): URL | undefined {
  const url = parseStrictUrl(text)
  if (url === undefined) {
    reportInvalid(field, 'must be an absolute URL')
    return undefined
  }
  if (hasCredentials(url)) {
    reportInvalid(field, 'URL must not contain a username or password', '<omitted>')
    return url
  }
  if (!isSecure(url, options.allowLoopbackHttp === true)) reportInvalid(field, 'URL scheme must be https')
  if (text.includes('?')) reportInvalid(field, 'URL must not contain a query')
  if (text.includes('#')) reportInvalid(field, 'URL must not contain a fragment')
  return url
}

function readAudiences(field: ConfigField, policyField: ConfigField): readonly string[] {
  const items = expectList(field)
  const policy = expectText(policyField) ?? ''
  if (items.length === 0 && !isFilled(field)) required(field, `at least one ${field.path} is required`)
  const audiences = items.map((item) => {
    const audience = expectText(item) ?? ''
    if (!isFilled(item)) required(item)
    return audience
  })
  for (const [index, item] of items.entries()) {
    if (audiences.indexOf(audiences[index] ?? '') < index) duplicate(item)
  }
  if (items.length > 1 && policy !== 'MatchAny') {
    reportInvalid(policyField, 'audienceMatchPolicy must be MatchAny for multiple audiences', policy)
  }
  if (items.length === 1 && policy !== '' && policy !== 'MatchAny') {
    reportInvalid(policyField, 'audienceMatchPolicy must be empty or MatchAny for single audience')
  }
  return audiences
}

function readCertificates(field: ConfigField): string | undefined {
  const text = expectText(field)
  if (!text) return undefined
  if (certificatesIn(text) === undefined) reportInvalid(field, 'must be certificates in PEM', '<omitted>')
  return text
}

function rejectDuplicates(entries: readonly ConfigField[], key: 'url' | 'discoveryURL'): void {
  const seen = new Set<unknown>()
  for (const entry of entries) {
    const field = enterField(enterField(entry, 'issuer'), key)
    if (isFilled(field) && seen.has(field.value)) duplicate(field)
    seen.add(field.value)
  }
}

/**
 * Checks that each key set URL is secure and belongs to a configured issuer. A misspelled issuer would silently leave
 * the keys to discovery.
 */
function checkKeySetUrls(
  issuers: readonly IssuerConfig[],
  { keySetUrls = new Map(), allowLoopbackHttp = false }: ParseOptions,
  problems: string[],
): void {
  for (const [issuer, address] of keySetUrls) {
    const shown = JSON.stringify(issuer)
    const url = parseStrictUrl(address)
    if (!issuers.some(({ url: configured }) => configured === issuer)) {
      problems.push(`address of a key set: ${shown} is not the issuer.url of any entry of jwt`)
    }
    if (url === undefined || !isSecure(url, allowLoopbackHttp)) {
      problems.push(`address of the key set of ${shown}: URL scheme must be https`)
    } else if (hasCredentials(url)) {
      problems.push(`address of the key set of ${shown}: URL must not contain a username or password`)
    }
  }
}

function readClaimRules(entry: ConfigField): ClaimRules {
  const mappings = enterField(entry, 'claimMappings')
  checkKeys(mappings, ['username', 'groups', 'uid', 'extra'])
  const username = enterField(mappings, 'username')
  const userRules = enterField(entry, 'userValidationRules')
  const extra = enterField(mappings, 'extra')
  // Both fields consist of CEL expressions.
  for (const field of [extra, userRules]) {
    if (expectList(field).length > 0) reportForbidden(field, NO_CEL)
  }
  if (!hasEither(username)) required(username, 'claim is required')
  return {
    username: readPrefixedClaim(username) ?? { claim: '', prefix: '' },
    groups: readPrefixedClaim(enterField(mappings, 'groups')),
    uid: readUid(enterField(mappings, 'uid')),
    requiredClaims: readRequiredClaims(enterField(entry, 'claimValidationRules')),
  }
}

function readPrefixedClaim(field: ConfigField): PrefixedClaim | undefined {
  checkKeys(field, ['claim', 'prefix', 'expression'])
  rejectExpression(field)
  const prefixField = enterField(field, 'prefix')
  const claim = expectText(enterField(field, 'claim'))
  const prefix = expectText(prefixField)
  if (!claim) {
    if (prefix) reportForbidden(prefixField, 'may not be specified without claim')
    return undefined
  }
  if (prefixField.value === undefined) required(prefixField, NEEDS_PREFIX)
  if (prefix?.startsWith('system:')) {
    reportInvalid(prefixField, 'names that begin with system: belong to Kubernetes')
  }
  return { claim, prefix: prefix ?? '' }
}

function readUid(field: ConfigField): string | undefined {
  checkKeys(field, ['claim', 'expression'])
  rejectExpression(field)
  return expectText(enterField(field, 'claim')) || undefined
}

function readRequiredClaims(rules: ConfigField): ReadonlyMap<string, string> {
  const claims = new Map<string, string>()
  for (const rule of expectList(rules)) {
    checkKeys(rule, ['claim', 'requiredValue', 'expression', 'message'])
    rejectExpression(rule)
    const claimField = enterField(rule, 'claim')
    const claim = expectText(claimField)
    const message = enterField(rule, 'message')
    if (isFilled(message)) reportInvalid(message, 'may not be specified when claim is set', '<omitted>')
    if (!hasEither(rule)) required(rule, 'claim is required')
    if (!claim) continue
    if (claims.has(claim)) duplicate(claimField)
    // As upstream: without `requiredValue`, the claim must be the empty string.
    claims.set(claim, expectText(enterField(rule, 'requiredValue')) ?? '')
  }
  return claims
}

/** Whether the field sets `claim` or `expression`. */
const hasEither = (field: ConfigField): boolean =>
  isFilled(enterField(field, 'claim')) || isFilled(enterField(field, 'expression'))

function rejectExpression(field: ConfigField): void {
  const expression = enterField(field, 'expression')
  if (isFilled(expression)) reportForbidden(expression, NO_CEL)
}
