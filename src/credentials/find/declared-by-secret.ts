/** Self-declared accounts, which work on any cluster: a Secret with the account label, a format and a username. */
import { collect, type Finding, type Maybe, type Remark, remark, toSentence } from '../../core/finding.ts'
import { textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL } from '../../core/labels.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { cutBytes } from '../../core/text.ts'
import { usernameProblem } from '../../definitions/rules.ts'
import { engineWarnings, findFormatMismatch, rejectedByEngine } from '../../engines/index.ts'
import { HASH_WOULD_LOG_IN } from '../../engines/traefik.ts'
import type { Format } from '../../formats/format.ts'
import { formats } from '../../formats/index.ts'
import type { Secret, StoredSecret } from '../../k8s/objects.ts'
import type { Account } from '../account.ts'
import { regardingSecret } from '../events.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../naming.ts'
import { BASIC_AUTH, hasAccountLabel, readUsername } from '../secret/account-secret.ts'
import { declaredLocation } from '../secret/origin.ts'
import { overwriteWarnings } from '../secret/other-writers.ts'
import { FORMAT, HTPASSWD_KEY, identifyDeclarer, KEY, TEMPLATE, USERNAME } from '../secret/ownership.ts'
import { readRecord, writeRecord } from '../secret/record.ts'
import { findTemplateProblem } from '../secret/template.ts'
import { isPasswordKey, type ValueLocation, withValue } from '../secret/value-location.ts'

const HTPASSWD_FORMATS = ['bcrypt', 'apr1', 'sha512-crypt', 'htpasswd-sha1']

export interface Declaration extends ValueLocation {
  readonly format: Format
  readonly isHtpasswd: boolean
}

/**
 * Returns the account that a Secret declares. `whyNoDefinition` explains why the platform, if there is one, has no such
 * account.
 */
export function declaredBySecret(
  name: string,
  secret: StoredSecret | undefined,
  whyNoDefinition: string | undefined,
  isRevoke: boolean,
): Result<Account> {
  const declared = secret && readDeclaration(secret)
  if (!secret || !declared?.ok) {
    const why = [howToDeclare(name, secret), whyNoDefinition ?? []].flat().join('; ')
    return fail({ reason: 'credential_not_found', name, why })
  }
  const { username, format } = declared.value
  const rejection = rejectedByEngine(username, format, secret.metadata.labels)
  if (rejection && !isRevoke) {
    const message = toSentence(rejection)
    return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueInvalid', message }] })
  }
  const mismatch = findFormatMismatch(secret, format)
  const account = accountInPlace(secret, declared.value)
  return ok(mismatch ? { ...account, existing: { is: 'foreign', secret, ...mismatch } } : account)
}

/** An account whose Secret is managed externally. A write changes only the value and the record. */
export function accountInPlace(secret: StoredSecret, declared: Declaration, annotate = writeRecord): Account {
  const { metadata, data } = secret
  const record = readRecord(metadata.annotations) ?? { origin: 'NotIssued', history: [] }
  return {
    ...declared,
    declaration: regardingSecret(metadata),
    existing: { is: 'ours', secret, record },
    secretWith: (stored, next) => ({
      ...secret,
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotate(next) } },
      data: withValue(data, declared, stored),
    }),
    warnings: identifyDeclarer(secret) === 'template' ? [] : warningsAbout(secret, declared).map(toSentence),
  }
}

/**
 * Explains why a name has no account, for the message of a 404. A Secret without the label gets the same message as a
 * missing one: the caller may not be permitted to know that it exists.
 */
export function howToDeclare(name: string, secret: Secret | undefined): string {
  const meant = credentialNamedBy(name)
  if (meant) return `that is the name of a Secret: did you mean "${meant}"?`
  const declared = secret && hasAccountLabel(secret) ? readDeclaration(secret) : undefined
  return declared?.ok === false
    ? `Secret "${name}${SECRET_SUFFIX}" does not declare an account: ${declared.failure.join('; ')}`
    : describeMissing(name)
}

/**
 * Returns the advice for a missing Secret. Most callers have a typo or the wrong namespace, or their team was removed.
 * Few of them can declare an account.
 */
const describeMissing = (name: string): string =>
  [
    'check the name and the namespace, or ask an administrator whether the account or team was removed.',
    `There is no Secret "${name}${SECRET_SUFFIX}" with the label ${ACCOUNT_LABEL}=true`,
  ].join(' ')

