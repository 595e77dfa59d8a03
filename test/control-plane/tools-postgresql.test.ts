/** The PostgreSQL recipes of docs/people/connecting-with-kubectl.md, with the real tools. The user also has a local server. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import pg from 'pg'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { EXPIRES_LABEL } from '../../src/core/labels.ts'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST, newPassword, type Rows } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { installGolangMigrate, installNodePgMigrate } from '../support/tools/migration-tools.ts'
import {
  certifyService,
  expectRenewalToKeepSession,
  startToolsPlace,
  type ToolsPlace,
} from './tools-place.ts'

const ME = { user: 'me', password: newPassword() }
const DAY_MS = 24 * 60 * 60_000

let place: ToolsPlace
let production: DatabaseServer
let local: DatabaseServer

beforeAll(async () => {
  ;[production, local] = await Promise.all([startPostgresql('debian'), startPostgresql('debian')])
  for (const { asAdmin } of [production, local])
    await asAdmin(`CREATE ROLE me SUPERUSER LOGIN PASSWORD '${ME.password}'`)
  await local.asAdmin('CREATE DATABASE app')
  await production.asAdmin(codeOf('#login-postgresql-createdb'))

  const show = async (name: string) => `${(await production.asAdmin(`SHOW ${name}`))[0]?.[name]}`
  await certifyService(production, {
    certFile: await show('ssl_cert_file'),
    keyFile: await show('ssl_key_file'),
  })
  const example = await readObjects('examples/getting-started/database.yaml')
  const { data } = example.find(({ kind }) => kind === 'ConfigMap')
  await writeFile(await show('hba_file'), data['pg_hba.conf'])
  await production.asAdmin('SELECT pg_reload_conf()')
  place = await startToolsPlace(production)
})
afterAll(async () => {
  await place?.stop()
  await Promise.all([production?.stop(), local?.stop()])
})

/** Bypasses the plugin and the tunnel. */
async function query({ endpoint }: DatabaseServer, sql: string, login = ME): Promise<Rows> {
  const ssl = { ca: endpoint.tls.ca, checkServerIdentity: () => undefined }
  const client = new pg.Client({ host: HOST, port: endpoint.port, database: 'app', ssl, ...login })
  await client.connect()
  return (await client.query(sql).finally(() => client.end())).rows
}

async function serversWith(table: string): Promise<string[]> {
  const has = async (server: DatabaseServer) =>
    (await query(server, `SELECT FROM pg_tables WHERE tablename = '${table}'`)).length > 0
  return [...((await has(production)) ? ['production'] : []), ...((await has(local)) ? ['local'] : [])]
}

const createInProduction = (table: string) =>
  query(production, `SET ROLE app_owner; CREATE TABLE ${table} AS SELECT 'real' AS item`)

/** The user's own variables lead to the local server. */
const openLaptop = async (...bins: readonly string[]) =>
  place.openLaptop([(await installPostgresql('debian')).bin, ...bins], {
    ...{ PGHOST: HOST, PGPORT: `${local.endpoint.port}`, PGUSER: ME.user, PGPASSWORD: ME.password },
    ...{ PGDATABASE: 'app', npm_config_offline: 'true', npm_config_update_notifier: 'false' },
  })

test('production rejects plaintext, and its certificate does not name the tunnel', async () => {
  await expect(production.connect(ME.user, ME.password)).rejects.toThrow('no encryption')
  const { attempt } = await openLaptop()
  const { stderr } = await attempt(`kubectl mint -n db orders.jane -- sh -c 'psql -h ${HOST} -c SELECT'`)
  expect(stderr).toContain(`does not match host name "${HOST}"`)
})

test('the pipe outside the command copies production to the local server', async () => {
  const { run } = await openLaptop()
  await createInProduction('copied')
  await run(codeOf('#tools-pg-copy'))
  expect(await query(local, 'TABLE copied')).toEqual([{ item: 'real' }])
})

test('a tool that names localhost is not started, because it would overwrite production', async () => {
  const { attempt, run } = await openLaptop()
  await createInProduction('inherited')
  await run(codeOf('#tools-pg-dump'))
  await query(production, 'DELETE FROM inherited')
  // verify-full would reject the name localhost.
  const mint = 'PGSSLMODE=verify-ca kubectl mint -n db orders.dba --'
  const restore = 'pg_restore --clean --no-privileges -t inherited app.dump'
  const servers = ['-h localhost -d app', '-chlocalhost -d app', '--ho localhost -d app']
  for (const server of [...servers, '-d postgresql://localhost/app', '-d "host=localhost dbname=app"']) {
    expect(await attempt(`${mint} ${restore} ${server}`)).toMatchObject({ code: 2 })
    expect(await query(production, 'TABLE inherited')).toEqual([])

    // The plugin cannot see inside a script.
    await run(`${mint} sh -c '${restore} ${server}'`)
    expect(await query(production, 'DELETE FROM inherited RETURNING item')).toEqual([{ item: 'real' }])
  }
  expect(await serversWith('inherited')).toEqual(['production'])
})

