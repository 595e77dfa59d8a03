/** Reads the passwords in an admin Secret, and computes the two updates of a rotation. No message quotes a value. */

import { readAdminCredentials } from '../../controllers/databases/admin-secret/credentials.ts'
import { readText, readVerbatim } from '../../controllers/databases/admin-secret/decode.ts'
import { OTHER_KEYS, SUPERUSERS } from '../../controllers/databases/admin-secret/keys.ts'
import {
  nextKeyOf,
  previousKeysOf,
  ROTATED_AT,
  ROTATION_STARTED_AT,
} from '../../controllers/databases/admin-secret/rotation.ts'
import { encodeData, toTimestamp } from '../../src/core/text.ts'
import { looksGenerated } from '../../src/credentials/password.ts'
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import type { Secret, StoredSecret } from '../../src/k8s/objects.ts'
import { RotationError } from './error.ts'

/** A password that the server may have. */
export interface Candidate {
  readonly password: string
  /** The key that the operator reads, and that the rotation replaces. */
  readonly key: string
  /** The key that holds this password, if it is an earlier one. The operator does not try those. */
  readonly previousKey?: string
}

/** Returns a key's value both with and without its byte order mark, as the operator reads it. */
const readValues = (secret: Secret, key: string): readonly string[] =>
  [readVerbatim(secret, key), readText(secret, key)].filter((value) => value !== undefined)

/** The operator's passwords in its own order, followed by the earlier ones. */
export function listCandidates(server: ServerSpec, secret: Secret): readonly Candidate[] {
  const keys = findPasswordKeys(server, secret)
  const read = (key: string, from: string) => readValues(secret, from).map((password) => ({ password, key }))
  return [
    ...keys.flatMap((key) => read(key, key)),
    ...keys.flatMap((key) => read(key, nextKeyOf(key))),
    ...keys.flatMap((key) =>
      previousKeysOf(key).flatMap((previousKey) =>
        read(key, previousKey).map((each) => ({ ...each, previousKey })),
      ),
    ),
  ]
}

function findPasswordKeys(server: ServerSpec, secret: Secret): readonly string[] {
  const name = `Secret "${server.adminSecret}"`
  const hasCertificate = server.tls?.mode !== 'disable' && readText(secret, 'tls.crt') !== undefined
  const { password, passwordKeys } = readAdminCredentials(server, secret, hasCertificate)
  if (password === undefined)
    throw new RotationError(`${name} has a client certificate and no password. Renew the certificate instead`)

  const isWholeValue = passwordKeys.some((key) => readValues(secret, key).includes(password))
  const embedding = findEmbeddingKey(secret, password)
  if (isWholeValue && embedding === undefined) return passwordKeys
  const where = embedding === undefined ? '' : ` (key ${embedding})`
  throw new RotationError(
    `${name} holds the password inside a URI, JSON or another connection string${where}, which this command does not rewrite. Store the admin credentials only in the keys username and password`,
  )
}

function findEmbeddingKey(secret: Secret, password: string): string | undefined {
  const forms = [password, encodeURIComponent(password), JSON.stringify(password).slice(1, -1)]
  return Object.keys(secret.data ?? {}).find((key) => {
    const value = readText(secret, key) ?? ''
    const isCompound = /[:=]/.test(value) && !value.includes('-----BEGIN')
    return (
      isCompound && !readValues(secret, key).includes(password) && forms.some((form) => value.includes(form))
    )
  })
}

/** `key`, and the keys that repeat its value under another conventional name. The operator requires some to agree. */
function findKeysToReplace(server: ServerSpec, secret: Secret, key: string): readonly string[] {
  const groups = server.adminSecretKeys?.password ? [] : [OTHER_KEYS.password, SUPERUSERS[server.engine].keys]
  const synonyms = groups.filter((group) => group.includes(key)).flat()
  return [...new Set([key, ...synonyms.filter((other) => readText(secret, other) === readText(secret, key))])]
}

/** The password of an unfinished rotation. The server may already have it, so it must never be replaced. */
export function readNext(secret: Secret, key: string): string | undefined {
  const next = readText(secret, nextKeyOf(key))
  if (next === undefined || looksGenerated(next)) return next
  throw new RotationError(
    `the key ${nextKeyOf(key)} of Secret "${secret.metadata.name}" holds a value that this command did not generate. Rename or remove that key`,
  )
}

export function withNext(secret: StoredSecret, key: string, password: string, now: number): StoredSecret {
  const annotations = { ...secret.metadata.annotations, [ROTATION_STARTED_AT]: toTimestamp(now) }
  const data = { ...secret.data, [nextKeyOf(key)]: encodeData(password) }
  return { ...secret, metadata: { ...secret.metadata, annotations }, data }
}

/** Moves the new password into place, and the one that it replaces into the history. */
export function withNextPromoted(
  server: ServerSpec,
  secret: StoredSecret,
  { key, previousKey }: Candidate,
  now: number,
): StoredSecret {
  const data: Record<string, string> = { ...secret.data }
  const next = data[nextKeyOf(key)] ?? ''
  delete data[nextKeyOf(key)]
  const previousKeys = previousKeysOf(key)
  // A password that came back with a restore moves to the front, because the same backup may be restored again.
  const restored = previousKey === undefined ? [] : [previousKey]
  const history = [...new Set([...restored, key, ...previousKeys].flatMap((each) => data[each] ?? []))]
  for (const [index, each] of previousKeys.entries()) {
    const value = history[index]
    if (value === undefined) delete data[each]
    else data[each] = value
  }
  for (const each of findKeysToReplace(server, secret, key)) data[each] = next

  const { [ROTATION_STARTED_AT]: _startedAt, ...others } = secret.metadata.annotations ?? {}
  const annotations = { ...others, [ROTATED_AT]: toTimestamp(now) }
  return { ...secret, metadata: { ...secret.metadata, annotations }, data }
}
