/** A real PgBouncer on loopback, with the configuration of docs/pgbouncer.md. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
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

export type Pgbouncer = Awaited<ReturnType<typeof startPgbouncer>>

/** `others` are listed in `auth_file`, after the lookup user. */
export async function startPgbouncer(
  server: DatabaseServer,
  lookupUser: Login,
  others: readonly Login[] = [],
) {
  const program = await installPgbouncer()
  return inPlaceAsCurrentUser('pgbouncer', async (place) => {
    const [port = 0] = await freePorts(1)
    const ini = pgbouncerIniFor(server)
      .replace('listen_addr = *', `listen_addr = ${HOST}\nunix_socket_dir =`)
      .replace('listen_port = 6432', `listen_port = ${port}`)
      .replaceAll('/etc/pgbouncer', place.folder)
    const userlist = [
      codeOf('#pgbouncer-userlist').replace('CHANGE-ME', lookupUser.password),
      ...others.map(({ username, password }) => `"${username}" "${password}"\n`),
    ]
    const files = {
      'pgbouncer.ini': ini,
      'userlist.txt': userlist.join(''),
      'ca.crt': server.endpoint.tls.ca,
    }
    for (const [name, text = ''] of Object.entries(files)) await writeFile(join(place.folder, name), text)

    const connect = (username: string, password: string) => server.connect(username, password, { port })
    // PgBouncer does not run as root. In a user namespace, root has another id.
    const asOther = process.getuid?.() === 0 ? ['unshare', '--map-user=65534', '--map-group=65534'] : []
    await place.serve('env', [...asOther, program, 'pgbouncer.ini'], {
      answers: async () => (await connect(lookupUser.username, lookupUser.password)).close(),
    })
    return { port, connect, log: () => readFile(join(place.folder, 'server.log'), 'utf8'), stop: place.close }
  })
}
