/** The newest format, on real servers. */
import { describe } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { LAST_RELEASE } from '../../support/tools/releases.ts'
import { buildReleases } from '../builds.ts'
import { checkFormat11 } from '../checks/format-11.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'

await buildReleases([LAST_RELEASE])
const cluster = onDemand(startRealCluster)
const servers = {
  // The dump records who granted each role, which PostgreSQL 15 cannot restore.
  postgresql: onDemand(() => startPostgresql('conda-forge')),
  mariadb: onDemand(startMariadb),
}

describe('format 11', () => checkFormat11(LAST_RELEASE, cluster, servers))
