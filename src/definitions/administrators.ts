/**
 * The usernames of the engines' built-in administrators. A definition does not name its engine, but its format usually
 * implies one.
 */
import type { NamedFormat } from '../formats/format.ts'

const MYSQL = ['root', 'mysql']
const RABBITMQ = ['guest']

const BY_FORMAT: ReadonlyMap<string, readonly string[]> = new Map([
  ['scram-sha-256', ['postgres']],
  ['mysql-native', MYSQL],
  ['caching_sha2_password', MYSQL],
  // ClickHouse.
  ['sha256', ['default']],
  ['redis-acl', ['default']],
  ['rabbitmq-sha256', RABBITMQ],
  ['rabbitmq-sha512', RABBITMQ],
  // OpenSearch.
  ['bcrypt', ['admin']],
])

/** For a format that implies no engine, such as `plaintext` or a webhook. */
const OF_ANY_ENGINE = [...BY_FORMAT.values()].flat()

/** Whether the username may be that of the engine's administrator. It ignores case, as some engines and charts do. */
export const isAdministrator = (username: string, { name }: NamedFormat): boolean =>
  (BY_FORMAT.get(name) ?? OF_ANY_ENGINE).includes(username.toLowerCase())
