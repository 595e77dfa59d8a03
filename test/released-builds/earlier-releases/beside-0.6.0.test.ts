/** Formats 3 to 7 beside the controllers of 0.6.0, which wrote format 7. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat3 } from '../checks/format-3.ts'
import { checkFormat4 } from '../checks/format-4.ts'
import { checkFormat5 } from '../checks/format-5.ts'
import { checkFormat6 } from '../checks/format-6.ts'
import { checkFormat7 } from '../checks/format-7.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

const RELEASE = 'c45c12a7'
await buildReleases([RELEASE])

describe('Logins', () => {
  const cluster = onDemand(startRealCluster)
  describe('format 3', () => checkFormat3(RELEASE, cluster))
})

describe('AccountSets', () => {
  const cluster = onDemand(startRealCluster)
  const postgresql = onDemand(() => startPostgresql('debian'))
  const postgresql18 = onDemand(() => startPostgresql('conda-forge'))
  const mysql = onDemand(startMysql)
  const mariadb = onDemand(startMariadb)

  describe('format 4', () => checkFormat4(RELEASE, cluster, { postgresql, mysql, mariadb }))
  describe('format 5', () => checkFormat5(RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
  describe('format 6', () => checkFormat6(RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
  describe('format 7', () => checkFormat7(RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
})
