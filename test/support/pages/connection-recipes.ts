/** Which blocks of examples/libraries/README.md make up each recipe. */
import { parse } from 'yaml'
import { type BlockId, codeOf } from './code.ts'

export type Language = 'node' | 'python' | 'ruby' | 'php' | 'java' | 'go'

export const MODES = ['require', 'verify-full'] as const
export type Mode = (typeof MODES)[number]

type DefaultKey = 'uri' | 'jdbc-uri'
/** A key that every Login writes, or the block with the entries for `spec.secret.data`. */
type Key = DefaultKey | BlockId

export interface Recipe {
  readonly library: string
  readonly language: Language
  readonly key: Key
  readonly keyForRequire?: Key
  readonly code: readonly BlockId[]
  /** Commands that the container runs first, for `verify-full`. */
  readonly setup?: BlockId
  /** With `require`, it connects in plaintext to a server without TLS. */
  readonly fallsBack?: true
}

const recipes = (
  language: Language,
  libraries: readonly string[],
  key: Key,
  ...code: readonly BlockId[]
): Recipe[] => libraries.map((library) => ({ library, language, key, code }))

const withFallback = (recipe: Recipe): Recipe => ({ ...recipe, fallsBack: true })

const NODE_LIBRARIES = ['Drizzle', 'Knex', 'Sequelize', 'TypeORM']

export const POSTGRESQL_RECIPES: readonly Recipe[] = [
  ...recipes(
    'node',
    ['Prisma 8', 'Prisma 7', ...NODE_LIBRARIES, 'node-postgres'],
    'uri',
    '#connecting-node-postgresql',
  ).map((recipe): Recipe => ({ ...recipe, keyForRequire: '#connecting-node-postgresql-key' })),
  ...recipes('node', ['postgres.js'], 'uri', '#connecting-node-postgresql'),
  ...recipes('python', ['Django'], 'uri', '#connecting-django'),
  ...recipes('python', ['psycopg'], 'uri', '#connecting-sqlalchemy'),
  ...recipes('python', ['asyncpg'], '#connecting-asyncpg-key', '#connecting-sqlalchemy'),
  ...recipes('java', ['pgJDBC'], 'jdbc-uri', '#connecting-jdbc'),
  ...recipes('go', ['pgx'], 'uri', '#connecting-go'),
  ...recipes('ruby', ['Rails'], 'uri', '#connecting-rails'),
  ...recipes('php', ['Laravel'], 'uri', '#connecting-laravel'),
]

export const MARIADB_RECIPES: readonly Recipe[] = [
  ...recipes(
    'node',
    [...NODE_LIBRARIES, 'mysql2'],
    '#connecting-node-mysql-key',
    '#connecting-node-mysql-ssl',
    '#connecting-node-mysql',
  ),
  ...recipes(
    'node',
    ['Prisma 7'],
    '#connecting-prisma-mysql-key',
    '#connecting-node-mysql-ssl',
    '#connecting-prisma-mysql',
  ),
  ...recipes('python', ['Django'], '#connecting-django-mysql-key', '#connecting-django').map(withFallback),
  ...recipes('python', ['PyMySQL'], '#connecting-pymysql-key', '#connecting-sqlalchemy'),
  ...recipes('java', ['MariaDB Connector/J'], '#connecting-mariadb-jdbc-key', '#connecting-jdbc'),
  ...recipes('go', ['go-sql-driver'], '#connecting-go-mysql-key', '#connecting-go'),
  ...recipes('ruby', ['Rails'], '#connecting-rails-mysql-key', '#connecting-rails').map(withFallback),
  ...recipes(
    'php',
    ['Laravel'],
    '#connecting-node-mysql-key',
    '#connecting-laravel',
    '#connecting-laravel-mysql-options',
  ),
]

export const MYSQL_RECIPES: readonly Recipe[] = [
  ...MARIADB_RECIPES,
  {
    library: 'MySQL Connector/J',
    language: 'java',
    key: '#connecting-mysql-jdbc-key',
    code: ['#connecting-jdbc'],
    setup: '#connecting-keystore',
  },
]

/** A block may have alternatives, each below a comment that lists its modes or libraries. */
export function alternativesOf(id: BlockId): readonly { labels: readonly string[]; text: string }[] {
  return codeOf(id)
    .split(/^(?:---)?\n(?=#|\/\/)/m)
    .map((text) => ({ labels: /^(?:#|\/\/) (.*)/.exec(text)?.[1]?.split(', ') ?? [], text }))
}

/** What a reader with this library and mode copies from a block. */
export function copyFrom(id: BlockId, library: string, mode: Mode): string {
  const found = alternativesOf(id).find(
    ({ labels }) => labels.length === 0 || labels.includes(library) || labels.includes(mode),
  )
  if (!found) throw new Error(`${id} has nothing for ${library} with ${mode}`)
  return found.text
}

export const isDefaultKey = (key: Key): key is DefaultKey => key === 'uri' || key === 'jdbc-uri'

/** The Login's `spec.secret.data` for a recipe, and the key from which the container takes each variable. */
export function keysOf({ library, key, keyForRequire = key }: Recipe, mode: Mode) {
  const chosen = mode === 'require' ? keyForRequire : key
  const data: Record<string, string> = isDefaultKey(chosen) ? {} : parse(copyFrom(chosen, library, mode))
  const variables = isDefaultKey(chosen)
    ? { DATABASE_URL: chosen }
    : Object.fromEntries(Object.keys(data).map((name) => [name, name]))
  return { data, variables }
}
