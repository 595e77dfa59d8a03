/** Format 11, beside the operator of the last release. It has its own cluster, because its controllers serve every namespace. */
import { describe } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { checkFormat11 } from './format-11.ts'

const cluster = onDemand(startRealCluster)
const servers = {
  // The dump records who granted each role, which PostgreSQL 15 cannot restore.
  postgresql: onDemand(() => startPostgresql('conda-forge')),
  mariadb: onDemand(startMariadb),
}

describe('format 11', () => checkFormat11(cluster, servers))
