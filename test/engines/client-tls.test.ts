/** The default keys and the commands of docs/databases/tls-for-clients.md: each client logs in, and refuses another CA and another host name. */
import { spawn } from 'node:child_process'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { withAddressOptions } from '../../cli/kubectl/address-options.ts'
import { prepareProgram } from '../../cli/kubectl/programs.ts'
import { withCaFile } from '../../cli/kubectl/tls.ts'
import { clientTlsMode } from '../../controllers/k8s/client-tls.ts'
import { type ClientTls, checksCertificate, type TlsMode } from '../../src/core/client-tls.ts'
import { addressTemplates, parseServerAddress } from '../../src/core/server-address.ts'
import { fillTemplate } from '../../src/core/template.ts'
import { describeConnection } from '../../src/ui/issue/connect.ts'
import { installMariadb } from '../support/databases/install-mariadb.ts'
import { installMysql, startMariadb, startMysql } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import { temporaryFolder } from '../support/network/loopback.ts'
import { readObjects } from '../support/pages/page.ts'
import { ended } from '../support/processes/cli.ts'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { AUTHORITIES } from '../support/samples/authorities.ts'
import { installEngines } from '../support/tools/debian.ts'

const LOGIN = { username: 'web', password: 'hunter2' }
/** Only the server can answer with this. */
const QUERY = 'select 40 + 2'
const ANSWER = /^42$/m

/** Returns all that the client prints. */
type Client = (address: string, tls: ClientTls) => Promise<string>

async function folderWith({ ca = '' }: ClientTls): Promise<string> {
  const folder = await temporaryFolder()
  await writeFile(join(folder, 'ca.crt'), ca)
  return folder
}

/** A program that finds a Login's key `uri` in DATABASE_URL. */
const application =
  (program: string, args: readonly string[], variableForCa?: string): Client =>
  async (address, tls) => {
    const caFile = join(await folderWith(tls), 'ca.crt')
    const { uri = '' } = addressTemplates(address, { mode: tls.mode, caFile })
    const env = { DATABASE_URL: fillTemplate(uri, LOGIN), ...(variableForCa && { [variableForCa]: caFile }) }
    const { stdout, stderr } = await command(program, args, { cwd: ROOT, env })
    return stdout + stderr
  }

const NODE_POSTGRES = `const client = await new (await import('pg')).Client(process.env.DATABASE_URL).connect()
  console.log(Object.values((await client.query('${QUERY}')).rows[0]).join())
  await client.end()`
const MYSQL2 = `const client = await (await import('mysql2/promise')).createConnection(process.env.DATABASE_URL)
  console.log(Object.values((await client.query('${QUERY}'))[0][0]).join())
  await client.end()`
const script = (code: string) => ['--input-type=module', '-e', code]

/** As `kubectl mint NAME -- COMMAND` without a tunnel. */
const plugin =
  (...argv: readonly string[]): Client =>
  (text, given) =>
    withCaFile(given, async (tls) => {
      const address = parseServerAddress(text)
      const at = { host: address?.host ?? '', port: address?.port ?? 0 }
      const { name, args, files, ...prepared } = prepareProgram(argv, 'DB_')({ ...LOGIN, at, tls })
      const { env } = withAddressOptions(prepared.env, address, undefined, tls)
      const { stdout, stderr } = await ended(
        spawn(name, args, { env, stdio: ['ignore', 'pipe', 'pipe', ...files] }),
      )
      return stdout + stderr
    })

/** The page's command, run with `program`. `more` answers its question for the password. */
const page =
  (program: string, more: string): Client =>
  async (address, tls) => {
    const line = describeConnection({ ...LOGIN, address, tls })?.command?.replace(/^\w+/, program)
    const options = { cwd: await folderWith(tls), env: { PGPASSWORD: LOGIN.password } }
    const { stdout, stderr } = await command('sh', ['-c', `${line} ${more}`], options)
    return stdout + stderr
  }

