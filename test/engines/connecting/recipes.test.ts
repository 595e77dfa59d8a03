/** The recipes of examples/libraries/README.md, with the real libraries on real servers. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { scratchFolder } from '../../../dev/release/common.ts'
import { createAuthority } from '../../support/certificates.ts'
import { REJECTED } from '../../support/databases/logins.ts'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import {
  type DatabaseServer,
  HOST,
  type Login,
  newPassword,
  runOnce,
} from '../../support/databases/server.ts'
import {
  alternativesOf,
  isDefaultKey,
  MARIADB_RECIPES,
  MODES,
  type Mode,
  MYSQL_RECIPES,
  POSTGRESQL_RECIPES,
  type Recipe,
} from '../../support/pages/connection-recipes.ts'
import { installJdbcDrivers } from '../../support/tools/java.ts'
import { createKit } from '../account-sets/kit.ts'
import { deploy, HOSTNAMES, renderSecret } from './application.ts'
import { installNodeLibraries, installPythonLibraries, installRailsAndLaravel } from './install.ts'
import { createRuntimes } from './runtimes.ts'
import { present, rejectPlaintext } from './servers.ts'

const errorWith = (...reasons: readonly string[]) => new RegExp(`^error: .*(${reasons.join('|')})`, 'i')

const UNKNOWN_CA = errorWith(
  'certificate verify failed',
  'self.signed certificate',
  'unable to verify the first certificate',
  'unable to get local issuer',
  'signed by unknown authority',
  'PKIX path',
  'does not chain with any of the trust anchors',
)
const WRONG_HOSTNAME = errorWith(
  "does not match (host name|certificate's altnames)",
  'hostname (mismatch|verification failed)',
  'certificate is valid for',
  'could not be verified by hostnameverifier',
  'did not match expected name',
  'server identity verification failed',
  'validation of SSL server certificate failed',
)
/** PHP starts a handshake anyway, and the server hangs up. */
const NO_TLS = errorWith('\\b(SSL|TLS)\\b', 'secure', 'server has gone away')

const scratch = await scratchFolder()
const runtimes = createRuntimes(scratch.path)
// A hook has more time than a test.
beforeAll(async () => {
  await Promise.all([
    installNodeLibraries(),
    installPythonLibraries(),
    installJdbcDrivers(),
    installRailsAndLaravel(),
  ])
})
afterAll(async () => {
  await runtimes.stop()
  await scratch.remove()
})

let server: DatabaseServer

const connect = async (recipe: Recipe, mode: Mode, credentials: Login) =>
  runtimes.run(recipe.language, await deploy(recipe, mode, server.endpoint, credentials, scratch.path))

const named = (recipes: readonly Recipe[]) => recipes.map((recipe) => [recipe.library, recipe] as const)

/** A user that the operator does not manage. */
async function createUser(): Promise<Login> {
  const { createUser, isPostgresql } = createKit(server.endpoint.engine, () => server)
  const credentials = { username: 'web', password: newPassword() }
  await server.asAdmin(createUser('web', credentials.password))
  if (!isPostgresql) await server.asAdmin('GRANT SELECT ON my_app.* TO web')
  return credentials
}

test('every alternative in a block belongs to a recipe', () => {
  const all = [...POSTGRESQL_RECIPES, ...MYSQL_RECIPES]
  for (const id of new Set(all.flatMap(({ key, code }) => (isDefaultKey(key) ? code : [key, ...code])))) {
    const libraries = all.filter(({ code }) => code.includes(id)).map(({ library }) => library)
    const labels = alternativesOf(id).flatMap(({ labels }) => labels)
    expect([...MODES, ...libraries], id).toEqual(expect.arrayContaining(labels))
  }
})

