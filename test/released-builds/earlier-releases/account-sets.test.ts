/** Format 4 beside the operator that wrote it, and a rollback to that operator. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat4 } from '../checks/format-4.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases(['d0388ec'])
const cluster = onDemand(startRealCluster)
const postgresql = onDemand(() => startPostgresql('debian'))
const mysql = onDemand(startMysql)
const mariadb = onDemand(startMariadb)

describe('format 4', () => checkFormat4('d0388ec', cluster, { postgresql, mysql, mariadb }))