/** The words of OpenSSL, libpq, MariaDB's client and Node. A client that cannot read the CA's file says something else. */
const REFUSED_CERTIFICATE =
  /certificate verify failed|does not match host name|validation of ssl server certificate failed|self.signed certificate|unable to verify the first certificate|does not match certificate's altnames/i

function expectRefusal(output: string, client: string): void {
  expect.soft(output, client).toMatch(REFUSED_CERTIFICATE)
  expect.soft(output, client).not.toMatch(ANSWER)
}

/** The server's certificate names only `localhost`. */
async function expectVerified({ endpoint }: DatabaseServer, clients: Readonly<Record<string, Client>>) {
  const at = (host: string) => `${endpoint.engine}://${host}:${endpoint.port}/my_app`
  const ca = endpoint.tls.ca ?? ''
  for (const [name, run] of Object.entries(clients)) {
    expect.soft(await run(at('localhost'), { mode: 'verify-full', ca }), name).toMatch(ANSWER)
    const refusals = [
      await run(at('localhost'), { mode: 'verify-full', ca: AUTHORITIES.first }),
      // Node's drivers take any IP address for `localhost`, so this one is spelled like a name.
      await run(at('127.1'), { mode: 'verify-full', ca }),
    ]
    for (const output of refusals) expectRefusal(output, name)
  }
}

/** The user logs in only with TLS, so an answer shows that the connection was encrypted. */
async function expectWeakerModes({ endpoint }: DatabaseServer, clients: Readonly<Record<string, Client>>) {
  const address = `${endpoint.engine}://127.1:${endpoint.port}/my_app`
  for (const [name, run] of Object.entries(clients)) {
    expect.soft(await run(address, { mode: 'verify-ca', ca: endpoint.tls.ca ?? '' }), name).toMatch(ANSWER)
    expectRefusal(await run(address, { mode: 'verify-ca', ca: AUTHORITIES.first }), name)
    expect.soft(await run(address, { mode: 'require' }), name).toMatch(ANSWER)
    expect.soft(await run(address, { mode: 'disable' }), name).toContain('Access denied')
  }
}

/** Replaces the server's certificate. `paths` is a query for the files `cert` and `key`. */
async function nameLocalhost({ authority, asAdmin }: DatabaseServer, paths: string): Promise<void> {
  const [files] = await asAdmin(paths)
  const { certFile, keyFile } = await authority.serverFor(['localhost'])
  await writeFile(String(files?.cert), await readFile(certFile))
  await writeFile(String(files?.key), await readFile(keyFile))
}

test('PostgreSQL clients apply the delivered TLS settings', async () => {
  const { psql } = await installEngines()
  const server = await startPostgresql('debian')
  onTestFinished(server.stop)
  await server.asAdmin(`CREATE ROLE web LOGIN PASSWORD '${LOGIN.password}'`)
  await nameLocalhost(
    server,
    "SELECT current_setting('ssl_cert_file') AS cert, current_setting('ssl_key_file') AS key",
  )
  await server.asAdmin('SELECT pg_reload_conf()')
  const inPod = application('sh', ['-c', `'${psql}' "$DATABASE_URL" -Atc '${QUERY}'`])
  // The reload is not finished when the function returns.
  const { port, tls } = server.endpoint
  const login = () =>
    inPod(`postgresql://localhost:${port}/my_app`, { mode: 'verify-full', ca: tls.ca ?? '' })
  await expect.poll(login, { timeout: 60_000, interval: 200 }).toMatch(ANSWER)

  const nodePostgres = application(process.execPath, script(NODE_POSTGRES))
  await expectVerified(server, {
    psql: inPod,
    'node-postgres': nodePostgres,
    'the plug-in': plugin(psql, 'my_app', '-Atc', QUERY),
    'the page': page(psql, `-Atc '${QUERY}'`),
  })
  const likeLibpq = `postgresql://127.1:${port}/my_app?uselibpqcompat=true`
  expect(await nodePostgres(likeLibpq, { mode: 'verify-ca', ca: tls.ca ?? '' })).toMatch(ANSWER)
})

