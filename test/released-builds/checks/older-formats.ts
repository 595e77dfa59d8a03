import { describe } from 'vitest'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Release } from '../../support/tools/releases.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { checkFormat3 } from './format-3.ts'
import { checkFormat4 } from './format-4.ts'
import { checkFormat5 } from './format-5.ts'
import { checkFormat6 } from './format-6.ts'
import { checkFormat7 } from './format-7.ts'
import { checkFormat8 } from './format-8.ts'

/** Checks the formats from 3 to `newest` beside the controllers of a release. Call it once in a test file. */
export function checkFormatsUpTo(newest: 7 | 8, release: Release): void {
  describe('Logins', () => {
    const cluster = onDemand(startRealCluster)
    describe('format 3', () => checkFormat3(release, cluster))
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

    describe('format 4', () => checkFormat4(release, cluster, { ...servers, postgresql: postgresql15 }))
    describe('format 5', () => checkFormat5(release, cluster, servers))
    describe('format 6', () => checkFormat6(release, cluster, servers))
    describe('format 7', () => checkFormat7(release, cluster, servers))
    if (newest === 8) describe('format 8', () => checkFormat8(release, cluster, servers))
  })
}
