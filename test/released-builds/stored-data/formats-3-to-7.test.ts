/** Formats 3 to 7, beside the controllers of the last release. */
import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { checkFormat3 } from './format-3.ts'
import { checkFormat4 } from './format-4.ts'
import { checkFormat5 } from './format-5.ts'
import { checkFormat6 } from './format-6.ts'
import { checkFormat7 } from './format-7.ts'

describe('Logins', () => {
  const cluster = onDemand(startRealCluster)
  describe('format 3', () => checkFormat3(cluster))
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

  describe('format 4', () => checkFormat4(cluster, { ...servers, postgresql: postgresql15 }))
  describe('format 5', () => checkFormat5(cluster, servers))
  describe('format 6', () => checkFormat6(cluster, servers))
  describe('format 7', () => checkFormat7(cluster, servers))
})
