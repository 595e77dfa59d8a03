/** Accounts on any cluster: a Secret with the account label, a format and a username declares itself. */
import { at, own, parseJson, textAt } from '../core/json.ts'
import { fail, ok, type Result } from '../core/result.ts'
import { cutBytes, decodeData, encodeData } from '../core/text.ts'
import { usernameProblem } from '../definitions/rules.ts'
import { engineWarnings, formatObstacle, refusedByEngine } from '../engines/index.ts'
import type { Format } from '../formats/format.ts'
import { formats } from '../formats/index.ts'
import type { Secret, StoredSecret } from '../k8s/objects.ts'
import type { Account } from './account.ts'
import { ACCOUNT_LABEL, BASIC_AUTH, hasAccountLabel, usernameIn } from './account-secret.ts'
import { regardingSecret } from './events.ts'
import { credentialNamedBy, SECRET_SUFFIX } from './naming.ts'
import { declarerOf, FORMAT } from './ownership.ts'
import { type AccountRecord, readRecord, writeRecord } from './record.ts'

const USERNAME = 'credentials.cozystack.io/username'
const HTPASSWD_KEY = 'credentials.cozystack.io/htpasswd-key'
const CRYPT_FORMATS = ['bcrypt', 'apr1', 'sha512-crypt']

export interface Declaration {
  readonly username: string
  readonly format: Format
  readonly key: string
  readonly isHtpasswd: boolean
}

/** `whyNoDefinition` says why the platform, if there is one, has no such account. */
export function declaredBySecret(
  name: string,
  secret: StoredSecret | undefined,
  whyNoDefinition: string | undefined,
  isRevoke: boolean,
): Result<Account> {
  const declared = secret && readDeclaration(secret)
  if (!secret || !declared?.ok) {
    const why = [whyNoDefinition ?? [], howToDeclare(name, secret)].flat().join('; ')
    return fail({ reason: 'credential_not_found', name, why })
  }
  const { username, format, key, isHtpasswd } = declared.value
  const message = refusedByEngine(username, format, secret.metadata.labels)
  if (message && !isRevoke) {
    return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueInvalid', message }] })
  }
  const obstacle = obstacleIn(secret, declared.value)
  return ok({
    username,
    format,
    key,
    declaration: regardingSecret(secret.metadata),
    holder: obstacle
      ? { is: 'foreign', secret, ...obstacle }
      : { is: 'ours', secret, record: recordIn(secret, declared.value) },
    secretWith: (stored, record) => ({
      ...secret,
      metadata: {
        ...secret.metadata,
        annotations: { ...secret.metadata.annotations, ...writeRecord(record) },
      },
      data: { ...secret.data, [key]: encodeData(isHtpasswd ? `${username}:${stored}\n` : stored) },
    }),
    warnings: warningsAbout(secret, declared.value),
  })
}

/** A Secret without the label gets the same words as a missing one: the caller may have no right to know of it. */
export function howToDeclare(name: string, secret: Secret | undefined): string {
  const meant = credentialNamedBy(name)
  if (meant) return `that is the name of a Secret: did you mean "${meant}"?`
  const declared = secret && hasAccountLabel(secret) ? readDeclaration(secret) : undefined
  return declared?.ok === false
    ? `Secret "${name}${SECRET_SUFFIX}" does not declare an account: ${declared.failure.join('; ')}`
    : `to declare an account, create a Secret "${name}${SECRET_SUFFIX}" with the label ${ACCOUNT_LABEL}=true, the annotation ${FORMAT} (such as scram-sha-256) and the key username`
}

/** What the Secret declares, or everything that is missing or wrong. */
export function readDeclaration(
  secret: Secret,
): { ok: true; value: Declaration } | { ok: false; failure: readonly string[] } {
  const declarer = declarerOf(secret)
  if (declarer === 'definition' || declarer === 'template') {
    return {
      ok: false,
      failure: [`it belongs to a ${declarer === 'template' ? 'CredentialTemplate' : 'HelmRelease'}`],
    }
  }
  const { name, annotations } = secret.metadata
  const format = formats.get(textAt(annotations, FORMAT) ?? '')
  const username = usernameIn(secret) ?? textAt(annotations, USERNAME)
  const htpasswdKey = textAt(annotations, HTPASSWD_KEY)
  const problems = onlyMessages([
    !credentialNamedBy(name) && `its name must be a DNS subdomain that ends with ${SECRET_SUFFIX}`,
    !hasAccountLabel(secret) && `it needs the label ${ACCOUNT_LABEL}: "true"`,
    !format && `the annotation ${FORMAT} must be one of ${[...formats.keys()].join(', ')}`,
    problemWithUsername(username, textAt(annotations, USERNAME)),
    ![BASIC_AUTH, 'Opaque'].includes(secret.type ?? 'Opaque') && `its type must be ${BASIC_AUTH} or Opaque`,
    ...(htpasswdKey === undefined ? [] : htpasswdProblems(secret, htpasswdKey, format, username)),
  ])
  if (!format || username === undefined || problems.length > 0) return { ok: false, failure: problems }
  return {
    ok: true,
    value: { username, format, key: htpasswdKey ?? 'password', isHtpasswd: htpasswdKey !== undefined },
  }
}

