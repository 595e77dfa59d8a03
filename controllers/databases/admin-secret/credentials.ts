/** Reads the admin credentials and the server's address from an AccountSet and its admin Secret. No message quotes a value. */

import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { joinSentences, type Message } from '../../core/message.ts'
import { describeMissing, describeTriedKeys, findPasswordHint, REQUIRED } from './advice.ts'
import { type KeyReader, readText, readVerbatim } from './decode.ts'
import { EndpointError } from './endpoint-error.ts'
import {
  type Field,
  type Fields,
  type Found,
  findAll,
  isEmpty,
  OTHER_KEYS,
  readAllKeys,
  readUsualKeys,
  readValues,
  SUPERUSERS,
  type Values,
} from './keys.ts'
import { nextKeyOf } from './rotation.ts'

/** CloudNativePG writes this as the database of its superuser. */
const ANY_DATABASE = '*'

export interface AdminCredentials {
  readonly username: string
  readonly password: string | undefined
  /** Advice to add to the error if the server rejects the password. */
  readonly passwordHint: Message | undefined
  /**
   * The passwords to try if `password` is rejected: those in the superuser's other keys, the password without its byte order
   * mark, and the new password of an unfinished rotation.
   */
  readonly otherPasswords: readonly string[] | undefined
  /** The keys that the passwords come from. A key may hold a URI, or be a field of a JSON value. */
  readonly passwordKeys: readonly string[]
  /** HOST or HOST:PORT. */
  readonly host: string
  readonly port: string | undefined
  readonly database: string | undefined
}

/**
 * Reads the admin credentials and the server's address. A field of `server` overrides the Secret, except for `port`, which
 * `readEndpoint` applies. With a client certificate (`hasCertificate`), the password is optional. Throws an `EndpointError`.
 */
export function readAdminCredentials(
  server: ServerSpec,
  admin: Secret,
  hasCertificate: boolean,
): AdminCredentials {
  const credentials = parseCredentials(server, admin, hasCertificate, readText)
  const legacy = readLegacyCredentials(server, admin)
  const staged = credentials.passwordKeys.flatMap((key) => readText(admin, nextKeyOf(key)) ?? [])
  // The verbatim passwords come first: a server that was initialized from this Secret has the byte order mark in its password.
  const [password, ...others] = new Set([...listPasswords(legacy), ...listPasswords(credentials), ...staged])
  return { ...credentials, password, otherPasswords: others.length > 0 ? others : undefined }
}

const listPasswords = (credentials: AdminCredentials | undefined): readonly string[] =>
  credentials?.password === undefined ? [] : [credentials.password, ...(credentials.otherPasswords ?? [])]

/**
 * Returns the database name as version 0.5.0 read it, with its byte order mark, if `readAdminCredentials` returns another.
 * The server may have a database with the legacy name, which the operator checks in `resolveLegacyNames`.
 */
export const findLegacyDatabaseName = (server: ServerSpec, admin: Secret): string | undefined =>
  findLegacyName(server, admin, 'database')

/** Like `findLegacyDatabaseName`, but for the name of the admin user. */
export const findLegacyUsername = (server: ServerSpec, admin: Secret): string | undefined =>
  findLegacyName(server, admin, 'username')

function findLegacyName(
  server: ServerSpec,
  admin: Secret,
  field: 'database' | 'username',
): string | undefined {
  const legacy = readLegacyCredentials(server, admin)?.[field]
  return legacy === tryParseCredentials(server, admin, readText)?.[field] ? undefined : legacy
}

/**
 * Reads the credentials as version 0.5.0 did, which kept byte order marks and ignored values in UTF-16. Undefined if the
 * Secret is unusable when read that way.
 */
const readLegacyCredentials = (server: ServerSpec, admin: Secret): AdminCredentials | undefined =>
  tryParseCredentials(server, admin, readVerbatim)

function tryParseCredentials(
  server: ServerSpec,
  admin: Secret,
  readKey: KeyReader,
): AdminCredentials | undefined {
  const hasCertificate = server.tls?.mode !== 'disable' && readKey(admin, 'tls.crt') !== undefined
  try {
    return parseCredentials(server, admin, hasCertificate, readKey)
  } catch (error) {
    if (error instanceof EndpointError) return undefined
    throw error
  }
}

