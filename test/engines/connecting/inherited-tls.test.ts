/** Real drivers with the Secret that both controllers deliver for an AccountSet with `tls.caSecret` and no `clientTLS`. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { scratchFolder } from '../../../dev/release/common.ts'
import { createAuthority } from '../../support/certificates.ts'
import { API_VERSION } from '../../support/control-plane/logins-place.ts'
import { HOST } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { command } from '../../support/processes/command.ts'
import { ROOT } from '../../support/root.ts'
import { installEngines } from '../../support/tools/debian.ts'
import { installJdbcDrivers } from '../../support/tools/java.ts'
import { type Delivered, type RotatingLogin, startRotatingLogin } from '../without-restarts/rotating-login.ts'
import { createRuntimes } from './runtimes.ts'
import { present } from './servers.ts'

/** The server allows plaintext, so only the URI makes a driver use TLS. */
const SQL = `SELECT CASE WHEN bool_and(ssl) THEN 'encrypted' ELSE 'plaintext' END AS answer
  FROM pg_stat_ssl WHERE pid = pg_backend_pid()`
const NODE_POSTGRES = `const client = await new (await import('pg')).Client(process.env.DATABASE_URL).connect()
  console.log((await client.query(process.env.SQL)).rows[0].answer)
  await client.end()`
/** node-postgres checks the name `localhost` if the host is an IP address. */
const HOSTS = [HOST, 'localhost']

const scratch = await scratchFolder()
const runtimes = createRuntimes(scratch.path)
const caFile = join(scratch.path, 'mounted.crt')
let login: RotatingLogin

async function run(program: string, args: readonly string[], uri = ''): Promise<string> {
  const env = { DATABASE_URL: uri, SQL, HOME: scratch.path }
  const { stdout, stderr } = await command(program, args, { cwd: ROOT, env })
  return `${stdout}${stderr}`.trim()
}

const DRIVERS = Object.entries<(secret: Delivered) => Promise<string>>({
  'node-postgres': ({ uri }) => run(process.execPath, ['--input-type=module', '-e', NODE_POSTGRES], uri),
  libpq: async ({ uri = '' }) => run((await installEngines()).psql, [uri, '-XAtc', SQL]),
  pgJDBC: (secret) =>
    runtimes.run('java', {
      library: 'pgJDBC',
      dialect: 'postgresql',
      code: codeOf('#connecting-jdbc'),
      env: { DATABASE_URL: secret['jdbc-uri'] ?? '' },
      sql: SQL,
    }),
})

const UNKNOWN_CA =
  /certificate verify failed|unable to verify the first certificate|self.signed certificate|PKIX path/
const WRONG_HOST =
  /does not match (host name|certificate's altnames)|could not be verified by hostnameverifier/

beforeAll(async () => {
  await Promise.all([installJdbcDrivers(), installEngines()])
  login = await startRotatingLogin({
    apiVersion: API_VERSION,
    kind: 'Login',
    metadata: { name: 'billing' },
    spec: { credentials: { namespace: 'db', names: ['billing.web-a', 'billing.web-b'] } },
  })
  // A session that acts as a role cannot otherwise see its own row.
  await login.server.asAdmin('GRANT pg_read_all_stats TO app')
  await present(login.server, login.server.authority, HOSTS)
})

afterAll(async () => {
  await Promise.all([login?.stop(), runtimes.stop()])
  await scratch.remove()
})

describe('without caFile', () => {
  test('the status of the Login asks for it', async () => {
    expect((await login.ready()).message).toContain('spec.secret.caFile')
  })

  test.each(DRIVERS)('%s fails for lack of the CA, instead of using plaintext', async (_, connect) => {
    const noFile = /root certificate file .* does not exist/
    expect(await connect(await login.delivered())).toMatch(
      new RegExp(`${UNKNOWN_CA.source}|${noFile.source}`),
    )
  })
})

describe('with caFile', () => {
  let secret: Delivered

  beforeAll(async () => {
    await login.edit({ secret: { caFile } })
    await login.reaches('Delivered')
    secret = await login.delivered()
    await writeFile(caFile, secret['ca.crt'] ?? '')
  })

  test.each(DRIVERS)('%s encrypts its connection', async (_, connect) => {
    expect(await connect(secret)).toBe('encrypted')
  })

  test.each(DRIVERS)('%s rejects a certificate for another host', async (_, connect) => {
    await present(login.server, login.server.authority, ['other.example.org'])
    expect(await connect(secret)).toMatch(WRONG_HOST)
  })

  test.each(DRIVERS)('%s rejects a certificate from another CA', async (_, connect) => {
    await present(login.server, await createAuthority(scratch.path, 'other'), HOSTS)
    expect(await connect(secret)).toMatch(UNKNOWN_CA)
  })
})
