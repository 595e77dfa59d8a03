/** Formats 4 to 6 beside the operators that wrote them. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat4 } from '../checks/format-4.ts'
import { checkFormat5 } from '../checks/format-5.ts'
import { checkFormat6 } from '../checks/format-6.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases(['d0388ec', 'e474de5e', '4e1a3021'])
const cluster = onDemand(startRealCluster)
const postgresql = onDemand(() => startPostgresql('debian'))
const postgresql18 = onDemand(() => startPostgresql('conda-forge'))
const mysql = onDemand(startMysql)
const mariadb = onDemand(startMariadb)

describe('format 4', () => checkFormat4('d0388ec', cluster, { postgresql, mysql, mariadb }))
describe('format 5', () => checkFormat5('e474de5e', cluster, { postgresql: postgresql18, mysql, mariadb }))
describe('format 6', () => checkFormat6('4e1a3021', cluster, { postgresql: postgresql18, mysql, mariadb }))
