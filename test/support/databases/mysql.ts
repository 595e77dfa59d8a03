import { existsSync } from 'node:fs'
import { copyFile, readFile } from 'node:fs/promises'
import { userInfo } from 'node:os'
import { basename, join } from 'node:path'
import mysql from 'mysql2/promise'
import type { Authority } from '../certificates.ts'
import { eventually } from '../eventually.ts'
import { codeOf } from '../pages/code.ts'
import { succeed } from '../processes/command.ts'
import { type inPlace, inPlaceAsCurrentUser, type Place } from '../processes/place.ts'
import { freePorts } from '../processes/ports.ts'
import { fromCondaForge } from '../tools/conda.ts'
import { unpackedFromDebian } from '../tools/debian.ts'
import { findInstallation } from '../tools/path.ts'
import { installMariadb, type MariadbVersion } from './install-mariadb.ts'
import { forRds, imitateRdsForMysql } from './rds.ts'
import {
  type Client,
  createCa,
  type DatabaseServer,
  HOST,
  type Login,
  leastLogin,
  newPassword,
  type Replica,
  type Rows,
  runOnce,
} from './server.ts'
import type { SlowDisk } from './slow-disk.ts'

type MysqlVersion = '8.0.22' | '8.4.2' | '9.6.0'

/** Returns the folder of the programs. One on the PATH may be another patch release, except for the oldest supported version. */
export async function installMysql(version: MysqlVersion = '9.6.0'): Promise<string> {
  const accepted = version === '8.0.22' ? version : version.replace(/\d+$/, '')
  const onPath = await findInstallation('mysqld', `Ver ${accepted}`, ['mysql', 'mysqldump'])
  return onPath ?? fromCondaForge(`mysql-server=${version}`, `mysql-client=${version}`)
}

interface Options {
  /** More flags, also at the initialization and for a replica. */
  readonly flags?: readonly string[]
  /** Each commit then waits for this disk, and so does a replica. */
  readonly disk?: SlowDisk | undefined
  /** Turns the new server into that of a managed service, and returns its master user. The least-privilege admin user is not created. */
  readonly imitate?: (asRoot: Client['query']) => Promise<Login>
}

interface MysqlOptions extends Options {
  readonly version?: MysqlVersion
  /** The master user of an imitation of RDS creates the least login, in place of root. */
  readonly imitatesRds?: boolean
  /** The server generates its CA, and a certificate that names no host. `endpoint` has that CA. */
  readonly generatesCertificate?: boolean
}

interface MariadbOptions extends Options {
  readonly version?: MariadbVersion
  /** The configuration of Debian's package, in place of MariaDB's built-in defaults. A server from the PATH has none. */
  readonly isPackaged?: boolean
  /** Plug-ins of Debian's package to load, such as `simple_password_check`. They start after the least login exists. */
  readonly plugins?: readonly string[]
}

export interface Installation {
  readonly engine: 'mysql' | 'mariadb'
  readonly inPlace: typeof inPlace
  readonly program: string
  /** Puts what the server needs into its folder, and returns its flags. The first says which option file to read. */
  readonly configure: (place: Place) => Promise<readonly string[]>
  readonly generatesCertificate?: boolean | undefined
  readonly disk?: SlowDisk | undefined
  /** Fills a new data directory. */
  readonly initialize: (place: Place, flags: readonly string[]) => Promise<unknown>
  /** Creates `my_app` and the least login on a new server. Returns the master user, if there is one. */
  readonly prepare: (server: Served, password: string) => Promise<Login | undefined>
  /** The SQL that makes a server follow the primary at this port, from the start of its binary log. */
  readonly follow: (port: number, password: string) => string
  /** The server's own tool for a dump. */
  readonly dumper: () => Promise<ClientProgram>
  /** Its command-line client, with the flags that allow the command `source`. */
  readonly client: ClientProgram
}

interface ClientProgram {
  readonly program: string
  readonly flags: readonly string[]
}

