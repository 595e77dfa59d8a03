import { existsSync, globSync, rmSync } from 'node:fs'
import { readdir, rm, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { onProcessEnd } from '../processes/daemon.ts'
import { cachedFolder, withLock } from './cache.ts'

/** Where the engines' programs are. */
export interface Programs {
  readonly initdb: string
  readonly pgCtl: string
  readonly postgres: string
  readonly psql: string
  readonly mariadb: string
  readonly mariadbd: string
  readonly mariadbInstallDb: string
  readonly clickhouseClient: string
  readonly clickhouseServer: string
  readonly redisCli: string
  readonly redisServer: string
  readonly nginx: string
  readonly curl: string
  readonly natsServer: string
  readonly rabbitmqServer: string
  readonly epmd: string
  readonly amqpDeclareQueue: string
}

/** A program's name and the Debian package that has it. MariaDB's core packages come without a service. */
const WANTED: Readonly<Record<keyof Programs, readonly [program: string, debianPackage: string]>> = {
  initdb: ['initdb', 'postgresql'],
  pgCtl: ['pg_ctl', 'postgresql'],
  postgres: ['postgres', 'postgresql'],
  psql: ['psql', 'postgresql-client'],
  mariadb: ['mariadb', 'mariadb-client-core'],
  mariadbd: ['mariadbd', 'mariadb-server-core'],
  mariadbInstallDb: ['mariadb-install-db', 'mariadb-server-core'],
  clickhouseClient: ['clickhouse-client', 'clickhouse-client'],
  clickhouseServer: ['clickhouse-server', 'clickhouse-server'],
  redisCli: ['redis-cli', 'redis-tools'],
  redisServer: ['redis-server', 'redis-server'],
  nginx: ['nginx', 'nginx'],
  curl: ['curl', 'curl'],
  natsServer: ['nats-server', 'nats-server'],
  rabbitmqServer: ['rabbitmq-server', 'rabbitmq-server'],
  epmd: ['epmd', 'erlang-base'],
  amqpDeclareQueue: ['amqp-declare-queue', 'amqp-tools'],
}

/** Finds every engine's programs, and installs missing ones from Debian. */
export async function installEngines(): Promise<Programs> {
  const before = await find()
  if (isComplete(before)) return before
  await fromDebian(packagesOf(before))
  const after = await find()
  if (isComplete(after)) return after
  throw new Error(`still missing after installation: ${missing(after).join(', ')}`)
}

type Found = { readonly [name in keyof Programs]: string | undefined }

const NAMES = Object.keys(WANTED) as readonly (keyof Programs)[]

async function find(): Promise<Found> {
  const folders = await programFolders()
  const entries = NAMES.map((name) => {
    const paths = folders.map((folder) => join(folder, WANTED[name][0]))
    return [name, paths.find((path) => existsSync(path))] as const
  })
  return Object.fromEntries(entries) as Found
}

/**
 * Debian keeps PostgreSQL's server outside PATH, in one folder per version; the newest wins. The `rabbitmq-server` on
 * PATH is a wrapper that only root and RabbitMQ's user can run.
 */
async function programFolders(): Promise<readonly string[]> {
  const path = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '')
  return [...(await postgresqlFolders()), '/usr/lib/rabbitmq/bin', ...path, '/usr/sbin', '/usr/bin']
}

/** Debian's folders of PostgreSQL's programs, the newest version first. */
export async function postgresqlFolders(): Promise<readonly string[]> {
  const root = '/usr/lib/postgresql'
  const versions = await readdir(root).catch(() => [])
  return versions.toSorted((a, b) => Number(b) - Number(a)).map((version) => join(root, version, 'bin'))
}

const missing = (found: Found): readonly (keyof Programs)[] =>
  NAMES.filter((name) => found[name] === undefined)

const isComplete = (found: Found): found is Programs => missing(found).length === 0

const packagesOf = (found: Found): readonly string[] => [
  ...new Set(missing(found).map((name) => WANTED[name][1])),
]

/** Installs Debian packages without starting their services. */
export async function fromDebian(packages: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) throw new Error(`as root: apt-get install ${packages.join(' ')}`)
  const env = { DEBIAN_FRONTEND: 'noninteractive', NEEDRESTART_SUSPEND: '1' }
  const options = ['-o', 'DPkg::Lock::Timeout=300', '-qq', '-y']
  const install = async () => {
    await succeed('apt-get', [...options, 'update'], { env })
    await succeed('apt-get', [...options, 'install', '--no-install-recommends', ...packages], { env })
  }
  await withLock('debian', () => withoutServices(install))
}

/** Unpacks a Debian package into the cache, once, and returns the folder. Installing it would change `/etc` and add a service. */
export const unpackedFromDebian = (name: string): Promise<string> =>
  cachedFolder(`debian-${name}`, [], (folder) => unpackFromDebian([name], folder))

/** Unpacks packages into an existing folder, without their dependencies. */
export async function unpackFromDebian(packages: readonly string[], folder: string): Promise<void> {
  await aptGet(['download', ...packages], folder)
  for (const file of globSync('*.deb', { cwd: folder })) {
    await succeed('dpkg-deb', ['--extract', file, '.'], { cwd: folder })
    await rm(join(folder, file))
  }
}

/** The packages that apt would install for these on an empty system. */
export async function listWithDependencies(packages: readonly string[]): Promise<readonly string[]> {
  const onEmptySystem = ['-o', 'Dir::State::status=/dev/null', '-o', 'Dir::Cache::pkgcache=']
  const plan = await aptGet([
    ...onEmptySystem,
    'install',
    '--simulate',
    '--no-install-recommends',
    ...packages,
  ])
  return plan.match(/(?<=^Inst )\S+/gm) ?? []
}

/** A new machine has no package lists, or old ones. So after a failure, this updates them and tries again. */
function aptGet(args: readonly string[], cwd = process.cwd()): Promise<string> {
  const run = () => succeed('apt-get', ['-qq', ...args], { cwd })
  return run().catch(async () => {
    await withLock('debian', () => succeed('apt-get', ['-qq', 'update']))
    return run()
  })
}

const POLICY = '/usr/sbin/policy-rc.d'

/**
 * Keeps packages from starting or stopping services during `work`: `invoke-rc.d` treats exit code 101 as a denial
 * (Debian's README.policy-rc.d). An existing policy is left in place.
 */
async function withoutServices(work: () => Promise<void>): Promise<void> {
  const created = await writeFile(POLICY, '#!/bin/sh\nexit 101\n', { mode: 0o755, flag: 'wx' }).then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'EEXIST') return false
      throw error
    },
  )
  if (!created) return work()
  const forget = onProcessEnd(() => rmSync(POLICY, { force: true }))
  try {
    await work()
  } finally {
    await rm(POLICY, { force: true })
    forget()
  }
}
