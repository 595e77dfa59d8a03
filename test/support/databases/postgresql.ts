import { readFile, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import pg from 'pg'
import type { Authority } from '../certificates.ts'
import { eventually } from '../eventually.ts'
import { codeOf } from '../pages/code.ts'
import { command as runCommand } from '../processes/command.ts'
import { inPlace, inPlaceAsCurrentUser, type Place } from '../processes/place.ts'
import { freePorts } from '../processes/ports.ts'
import { fromCondaForge } from '../tools/conda.ts'
import { IS_ROOT_ON_DEBIAN, installPrograms } from '../tools/debian.ts'
import { findInstallation } from '../tools/path.ts'
import { imitateRdsForPostgresql } from './rds.ts'
import {
  type AsSuperuser,
  type Client,
  type ClientOptions,
  createCa,
  type DatabaseServer,
  HOST,
  type Login,
  leastLogin,
  newPassword,
  type Replica,
  runOnce,
} from './server.ts'
import type { SlowDisk } from './slow-disk.ts'

/** The login `by-certificate` needs a client certificate, and all others need a password. */
const ACCESS = `hostssl all by-certificate ${HOST}/32 cert
host all,replication all ${HOST}/32 scram-sha-256
`

/** All servers share the superuser's password, because a restore sets it and then connects again. */
const password = newPassword()

interface Installation {
  /** The folder of its programs. */
  readonly bin: string
  readonly inPlace: typeof inPlace
  readonly commandOf: (program: string, args: readonly string[]) => [string, readonly string[]]
}

/** Only root on Debian gets Debian's own package. For everyone else, `debian` means the major version of Debian 12. */
const VERSIONS = {
  debian: '15.18',
  'conda-forge': '18.6',
  'conda-forge-14': '14.23',
  'conda-forge-13': '13.23',
} as const
type Source = keyof typeof VERSIONS

const TOOLS = ['initdb', 'pg_ctl', 'psql', 'pg_basebackup', 'pg_dumpall']

interface Options {
  /** Debian's package only: the cluster that its package creates, in place of a plain one. */
  readonly isPackaged?: boolean
  /** The master user of an imitation of RDS creates the least login, in place of the superuser. */
  readonly imitatesRds?: boolean
  /** Turns the new server into that of a managed service, and returns its master user. The least-privilege admin user is not created. */
  readonly imitate?: (asSuperuser: AsSuperuser) => Promise<Login>
  /** More settings, also for a replica. */
  readonly settings?: Readonly<Record<string, string | number>>
  /** Each commit then waits for this disk, and so does a replica. */
  readonly disk?: SlowDisk | undefined
  readonly initdbFlags?: readonly string[]
  /** Packages from conda-forge, such as `pgvector=0.8.1`. The server then comes from there too. */
  readonly extensions?: readonly string[]
}

interface ReplicaOptions {
  /** The port of another replica, from which this one streams. */
  readonly upstream?: number
  /** The name of a replication slot to create and use. */
  readonly slot?: string
  /** Signs its certificate, in place of the primary's CA. */
  readonly authority?: Authority
}

export interface PostgresqlServer extends DatabaseServer {
  readonly startReplica: (options?: ReplicaOptions) => Promise<Replica>
  /** Pastes a script into psql. Rejects at the first error, and returns the server's notices and warnings. */
  readonly psql: (login: Login, database: string, script: string) => Promise<string>
  readonly readLog: () => Promise<string>
  /** Promotes the replica, and restarts this server as its standby. `asAdmin` stops working. */
  readonly switchOver: (replica: Replica) => Promise<void>
}

const installDebianPackage = async (): Promise<string> =>
  dirname((await installPrograms('postgres', 'psql')).postgres)

export async function installPostgresql(
  source: Source,
  extensions: readonly string[] = [],
): Promise<Installation> {
  if (source === 'debian' && IS_ROOT_ON_DEBIAN) {
    const bin = await installDebianPackage()
    return { bin, inPlace, commandOf: (program, args) => [join(bin, program), args] }
  }
  const version = VERSIONS[source]
  const [major] = version.split('.')
  const onPath =
    extensions.length > 0 ? undefined : await findInstallation('postgres', `(PostgreSQL) ${major}.`, TOOLS)
  const bin = onPath ?? (await fromCondaForge(`postgresql=${version}`, ...extensions))
  // PostgreSQL refuses to run as root, and no other user can read root's cache. In a user namespace, root has another id.
  const asOther = process.getuid?.() === 0 ? ['unshare', '--map-user=65534', '--map-group=65534'] : []
  return {
    bin,
    inPlace: inPlaceAsCurrentUser,
    commandOf: (program, args) => ['env', [...asOther, join(bin, program), ...args]],
  }
}

async function connectTo(
  port: number,
  user: string,
  password: string,
  more: ClientOptions = {},
): Promise<Client> {
  const client = new pg.Client({ host: HOST, port, user, password, database: 'my_app', ssl: false, ...more })
  client.on('error', () => undefined)
  const close = () => void client.end().catch(() => undefined)
  await client.connect().catch((error: unknown) => {
    close()
    throw error
  })
  return { query: async (sql) => (await client.query(sql)).rows ?? [], close }
}

const PAUSED = "SELECT WHERE pg_get_wal_replay_pause_state() = 'paused'"

const controlReplay = (asAdmin: Client['query']) => ({
  async pause() {
    await asAdmin('SELECT pg_wal_replay_pause()')
    await eventually('the replica has paused', async () => (await asAdmin(PAUSED)).length > 0)
  },
  resume: async () => void (await asAdmin('SELECT pg_wal_replay_resume()')),
})

/** Creates a cluster as Debian's package does, and copies its configuration to the data, where a replica gets it too. */
async function createPackagedCluster(place: Place, initdbFlags: readonly string[]): Promise<void> {
  const version = basename(dirname(await installDebianPackage()))
  const [data, configuration] = [join(place.folder, 'data'), join(place.folder, 'etc')]
  const paths = [`--datadir=${data}`, `--socketdir=${place.folder}`, `--logfile=${join(place.folder, 'log')}`]
  // The package takes the machine's locale. This is the one that every Debian has.
  const create = ['pg_createcluster', '--locale=C.UTF-8', ...paths, version, 'main', '--', ...initdbFlags]
  await place.run('env', [`PG_CLUSTER_CONF_ROOT=${configuration}`, ...create])
  await place.run('cp', ['-RT', join(configuration, version, 'main'), data])
}

/** Debian's configuration names these paths. */
const pathsIn = (data: string) => ({
  data_directory: data,
  hba_file: join(data, 'pg_hba.conf'),
  ident_file: join(data, 'pg_ident.conf'),
  external_pid_file: join(data, 'external.pid'),
})

/** Creates `app`, `my_app` and the least login, with the manual's SQL. */
async function prepare(administrator: Client, loginSql: string): Promise<void> {
  const isRecent = "SELECT WHERE current_setting('server_version_num')::int >= 160000"
  const needsAdminOption = (await administrator.query(isRecent)).length > 0
  await runOnce(
    administrator,
    'CREATE ROLE app',
    // A master user can give a database only to a role of which it is a member.
    'GRANT app TO CURRENT_USER',
    'CREATE DATABASE my_app OWNER app',
    'REVOKE app FROM CURRENT_USER',
    loginSql,
    ...(needsAdminOption ? [codeOf('#login-postgresql-admin')] : []),
  )
}

/** Debian's version, or one from conda-forge: 18, unless the source names another. */
export async function startPostgresql(source: Source, options: Options = {}): Promise<PostgresqlServer> {
  const { inPlace, commandOf } = await installPostgresql(source, options.extensions)

  async function serve(place: Place, more: object = {}, fixedPort?: number) {
    const [port = 0] = fixedPort === undefined ? await freePorts(1) : [fixedPort]
    const settings = {
      ...{ listen_addresses: HOST, port, unix_socket_directories: '', fsync: options.disk ? 'on' : 'off' },
      ...(options.isPackaged
        ? pathsIn(join(place.folder, 'data'))
        : { autovacuum: 'off', shared_buffers: '16MB' }),
      ...{ max_prepared_transactions: 2, ...more, ...options.settings },
    }
    const flags = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`])
    const connect = () => connectTo(port, 'postgres', password, { database: 'postgres' })
    // Killing it would leak a shared memory segment.
    const quit = () => place.run(...commandOf('pg_ctl', ['stop', '-s', '-m', 'immediate', '-D', 'data']))
    async function run(): Promise<Client> {
      const answers = async () => (await connect()).close()
      const command = commandOf('postgres', ['-D', 'data', ...flags]).flat()
      await place.serve('env', [...(options.disk?.variables ?? []), ...command], { answers, quit })
      return connect()
    }
    let superuser = await run()
    async function crash(): Promise<void> {
      await quit()
      superuser = await run()
    }
    return { port, asAdmin: (sql: string) => superuser.query(sql), crash, stop: place.close }
  }

  return inPlace('postgresql', async (place) => {
    await writeFile(join(place.folder, 'password'), password)
    const access = [
      '--auth=scram-sha-256',
      '--username=postgres',
      `--pwfile=${join(place.folder, 'password')}`,
    ]
    const flags = [...access, '--no-sync', ...(options.initdbFlags ?? [])]
    if (options.isPackaged) await createPackagedCluster(place, flags)
    else await place.run(...commandOf('initdb', ['-D', 'data', '--locale=C', '-E', 'UTF8', ...flags]))
    await writeFile(join(place.folder, 'data', 'pg_hba.conf'), ACCESS)
    const authority = await createCa(place)
    const pair = await place.giveCopy(await authority.serverFor([HOST]))
    const tls = {
      ssl: 'on',
      ssl_cert_file: pair.certFile,
      ssl_key_file: pair.keyFile,
      ssl_ca_file: authority.certFile,
    }
    const { port, asAdmin, crash, stop } = await serve(place, tls)

    const endpoint = await leastLogin('postgresql', port, authority.certFile)
    async function asSuperuser(sql: string, database = 'postgres') {
      const client = await connectTo(port, 'postgres', password, { database })
      return client.query(sql).finally(client.close)
    }
    const master = await (options.imitatesRds
      ? imitateRdsForPostgresql(asAdmin)
      : options.imitate?.(asSuperuser))
    if (options.imitate === undefined) {
      const creator = master ?? { username: 'postgres', password }
      await prepare(
        await connectTo(port, creator.username, creator.password, { database: 'postgres' }),
        codeOf('#login-postgresql').replace('CHANGE-ME', endpoint.password),
      )
    }

    const sourceAt = (other: number) => `host=${HOST} port=${other} user=postgres password=${password}`
    const startReplica: PostgresqlServer['startReplica'] = ({ upstream = port, slot, authority } = {}) =>
      inPlace('postgresql-replica', async (replica) => {
        const flags = ['-D', 'data', '-R', '-c', 'fast', '-N', ...(slot ? ['-C', '-S', slot] : [])]
        await replica.run(...commandOf('pg_basebackup', ['-d', sourceAt(upstream), ...flags]))
        const own = authority && (await replica.giveCopy(await authority.serverFor([HOST])))
        const ownTls = own && { ssl_cert_file: own.certFile, ssl_key_file: own.keyFile }
        const served = await serve(replica, { ...tls, ...ownTls })
        return { ...served, ...controlReplay(served.asAdmin) }
      })

    async function switchOver(replica: Replica): Promise<void> {
      // A clean shutdown sends all changes to the standbys first, so this server can follow without a rewind.
      await place.run(...commandOf('pg_ctl', ['stop', '-s', '-m', 'fast', '-D', 'data']))
      await replica.asAdmin('SELECT pg_promote()')
      await place.run('touch', ['data/standby.signal'])
      await serve(place, { ...tls, primary_conninfo: sourceAt(replica.port) }, port)
    }

    const psql: PostgresqlServer['psql'] = async (login, database, script) => {
      const file = join(place.folder, 'script.sql')
      await writeFile(file, script)
      const address = `host=${HOST} port=${port} user=${login.username} dbname=${database} sslmode=disable`
      const [command, args] = commandOf('psql', ['-Xq', '-v', 'ON_ERROR_STOP=1', '-d', address, '-f', file])
      const { code, stderr } = await runCommand(command, args, { env: { PGPASSWORD: login.password } })
      if (code !== 0) throw new Error(`psql has failed as ${login.username}: ${stderr}`)
      return stderr
    }

    function runClient(program: string, args: readonly string[]): Promise<string> {
      const [command, all] = commandOf(program, ['-d', `host=${HOST} port=${port} user=postgres`, ...args])
      return place.run('env', [`PGPASSWORD=${password}`, 'PGSSLMODE=disable', command, ...all])
    }
    async function dump(): Promise<string> {
      const file = join(place.folder, 'dump.sql')
      await runClient('pg_dumpall', ['-f', file])
      return file
    }
    // psql goes on after an error, such as a role that exists already.
    const restore = async (file: string) => void (await runClient('psql', ['-Xqf', file]))
    return {
      endpoint,
      ...(master && { master }),
      authority,
      asAdmin,
      connect: (...login) => connectTo(port, ...login),
      startReplica,
      switchOver,
      psql,
      readLog: () => readFile(join(place.folder, 'server.log'), 'utf8'),
      dump,
      restore,
      crash,
      stop,
    }
  })
}