const followWithOldWords = (port: number, password: string, more = '') =>
  `CHANGE MASTER TO MASTER_HOST = '${HOST}', MASTER_PORT = ${port}, MASTER_USER = 'replica',
    MASTER_PASSWORD = '${password}'${more}; START REPLICA`

async function mysqlInstallation(options: MysqlOptions): Promise<Installation> {
  const { version = '9.6.0', flags = [], generatesCertificate } = options
  const bin = await installMysql(version)
  const program = join(bin, 'mysqld')
  return {
    engine: 'mysql',
    inPlace: inPlaceAsCurrentUser,
    program,
    configure: async () => [
      // mysqld runs as root only if `--user` says so.
      ...['--no-defaults', `--user=${userInfo().username}`, '--loose-mysqlx=OFF'],
      ...[`--auto-generate-certs=${generatesCertificate ? 'ON' : 'OFF'}`, ...flags],
    ],
    generatesCertificate,
    disk: options.disk,
    initialize: (place, all) => place.run(program, [...all, '--skip-log-bin', '--initialize-insecure']),
    async prepare({ asAdmin, port }, password) {
      if (options.imitate) return options.imitate(asAdmin)
      // In 8.0.22, a role's grant on a name with an escaped wildcard gives its members nothing.
      const pattern = version === '8.0.22' ? 'my_app' : '`my\\_app`'
      const application = `CREATE DATABASE my_app; CREATE ROLE app; GRANT ALL ON ${pattern}.* TO app`
      const login = codeOf('#login-mysql', '#login-mysql-admin').replace('CHANGE-ME', password)
      if (!options.imitatesRds) {
        // One at a time, as the mysql tool does. With several in one query, 8.0.22 writes the wrong ones to its binary log.
        const statements = `${application}; ${login}`.split(';').filter((each) => each.trim() !== '')
        for (const statement of statements) await asAdmin(statement)
        return undefined
      }

      const master = await imitateRdsForMysql(asAdmin)
      const asMaster = await connectWith({
        host: HOST,
        port,
        user: master.username,
        password: master.password,
      })
      await runOnce(asMaster, application, forRds(login))
      return master
    },
    follow: (port, password) =>
      version === '8.0.22'
        ? followWithOldWords(port, password, ', MASTER_SSL = 1')
        : `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${HOST}', SOURCE_PORT = ${port},
            SOURCE_USER = 'replica', SOURCE_PASSWORD = '${password}', SOURCE_SSL = 1; START REPLICA`,
    dumper: async () => ({ program: join(bin, 'mysqldump'), flags: ['--set-gtid-purged=OFF'] }),
    client: { program: join(bin, 'mysql'), flags: version === '9.6.0' ? ['--commands'] : [] },
  }
}

/** Copies a file into the server's folder, because the server's user cannot read the cache. */
async function copyInto(place: Place, file: string): Promise<string> {
  const copy = join(place.folder, basename(file))
  await copyFile(file, copy)
  return copy
}

export const copyFromDebian = async (place: Place, debianPackage: string, file: string): Promise<string> =>
  copyInto(place, join(await unpackedFromDebian(debianPackage), file))

export async function mariadbInstallation(options: MariadbOptions): Promise<Installation> {
  const { flags = [], plugins = [] } = options
  const files = await installMariadb(options.version)
  const { mariadb, mariadbd, mariadbInstallDb } = files.programs
  return {
    engine: 'mariadb',
    inPlace: files.inPlace,
    program: mariadbd,
    disk: options.disk,
    async configure(place) {
      if (!files.serverPackage) return ['--no-defaults', ...files.flags, ...flags]
      const root = await files.serverPackage()
      const copy = (file: string) => copyInto(place, join(root, file))
      for (const plugin of plugins) await copy(`usr/lib/mysql/plugin/${plugin}.so`)
      const defaults = options.isPackaged
        ? `--defaults-file=${await copy('etc/mysql/mariadb.conf.d/50-server.cnf')}`
        : '--no-defaults'
      return [defaults, `--plugin-dir=${place.folder}`, ...files.flags, ...flags]
    },
    initialize: (place, all) =>
      place.run(mariadbInstallDb, [...all, '--auth-root-authentication-method=normal', '--skip-test-db']),
    async prepare({ asAdmin }, password) {
      if (options.imitate) return options.imitate(asAdmin)
      await asAdmin(`CREATE DATABASE my_app; ${codeOf('#login-mariadb').replace('CHANGE-ME', password)}`)
      for (const plugin of plugins) await asAdmin(`INSTALL SONAME '${plugin}'`)
      return undefined
    },
    follow: followWithOldWords,
    dumper: async () => ({ program: await files.dumpProgram(), flags: [] }),
    client: { program: mariadb, flags: [] },
  }
}

