/** The part of `definition check` for Secrets that declare themselves. */
import { at, isObject, type Json, own, textAt } from '../core/json.ts'
import { encodeData, fromBase64 } from '../core/text.ts'
import { BASIC_AUTH } from '../credentials/account-secret.ts'
import { obstacleIn, readDeclaration, warningsAbout } from '../credentials/declared-by-secret.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../credentials/naming.ts'
import { refusedByEngine } from '../engines/index.ts'
import type { Secret } from '../k8s/objects.ts'
import { metadataOf } from './definition-files.ts'
import { operatorProblems } from './operator-check.ts'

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

/** Returns the problems of a Secret, or else prints a summary and warnings. */
export function checkSecret(object: Json, input: readonly Json[], print: (text: string) => void) {
  const unquoted = ['metadata.labels', 'metadata.annotations', 'stringData'].flatMap((map) =>
    entriesAt(object, ...map.split('.'))
      .filter(([, value]) => typeof value !== 'string' && value !== null)
      .map(([key]) => `${map}[${JSON.stringify(key)}] must be a string: quote it`),
  )
  if (unquoted.length > 0) return unquoted
  const plain = entriesAt(object, 'data').filter(([, value]) => !isBase64(String(value ?? '')))
  if (plain.length > 0)
    return plain.map(([key]) => `data[${JSON.stringify(key)}] is not base64: use stringData`)

  const encoded = entriesAt(object, 'stringData').map(([key, value]) => [
    key,
    encodeData(String(value ?? '')),
  ])
  const data = Object.fromEntries([...entriesAt(object, 'data'), ...encoded])
  const metadata = metadataOf(object.metadata)
  const secret: Secret = { ...object, apiVersion: 'v1', kind: 'Secret', metadata, data }
  const declared = readDeclaration(secret)
  if (!declared.ok) return declared.failure

  const { username, format, key } = declared.value
  const refused = refusedByEngine(username, format, secret.metadata.labels)
  if (refused) return [refused]
  if (secret.immutable === true) return ['it is immutable: remove "immutable", so that a mint can write it']
  const obstacle = obstacleIn(secret, declared.value)
  if (obstacle) return [`${obstacle.why}: ${obstacle.advice}`]
  // A Secret with a UID was read from a cluster, and holds what was minted.
  if (own(data, key) !== undefined && secret.metadata.uid === undefined) {
    return [`remove the key ${key}: applying the manifest again would undo every mint`]
  }
  const problems = operatorProblems(secret, declared.value, input)
  if (problems.length > 0) return problems
  const summary = `ok: credential ${credentialNamedBy(secret.metadata.name)}, user ${JSON.stringify(username)}, format ${format.name}, key ${key}`
  print(summary)
  for (const warning of warningsAbout(secret, declared.value)) print(`warning: ${warning}`)
  if (format.name === 'scram-sha-256' && (secret.type !== BASIC_AUTH || !own(data, 'username'))) {
    print(`warning: CloudNativePG expects the type ${BASIC_AUTH} and the key username`)
  }
  if (own(secret.metadata.labels, 'cnpg.io/reload') && ['postgres', 'app'].includes(username)) {
    print(
      `warning: by default, CloudNativePG manages the password of "${username}" itself: choose another name`,
    )
  }
  return []
}