function problemWithUsername(
  username: string | undefined,
  annotated: string | undefined,
): string | undefined {
  if (username === undefined) return `it needs the key username, or the annotation ${USERNAME}`
  if ((annotated ?? username) !== username)
    return `the key username and the annotation ${USERNAME} differ: remove one`
  const problem = usernameProblem(username)
  return problem && `the username ${JSON.stringify(cutBytes(username, 80))} ${problem}`
}

const htpasswdProblems = ({ type }: Secret, key: string, format: Format | undefined, username = '') => [
  type === BASIC_AUTH && `an htpasswd file needs the type Opaque: ${TRAEFIK}`,
  !/^(?!\.$|\.\.|username$)[-.\w]{1,253}$/.test(key) &&
    `the annotation ${HTPASSWD_KEY} must name a key for the file, such as users or auth`,
  format &&
    !CRYPT_FORMATS.includes(format.name) &&
    `an htpasswd file needs one of the formats ${CRYPT_FORMATS.join(', ')}`,
  /:|^[#\s]/.test(username) &&
    'a username in an htpasswd file must not contain ":", or start with "#" or a space',
]

const TRAEFIK = `Traefik takes the password in a ${BASIC_AUTH} Secret for plaintext, so the stored hash itself would log in`

/** mintonce did not write a value that has no record or another format, so its password counts as known. */
export function recordIn(
  { metadata, data }: Secret,
  { key, format, isHtpasswd }: Declaration,
): AccountRecord {
  const { origin = 'Migrated', history = [] } = readRecord(metadata.annotations) ?? {}
  if (!own(data, key)) return { origin: 'NotIssued', history }
  const text = decodeData(textAt(data, key)) ?? ''
  const value = isHtpasswd ? text.slice(text.indexOf(':') + 1).trim() : text
  return { origin: format.canonical.test(value) ? origin : 'Migrated', history }
}

/** Why a valid declaration still cannot be written. */
export function obstacleIn(secret: Secret, { username, key, format, isHtpasswd }: Declaration) {
  const misfit = formatObstacle(secret, format)
  if (misfit || !isHtpasswd) return misfit
  const { data, metadata } = secret
  const lines = (decodeData(textAt(data, key)) ?? '').split('\n').filter((line) => /^\s*[^#\s]/.test(line))
  // After a rename, the one line that a mint wrote has the old username.
  const isMinted = lines.length === 1 && readRecord(metadata.annotations) !== undefined
  if (isMinted || lines.every((line) => line.startsWith(`${username}:`))) return undefined
  return {
    why: `its key ${key} lists other users, who would lose their logins`,
    advice: 'move them to another Secret',
  }
}

export function warningsAbout(secret: Secret, declared: Declaration): readonly string[] {
  const { key } = declared
  return onlyMessages([
    ...engineWarnings(secret, declared),
    isInManifest(secret.metadata, key) &&
      `the Secret's manifest sets the key ${key}, so the next kubectl apply undoes this: remove the key from the manifest, apply it, and mint again`,
  ])
}

/** Client-side apply records its manifest in an annotation, and server-side apply in the managed fields. */
function isInManifest(metadata: Secret['metadata'], key: string): boolean {
  const applied = parseJson(
    textAt(metadata.annotations, 'kubectl.kubernetes.io/last-applied-configuration') ?? '{}',
  )
  const appliers = [own(metadata, 'managedFields')]
    .flat()
    .filter((entry) => own(entry, 'operation') === 'Apply')
  return ['data', 'stringData'].some(
    (map) =>
      at(applied, map, key) !== undefined ||
      appliers.some((entry) => at(entry, 'fieldsV1', `f:${map}`, `f:${key}`)),
  )
}

const onlyMessages = (messages: readonly (string | false | undefined)[]): readonly string[] =>
  messages.filter((message) => typeof message === 'string')
