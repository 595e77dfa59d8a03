/** How `import` confirms that a workload has a user's password: against the stored verifier, or with a login. */
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { type Login, newPassword } from '../../support/databases/server.ts'
import { createScenario, ORDERS, USE_ORDERS } from './postgresql-scenario.ts'
import { hideVerifiersFromMaster, SERVERS, type Setting, setUp, web } from './postgresql-setting.ts'

const LOGS_LOGINS = async () => ({ log_connections: 'on' })

/** The server writes each of these lines before it answers the client. */
async function countLogins({ kit }: Setting, username: string): Promise<number> {
  const [{ data_directory: data } = {}] = await kit.asAdmin('SHOW data_directory')
  const log = await readFile(`${data}/../server.log`, 'utf8')
  const login = `connection authorized: user=${username} |password authentication failed for user "${username}"`
  return log.match(new RegExp(login, 'g'))?.length ?? 0
}

function scramVerifier(password: string, iterations: number): string {
  const salt = randomBytes(16)
  const keyOf = (name: string) =>
    createHmac('sha256', pbkdf2Sync(password, salt, iterations, 32, 'sha256'))
      .update(name)
      .digest()
  const storedKey = createHash('sha256').update(keyOf('Client Key')).digest('base64')
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${storedKey}:${keyOf('Server Key').toString('base64')}`
}

const md5Verifier = ({ username, password }: Login): string =>
  `md5${createHash('md5').update(`${password}${username}`).digest('hex')}`

const withWrongPassword = (user: Login, database: string, name: string) =>
  web({ ...user, password: newPassword() }, database, name)

const withImpostor = (database: string) => ({
  database,
  sql: ORDERS,
  workloads: (user: Login) => [...withWrongPassword(user, database, 'impostor'), ...web(user, database)],
})

const isWrong = (database: string) =>
  `shop/deployment/impostor may use ${database}_app, but its password is wrong`

describe('with a superuser', () => {
  const setting = setUp(SERVERS[0], LOGS_LOGINS)

  test('confirms a password against a SCRAM verifier with another iteration count, without a login', async () => {
    const scenario = await createScenario(setting, withImpostor('scram'))
    await scenario.run(`ALTER ROLE :app PASSWORD '${scramVerifier(scenario.user.password, 10_000)}'`)
    const migration = await scenario.start()
    expect(await countLogins(setting, 'scram_app')).toBe(0)
    expect(migration.text).toContain(isWrong('scram'))
    expect(migration.text).not.toContain('supports SCRAM')
    await migration.expectUnharmed(USE_ORDERS)
    expect(migration.credentials('impostor').username).toBe('scram_app')
  })

  test('confirms a password against an md5 verifier, and warns that the driver must support SCRAM', async () => {
    const scenario = await createScenario(setting, withImpostor('digest'))
    await scenario.run(`ALTER ROLE :app PASSWORD '${md5Verifier(scenario.user)}'`)
    await setting.addHbaRules('host digest all all md5')
    const migration = await scenario.start(['--strategy=keep'])
    expect(await countLogins(setting, 'digest_app')).toBe(0)
    expect(migration.text).toContain(isWrong('digest'))
    expect(migration.text).toMatch(/digest_app is stored as md5.* driver supports SCRAM/)
    await migration.expectUnharmed(USE_ORDERS)
    expect(await scenario.acceptsOldPassword()).toBe(false)
  })
})

describe('with an admin user that cannot read the verifiers', () => {
  const setting = setUp(SERVERS[1], LOGS_LOGINS)
  hideVerifiersFromMaster(setting)

  test('confirms a password with a login', async () => {
    const migration = await (await createScenario(setting, withImpostor('login'))).start()
    expect(await countLogins(setting, 'login_app')).toBe(2)
    expect(migration.text).toContain(isWrong('login'))
    await migration.expectUnharmed(USE_ORDERS)
    expect(migration.credentials('impostor').username).toBe('login_app')
  })

  test('tries at most two logins for a user', async () => {
    const workloads = (user: Login) =>
      ['a', 'b', 'c', 'd'].flatMap((name) => withWrongPassword(user, 'many', name))
    const migration = await (
      await createScenario(setting, { database: 'many', sql: ORDERS, workloads })
    ).start()
    expect(await countLogins(setting, 'many_app')).toBe(2)
    expect(migration.strategies).toEqual([])
    expect(migration.text).toContain('its password cannot be checked')
  })

  test('a login that a trust rule accepts confirms nothing', async () => {
    const scenario = await createScenario(setting, withImpostor('trusting'))
    await setting.addHbaRules('host all trusting_app all trust')
    const migration = await scenario.start()
    expect(await countLogins(setting, 'trusting_app')).toBeGreaterThan(0)
    expect(migration.strategies).toEqual([])
    expect(migration.text).toContain('its password cannot be checked')
  })
})