const CERTIFICATE_FILES = 'SELECT @@ssl_cert AS cert, @@ssl_key AS `key`'

/** Debian has MariaDB's client under this name too, so the plug-in must ask which one it is. */
async function mariadbAsMysql(): Promise<string> {
  const link = join(await temporaryFolder(), 'mysql')
  await symlink((await installEngines()).mariadb, link)
  return link
}

test.each([
  ['MySQL', startMysql, 'ALTER INSTANCE RELOAD TLS', async () => join(await installMysql(), 'mysql')],
  ['MariaDB', startMariadb, 'FLUSH SSL', mariadbAsMysql],
])('%s clients apply the delivered TLS settings', async (_, start, reload, findTool) => {
  const tool = await findTool()
  const server = await start()
  onTestFinished(server.stop)
  await server.asAdmin(
    `CREATE USER web IDENTIFIED BY '${LOGIN.password}' REQUIRE SSL; GRANT SELECT ON my_app.* TO web`,
  )
  await nameLocalhost(server, CERTIFICATE_FILES)
  await server.asAdmin(reload)

  const clients = {
    mysql2: application(process.execPath, script(MYSQL2), 'NODE_EXTRA_CA_CERTS'),
    'the plug-in': plugin(tool, '-Nse', QUERY),
  }
  const inShell = page(tool, `--protocol=TCP --password=${LOGIN.password} -Nse '${QUERY}'`)
  await expectVerified(server, { ...clients, 'the page': inShell })
  await expectWeakerModes(server, clients)
})

async function clientTlsOf(example: string, { endpoint }: DatabaseServer): Promise<ClientTls> {
  const [{ spec }] = await readObjects(`examples/${example}.yaml`)
  const mode = clientTlsMode(spec.server, undefined) as TlsMode
  return checksCertificate(mode) ? { mode, ca: endpoint.tls.ca ?? '' } : { mode }
}

test('on MySQL, the first login after minting works with the example, and without TLS', async () => {
  const server = await startMysql()
  onTestFinished(server.stop)
  await nameLocalhost(server, CERTIFICATE_FILES)
  await server.asAdmin('ALTER INSTANCE RELOAD TLS')
  const address = `mysql://localhost:${server.endpoint.port}`
  /** MySQL asks for TLS or for its key only until it has cached the password. */
  const first = async (run: Client, tls: ClientTls, options = '') => {
    await server.asAdmin(`DROP USER IF EXISTS web; CREATE USER web IDENTIFIED BY '${LOGIN.password}'`)
    return run(`${address}${options}`, tls)
  }
  const tool = join(await installMysql(), 'mysql')
  const mysql2 = application(process.execPath, script(MYSQL2), 'NODE_EXTRA_CA_CERTS')
  const inShell = page(tool, `--protocol=TCP --password=${LOGIN.password} -Nse '${QUERY}'`)
  for (const run of [plugin(tool, '-Nse', QUERY), inShell, mysql2])
    expect.soft(await first(run, await clientTlsOf('account-sets/mysql', server))).toMatch(ANSWER)

  const plain = { mode: 'disable' } as const
  for (const run of [plugin(tool, '-Nse', QUERY), inShell])
    expect.soft(await first(run, plain)).toMatch(ANSWER)
  expect(await first(mysql2, plain)).toContain('PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED')
  expect(await first(mysql2, plain, '/?allowPublicKeyRetrieval=true')).toMatch(ANSWER)
})

test.each([
  ['account-sets/mariadb', []],
  ['wordpress/users', ['--skip-ssl']],
])("MariaDB's client 11.8 logs in with the example %s", async (example, flags) => {
  const server = await startMariadb({ flags })
  onTestFinished(server.stop)
  await server.asAdmin(`CREATE USER web IDENTIFIED BY '${LOGIN.password}'`)
  const run = plugin((await installMariadb('11.8')).programs.mariadb, '-Nse', QUERY)
  expect(
    await run(`mariadb://127.0.0.1:${server.endpoint.port}`, await clientTlsOf(example, server)),
  ).toMatch(ANSWER)
})