export interface MysqlServer extends DatabaseServer {
  readonly startReplica: () => Promise<Replica & Pick<Served, 'restart'>>
  /** Promotes the replica, which must have caught up, and makes this server follow it. For MySQL 8.4 and newer. */
  readonly switchOver: (replica: Replica) => Promise<void>
}

export const startMysql = async (options: MysqlOptions = {}): Promise<MysqlServer> =>
  start(await mysqlInstallation(options))

export const startMariadb = async (options: MariadbOptions = {}): Promise<DatabaseServer> =>
  start(await mariadbInstallation(options))

const BINARY_LOG = ['--server-id=1', '--log-bin=log', '--sync-binlog=0', '--log-bin-trust-function-creators']

function start(installation: Installation): Promise<MysqlServer> {
  return installation.inPlace(installation.engine, async (place) => {
    const authority = await createCa(place)
    return prepare(installation, place, authority, await serve(installation, place, authority, BINARY_LOG))
  })
}

/** Prepares a new server for the operator. */
export async function prepare(
  installation: Installation,
  place: Place,
  authority: Authority,
  served: Served,
): Promise<MysqlServer> {
  const { engine } = installation
  const { port, socketPath, asAdmin, crash, stop } = served
  const caFile = installation.generatesCertificate ? join(place.folder, 'data', 'ca.pem') : authority.certFile
  const endpoint = await leastLogin(engine, port, caFile)
  const master = await installation.prepare(served, endpoint.password)

  const connect: DatabaseServer['connect'] = (
    user,
    password,
    { options: _, usesSocket, usesTls = !usesSocket, ...more } = {},
  ) => {
    const way = usesSocket ? { socketPath } : { host: HOST, port }
    return connectWith({
      ...way,
      ...(usesTls && { ssl: { rejectUnauthorized: false } }),
      user,
      password,
      ...more,
    })
  }

  const replicationPassword = newPassword()
  let lastServerId = 1
  const startReplica: MysqlServer['startReplica'] = () =>
    installation.inPlace(`${engine}-replica`, async (other) => {
      const flags = [`--server-id=${++lastServerId}`, '--read-only']
      await asAdmin(`CREATE USER IF NOT EXISTS replica IDENTIFIED BY '${replicationPassword}'`)
      await asAdmin('GRANT REPLICATION SLAVE ON *.* TO replica')
      const replica = await serve(installation, other, authority, flags)
      await replica.asAdmin(installation.follow(port, replicationPassword))
      return {
        ...replica,
        pause: async () => void (await replica.asAdmin('STOP REPLICA SQL_THREAD')),
        resume: async () => void (await replica.asAdmin('START REPLICA SQL_THREAD')),
      }
    })

  async function switchOver(replica: Replica): Promise<void> {
    await replica.asAdmin(
      'STOP REPLICA; RESET REPLICA ALL; RESET BINARY LOGS AND GTIDS; SET GLOBAL read_only = OFF',
    )
    await asAdmin(`SET GLOBAL read_only = ON; ${installation.follow(replica.port, replicationPassword)}`)
  }

  // Not as the server's user, which may be unable to read the cache.
  const runClient = ({ program, flags }: ClientProgram, args: readonly string[]) =>
    succeed(program, ['--no-defaults', '-uroot', '-S', socketPath, ...flags, ...args])
  async function dump(): Promise<string> {
    const file = join(place.folder, 'dump.sql')
    await runClient(await installation.dumper(), ['--all-databases', '--flush-privileges', '-r', file])
    return file
  }
  const restore = async (file: string) =>
    void (await runClient(installation.client, ['-e', `source ${file}`]))
  return {
    endpoint,
    ...(master && { master }),
    authority,
    asAdmin,
    connect,
    startReplica,
    switchOver,
    dump,
    restore,
    crash,
    stop,
  }
}

