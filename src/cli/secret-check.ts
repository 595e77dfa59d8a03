/** The part of `definition check` for Secrets that declare themselves. */
import { at, isObject, type Json, own, textAt } from '../core/json.ts'
import { encodeData, fromBase64 } from '../core/text.ts'
import { readMaxTtl } from '../credentials/deadline.ts'
import { readDeclaration, warningsAbout } from '../credentials/declared-by-secret.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../credentials/naming.ts'
import { formatObstacle, refusedByEngine } from '../engines/index.ts'
import { findTargets } from '../engines/secret-writers.ts'
import { read } from '../engines/shape.ts'
import type { Secret } from '../k8s/objects.ts'
import { ENCRYPTED, isEncrypted, metadataOf } from './definition-files.ts'
import { findDeliverToProblem } from './login-check.ts'
import { compareWithOperators, findSecret, readNamespace } from './operator-check.ts'

const SUFFIXED =
  'if kustomize has added the ending, leave out nameSuffix, and set disableNameSuffixHash in a secretGenerator'

const entriesAt = (object: Json, ...path: readonly string[]) => {
  const map = at(object, ...path)
  return Object.entries(isObject(map) ? map : {})
}

/** As Go decodes it: with padding, and ignoring line breaks. */
const isBase64 = (text: string): boolean =>
  text.replace(/[\r\n]/g, '').length % 4 === 0 && fromBase64(text) !== undefined

/** A chart renders other Secrets too. */
export const isMeantAsAccount = (object: Json): boolean =>
  textAt(object, 'metadata', 'name')?.endsWith(SECRET_SUFFIX) ||
  ['labels', 'annotations'].some((map) =>
    entriesAt(object, 'metadata', map).some(([key]) => key.startsWith('credentials.cozystack.io/')),
  )

/** What keeps a manifest from being read as a Secret. */
function findSyntaxProblems(object: Json): readonly string[] {
  const values = ['metadata.labels', 'metadata.annotations', 'stringData', 'data'].flatMap((map) =>
    entriesAt(object, ...map.split('.')).map(([key, value]) => ({ map, key, value: value ?? '' })),
  )
  if (values.some(({ value }) => isEncrypted(value))) return [`it ${ENCRYPTED}`]
  return values.flatMap(({ map, key, value }) => {
    const field = `${map}[${JSON.stringify(key)}]`
    if (typeof value !== 'string') return `${field} must be a string: quote it`
    return map === 'data' && !isBase64(value) ? `${field} is not base64: use stringData` : []
  })
}

function toSecret(object: Json): Secret {
  const data = Object.fromEntries([
    ...entriesAt(object, 'data').map(([key, value]) => [key, read(String, value)]),
    ...entriesAt(object, 'stringData').map(([key, value]) => [key, encodeData(read(String, value))]),
  ])
  return { ...object, apiVersion: 'v1', kind: 'Secret', metadata: metadataOf(object.metadata), data }
}

/** Returns the problems of a Secret, or else prints a summary and warnings. */
export function checkSecret(object: Json, input: readonly Json[], print: (text: string) => void) {
  const unreadable = findSyntaxProblems(object)
  if (unreadable.length > 0) return unreadable
  const secret = toSecret(object)
  const declared = readDeclaration(secret)
  if (!declared.ok)
    return secret.metadata.name.includes(`${SECRET_SUFFIX}-`)
      ? [...declared.failure, SUFFIXED]
      : declared.failure

  const { username, format, key } = declared.value
  const refused = refusedByEngine(username, format, secret.metadata.labels)
  if (refused) return [refused]
  if (secret.immutable === true) return ['it is immutable: remove "immutable", so that a mint can write it']
  const obstacle = formatObstacle(secret, format)
  if (obstacle) return [`${obstacle.why}: ${obstacle.advice}`]
  const undoing = findUndoing(object, secret, key)
  if (undoing) return [`${undoing}: applying the manifest again would undo every mint`]
  const unusable = readMaxTtl(secret).problem ?? findDeliverToProblem(secret, input)
  if (unusable) return [unusable]
  const { problems, warnings } = compareWithOperators(
    { ...declared.value, secret, format: format.name },
    input,
  )
  if (problems.length > 0) return problems
  const summary = `ok: credential ${credentialNamedBy(secret.metadata.name)}, user ${JSON.stringify(username)}, format ${format.name}, key ${key}`
  print(summary)
  for (const warning of new Set([
    ...findUnknown(secret),
    ...warningsAbout(secret, declared.value),
    ...warnings,
  ]))
    print(`warning: ${warning}`)
  return []
}

const PREFIX = 'credentials.cozystack.io/'
const DECLARING = ['format', 'username', 'key', 'template', 'htpasswd-key', 'max-ttl', 'deliver-to']
const RECORDING = ['origin', 'history', 'at', 'by']

/** A misspelt `template` would write the bare value, and a misspelt `max-ttl` would limit nothing. */
const findUnknown = ({ metadata }: Secret): readonly string[] =>
  Object.keys(metadata.annotations ?? {})
    .filter(
      (key) => key.startsWith(PREFIX) && ![...DECLARING, ...RECORDING].includes(key.slice(PREFIX.length)),
    )
    .map(
      (key) =>
        `the annotation ${JSON.stringify(key)} is ignored: the known ones end in ${DECLARING.join(', ')}`,
    )

/** kubectl apply takes a bare `data:` as "delete every key". `data: {}` and a bare `stringData:` do no harm. */
function findUndoing(object: Json, { data, metadata }: Secret, key: string): string | undefined {
  if (object.data === null) return 'remove the empty "data:" line'
  // A Secret with a UID was read from a cluster, and holds what was minted.
  if (own(data, key) === undefined || metadata.uid !== undefined) return undefined
  const isOnlyKey = own(object.data, key) !== undefined && entriesAt(object, 'data').length === 1
  return `remove the key ${key}${isOnlyKey ? ' and the "data:" line' : ''}`
}

const findAccountTargets = (object: Json) =>
  findTargets(object).filter(({ name }) => name.endsWith(SECRET_SUFFIX))

export const writesAccountSecret = (object: Json): boolean => findAccountTargets(object).length > 0

/** Returns the problems of an object that writes account Secrets, such as an ExternalSecret. */
export const checkWriter = (object: Json, input: readonly Json[], print: (text: string) => void) =>
  findAccountTargets(object).flatMap(({ name, mergedKeys }) => {
    const secret = findSecret(input, name, readNamespace(object))
    const declared = secret && readDeclaration(toSecret(secret))
    const key = declared?.ok ? declared.value.key : 'password'
    const keys = mergedKeys?.(secret)
    const target = `Secret ${JSON.stringify(name)}`
    if (!keys)
      return `it would own ${target}, and overwrite every mint and revoke: declare that Secret in a plain manifest, which holds no password`
    if (keys.includes(key))
      return `it would overwrite every mint and revoke in ${target}: remove the key ${key}`
    print(`warning: it writes to ${target}: make sure that it never sets the key ${key}`)
    return []
  })
