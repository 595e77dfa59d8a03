/** Opens the database session of `mintonce rotate-admin`, with the implementation for the server's engine. */
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import { openMysqlSession } from './mysql.ts'
import { openPostgresqlSession } from './postgresql.ts'
import type { OpenSession } from './session.ts'

const BY_ENGINE: Readonly<Record<ServerSpec['engine'], OpenSession>> = {
  postgresql: openPostgresqlSession,
  mysql: openMysqlSession,
  mariadb: openMysqlSession,
}

export const openSession: OpenSession = (endpoint, host) => BY_ENGINE[endpoint.engine](endpoint, host)
