/** Two formats, beside the controllers of the last release. They share their servers, because starting one is slow. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { checkFormat8 } from './format-8.ts'
import { checkFormat9 } from './format-9.ts'

const cluster = onDemand(startRealCluster)
const servers = {
  // The dumps record who granted each role, which PostgreSQL 15 cannot restore.
  postgresql: onDemand(() => startPostgresql('conda-forge')),
  mysql: onDemand(startMysql),
  mariadb: onDemand(startMariadb),
}

describe('format 8', () => checkFormat8(cluster, servers))
describe('format 9', () => checkFormat9(cluster, servers))
