/** The servers on which the operator is tested. They differ as the servers of its users do. */
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { IS_SOAK } from '../soak.ts'
import { IS_ROOT_ON_DEBIAN } from '../tools/debian.ts'
import { installMariadb } from './install-mariadb.ts'
import { installMysql, startMariadb, startMysql } from './mysql.ts'
import { installPostgresql, startPostgresql } from './postgresql.ts'
import type { DatabaseServer } from './server.ts'

interface FieldServer {
  readonly name: string
  readonly engine: Endpoint['engine']
  /** It imitates RDS, and has a `master`. On MySQL, the least login then ends sessions only with `mysql.rds_kill`. */
  readonly isImitation: boolean
  /** Another server stands for its engine. */
  readonly isSecondVersion?: true
  readonly install: () => Promise<unknown>
  readonly start: () => Promise<DatabaseServer>
}

const USUAL: readonly FieldServer[] = [
  {
    name: IS_ROOT_ON_DEBIAN ? 'PostgreSQL as Debian packages it' : 'PostgreSQL 15',
    engine: 'postgresql',
    isImitation: false,
    isSecondVersion: true,
    install: () => installPostgresql('debian'),
    start: () => startPostgresql('debian', { isPackaged: IS_ROOT_ON_DEBIAN }),
  },
  {
    name: 'PostgreSQL 18 in an imitation of RDS',
    engine: 'postgresql',
    isImitation: true,
    install: () => installPostgresql('conda-forge'),
    start: () => startPostgresql('conda-forge', { imitatesRds: true }),
  },
  {
    name: 'MySQL 8.4 in an imitation of RDS',
    engine: 'mysql',
    isImitation: true,
    install: () => installMysql('8.4.2'),
    start: () => startMysql({ version: '8.4.2', imitatesRds: true }),
  },
  {
    name: IS_ROOT_ON_DEBIAN ? 'MariaDB as Debian packages it' : 'MariaDB',
    engine: 'mariadb',
    isImitation: false,
    async install() {
      const { dumpProgram, serverPackage } = await installMariadb()
      await Promise.all([dumpProgram(), serverPackage?.()])
    },
    start: () => startMariadb({ isPackaged: true }),
  },
]

/** The full run adds these. */
const FULL: readonly FieldServer[] = [
  {
    name: 'MariaDB 11.8 as Debian 13 packages it',
    engine: 'mariadb',
    isImitation: false,
    isSecondVersion: true,
    install: () => installMariadb('11.8'),
    start: () => startMariadb({ version: '11.8', isPackaged: true }),
  },
]

/** The lowest and newest versions that the other servers lack. */
const OTHER_VERSIONS: readonly FieldServer[] = [
  {
    name: 'PostgreSQL 14',
    engine: 'postgresql',
    isImitation: false,
    install: () => installPostgresql('conda-forge-14'),
    start: () => startPostgresql('conda-forge-14'),
  },
  ...(['8.0.22', '9.6.0'] as const).map((version) => ({
    name: `MySQL ${version}`,
    engine: 'mysql' as const,
    isImitation: false,
    install: () => installMysql(version),
    start: () => startMysql({ version }),
  })),
]

export const FIELD_SERVERS: readonly FieldServer[] = [
  ...USUAL,
  ...(IS_USUAL_RUN ? [] : FULL),
  ...(IS_SOAK ? OTHER_VERSIONS : []),
]

/** For the cases in which the versions of an engine do not differ: one server of each engine, or all with `SOAK=1`. */
export const MAIN_SERVERS = FIELD_SERVERS.filter(({ isSecondVersion }) => IS_SOAK || !isSecondVersion)

export async function installFieldServers(): Promise<void> {
  for (const { install } of FIELD_SERVERS) await install()
}
