/** A real PgBouncer on loopback, with the configuration of docs/databases/pgbouncer.md. */
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '../eventually.ts'
import { codeOf } from '../pages/code.ts'
import { inPlaceAsCurrentUser } from '../processes/place.ts'
import { freePorts } from '../processes/ports.ts'
import { unpackedFromDebian13 } from '../tools/debian-13.ts'
import { type DatabaseServer, HOST, type Login, newPassword, runOnce } from './server.ts'

const PROGRAM = 'usr/sbin/pgbouncer'

/** Debian 12's PgBouncer lacks `auth_dbname`, and conda-forge has none. */
const installPgbouncer = async (): Promise<string> =>
  join(await unpackedFromDebian13('pgbouncer', { packages: ['pgbouncer'], programs: [PROGRAM] }), PROGRAM)

/** Runs SQL in the admin database, as the master user if the server has one. */
export async function asAdministrator(server: DatabaseServer, sql: string): Promise<void> {
  const { master } = server
  if (master === undefined) return void (await server.asAdmin(sql))
  // On RDS, the master user owns that database.
  await server.asAdmin(`ALTER DATABASE postgres OWNER TO ${master.username}`)
  await runOnce(await server.connect(master.username, master.password, { database: 'postgres' }), sql)
}

export async function createLookupUser(server: DatabaseServer): Promise<Login> {
  const password = newPassword()
  await asAdministrator(server, codeOf('#pgbouncer-lookup-user').replace('CHANGE-ME', password))
  return { username: 'pgbouncer', password }
}

/** The page's pgbouncer.ini, for this server. */
export const pgbouncerIniFor = ({ endpoint }: DatabaseServer): string =>
  codeOf('#pgbouncer-ini').replaceAll(
    'host=orders.example.com port=5432',
    `host=${HOST} port=${endpoint.port}`,
  )

/** A pgbouncer.ini that drops the settings that clients send at login, as CloudNativePG's and Zalando's poolers do. */
export const iniIgnoringOptions = (
  { endpoint }: DatabaseServer,
  lines: readonly string[],
): string => `[databases]
* = host=${HOST} port=${endpoint.port}
[pgbouncer]
listen_addr = *
listen_port = 6432
auth_type = scram-sha-256
auth_file = /etc/pgbouncer/userlist.txt
client_tls_sslmode = prefer
client_tls_cert_file = /etc/pgbouncer/tls.crt
client_tls_key_file = /etc/pgbouncer/tls.key
ignore_startup_parameters = options
${lines.join('\n')}
`

export type Pgbouncer = Awaited<ReturnType<typeof startPgbouncer>>

export const userlistOf = (users: readonly Login[]): string =>
  users
    .map(({ username, password }) =>
      codeOf('#pgbouncer-userlist').replace('pgbouncer', username).replace('CHANGE-ME', password),
    )
    .join('')

export interface PgbouncerConfig {
  /** The entries of `auth_file`. The first one must be able to log in. */
  readonly users: readonly [Login, ...Login[]]
  /** The default is the page's. */
  readonly ini?: string
}

/** The server's CA also signs PgBouncer's certificate. */
export async function startPgbouncer(server: DatabaseServer, initial: PgbouncerConfig) {
  const program = await installPgbouncer()
  return inPlaceAsCurrentUser('pgbouncer', async (place) => {
    const [port = 0] = await freePorts(1)
    const { certFile, keyFile } = await server.authority.serverFor([HOST])
    const pidFile = join(place.folder, 'pid')
    const connect = (username: string, password: string) => server.connect(username, password, { port })
    const log = () => readFile(join(place.folder, 'server.log'), 'utf8')
    const readPid = async () => Number(await readFile(pidFile, 'utf8'))

    async function configure({ users, ini = pgbouncerIniFor(server) }: PgbouncerConfig): Promise<void> {
      const files = {
        'pgbouncer.ini': ini
          .replace('listen_addr = *', `listen_addr = ${HOST}\nunix_socket_dir =\npidfile = ${pidFile}`)
          .replace('listen_port = 6432', `listen_port = ${port}`)
          .replaceAll('/etc/pgbouncer', place.folder),
        'userlist.txt': userlistOf(users),
        'ca.crt': server.endpoint.tls.ca,
        'tls.crt': await readFile(certFile, 'utf8'),
        'tls.key': await readFile(keyFile, 'utf8'),
      }
      for (const [name, text = ''] of Object.entries(files)) await writeFile(join(place.folder, name), text)
    }

    async function start(config: PgbouncerConfig): Promise<void> {
      await configure(config)
      const [{ username, password }] = config.users
      // PgBouncer does not run as root. In a user namespace, root has another id.
      const asOther = process.getuid?.() === 0 ? ['unshare', '--map-user=65534', '--map-group=65534'] : []
      await place.serve('env', [...asOther, program, 'pgbouncer.ini'], {
        answers: async () => (await connect(username, password)).close(),
      })
    }

    async function reload(config: PgbouncerConfig): Promise<void> {
      await configure(config)
      const { length } = await log()
      process.kill(await readPid(), 'SIGHUP')
      await eventually('PgBouncer has reloaded', async () => (await log()).includes('SIGHUP', length))
    }

    async function restart(config: PgbouncerConfig): Promise<void> {
      const pid = await readPid()
      process.kill(pid, 'SIGQUIT')
      await eventually('PgBouncer has exited', async () => !existsSync(`/proc/${pid}`))
      await start(config)
    }

    await start(initial)
    return { port, connect, log, reload, restart, stop: place.close }
  })
}