function parseCredentials(
  server: ServerSpec,
  admin: Secret,
  hasCertificate: boolean,
  readKey: KeyReader,
): AdminCredentials {
  // The fields that the Secret may lack, because the AccountSet sets them or a client certificate replaces the password.
  const isGiven: Readonly<Record<Field, unknown>> = {
    username: server.adminUser,
    password: hasCertificate,
    host: server.host,
    port: server.port,
    database: server.database,
  }
  const findMissing = (fields: Fields) =>
    REQUIRED.find(({ field }) => !isGiven[field] && isEmpty(field, fields[field]?.value))

  const values = readValues(admin, readKey)
  const usual = readUsualKeys(server, values)
  const found = findMissing(usual) ? readAllKeys(server, values, isGiven) : usual
  const fields = withSuperuser(server, values, found)
  const missing = findMissing(fields)
  if (missing) throw new EndpointError(describeMissing(server, admin, values, missing))

  const username = server.adminUser ?? readName(server, fields, 'username') ?? ''
  const others = findOtherPasswords(server, values, username, fields.password, found.password)
  const hints = joinSentences([
    describeTriedKeys(fields.password, others),
    fields.password && findPasswordHint(server, fields.password),
  ])
  return {
    username,
    password: fields.password?.value,
    passwordHint: hints.length > 0 ? hints : undefined,
    otherPasswords: others.length > 0 ? others.map(({ value }) => value) : undefined,
    passwordKeys: [fields.password, ...others].flatMap((each) => each?.key ?? []),
    host: server.host ?? fields.host?.value.trim() ?? '',
    port: fields.port?.value,
    database: server.database ?? readDatabase(server, fields),
  }
}

/**
 * Switches to the superuser and the password in its `SUPERUSERS` key. It does not if the admin user has another name, if
 * `adminSecretKeys` names the password's key, or if the Secret already has the superuser's name together with a password.
 */
function withSuperuser(server: ServerSpec, values: Values, fields: Fields): Fields {
  const { name, keys } = SUPERUSERS[server.engine]
  const [password] = findAll(values, keys)
  if (!password || server.adminSecretKeys?.password !== undefined) return fields
  const username = server.adminUser ?? fields.username?.value.trim() ?? name
  const hasOwnPassword = fields.password !== undefined && fields.username?.value.trim() === name
  if (username !== name || hasOwnPassword) return fields
  // POSTGRES_PASSWORD may belong to any user, so it never replaces the password from another key.
  const isAnyUsers = OTHER_KEYS.password.includes(password.key)
  if (isAnyUsers && fields.password?.value !== password.value) return fields
  return { ...fields, username: { value: name, key: password.key }, password }
}

/**
 * Lists the superuser's further passwords to try after `first`, unless the AccountSet names the key. The key `password` may
 * belong to another user, or hold the superuser's current password next to the one that a chart generated. `usual` is the
 * password that any other admin user would get.
 */
function findOtherPasswords(
  server: ServerSpec,
  values: Values,
  username: string,
  first: Found | undefined,
  usual: Found | undefined,
): readonly Found[] {
  const { name, keys } = SUPERUSERS[server.engine]
  if (username !== name || server.adminSecretKeys?.password !== undefined) return []
  const others: Found[] = []
  for (const candidate of [...(usual ? [usual] : []), ...findAll(values, keys)]) {
    const isNew = ![first, ...others].some((each) => each?.value === candidate.value)
    if (isNew) others.push(candidate)
  }
  return others
}

function readDatabase(server: ServerSpec, fields: Fields): string | undefined {
  const name = readName(server, fields, 'database')
  return name === ANY_DATABASE ? undefined : name
}

/** Matches text that may contain a password: a URI, USER:PASSWORD@HOST, a list of options or JSON. */
const CONNECTION_STRING = /:\/\/|:.*@|\b(password|pwd)("\s*:|\s*=)/is

/**
 * Returns the username or the database name, without the trailing newline that `echo` and editors add. Throws if the value
 * looks like a connection string, because names appear in messages and in the address of each account.
 */
function readName(
  { adminSecret }: ServerSpec,
  fields: Fields,
  field: 'username' | 'database',
): string | undefined {
  const found = fields[field]
  if (!found) return undefined
  if (CONNECTION_STRING.test(found.value))
    throw new EndpointError(
      `the ${field} in the key ${found.key} of Secret "${adminSecret}" looks like a connection string, which may hold a password: give only the name`,
    )
  return found.value.replace(/\r?\n$/, '') || undefined
}
