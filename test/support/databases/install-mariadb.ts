/** Finds or downloads MariaDB. conda-forge has no MariaDB server, so it comes from the PATH or from apt. */
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { inPlace, inPlaceAsCurrentUser } from '../processes/place.ts'
import {
  HAS_APT,
  IS_ROOT_ON_DEBIAN,
  installPrograms,
  type Programs,
  unpackedFromDebian,
  unpackedWithDependencies,
} from '../tools/debian.ts'
import { unpackedFromDebian13 } from '../tools/debian-13.ts'
import { installed } from '../tools/path.ts'

/** `local` is the version that this machine provides, which is 10.11 on Debian 12. 11.8 comes from Debian 13. */
export type MariadbVersion = 'local' | '11.8'

interface MariadbFiles {
  readonly inPlace: typeof inPlace
  readonly programs: Pick<Programs, 'mariadb' | 'mariadbd' | 'mariadbInstallDb'>
  /** What the server needs to run from there. */
  readonly flags: readonly string[]
  readonly dumpProgram: () => Promise<string>
  /** The folder with the configuration and plugins of Debian's package. A server from the PATH finds its own plugins. */
  readonly serverPackage?: () => Promise<string>
}

const PROGRAMS = [
  'usr/sbin/mariadbd',
  'usr/bin/mariadb',
  'usr/bin/mariadb-dump',
  // mariadb-install-db runs these.
  'usr/bin/my_print_defaults',
  'usr/bin/resolveip',
]

const NOT_FOUND =
  'MariaDB is not on the PATH, and conda-forge does not provide it. Install a server that includes mariadbd, mariadb, ' +
  'mariadb-install-db and mariadb-dump, for example with "brew install mariadb" or "sudo dnf install mariadb-server"'

export async function installMariadb(version: MariadbVersion = 'local'): Promise<MariadbFiles> {
  if (version === '11.8')
    return unpackedAt(
      await unpackedFromDebian13('mariadb', { packages: ['mariadb-server'], programs: PROGRAMS }),
    )
  if (IS_ROOT_ON_DEBIAN) return installDebianPackages()

  const onPath = findOnPath()
  if (onPath) return onPath
  if (!HAS_APT) throw new Error(NOT_FOUND)
  const packages = ['mariadb-server', 'mariadb-server-core', 'mariadb-client', 'mariadb-client-core']
  return unpackedAt(await unpackedWithDependencies('mariadb', { packages, programs: PROGRAMS }))
}

/** Installs only the core packages, which come without a service. */
async function installDebianPackages(): Promise<MariadbFiles> {
  return {
    inPlace,
    programs: await installPrograms('mariadb', 'mariadbd', 'mariadbInstallDb'),
    flags: [],
    dumpProgram: async () => join(await unpackedFromDebian('mariadb-client'), 'usr/bin/mariadb-dump'),
    serverPackage: () => unpackedFromDebian('mariadb-server'),
  }
}

function findOnPath(): MariadbFiles | undefined {
  const mariadb = installed('mariadb')
  const mariadbd = installed('mariadbd')
  const mariadbInstallDb = installed('mariadb-install-db')
  const mariadbDump = installed('mariadb-dump')
  if (!mariadb || !mariadbd || !mariadbInstallDb || !mariadbDump) return undefined
  return {
    inPlace,
    programs: { mariadb, mariadbd, mariadbInstallDb },
    flags: [],
    dumpProgram: async () => mariadbDump,
  }
}

function unpackedAt(root: string): MariadbFiles {
  return {
    inPlace: inPlaceAsCurrentUser,
    programs: {
      mariadb: join(root, 'usr/bin/mariadb'),
      mariadbd: join(root, 'usr/sbin/mariadbd'),
      mariadbInstallDb: join(root, 'usr/bin/mariadb-install-db'),
    },
    flags: [`--basedir=${join(root, 'usr')}`, `--user=${userInfo().username}`],
    dumpProgram: async () => join(root, 'usr/bin/mariadb-dump'),
    serverPackage: async () => root,
  }
}
