/** Finds each connection field, such as the password or the host, in the keys of an admin Secret. */

import { isObject, parseJson, textAt } from '../../../src/core/json.ts'
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { message } from '../../core/message.ts'
import type { KeyReader } from './decode.ts'
import { EndpointError, specField } from './endpoint-error.ts'
import { readLenientUri, readUri, type UriParts } from './uri.ts'

export type Field = keyof UriParts

/** A value, and the key of the Secret that it comes from. */
export interface Found {
  readonly value: string
  readonly key: string
  readonly isFromUri?: boolean
}
export type Fields = { readonly [field in Field]?: Found | undefined }

/** The values that are text and not empty, by key. */
export type Values = ReadonlyMap<string, string>

/** The keys of CloudNativePG, Crossplane and AWS Secrets Manager. The first one wins, unless `adminSecretKeys` names a key. */
export const USUAL_KEYS: Readonly<Record<Field, readonly string[]>> = {
  username: ['username'],
  password: ['password'],
  host: ['host', 'endpoint'],
  port: ['port'],
  database: ['dbname', 'database'],
}

/**
 * Fallback keys, which are read only if the usual keys and `uri` lack a required field, so that they never override working
 * credentials. Several keys for one field must agree, unless that field is given elsewhere.
 */
export const OTHER_KEYS: Readonly<Record<Field, readonly string[]>> = {
  username: ['user', 'PGUSER', 'POSTGRES_USER', 'MYSQL_USER', 'master_username'],
  password: [
    'PGPASSWORD',
    'POSTGRES_PASSWORD',
    'MYSQL_PASSWORD',
    'attribute.master_password',
    'attribute.password',
  ],
  host: ['PGHOST', 'POSTGRES_HOST', 'MYSQL_HOST'],
  port: ['PGPORT', 'POSTGRES_PORT', 'MYSQL_PORT'],
  database: ['PGDATABASE', 'POSTGRES_DB', 'MYSQL_DATABASE'],
}

const ROOT_KEYS = [
  'MARIADB_ROOT_PASSWORD',
  'MYSQL_ROOT_PASSWORD',
  'mariadb-root-password',
  'mysql-root-password',
]

/**
 * The name of each engine's superuser, and the keys that may hold its password. The official images and Bitnami's charts
 * store that password without the username, often beside the password of another user.
 */
export const SUPERUSERS: Readonly<Record<ServerSpec['engine'], { name: string; keys: readonly string[] }>> = {
  postgresql: { name: 'postgres', keys: ['postgres-password', 'POSTGRES_PASSWORD'] },
  mysql: { name: 'root', keys: ['MYSQL_ROOT_PASSWORD', 'mysql-root-password'] },
  mariadb: { name: 'root', keys: ROOT_KEYS },
}

/** Whether a value counts as missing. White space alone is a valid value only for a password. */
export const isEmpty = (field: Field, value = ''): boolean =>
  (field === 'password' ? value : value.trim()) === ''

export function readValues(secret: Secret, readKey: KeyReader): Values {
  const values = new Map<string, string>()
  for (const key of Object.keys(secret.data ?? {})) {
    const value = readKey(secret, key)
    if (value) values.set(key, value)
  }
  return values
}

const forEachField = (read: (field: Field) => Found | undefined): Fields => ({
  username: read('username'),
  password: read('password'),
  host: read('host'),
  port: read('port'),
  database: read('database'),
})

export function findAll(values: Values, keys: readonly string[]): readonly Found[] {
  return keys.flatMap((key) => {
    const value = values.get(key)
    return value ? [{ value, key }] : []
  })
}

/** Finds a field in the key that `adminSecretKeys` names, or else in a usual key. Throws if the named key is missing. */
function findKey(
  { adminSecret, adminSecretKeys }: ServerSpec,
  values: Values,
  field: Field,
): Found | undefined {
  const named = adminSecretKeys?.[field]
  const [found] = findAll(values, named === undefined ? USUAL_KEYS[field] : [named])
  if (found || named === undefined) return found
  throw new EndpointError(
    message`Secret "${adminSecret}" has no key ${named}: correct ${specField(`adminSecretKeys.${field}`)}`,
  )
}

/** Fills the gaps in `fields` from a URI. An unreadable URI is ignored, because the other keys may be enough. */
function withUri(fields: Fields, uri: Found | undefined, read: typeof readUri): Fields {
  if (!uri) return fields
  const { parts } = read(uri.value, fields.password?.value)
  return forEachField((field) => {
    const value = parts?.[field]
    return fields[field] ?? (value ? { value, key: uri.key, isFromUri: true } : undefined)
  })
}

export function readUsualKeys(server: ServerSpec, values: Values): Fields {
  const fields = forEachField((field) => findKey(server, values, field))
  return withUri(fields, findAll(values, ['uri'])[0], readUri)
}

export const findUri = (values: Values): Found | undefined => findAll(values, ['uri', 'DATABASE_URL'])[0]

/** Reads the fields from every supported source: the usual keys, `OTHER_KEYS`, a JSON value and a URI. */
export function readAllKeys(
  server: ServerSpec,
  packed: Values,
  isGiven: Readonly<Record<Field, unknown>>,
): Fields {
  const values = unpackJson(server, packed)
  const fields = forEachField(
    (field) => findKey(server, values, field) ?? findOtherKey(server, values, field, Boolean(isGiven[field])),
  )
  return withUri(fields, findUri(values), readLenientUri)
}

/** Finds a field in `OTHER_KEYS`. Throws if those keys disagree, unless the field is given elsewhere (`isGiven`). */
function findOtherKey(server: ServerSpec, values: Values, field: Field, isGiven: boolean): Found | undefined {
  const [first, ...others] = findAll(values, OTHER_KEYS[field])
  const different = others.find(({ value }) => value !== first?.value)
  if (!first || !different) return first
  if (isGiven) return undefined
  throw new EndpointError(
    message`Secret "${server.adminSecret}" has different values in the keys ${first.key} and ${different.key}: name the right one in ${specField(`adminSecretKeys.${field}`)}`,
  )
}

export const PASSWORD_KEYS = [...USUAL_KEYS.password, ...OTHER_KEYS.password]

/** Returns the strings and numbers in a JSON object. Undefined unless the text is such an object and has a password. */
export function parseJsonCredentials(text: string): Values | undefined {
  const object = parseJson(text)
  if (!isObject(object) || !PASSWORD_KEYS.some((key) => textAt(object, key))) return undefined
  const entries = Object.entries(object).filter(([, value]) => ['string', 'number'].includes(typeof value))
  return new Map(entries.map(([key, value]) => [key, String(value)]))
}

/** Replaces a key that holds JSON credentials with the fields of that JSON, which is how AWS Secrets Manager stores them. */
function unpackJson({ adminSecret }: ServerSpec, values: Values): Values {
  const [first, second] = [...values].flatMap(([key, value]) => {
    const credentials = parseJsonCredentials(value)
    return credentials ? [{ key, credentials }] : []
  })
  if (!first) return values
  if (second)
    throw new EndpointError(
      `Secret "${adminSecret}" has JSON credentials in both the keys ${first.key} and ${second.key}: keep only those of the admin user`,
    )
  const otherKeys = [...values].filter(([key]) => key !== first.key)
  return new Map([...first.credentials, ...otherKeys])
}
