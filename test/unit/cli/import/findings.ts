/** What a look at a server could have found, and a run of `import` with it. */

import { decideForPostgresql } from '../../../../cli/import/postgresql/decide.ts'
import type { PostgresqlFindings, Role } from '../../../../cli/import/postgresql/inspect.ts'
import type { ImportServer } from '../../../../cli/import/server.ts'
import type { ImportServices } from '../../../../cli/import/services.ts'
import { parseManifests } from '../../../../src/k8s/node-yaml.ts'
import {
  databaseService,
  deployment,
  importFrom,
  secret,
  toEnv,
} from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { stepsIn } from '../../../support/pages/import-steps.ts'
import { type MysqlServer, planForMysql } from './mysql-catalog.ts'

export const PASSWORD = 'made-by-hand'
export const HOST = 'shop-postgresql.db.svc'

export const role = (name: string, more: Partial<Role> = {}): Role => ({
  ...{
    name,
    canLogIn: true,
    isAdministrator: false,
    isSuperuser: false,
    managesUsers: false,
    replicates: false,
    monitors: false,
    comment: null,
    actsAs: null,
    searchPath: null,
  },
  locksOutAdmin: false,
  inheritsNewOwner: false,
  ...{ otherDatabases: [], adminHasAdminOption: true, adminMaySet: true, adminInherits: true, ...more },
})

const POSTGRES = role('postgres', { isAdministrator: true, isSuperuser: true, managesUsers: true })
export const LOGIN = {
  name: 'postgres',
  version: '18.6',
  isSuperuser: true,
  needsAdmin: false,
  createsRoles: true,
  seesSessions: true,
  canTerminateSessions: true,
}

/** `owners` have 12 tables each. */
export function postgresql(
  roles: readonly Role[],
  owners: readonly string[],
  more: Partial<PostgresqlFindings> = {},
): PostgresqlFindings {
  const all = [POSTGRES, ...roles]
  const toUser = ({ name, isAdministrator }: Role) => ({
    ...{ name, account: name, isAdministrator, managedBy: undefined },
    privilegeSummary: isAdministrator ? 'superuser' : 'owns all tables',
  })
  return {
    ...{
      version: 'PostgreSQL 18.6',
      admin: LOGIN,
      roles: all,
      allDatabases: ['postgres', 'shop'],
      databaseOwners: ['postgres'],
    },
    contents: owners.map((name) => `${name} owns 12 tables`),
    owners: owners.map((name) => ({ name, tables: 12, views: 0, sequences: 0, schemas: 0 })),
    users: all.filter(({ canLogIn }) => canLogIn).map(toUser),
    takenNames: all.map(({ name }) => name),
    md5Users: [],
    ...{ sessions: [], tableAccess: [], specialObjects: [], publicPrivileges: [], ...more },
  }
}

/** A Deployment that logs in as this user, with three variables. */
export const loggedInAs = (username: string, where = 'shop/web', database = 'shop') =>
  deployment(where, {
    env: toEnv({ DB_HOST: HOST, DB_USER: username, DB_PASSWORD: PASSWORD, DB_NAME: database }),
  })

export const SERVER = [
  secret('db', 'shop-postgresql', {
    'postgres-password': 'of-the-chart',
    'mariadb-root-password': 'of-the-chart',
  }),
  ...databaseService('shop-postgresql', 5432),
]

/** Every user has the password `PASSWORD`, and a new user would be equivalent to any old one. */
export const serverWith =
  (
    found: PostgresqlFindings | MysqlServer,
    changes: Partial<ImportServer> = {},
  ): ImportServices['withServer'] =>
  ({ endpoint }, work) =>
    work({
      endpoint,
      found,
      checkPassword: async ({ password }) => password === PASSWORD,
      plan: async (request) =>
        'roles' in found ? decideForPostgresql(found, request, async () => []) : planForMysql(found, request),
      compare: async () => ({ differences: [], skipped: [] }),
      readStoredConnections: async () => [],
      readSessions: async () => found.sessions,
      canLogIn: async () => true,
      ...changes,
    })

export async function importWith(
  found: PostgresqlFindings | MysqlServer,
  objects: readonly object[],
  flags: readonly string[] = [],
  changes: Partial<ImportServices> & { readonly folder?: string } = {},
) {
  const engine = `--engine=${'roles' in found ? 'postgresql' : 'mariadb'}`
  const usual = [engine, '--admin-secret=shop-postgresql', '--host=shop-postgresql', '--database=shop']
  const result = await importFrom([...SERVER, ...objects], [...usual, ...flags], {
    withServer: serverWith(found),
    ...changes,
  })
  const read = (file: string): readonly Anything[] =>
    parseManifests(result.files[file] ?? '', () => undefined)
  const stdout = result.stdout.replaceAll(result.folder, 'shop')
  return {
    ...result,
    stdout,
    read,
    spec: read('accountset.yaml')[0]?.spec,
    steps: stepsIn(stdout),
    text: stdout.replace(/\s+/g, ' '),
  }
}