test("a tool may name the account's own host, and have a value that looks like a host", async () => {
  const { run } = await openLaptop()
  const psql = `psql -h orders.db.svc -XAt -F -h --set host=localhost -c 'SELECT 1, inet_server_port()'`
  expect(await run(`kubectl mint -n db orders.jane -- ${psql}`)).toBe(`1-h${production.endpoint.port}\n`)
})

test('an owner restores the dump of a reader into production', async () => {
  const { run } = await openLaptop()
  await createInProduction('restored')
  await run(codeOf('#tools-pg-dump'))
  await query(production, 'DROP TABLE restored')
  await run(codeOf('#tools-pg-restore'))
  expect(await serversWith('restored')).toEqual(['production'])
})

test('golang-migrate fails with a warning that names the remedy, and works with the recipe', async () => {
  const { home, attempt, run } = await openLaptop(await installGolangMigrate())
  await mkdir(join(home, 'migrations'))
  await writeFile(join(home, 'migrations/1_first.up.sql'), 'CREATE TABLE from_go ()')
  const recipe = codeOf('#tools-golang-migrate')
  const [remedy = ''] = recipe.split(' ')

  const failed = await attempt(recipe.replace(remedy, ''))
  expect(failed).toMatchObject({ code: 2, stderr: expect.stringContaining(`set ${remedy} before`) })
  expect(await serversWith('from_go')).toEqual([])
  await run(recipe)
  expect(await serversWith('from_go')).toEqual(['production'])
})

test('node-pg-migrate fails with a warning that names the remedy, and works with the recipe', async () => {
  const { home, attempt, run } = await openLaptop()
  await symlink(await installNodePgMigrate(), join(home, 'node_modules'))
  await mkdir(join(home, 'migrations'))
  await writeFile(join(home, 'migrations/1700000000000_first.sql'), 'CREATE TABLE from_node ()')
  // Keeps the lookup of the Service's name on this machine.
  const unknownHost =
    "require('dns').lookup = (host, _, done) => process.nextTick(done, new Error('ENOTFOUND ' + host))"
  await writeFile(join(home, 'no-dns.cjs'), unknownHost)

  const tool = 'node --require ./no-dns.cjs node_modules/.bin/node-pg-migrate up'
  const { stderr } = await attempt(`kubectl mint -n db orders.dba -- ${tool}`)
  expect(stderr).toContain('ENOTFOUND orders.db.svc')
  expect(stderr).toContain('sslrootcert=$DB_SSLROOTCERT&uselibpqcompat=true')
  await run(codeOf('#tools-node-pg-migrate'))
  expect(await serversWith('from_node')).toEqual(['production'])
})

test("a nested command verifies its server with its own CA, unless the user's variable names another", async () => {
  await place.createNamespace('staging', local.endpoint)
  await place.createSet('staging', 'orders', [{ name: 'report' }], { clientTLS: { mode: 'verify-full' } })
  await place.awaitReady('staging')
  const { attempt, run } = await openLaptop()
  const outer = 'kubectl mint -n db orders.jane --'
  const inner = "kubectl mint -n staging orders.report -- psql -XAtc 'SHOW port'"
  expect((await attempt(`${outer} ${inner}`)).stdout).toBe(`${local.endpoint.port}\n`)
  expect(await run(`${outer} psql -XAtc 'SHOW port'`)).toBe(`${production.endpoint.port}\n`)

  const ownCa = `env PGSSLROOTCERT=${production.authority.certFile}`
  for (const script of [`${ownCa} ${outer} ${inner}`, `${outer} ${ownCa} ${inner}`])
    expect((await attempt(script)).stderr).toContain('certificate verify failed')
})

