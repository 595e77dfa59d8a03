/** The MySQL recipes of docs/people/connecting-with-kubectl.md. The user also has a local server, and a `~/.my.cnf` for it. */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { installMariadb } from '../support/databases/install-mariadb.ts'
import { installMysql, startMariadb, startMysql } from '../support/databases/mysql.ts'
import { type DatabaseServer, HOST, newPassword } from '../support/databases/server.ts'
import { codeOf } from '../support/pages/code.ts'
import {
  certifyService,
  expectRenewalToKeepSession,
  startToolsPlace,
  type ToolsPlace,
} from './tools-place.ts'
import { testRestore } from './tools-restore-mysql.ts'

const MYSQL = {
  name: 'MySQL',
  startServer: () => startMysql(),
  reloadTls: 'ALTER INSTANCE RELOAD TLS',
  findBins: async () => [await installMysql()],
  adapt: (script: string) => script,
}

const MARIADB = {
  name: 'MariaDB',
  startServer: () => startMariadb(),
  reloadTls: 'FLUSH SSL',
  async findBins() {
    const { programs, dumpProgram } = await installMariadb()
    return [dirname(programs.mariadb), dirname(await dumpProgram())]
  },
  adapt: (script: string) =>
    script
      .replace(/ --(no-tablespaces|set-gtid-purged=OFF)/g, '')
      .replaceAll('mysqldump', 'mariadb-dump')
      .replace(/\bmysql /g, 'mariadb '),
}

const ITEM = 'a real item'

describe.each([MYSQL, MARIADB])('$name', ({ startServer, reloadTls, findBins, adapt }) => {
  const password = newPassword()
  let place: ToolsPlace
  let production: DatabaseServer
  let local: DatabaseServer

  beforeAll(async () => {
    ;[production, local] = await Promise.all([startServer(), startServer()])
    await local.asAdmin(`CREATE DATABASE app; CREATE TABLE app.orders AS SELECT 'laptop' AS item;
      CREATE USER me IDENTIFIED BY '${password}'; GRANT ALL ON *.* TO me`)
    const [files] = await production.asAdmin('SELECT @@ssl_cert AS cert, @@ssl_key AS secret')
    await certifyService(production, { certFile: `${files?.cert}`, keyFile: `${files?.secret}` })
    await production.asAdmin(`${reloadTls}; SET GLOBAL require_secure_transport = ON`)
    await production.asAdmin('GRANT ALL ON app.* TO mintonce WITH GRANT OPTION')
    place = await startToolsPlace(production)
    await production.asAdmin(`CREATE TABLE app.orders AS SELECT '${ITEM}' AS item`)
  })
  afterAll(async () => {
    await place?.stop()
    await Promise.all([production?.stop(), local?.stop()])
  })

  async function openLaptop() {
    const laptop = await place.openLaptop(await findBins())
    const options = `[client]\nhost=${HOST}\nport=${local.endpoint.port}\nuser=me\npassword=${password}\n`
    await writeFile(join(laptop.home, '.my.cnf'), options)
    return laptop
  }

  test('the recipe dumps production, whereas the same command in sh -c dumps the local server', async () => {
    const { home, attempt, run } = await openLaptop()
    const recipe = adapt(codeOf('#tools-mysqldump'))
    const readDump = () => readFile(join(home, 'app.sql'), 'utf8')
    await run(recipe)
    expect(await readDump()).toContain(ITEM)

    const { stderr } = await attempt(recipe.replace(/ -- (.*)/, " -- sh -c '$1'"))
    expect(stderr).toContain('warning: nothing connected to the tunnel')
    expect(await readDump()).toContain('laptop')
  })

  test('a client that names another host is not started, but an argument may look like one', async () => {
    const { attempt, run } = await openLaptop()
    const mysql = adapt('kubectl mint -n db orders.jane -- mysql -N')
    expect(await attempt(`${mysql}h ${HOST} -e 'SELECT 1'`)).toMatchObject({ code: 2, stdout: '' })
    expect(await run(`${mysql} --prompt -h -e 'SELECT 1'`)).toBe('1\n')
  })

  describe('the restore', () => {
    testRestore(() => ({ place, production, adapt, openLaptop }))

    test('leaves the local server alone', async () => {
      expect(await local.asAdmin('SELECT item FROM app.orders')).toEqual([{ item: 'laptop' }])
    })
  })

  test('minting again in another terminal keeps a session beyond its TTL', async () => {
    await expectRenewalToKeepSession(await openLaptop(), adapt('mysql -N --unbuffered --skip-reconnect'))
  })
})
