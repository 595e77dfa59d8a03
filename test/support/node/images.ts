import { existsSync, globSync } from 'node:fs'
import { chmod, cp, glob, mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { getCACertificates } from 'node:tls'
import { VERSION } from '../../../src/version.ts'
import { succeed } from '../processes/command.ts'
import { ROOT } from '../root.ts'
import { cachedFolder, removeAbandoned, removeStale, report } from '../tools/cache.ts'
import { fromCondaForge, listCondaFiles } from '../tools/conda.ts'
import { fromDebian, listWithDependencies, unpackFromDebian } from '../tools/debian.ts'
import { goTools } from '../tools/go.ts'
import { buildInputs } from '../tools/own-build.ts'
import { installed } from '../tools/path.ts'
import { buildRelease, LAST_RELEASE } from '../tools/releases.ts'

export const KNATIVE_PARTS = ['activator', 'autoscaler', 'controller', 'queue', 'webhook']

/** The test node builds these images itself. They carry their public names, so that any other cluster can pull them instead. */
export const IMAGES = {
  node: 'docker.io/library/node:26',
  postgres: 'ghcr.io/cloudnative-pg/postgresql:15-minimal-trixie',
  /** Lacks the public image's entry point, so a pod must bring its own command. */
  plainPostgres: 'docker.io/library/postgres:15',
  postgres18: 'ghcr.io/cloudnative-pg/postgresql:18-minimal-trixie',
  /** The same image. It has only a few of the shell's tools, and a stand-in for `docker-entrypoint.sh`. */
  plainPostgres18: 'docker.io/library/postgres:18',
  /** CloudNativePG's default for a Pooler. Holds Debian's 1.24. */
  pgbouncer: 'ghcr.io/cloudnative-pg/pgbouncer:1.25.1',
  /** Holds Debian's 7.88. */
  curl: 'docker.io/curlimages/curl:8.16.0',
  mariadb: 'docker.io/library/mariadb:10.11',
  nginx: 'docker.io/library/nginx:stable',
  /** Holds Debian's 2.6. */
  haproxy: 'docker.io/library/haproxy:3.2',
  traefik: 'docker.io/library/traefik:v3.7.1',
  /** Holds Debian's 18.16. */
  clickhouse: 'docker.io/clickhouse/clickhouse-server:25.8',
  valkey: 'docker.io/valkey/valkey:9.1',
  /** Holds Debian's 6.1, behind PHP's own web server. */
  wordpress: 'docker.io/library/wordpress:7',
  /** The application in the folder `django`. */
  django: 'dev.local/django:1',
  cloudNativePg: 'ghcr.io/cloudnative-pg/cloudnative-pg:1.30.0',
  helmController: 'ghcr.io/fluxcd/helm-controller:v1.4.0',
  mariadbOperator: 'ghcr.io/mariadb-operator/mariadb-operator:0.38.1',
  knative: (part: string) => `gcr.io/knative-releases/knative.dev/serving/cmd/${part}:v1.15.2`,
  pause: 'dev.local/pause:1',
  smallest: 'dev.local/smallest:1',
  released: `dev.local/released:${LAST_RELEASE}`,
  /** The name in the install pages. */
  mintonce: `registry.example.org/mintonce:${VERSION}`,
} as const

export interface Archive {
  readonly file: string
  /** The archive holds the first name; the others are tags of the same image. */
  readonly names: readonly [string, ...string[]]
}

const SCRATCH = ['/dev/shm', 'mintonce-image.'] as const

const OF_DEBIAN = [
  IMAGES.node,
  IMAGES.postgres,
  IMAGES.plainPostgres,
  IMAGES.mariadb,
  IMAGES.nginx,
  IMAGES.curl,
] as const
const OF_MINTONCE = [
  IMAGES.mintonce,
  `ghcr.io/mintonce/mintonce:${VERSION}`,
  `kind.local/mintonce:${VERSION}`,
] as const
const OF_POSTGRES_18 = [IMAGES.postgres18, IMAGES.plainPostgres18] as const

type Recipe = readonly [names: Archive['names'], build: () => Promise<Archive>]

/** An image of one tool of a Go module. */
const compiled = (image: string, module: string, tool: string, ...paths: readonly string[]): Recipe => [
  [image],
  async () => ofProgram(image, join(await goTools(module), tool), paths),
]

const GO_ARCH = process.arch.replace('x64', 'amd64')

const RECIPES: readonly Recipe[] = [
  [OF_DEBIAN, debian],
  [OF_MINTONCE, mintonce],
  [[IMAGES.traefik], traefik],
  [[IMAGES.haproxy], haproxy],
  [[IMAGES.clickhouse], clickhouse],
  [[IMAGES.valkey], valkey],
  [OF_POSTGRES_18, postgres18],
  [[IMAGES.pgbouncer], pgbouncer],
  [[IMAGES.released], released],
  [[IMAGES.wordpress], wordpress],
  [[IMAGES.django], django],
  compiled(IMAGES.pause, 'small', 'pause'),
  compiled(IMAGES.smallest, 'small', 'ok'),
  compiled(IMAGES.cloudNativePg, 'cloudnative-pg', 'manager', `/operator/manager_${GO_ARCH}`),
  compiled(IMAGES.helmController, 'helm-controller', 'helm-controller'),
  compiled(IMAGES.mariadbOperator, 'mariadb-operator', 'controller'),
  ...KNATIVE_PARTS.map((part) => compiled(IMAGES.knative(part), 'knative', part)),
]

/** Returns the wanted images, and builds those that are not in the cache yet. */
export async function buildImages(
  isWanted: (names: Archive['names']) => boolean,
): Promise<readonly Archive[]> {
  const archives: Archive[] = []
  for (const [names, buildIt] of RECIPES) if (isWanted(names)) archives.push(await buildIt())
  return archives
}

/** The project's own Dockerfile, on the base that was made here. */
async function mintonce(): Promise<Archive> {
  const inputs = [join(ROOT, 'Dockerfile'), ...(await buildInputs())]
  const image = await build(OF_MINTONCE, inputs, (scratch) => onDebian(scratch, ROOT))
  await removeStale('image-mintonce-*-*', dirname(image.file))
  return image
}

/** The last release, from its own Dockerfile. */
function released(): Promise<Archive> {
  return build([IMAGES.released], [], async (scratch) => onDebian(scratch, await buildRelease(LAST_RELEASE)))
}

async function onDebian(scratch: string, checkout: string): Promise<readonly string[]> {
  const base = await debian()
  await buildah(scratch, 'pull', `docker-archive:${base.file}`)
  return ['--build-arg', `NODE=${IMAGES.node}`, checkout]
}

export function debian(): Promise<Archive> {
  const recipe = join(import.meta.dirname, 'debian.Containerfile')
  const entrypoint = join(import.meta.dirname, 'mariadb-entrypoint.sh')
  const inputs = [recipe, entrypoint, process.execPath]
  return build(OF_DEBIAN, inputs, async (scratch) => {
    const root = join(scratch, 'context/root')
    await contained(scratch, 'debootstrap', '--variant=minbase', 'bookworm', root)
    await rm(join(root, 'dev'), { recursive: true })
    const npm = join(await realpath(process.env.npm_execpath ?? installed('npm') ?? 'npm'), '../..')
    await cp(npm, join(root, 'usr/local/lib/node_modules/npm'), { recursive: true })
    for (const file of [process.execPath, entrypoint])
      await cp(file, join(root, 'usr/local/bin', basename(file)))
    await writeFile(join(root, 'usr/local/share/host-ca.crt'), getCACertificates().join('\n'))
    return ['--file', recipe, dirname(root)]
  })
}

/** conda-forge's build needs no library, but it does need the dynamic loader. */
async function traefik(): Promise<Archive> {
  const files = [join(await fromCondaForge('traefik=3.7.1'), 'traefik'), '/lib64/ld-linux-x86-64.so.2']
  return build([IMAGES.traefik], files, async (scratch) => {
    const context = join(scratch, 'context')
    for (const file of files) await cp(file, join(context, basename(file)), { dereference: true })
    const recipe = ['FROM scratch', 'COPY traefik /', 'COPY ld-* /lib64/', 'ENTRYPOINT ["/traefik"]']
    await writeFile(join(context, 'Containerfile'), recipe.join('\n'))
    return [context]
  })
}

async function clickhouse(): Promise<Archive> {
  const server = '/usr/sbin/clickhouse-server'
  if (!existsSync(server)) await fromDebian(['clickhouse-server'])
  const files = {
    '/etc/clickhouse-server/config.xml': join(import.meta.dirname, 'clickhouse/config.xml'),
    '/etc/clickhouse-server/users.xml': join(import.meta.dirname, 'clickhouse/users.xml'),
    '/usr/share/zoneinfo/UTC': '/usr/share/zoneinfo/UTC',
  }
  return withLibraries([IMAGES.clickhouse], [server], files, [
    'ENV TZ=UTC',
    'ENTRYPOINT ["clickhouse-server", "--config-file=/etc/clickhouse-server/config.xml"]',
  ])
}

/** With the tools that the example's script uses. */
async function valkey(): Promise<Archive> {
  const folder = await fromCondaForge('valkey-server=9.1.0')
  const programs = [
    ...['valkey-server', 'valkey-cli'].map((name) => join(folder, name)),
    ...['sh', 'base64', 'cat', 'head', 'sha256sum', 'sleep'].map((name) => join('/bin', name)),
  ]
  return withLibraries([IMAGES.valkey], programs, {}, ['WORKDIR /data'])
}

const MODULE_OR_DATA = /^(lib\/[^/]+\.so$|share\/|ssl\/openssl\.cnf$)/

/** conda-forge's build, with the tools that the plain example's script uses. */
async function postgres18(): Promise<Archive> {
  const prefix = dirname(await fromCondaForge('postgresql=18.6'))
  const ofServer = 'postgres initdb pg_ctl pg_controldata pg_basebackup pg_rewind'
  const ofClients = 'psql pg_isready pg_dump pg_dumpall pg_restore openssl'
  const programs = [
    ...`${ofServer} ${ofClients}`.split(' ').map((name) => join(prefix, 'bin', name)),
    ...['sh', 'cat', 'chmod', 'mkdir', 'mv', 'rm', 'sleep', 'test', 'touch'].map((name) =>
      join('/bin', name),
    ),
  ]
  const files: Record<string, string> = {
    '/etc/passwd': join(import.meta.dirname, 'postgres.passwd'),
    '/bin/docker-entrypoint.sh': join(import.meta.dirname, 'postgres-entrypoint.sh'),
  }
  // The paths of modules and data are compiled in, so they stay the same. In the image, every user can read them.
  for (const name of ['postgresql', 'libpq', 'tzdata', 'openssl']) {
    const needed = (await listCondaFiles(prefix, name)).filter((path) => MODULE_OR_DATA.test(path))
    for (const path of needed) files[join(prefix, path)] = join(prefix, path)
  }
  return withLibraries(OF_POSTGRES_18, programs, files, ['STOPSIGNAL SIGINT'])
}

/** From Debian 13, because Debian 12's PgBouncer does not know `auth_dbname`, which CloudNativePG sets. */
function pgbouncer(): Promise<Archive> {
  return build([IMAGES.pgbouncer], [], async (scratch) => {
    const root = join(scratch, 'context/root')
    await mkdir(join(root, 'etc'), { recursive: true })
    const download = ['--download-only', '--variant=minbase', '--include=pgbouncer']
    await contained(scratch, 'debootstrap', ...download, 'trixie', join(scratch, 'debian'))
    for await (const file of glob(join(scratch, 'debian/var/cache/apt/archives/*.deb'))) {
      const isNeeded = /^(pgbouncer|zlib|lib(?!perl))/.test(basename(file))
      if (isNeeded) await succeed('dpkg-deb', ['--extract', file, root])
    }
    for (const folder of ['lib', 'lib64']) await symlink(`usr/${folder}`, join(root, folder))
    // The operator starts it by this path, and as this user.
    await cp(join(root, 'usr/sbin/pgbouncer'), join(root, 'usr/bin/pgbouncer'))
    await writeFile(join(root, 'etc/passwd'), 'pgbouncer:x:998:996::/:/bin/false\n')
    await writeFile(join(dirname(root), 'Containerfile'), 'FROM scratch\nCOPY root /')
    return [dirname(root)]
  })
}

function haproxy(): Promise<Archive> {
  return ofPackages(IMAGES.haproxy, { withDependencies: ['haproxy'], alone: [] }, {}, ['ENV PATH=/usr/sbin'])
}

function wordpress(): Promise<Archive> {
  const folder = join(import.meta.dirname, 'wordpress')
  const files = {
    '/usr/share/wordpress/wp-config.php': join(folder, 'wp-config.php'),
    '/etc/php.ini': join(folder, 'php.ini'),
  }
  const packages = {
    withDependencies: ['php-cli', 'php-mysql'],
    alone: ['wordpress', 'wordpress-theme-twentytwentythree'],
  }
  return ofPackages(IMAGES.wordpress, packages, files, [
    // The installer sends requests to its own site.
    'ENV PHP_CLI_SERVER_WORKERS=3',
    'CMD ["/usr/bin/php.default", "-c", "/etc/php.ini", "-S", "0.0.0.0:80", "-t", "/usr/share/wordpress"]',
  ])
}

function django(): Promise<Archive> {
  const folder = join(import.meta.dirname, 'django')
  const files = Object.fromEntries(
    globSync('**/*.py', { cwd: folder })
      .sort()
      .map((name) => [join('/app', name), join(folder, name)]),
  )
  const withDependencies = [
    'python3-django',
    'python3-psycopg2',
    'python3-dj-database-url',
    'python3-gunicorn',
  ]
  return ofPackages(IMAGES.django, { withDependencies, alone: [] }, files, [
    'WORKDIR /app',
    'ENV PATH=/usr/bin DJANGO_SETTINGS_MODULE=settings',
  ])
}

/** Only an installation needs these packages. */
const INSTALLERS = /^(debconf|dpkg|tar|ucf|psmisc|sensible-utils|perl.*|libmagic.*)$/

/** No test reads these files. */
const UNREAD =
  'usr/{share/{doc,man,locale},lib/*/gconv,lib/python3/dist-packages/django/**/locale/*/LC_MESSAGES}'

/** An image of unpacked Debian packages. None of their scripts runs, and there is no shell. */
const ofPackages = (
  image: string,
  packages: { readonly withDependencies: readonly string[]; readonly alone: readonly string[] },
  files: Readonly<Record<string, string>>,
  instructions: readonly string[],
): Promise<Archive> =>
  build([image], Object.values(files), async (scratch) => {
    const root = join(scratch, 'context/root')
    await mkdir(join(root, 'tmp'), { recursive: true })
    const needed = (await listWithDependencies(packages.withDependencies)).filter(
      (name) => !INSTALLERS.test(name),
    )
    await unpackFromDebian([...needed, ...packages.alone], root)
    for (const path of globSync(UNREAD, { cwd: root })) await rm(join(root, path), { recursive: true })
    for (const [to, from] of Object.entries(files)) await cp(from, join(root, to))
    await writeFile(
      join(dirname(root), 'Containerfile'),
      ['FROM scratch', 'COPY root /', ...instructions].join('\n'),
    )
    return [dirname(root)]
  })

/** An image of this machine's programs and their libraries. It builds and loads much faster than one on Debian. */
const withLibraries = (
  names: Archive['names'],
  programs: readonly string[],
  files: Readonly<Record<string, string>>,
  instructions: readonly string[],
): Promise<Archive> =>
  build(names, [...programs, ...Object.values(files)], async (scratch) => {
    const root = join(scratch, 'context/root')
    const copy = (from: string, to: string) => cp(from, join(root, to), { dereference: true })
    for (const program of programs) {
      await copy(program, `bin/${basename(program)}`)
      // Only the dynamic loader is listed without an arrow, and it must keep its path.
      for (const [, arrow, path = ''] of (await succeed('ldd', [program])).matchAll(/(=> )?(\/\S+) \(/g))
        await copy(path, arrow ? `lib/${basename(path)}` : path)
    }
    for (const [to, from] of Object.entries(files)) await copy(from, to)
    for (const writable of ['tmp', 'data']) {
      await mkdir(join(root, writable))
      await chmod(join(root, writable), 0o1777)
    }
    const recipe = ['FROM scratch', 'COPY root /', 'ENV PATH=/bin', ...instructions]
    await writeFile(join(dirname(root), 'Containerfile'), recipe.join('\n'))
    return [dirname(root)]
  })

/** An image of one static program, which is also copied to `paths`. */
const ofProgram = (image: string, program: string, paths: readonly string[]): Promise<Archive> =>
  build([image], [program], async (scratch) => {
    const name = basename(program)
    const copies = [`/${name}`, ...paths].map((path) => `COPY ${name} ${path}`)
    const recipe = join(scratch, 'Containerfile')
    await writeFile(
      recipe,
      ['FROM scratch', ...copies, 'USER 65532:65532', `ENTRYPOINT ["/${name}"]`].join('\n'),
    )
    return ['--file', recipe, dirname(program)]
  })

/** `prepare` gets a folder in memory, and returns the arguments of `buildah build`. */
async function build(
  names: Archive['names'],
  inputs: readonly string[],
  prepare: (scratch: string) => Promise<readonly string[]>,
): Promise<Archive> {
  const [name] = names
  const folder = await cachedFolder(
    `image-${basename(name).replace(':', '-')}`,
    inputs,
    async (unfinished) => {
      report(`building the image ${name}`)
      await removeAbandoned(...SCRATCH)
      const scratch = await mkdtemp(`${join(...SCRATCH)}${process.pid}.`)
      try {
        const options = ['--pull-never', '--isolation=chroot', '--network=host', '--tag', name]
        await buildah(scratch, 'build', ...options, ...(await prepare(scratch)))
        await buildah(scratch, 'push', name, `docker-archive:${join(unfinished, 'image.tar')}:${name}`)
      } finally {
        await rm(scratch, { recursive: true, force: true })
      }
    },
  )
  return { file: join(folder, 'image.tar'), names }
}

const buildah = (scratch: string, ...args: readonly string[]) =>
  contained(
    scratch,
    'env',
    `TMPDIR=${scratch}`,
    'buildah',
    '--storage-driver=overlay',
    `--root=${scratch}/storage`,
    `--runroot=${scratch}/run`,
    ...args,
  )

/** Arguments of `setpriv`: the mounts and processes of the command that follows end with it, or with this process. */
export const CONTAINED = '--pdeathsig KILL unshare --mount --pid --fork --mount-proc --kill-child'.split(' ')

/**
 * Docker and systemd mount `/dev/shm` with `nodev`, and often with `noexec`, but a build creates devices and runs
 * programs. The command gets a private mount of its scratch folder without those options.
 */
const ALLOW_BUILDS = 'mount --bind "$0" "$0" && mount -o remount,bind,dev,exec,suid "$0" && exec "$@"'

const contained = (scratch: string, ...command: readonly string[]) =>
  succeed('setpriv', [...CONTAINED, 'sh', '-c', ALLOW_BUILDS, scratch, ...command])
