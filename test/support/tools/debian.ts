import { existsSync, globSync, rmSync } from 'node:fs'
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join, relative } from 'node:path'
import { succeed } from '../processes/command.ts'
import { onProcessEnd } from '../processes/daemon.ts'
import { cachedFolder, cacheFolder, report, withLock } from './cache.ts'
import { installed } from './path.ts'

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

const NAMES = Object.keys(WANTED) as readonly (keyof Programs)[]

/** Finds the programs of every engine, and installs the missing ones from Debian. */
export const installEngines = (): Promise<Programs> => installPrograms(...NAMES)

/** Finds these programs, and installs the missing ones from Debian. */
export async function installPrograms<Name extends keyof Programs>(
  ...names: readonly Name[]
): Promise<Pick<Programs, Name>> {
  const before = await programFolders()
  const missing = names.filter((name) => findIn(before, name) === undefined)
  if (missing.length > 0) await fromDebian([...new Set(missing.map((name) => WANTED[name][1]))])

  const after = await programFolders()
  const entries = names.map((name) => {
    const path = findIn(after, name)
    if (path === undefined) throw new Error(`${WANTED[name][0]} is still missing after its installation`)
    return [name, path] as const
  })
  return Object.fromEntries(entries) as Pick<Programs, Name>
}

const findIn = (folders: readonly string[], name: keyof Programs): string | undefined =>
  folders.map((folder) => join(folder, WANTED[name][0])).find((path) => existsSync(path))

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

export const HAS_APT = installed('apt-get') !== undefined

/** Whether the tests may install Debian's packages, as they do in CI. */
export const IS_ROOT_ON_DEBIAN = HAS_APT && process.getuid?.() === 0

/** Installs Debian packages without starting their services. */
export async function fromDebian(packages: readonly string[]): Promise<void> {
  if (!IS_ROOT_ON_DEBIAN) {
    throw new Error(
      `this test needs Debian packages that only root can install. Run "sudo apt-get install ${packages.join(' ')}", ` +
        'or add the equivalent programs to the PATH',
    )
  }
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
  await extractPackagesIn(folder)
}

async function extractPackagesIn(folder: string): Promise<void> {
  for (const file of globSync('*.deb', { cwd: folder })) {
    await succeed('dpkg-deb', ['--extract', file, '.'], { cwd: folder })
    await rm(join(folder, file))
  }
}

export interface Unpackable {
  readonly packages: readonly string[]
  /** The paths of the programs that must run. */
  readonly programs: readonly string[]
}

/**
 * Unpacks packages into the cache, once, together with the dependencies that this machine lacks. It does not need root.
 * Returns the folder that stands for `/`.
 */
export const unpackedWithDependencies = (name: string, { packages, programs }: Unpackable): Promise<string> =>
  cachedFolder(`debian-runnable-${name}`, [], async (root) => {
    report(`downloading ${packages.join(', ')} with apt, without installing them (once)`)
    await updatePackageLists()
    await mkdir(join(root, 'partial'))
    const download = ['install', '--download-only', '--reinstall', '--no-install-recommends']
    await aptGet(['-o', `Dir::Cache::archives=${root}`, ...download, ...packages])
    await extractPackagesIn(root)
    for (const program of programs) await useUnpackedLibraries(root, join(root, program))
  })

/** Replaces a program with a script that starts it with the unpacked libraries on its search path. */
async function useUnpackedLibraries(root: string, program: string): Promise<void> {
  const folders = globSync('{lib,usr/lib}/*-linux-gnu*', { cwd: root })
  const searchPath = ['usr/lib', ...folders].map((folder) => `$root/${folder}`).join(':')
  await rename(program, `${program}.real`)
  const script = `#!/bin/sh
root="$(dirname "$0")/${relative(dirname(program), root)}"
LD_LIBRARY_PATH="${searchPath}" exec "$0.real" "$@"
`
  await writeFile(program, script, { mode: 0o755 })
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
  const run = async () => succeed('apt-get', ['-qq', ...(await aptOptions()), ...args], { cwd })
  return run().catch(async () => {
    await updatePackageLists()
    return run()
  })
}

async function updatePackageLists(): Promise<void> {
  const options = await aptOptions()
  await withLock('debian', () => succeed('apt-get', ['-qq', ...options, 'update']))
}

/** Only root can update the package lists of the machine, so other users keep their own in the cache. */
async function aptOptions(): Promise<readonly string[]> {
  if (!HAS_APT) throw new Error('this test downloads Debian packages with apt-get, so it runs only on Debian')
  if (IS_ROOT_ON_DEBIAN) return []
  const folder = join(cacheFolder(), 'apt')
  for (const each of ['lists', 'archives']) await mkdir(join(folder, each, 'partial'), { recursive: true })
  const options = [
    `Dir::State::lists=${join(folder, 'lists')}`,
    `Dir::Cache=${folder}`,
    'Debug::NoLocking=true',
  ]
  return options.flatMap((option) => ['-o', option])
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
