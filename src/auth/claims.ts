/**
 * Turns the claims of a JWT into a caller, by the rules configured for its issuer. `jwt.ts` verifies the token first.
 */
import { decodeJwt } from 'jose'
import { type Json, own } from '../core/json.ts'
import { type Failed, ok, type Result } from '../core/result.ts'
import type { ClaimRules } from './authentication-config.ts'
import { type Caller, isCleanName, unauthenticated, withAuthenticated } from './authenticator.ts'

/**
 * Decodes a token's claims without verifying them. Use them only to choose an issuer or a hint. Undefined if the token
 * is not a JWT.
 */
export function unverifiedClaims(token: string): unknown {
  try {
    return decodeJwt(token)
  } catch {
    return undefined
  }
}

/**
 * Maps verified claims to a caller, like kube-apiserver's `oidc` authenticator. It also rejects `system:` names and
 * names that fail `isCleanName`. One bad group rejects the token, so a caller never has only some of its groups.
 */
export function callerFrom(claims: Json, rules: ClaimRules): Result<Caller> {
  if (isServiceAccountToken(claims)) {
    return unauthenticated(
      "it is a ServiceAccount token of a configured issuer, such as another cluster, and its signature cannot show whether it has been revoked. If the issuer is this cluster, remove it from the mint service's configuration",
      'ServiceAccount tokens are accepted only from the cluster of the mint service: use a token of that cluster, or call through its API server',
    )
  }
  for (const [claim, value] of rules.requiredClaims) {
    if (own(claims, claim) !== value)
      return unauthenticated(`the claim ${claim} does not have the required value`)
  }
  const username = usernameFrom(claims, rules.username)
  if (!username.ok) return username
  const groups = groupsFrom(claims, rules.groups)
  if (!groups.ok) return groups
  const uid = uidFrom(claims, rules.uid)
  if (!uid.ok) return uid
  return ok({ username: username.value, uid: uid.value, groups: withAuthenticated(groups.value), extra: {} })
}

/**
 * Whether the claims are those of a ServiceAccount token. Such a token is revoked by deleting the object that it is
 * bound to (KEP-1205), which a signature check cannot detect. Legacy tokens have `kubernetes.io/serviceaccount/…`
 * claims.
 */
const isServiceAccountToken = (claims: Json): boolean =>
  Object.keys(claims).some((claim) => claim === 'kubernetes.io' || claim.startsWith('kubernetes.io/'))

function usernameFrom(claims: Json, { claim, prefix }: ClaimRules['username']): Result<string> {
  const value = own(claims, claim)
  if (typeof value !== 'string' || value === '')
    return unauthenticated(`the claim ${claim} holds no username`)
  // An unverified address may belong to someone else (OpenID Connect Core 1.0, section 5.1).
  const isUnverified = Object.hasOwn(claims, 'email_verified') && own(claims, 'email_verified') !== true
  if (claim === 'email' && isUnverified) return unauthenticated('email_verified is not true')
  return prefixed(claim, prefix, value)
}

/** Reads the groups from their claim, and adds the prefix. Some issuers send a single group as a string. */
function groupsFrom(claims: Json, mapping: ClaimRules['groups']): Result<readonly string[]> {
  if (mapping === undefined) return ok([])
  const { claim, prefix } = mapping
  // An issuer may replace a long list with a URL (OpenID Connect Core 1.0, section 5.6.2). We do not fetch it.
  if (!Object.hasOwn(claims, claim) && own(own(claims, '_claim_names'), claim) !== undefined) {
    return unauthenticated(
      `the groups are not in the token: ${claim} is a distributed claim`,
      'distributed claims are not supported: have the issuer put your groups in the token, fewer if necessary',
    )
  }
  const value = own(claims, claim) ?? []
  const groups: string[] = []
  for (const group of Array.isArray(value) ? value : [value]) {
    if (typeof group !== 'string')
      return unauthenticated(`the claim ${claim} must be a string or a list of strings`)
    if (group === '') continue
    const name = prefixed(claim, prefix, group)
    if (!name.ok) return name
    groups.push(name.value)
  }
  return ok(groups)
}

function uidFrom(claims: Json, claim: string | undefined): Result<string | undefined> {
  if (claim === undefined) return ok(undefined)
  const value = own(claims, claim)
  if (typeof value !== 'string' || value === '') return unauthenticated(`the claim ${claim} holds no uid`)
  return isCleanName(value) ? ok(value) : rejectUncleanName(claim)
}

function rejectUncleanName(claim: string): Failed {
  const why = `a name in the claim ${claim} begins or ends with white space, or contains a control character or invalid Unicode`
  return unauthenticated(why, `${why}: correct it at the issuer`)
}

/**
 * Adds the prefix, and rejects an unclean or `system:` name. The bare value must be clean too, because a prefix would
 * hide leading white space.
 */
function prefixed(claim: string, prefix: string, value: string): Result<string> {
  const name = `${prefix}${value}`
  if (!isCleanName(value) || !isCleanName(name)) return rejectUncleanName(claim)
  return name.startsWith('system:')
    ? unauthenticated(`the claim ${claim} holds a name that begins with system:`)
    : ok(name)
}