describe.each([
  ['PostgreSQL', 'postgresql', () => startPostgresql('conda-forge'), POSTGRESQL_RECIPES],
  ['MySQL', 'mysql', startMysql, MYSQL_RECIPES],
  ['MariaDB', 'mariadb', startMariadb, MARIADB_RECIPES],
] as const)('%s', (_, engine, start, recipes) => {
  const kit = createKit(engine, () => server)
  let web: Login
  let users = 0

  beforeAll(async () => {
    server = await start()
    await present(server, server.authority, [...HOSTNAMES, HOST])
    web = await createUser()
    return server.stop
  })

  /** Has the operator create a user and apply a password. A URI must encode the username. */
  async function mint() {
    const account = kit.account({ username: `web@shop-${++users}` })
    const credentials = { username: account.username, password: await account.live() }
    if (!kit.isPostgresql) await server.asAdmin(`GRANT SELECT ON my_app.* TO ${account.sql}`)
    return { account, ...credentials }
  }

  // The server still allows plaintext, so it is the recipe that asks for TLS.
  describe.each(MODES)('with %s', (mode) => {
    test.each(named(recipes))('%s encrypts its connections through a rotation', async (_, recipe) => {
      const old = await mint()
      expect(await connect(recipe, mode, old)).toBe(`${old.username} encrypted`)

      const next = await mint()
      old.account.revoke()
      await old.account.apply()
      expect(await connect(recipe, mode, next)).toBe(`${next.username} encrypted`)
      expect(await connect(recipe, mode, old)).toMatch(REJECTED)
    })
  })

  /** Connects with the default key `uri`, as an AccountSet with the mode `unspecified` delivers it. */
  async function connectWithDefaultKey(): Promise<string> {
    const recipe = recipes.find(({ library }) => library === 'TypeORM') as Recipe
    const request = await deploy(recipe, 'require', server.endpoint, web, scratch.path)
    const env = { DATABASE_URL: renderSecret(server.endpoint, web, {}).uri ?? '' }
    const code = `const db = new DataSource({ type: '${kit.isPostgresql ? 'postgres' : 'mysql'}', url: process.env.DATABASE_URL })`
    return runtimes.run('node', { ...request, code, env })
  }

  test('without a TLS mode, a Node.js library connects in plaintext until the server rejects that', async () => {
    // MySQL then has the password in its cache.
    await runOnce(await server.connect(web.username, web.password))
    expect(await connectWithDefaultKey()).toBe('web plaintext')
    await rejectPlaintext(server)
    expect(await connectWithDefaultKey()).toMatch(
      /pg_hba.conf rejects .* no encryption|insecure transport|Access denied/,
    )
  })

  describe('with a certificate from an unrelated CA', () => {
    beforeAll(async () => present(server, await createAuthority(scratch.path, engine), [...HOSTNAMES, HOST]))

    test.each(named(recipes))('%s connects with require, but not with verify-full', async (_, recipe) => {
      expect(await connect(recipe, 'require', web)).toBe('web encrypted')
      expect(await connect(recipe, 'verify-full', web)).toMatch(UNKNOWN_CA)
    })
  })

  describe('with a certificate for another hostname', () => {
    beforeAll(() => present(server, server.authority, ['other.example.org']))

    test.each(named(recipes))('%s does not connect with verify-full', async (_, recipe) => {
      expect(await connect(recipe, 'verify-full', web)).toMatch(WRONG_HOSTNAME)
    })
  })
})

describe.each([
  ['PostgreSQL', () => startPostgresql('conda-forge', { settings: { ssl: 'off' } }), POSTGRESQL_RECIPES],
  ['MySQL', () => startMysql({ flags: ['--tls-version='] }), MYSQL_RECIPES],
] as const)('%s without TLS', (_, start, recipes) => {
  let web: Login

  beforeAll(async () => {
    server = await start()
    web = await createUser()
    await runOnce(await server.connect(web.username, web.password, { usesTls: false }))
    return server.stop
  })

  test.each(named(recipes))('%s does not connect with verify-full', async (_, recipe) => {
    expect(await connect(recipe, 'verify-full', web)).toMatch(NO_TLS)
  })

  test.each(named(recipes))('%s connects with require only if the page warns about it', async (_, recipe) => {
    expect(await connect(recipe, 'require', web)).toMatch(recipe.fallsBack ? /^web plaintext$/ : NO_TLS)
  })
})
