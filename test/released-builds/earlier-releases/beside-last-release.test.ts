/** Formats 3 to 7, beside the controllers of the last release. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat3 } from '../checks/format-3.ts'
import { checkFormat4 } from '../checks/format-4.ts'
import { checkFormat5 } from '../checks/format-5.ts'
import { checkFormat6 } from '../checks/format-6.ts'
import { checkFormat7 } from '../checks/format-7.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases([LAST_RELEASE])

describe('Logins', () => {
  const cluster = onDemand(startRealCluster)
  describe('format 3', () => checkFormat3(LAST_RELEASE, cluster))
})

describe('AccountSets', () => {
  const cluster = onDemand(startRealCluster)
  const postgresql15 = onDemand(() => startPostgresql('debian'))
  const servers = {
    // Since format 5, the dumps record who granted each role, which PostgreSQL 15 cannot restore.
    postgresql: onDemand(() => startPostgresql('conda-forge')),
    mysql: onDemand(startMysql),
    mariadb: onDemand(startMariadb),
  }

  describe('format 4', () => checkFormat4(LAST_RELEASE, cluster, { ...servers, postgresql: postgresql15 }))
  describe('format 5', () => checkFormat5(LAST_RELEASE, cluster, servers))
  describe('format 6', () => checkFormat6(LAST_RELEASE, cluster, servers))
  describe('format 7', () => checkFormat7(LAST_RELEASE, cluster, servers))
})