test('a nested command does not connect in plaintext if the user has repeated the mode of the outer one', async () => {
  for (const [name, mode] of Object.entries({ plain: 'disable', encrypted: 'require' })) {
    await place.createNamespace(name, local.endpoint)
    await place.createSet(name, 'orders', [{ name }], { clientTLS: { mode } })
    await place.awaitReady(name)
  }
  const { attempt } = await openLaptop()
  const hasTls = `psql -XAtc 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()'`
  const nest = async (env: string) => {
    const inner = `kubectl mint -n plain orders.plain -- ${hasTls}`
    return (await attempt(`kubectl mint -n encrypted orders.encrypted -- env ${env} ${inner}`)).stdout
  }
  expect([await nest('PGSSLMODE=require'), await nest('-u PGSSLMODE')]).toEqual(['t\n', 'f\n'])
})

test('the password of a killed plugin expires, although the account has no limit', async () => {
  const { start } = await openLaptop()
  const command = start(`kubectl mint -n db orders.web -- sh -c 'echo $PGUSER $PGPASSWORD $PPID; exec cat'`)
  const [user = '', password = '', plugin] = (await command.readLine())?.split(' ') ?? []
  const logsIn = () => query(production, 'SELECT', { user, password }).then(Boolean, () => false)
  process.kill(Number(plugin), 'SIGKILL')
  expect(await logsIn()).toBe(true)

  const read = await place.mintonce.get({ namespace: 'db', name: 'orders.web' })
  const { at = '', expiresAt = '' } = read.ok ? read.value.status.password : expect.unreachable()
  expect(Date.parse(expiresAt) - Date.parse(at)).toBe(DAY_MS)
  expect(command.stderr()).toContain(`${expiresAt}, or when the command exits. For more time, set --ttl.`)

  // In place of waiting for a day, this moves the stored expiry time to the time of minting.
  await place.admin.change('/api/v1/namespaces/db/secrets/orders.web.account', ({ metadata }) => {
    metadata.annotations = JSON.parse(JSON.stringify(metadata.annotations).replaceAll(expiresAt, at))
    metadata.labels[EXPIRES_LABEL] = `${Date.parse(at) / 1000}`
  })
  await expect.poll(logsIn, { interval: 1000 }).toBe(false)
})

test('a password command borrows the held password, and -o password gets a warning', async () => {
  const { attempt, run, start } = await openLaptop()
  const replace = 'kubectl mint -n db orders.analysts -o password'
  await run(replace)
  const logIn = (user: string, password: string) => query(production, 'SELECT', { user, password })
  async function hold() {
    const terminal = start('kubectl mint -n db orders.analysts --hold')
    const fields: Record<string, string> = {}
    while (!fields.sslrootcert) {
      const [name = '', value = ''] =
        (await terminal.readLine())?.split(': ') ?? expect.fail(terminal.stderr())
      fields[name] = value
    }
    const { port, username = '', password = '' } = fields
    return { ...terminal, port, username, password }
  }

  const first = await hold()
  expect(await run(codeOf('#tools-password-command'))).toBe(`${first.password}\n`)
  await logIn(first.username, first.password)
  await first.stop()
  await expect(logIn(first.username, first.password)).rejects.toThrow()

  const second = await hold()
  const replaced = await attempt(replace)
  expect(replaced).toMatchObject({ code: 0, stderr: expect.stringContaining('"-- printenv DB_PASSWORD"') })
  await run(
    `PGPASSWORD=${replaced.stdout.trim()} psql -h ${HOST} -p ${second.port} -U ${second.username} -c SELECT`,
  )
  await expect.poll(second.stderr).toContain('"-- printenv DB_PASSWORD"')
})

test('the role for dbt can build models from the tables, which access: read cannot', async () => {
  const { attempt, run } = await openLaptop()
  await createInProduction('source')
  const build =
    'psql -Xc "CREATE SCHEMA models; CREATE TEMP TABLE step AS TABLE source; CREATE TABLE models.model AS TABLE step"'
  expect((await attempt(`kubectl mint -n db orders.analysts -- ${build}`)).stderr).toContain(
    'permission denied for database',
  )

  await query(production, codeOf('#tools-dbt-role'))
  await place.addTeams(parse(codeOf('#tools-dbt-team')))
  await expect
    .poll(() => attempt('kubectl mint -n db orders.dbt --dry-run=server'))
    .toMatchObject({ code: 0 })
  await run(`kubectl mint -n db orders.dbt -- ${build}`)
  expect(await query(production, "SELECT tableowner FROM pg_tables WHERE tablename = 'model'")).toEqual([
    { tableowner: 'dbt' },
  ])
  expect((await attempt('kubectl mint -n db orders.dbt -- psql -Xc "DELETE FROM source"')).stderr).toContain(
    'permission denied for table',
  )
})

test('minting again in another terminal keeps a session beyond its TTL', async () => {
  await expectRenewalToKeepSession(await openLaptop(), 'psql -XAt')
})