/** Why a Secret declares no account. `failure` has each of the problems as a sentence. */
interface Undeclared {
  readonly ok: false
  readonly problems: readonly Remark[]
  readonly failure: readonly string[]
}

const undeclared = (problems: readonly Remark[]): Undeclared => ({
  ok: false,
  problems,
  failure: problems.map(toSentence),
})

/** What the Secret declares, or everything that is missing or wrong. */
export function readDeclaration(secret: Secret): { ok: true; value: Declaration } | Undeclared {
  const declarer = identifyDeclarer(secret)
  if (declarer === 'definition' || declarer === 'template') {
    return undeclared([
      remark(`it belongs to a ${declarer === 'template' ? 'CredentialTemplate' : 'HelmRelease'}`),
    ])
  }
  const { name, annotations } = secret.metadata
  const format = formats.get(textAt(annotations, FORMAT) ?? '')
  const username = readUsername(secret) ?? textAt(annotations, USERNAME)
  const htpasswdKey = textAt(annotations, HTPASSWD_KEY)
  const problems = toRemarks([
    !credentialNamedBy(name) && `its name must be a DNS subdomain that ends with ${SECRET_SUFFIX}`,
    !hasAccountLabel(secret) && {
      message: `it needs the label ${ACCOUNT_LABEL}: "true"`,
      label: ACCOUNT_LABEL,
    },
    !format && `the annotation ${FORMAT} must be one of ${[...formats.keys()].join(', ')}`,
    problemWithUsername(username, textAt(annotations, USERNAME)),
    ![BASIC_AUTH, 'Opaque'].includes(secret.type ?? 'Opaque') && `its type must be ${BASIC_AUTH} or Opaque`,
    ...(htpasswdKey === undefined
      ? keyProblems(secret, username)
      : htpasswdProblems(secret, htpasswdKey, format, username)),
  ])
  if (!format || username === undefined || problems.length > 0) return undeclared(problems)
  return { ok: true, value: { ...declaredLocation(secret), format, isHtpasswd: htpasswdKey !== undefined } }
}

function problemWithUsername(
  username: string | undefined,
  annotated: string | undefined,
): Maybe<Remark | string> {
  if (username === undefined) return `it needs the key username, or the annotation ${USERNAME}`
  if ((annotated ?? username) !== username)
    return remark(`the key username and the annotation ${USERNAME} differ`, 'remove one')
  const problem = usernameProblem(username)
  return problem && `the username ${JSON.stringify(cutBytes(username, 80))} ${problem}`
}

function keyProblems(secret: Secret, username = 'user') {
  const { key, template } = declaredLocation(secret)
  return [
    !isPasswordKey(key) &&
      `the annotation ${KEY} must name a key other than username, with only letters, digits, "-", "_" and "."`,
    template !== undefined && findTemplateProblem(template, username),
    template !== undefined &&
      secret.type === BASIC_AUTH &&
      `a template needs the type Opaque: consumers of a ${BASIC_AUTH} Secret would use the whole text as the password`,
  ]
}

const htpasswdProblems = (
  { type, metadata }: Secret,
  key: string,
  format: Format | undefined,
  username = '',
) => [
  ...[KEY, TEMPLATE].map(
    (other) =>
      textAt(metadata.annotations, other) !== undefined &&
      remark(`the annotations ${HTPASSWD_KEY} and ${other} do not combine`, 'remove one'),
  ),
  type === BASIC_AUTH && `an htpasswd file needs the type Opaque: ${HASH_WOULD_LOG_IN}`,
  !isPasswordKey(key) && `the annotation ${HTPASSWD_KEY} must name a key for the file, such as users or auth`,
  format &&
    !HTPASSWD_FORMATS.includes(format.name) &&
    `an htpasswd file needs one of the formats ${HTPASSWD_FORMATS.join(', ')}`,
  /:|^[#\s]/.test(username) &&
    'a username in an htpasswd file must not contain ":", or start with "#" or a space',
]

export const warningsAbout = (secret: Secret, declared: Declaration): readonly Finding[] => [
  ...engineWarnings(secret, declared),
  ...overwriteWarnings(secret, declared.key).map((warning) => ({ ...warning, reason: 'OtherWriter' })),
]

const toRemarks = (found: readonly Maybe<Remark | string>[]): readonly Remark[] =>
  collect(found.map((each) => (typeof each === 'string' ? each && remark(each) : each)))