async function connectWith(options: mysql.ConnectionOptions): Promise<Client> {
  const client = await mysql.createConnection({
    multipleStatements: true,
    connectTimeout: 0,
    allowPublicKeyRetrieval: true,
    ...options,
  })
  client.on('error', () => undefined)
  return { query: async (sql) => (await client.query(sql))[0] as Rows, close: () => client.destroy() }
}

interface Served extends Pick<DatabaseServer, 'asAdmin' | 'crash' | 'stop'> {
  readonly port: number
  readonly socketPath: string
  /** Starts the server again on the same port, with these flags in place of its own. `asAdmin` stops working. */
  readonly restart: (flags: readonly string[]) => Promise<void>
}

/** Starts a server that has no data yet. */
export async function serve(
  installation: Installation,
  place: Place,
  authority: Authority,
  more: readonly string[],
): Promise<Served> {
  const { disk } = installation
  const flags = [
    ...(await installation.configure(place)),
    ...[`--datadir=${join(place.folder, 'data')}`, `--innodb-flush-log-at-trx-commit=${disk ? 1 : 0}`],
    // With O_DIRECT, MariaDB writes its log without a sync.
    ...(disk ? ['--innodb-flush-method=fsync'] : []),
    // Otherwise every client would come from `localhost`, as no pod does.
    '--skip-name-resolve',
  ]
  await installation.initialize(place, flags)

  const [port = 0] = await freePorts(1)
  const socketPath = join(place.folder, 'socket')
  const address = [
    `--socket=${socketPath}`,
    `--pid-file=${socketPath}.pid`,
    `--port=${port}`,
    `--bind-address=${HOST}`,
  ]
  const pair = await place.giveCopy(await authority.serverFor([HOST]))
  const tls = installation.generatesCertificate
    ? []
    : [`--ssl-ca=${authority.certFile}`, `--ssl-cert=${pair.certFile}`, `--ssl-key=${pair.keyFile}`]
  const asRoot = () => connectWith({ socketPath, user: 'root' })
  // Galera looks for its script on the PATH.
  const command = [
    `PATH=${place.folder}:${process.env.PATH}`,
    ...(disk?.variables ?? []),
    installation.program,
  ]
  const run = (own: readonly string[]) =>
    place.serve('env', [...command, ...flags, ...address, ...tls, '--connect-timeout=120', ...own], {
      // A Galera node accepts connections before it can read tables.
      answers: async () => runOnce(await asRoot(), 'SELECT 1 FROM mysql.db'),
    })
  await run(more)
  let root = await asRoot()
  const asAdmin = (sql: string) => root.query(sql)
  // MariaDB's root has no password, so it may use only the socket in the server's own folder.
  const others = await asAdmin("SELECT User, Host FROM mysql.user WHERE User = '' OR Host <> 'localhost'")
  for (const { User, Host } of others) await asAdmin(`DROP USER IF EXISTS '${User}'@'${Host}'`)

  async function restart(own: readonly string[]): Promise<void> {
    await asAdmin('SET GLOBAL innodb_fast_shutdown = 0; SHUTDOWN')
    await eventually('the server has stopped', async () => !existsSync(`${socketPath}.pid`))
    await run(own)
  }

  async function crash(): Promise<void> {
    const pid = Number(await readFile(`${socketPath}.pid`, 'utf8'))
    process.kill(pid, 'SIGKILL')
    await eventually('the server has exited', async () => !existsSync(`/proc/${pid}`))
    await run(more)
    root = await asRoot()
  }
  return { port, socketPath, asAdmin, restart, crash, stop: place.close }
}
