/**
 * Handles the annotation in which an account Secret specifies the Login that receives its password. Requests must then
 * specify the same Login.
 *
 * Cozystack drops the annotation whenever it writes the Secret of a CredentialTemplate. If such a Secret does not have
 * the annotation, that of its template counts.
 */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../core/labels.ts'
import type { Notice, Warning } from '../../core/notice.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { cutBytes } from '../../core/text.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { CredentialTemplate, OwnerReference, Secret } from '../../k8s/objects.ts'
import { SECRET_SUFFIX } from '../naming.ts'
import type { ExistingSecret } from './account-secret.ts'
import { examineSecret } from './origin.ts'
import { isTemplate, listOwners } from './ownership.ts'

export const DELIVER_TO = 'credentials.cozystack.io/deliver-to'

/**
 * The length at which the annotation is truncated. It exceeds any valid value, so that truncation never makes a
 * malformed one valid.
 */
const MAX_BYTES = 512

/** The delivery options of a request. */
export interface Consent {
  /** The Login for which the request is made, as a valid `NAMESPACE/NAME`. */
  readonly deliverTo?: string | undefined
  readonly force?: boolean | undefined
}

export function isLoginName(text: string): boolean {
  const [namespace = '', name = '', ...more] = text.split('/')
  return isDnsLabel(namespace) && isDnsSubdomain(name) && more.length === 0
}

/**
 * Returns the Login that the annotation names, without validating it. Undefined if the annotation is missing or empty.
 */
export const readDeliverTo = ({ metadata }: Pick<Secret, 'metadata'>): string | undefined =>
  cutBytes(textAt(metadata.annotations, DELIVER_TO) ?? '', MAX_BYTES) || undefined

/** The owner whose annotation counts. Undefined if the Secret has its own, or no template owns it. */
export const findConsentingTemplate = (secret: Secret): OwnerReference | undefined =>
  readDeliverTo(secret) === undefined ? listOwners(secret.metadata).find(isTemplate) : undefined

/** The Login that the template names, if that counts for this Secret. */
export const readTemplateConsent = (
  secret: Secret,
  template: CredentialTemplate | undefined,
): string | undefined =>
  template && findConsentingTemplate(secret)?.uid === template.metadata.uid
    ? readDeliverTo(template)
    : undefined

/** Compares the request with the Secret that the write replaces. Returns the warnings. */
export function checkConsent(
  existing: ExistingSecret,
  name: string,
  { operation, deliverTo, force }: Consent & { readonly operation: 'Mint' | 'Revoke' },
  templateConsent?: string,
): Result<readonly Warning[]> {
  const named = existing.is === 'ours' ? (readDeliverTo(existing.secret) ?? templateConsent) : undefined
  const isPlainRevoke = operation === 'Revoke' && deliverTo === undefined
  if (named === deliverTo) return ok([])
  if (isPlainRevoke) {
    if (!named || !isLoginName(named)) return ok([])
    const mayBeInUse = existing.is === 'ours' && examineSecret(existing.secret).origin === 'Minted'
    return ok(mayBeInUse ? [warnOfLockout(named)] : [])
  }
  if (operation === 'Mint' && force) {
    const warning = `Login "${named}" manages the password of this account and will replace it`
    return ok(named && isLoginName(named) ? [warning] : [])
  }
  const message = describeMismatch(name, existing, named, deliverTo)
  return fail({ reason: 'delivery_mismatch', name, message })
}

/**
 * Returns the warning for a person who revokes a password of `login`, which must be a valid `NAMESPACE/NAME`. The mint
 * service does not read Logins, so it cannot tell which account is active.
 */
function warnOfLockout(login: string): Notice {
  const [namespace, name] = login.split('/')
  const message = `Login "${login}" manages this password. If this is its active account, revoking it locks the application out until you run: mintonce rotate ${name} -n ${namespace}`
  return { reason: 'LoginLockout', message }
}

function describeMismatch(
  name: string,
  existing: ExistingSecret,
  named?: string,
  deliverTo?: string,
): string {
  const annotation = `the annotation ${DELIVER_TO}=${deliverTo}`
  const secret = `Secret "${name}${SECRET_SUFFIX}"`
  if (existing.is !== 'ours')
    return `${secret} ${existing.is === 'absent' ? 'does not exist yet' : 'is left over from an earlier account'}: run kubectl revoke to create a new one, then add ${annotation}`
  const isOnTemplate = findConsentingTemplate(existing.secret) !== undefined
  const holder = isOnTemplate ? `CredentialTemplate "${name}"` : secret
  if (named === undefined) return `${holder} does not name Login "${deliverTo}": add ${annotation}`
  if (!isLoginName(named))
    return `the annotation ${DELIVER_TO} of ${holder} must be the NAMESPACE/NAME of a Login, not ${JSON.stringify(named)}: correct or remove it`
  // If an AccountSet manages the Secret, advise editing that instead, because the operator would restore the annotation.
  const set = textAt(existing.secret.metadata.labels, ACCOUNT_SET_LABEL)
  const withdraw = set
    ? `remove this account's entry from AccountSet "${set}"`
    : `remove the annotation ${DELIVER_TO}${isOnTemplate ? ` from ${holder}` : ''}`
  const takeOver = set ? `set deliverTo of its entry in AccountSet "${set}"` : `set ${annotation}`
  const [loginNamespace, loginName] = named.split('/')
  return deliverTo === undefined
    ? `Login "${named}" manages the password of this account, and minting would lock its application out: to rotate, run mintonce rotate ${loginName} -n ${loginNamespace}, or change spec.rotation.request of the Login; to mint anyway, use kubectl mint --force or spec.force; if the Login is gone, ${withdraw}`
    : `${holder} names Login "${named}", not "${deliverTo}": use another account, or ${takeOver} to take this one over`
}
