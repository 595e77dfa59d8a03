/** `kubectl mint -- CLIENT`: the real clients take our login and address, although the user's files name another server. */
import { spawn } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { withAddressOptions } from '../../cli/kubectl/address-options.ts'
import { prepareProgram } from '../../cli/kubectl/programs.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import { cachingSha2Password } from '../../src/formats/caching-sha2-password.ts'
import type { Format } from '../../src/formats/format.ts'
import { mysqlNative } from '../../src/formats/mysql-native.ts'
import { scramSha256 } from '../../src/formats/scram-sha-256.ts'
import { sha256 } from '../../src/formats/sha256.ts'
import { installMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { temporaryFolder } from '../support/network/loopback.ts'
import { ended } from '../support/processes/cli.ts'
import { freePorts } from '../support/processes/ports.ts'
import { installEngines } from '../support/tools/debian.ts'
import { startClickhouse } from './clickhouse.ts'
import type { Engine } from './engine.ts'
import { startMariadb } from './mariadb.ts'
import { startMysql } from './mysql.ts'
import { startPostgres } from './postgres.ts'

/** It has characters that an option file and XML must escape. */
const LOGIN = { username: 'web', password: 'a"b\\c#<d>&e' }

async function nameAnotherServer(): Promise<void> {
  const home = await temporaryFolder()
  const [closed] = await freePorts(1)
  const other = `host=127.0.0.1\nport=${closed}\nuser=other\npassword=other\n`
  const groups = ['client', 'mysqladmin', 'mariadb-admin', 'mysqlcheck']
  await writeFile(join(home, '.my.cnf'), groups.map((group) => `[${group}]\n${other}`).join(''))
  await writeFile(join(home, '.pg_service.conf'), `[other]\n${other}`)
  await mkdir(join(home, '.clickhouse-client'))
  const config = `<config><host>127.0.0.1</host><port>${closed}</port><user>other</user></config>`
  await writeFile(join(home, '.clickhouse-client/config.xml'), config)
  vi.stubEnv('HOME', home)
  vi.stubEnv('PGSERVICEFILE', join(home, '.pg_service.conf'))
  vi.stubEnv('PGSERVICE', 'other')
  onTestFinished(() => void vi.unstubAllEnvs())
}

/** Gives the engine our account, and returns a function that runs a client and returns all that it prints. */
async function clientsOf(starting: Promise<Engine>, format: Format) {
  const { apply, port = 0, stop } = await starting
  onTestFinished(stop)
  const randomBytes = (length: number) => crypto.getRandomValues(new Uint8Array(length))
  await apply(LOGIN.username, await format.derive(LOGIN, { randomBytes }))
  await nameAnotherServer()
  return async (...argv: readonly string[]) => {
    const { name, args, env, files } = prepareProgram(
      argv,
      'DB_',
    )({ ...LOGIN, at: { host: '127.0.0.1', port } })
    expect(args.join()).not.toContain(LOGIN.password)
    const { stdout, stderr } = await ended(
      spawn(name, args, { env, stdio: ['ignore', 'pipe', 'pipe', ...files] }),
    )
    return stdout + stderr
  }
}

/** The account has no rights, so the server names it in this refusal. That comes only after a login. */
const NO_RIGHTS = "Access denied for user 'web'@'%' to database 'shop'"

test('MariaDB clients log in with the minted credentials', async () => {
  const { mariadb } = await installEngines()
  const run = await clientsOf(startMariadb(), mysqlNative)
  expect(await run(mariadb, 'shop')).toContain(NO_RIGHTS)
  expect(await run(`${mariadb}-check`, 'shop')).toContain(NO_RIGHTS)
})

test('MySQL clients log in with the minted credentials', async () => {
  const bin = await installMysql()
  const run = await clientsOf(startMysql(), cachingSha2Password)
  for (const [name = '', ...args] of [
    ['mysql', 'shop'],
    ['mysqladmin', '--force', 'drop', 'shop'],
    ['mysqlcheck', 'shop'],
    ['mysqldump', 'shop'],
    ['mysqlimport', 'shop', 'orders.txt'],
    ['mysqlshow', 'shop'],
    ['mysqlslap', '--create-schema=shop', '--query=select 1'],
  ])
    expect.soft(await run(join(bin, name), ...args), name).toContain(NO_RIGHTS)
  const binlog = await run(join(bin, 'mysqlbinlog'), '--read-from-remote-server', 'binlog.000001')
  expect(binlog).toContain('REPLICATION SLAVE privilege')
})

test('PostgreSQL clients log in with the minted credentials', async () => {
  const { psql } = await installEngines()
  const run = await clientsOf(startPostgres(), scramSha256)
  expect(await run(psql, 'postgres', '-Atc', 'select user')).toBe('web\n')
  expect(await run(join(dirname(psql), 'dropdb'), 'postgres')).toContain('must be owner of database')
})

test("psql checks the certificate against the address's host, also through a tunnel", async () => {
  const { psql } = await installEngines()
  const { endpoint, authority, stop } = await startPostgresql('debian')
  onTestFinished(stop)
  const { username, password = '' } = endpoint
  const withLogin = prepareProgram([psql, 'postgres', '-Atc', 'select user'], 'DB_')
  const { name, args, env } = withLogin({ username, password, at: endpoint })
  const connect = (host: string) => {
    const address = parseServerAddress(
      `postgresql://${host}?sslmode=verify-full&sslrootcert=${authority.certFile}`,
    )
    return ended(spawn(name, args, { env: withAddressOptions(env, address, endpoint).env }))
  }
  expect(await connect(endpoint.host)).toMatchObject({ stdout: 'mintonce\n' })
  expect((await connect('localhost')).stderr).toContain('does not match host name "localhost"')
})

test('clickhouse-client logs in with the minted credentials', async () => {
  const { clickhouseClient } = await installEngines()
  const run = await clientsOf(startClickhouse(), sha256)
  expect(await run(clickhouseClient, '--query', 'select user from system.processes')).toBe('web\n')
})
