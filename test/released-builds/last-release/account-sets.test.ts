/** The formats that have users in a database. They share their servers, because starting one is slow. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat4 } from '../checks/format-4.ts'
import { checkFormat5 } from '../checks/format-5.ts'
import { checkFormat6 } from '../checks/format-6.ts'
import { checkFormat7 } from '../checks/format-7.ts'
import { checkFormat8 } from '../checks/format-8.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases([LAST_RELEASE])
const cluster = onDemand(startRealCluster)
const postgresql = onDemand(() => startPostgresql('debian'))
/** The dumps of formats 5 to 8 record who granted each role, which older versions cannot restore. */
const postgresql18 = onDemand(() => startPostgresql('conda-forge'))
const mysql = onDemand(startMysql)
const mariadb = onDemand(startMariadb)

describe('format 4', () => checkFormat4(LAST_RELEASE, cluster, { postgresql, mysql, mariadb }))
describe('format 5', () => checkFormat5(LAST_RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
describe('format 6', () => checkFormat6(LAST_RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
describe('format 7', () => checkFormat7(LAST_RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
describe('format 8', () => checkFormat8(LAST_RELEASE, cluster, { postgresql: postgresql18, mysql, mariadb }))
