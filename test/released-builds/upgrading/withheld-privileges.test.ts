/**
 * "Privileges that 0.5.0 would grant" in docs/installation/upgrading-from-earlier-versions.md. Each case has two identical databases, and the guide is
 * followed for only one of them. The other shows that 0.5.0 really grants the privilege.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword, runOnce } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { type RealCluster, startRealCluster } from '../control-plane.ts'
import { createAdminSecret, type Operator, startOperator } from '../operator.ts'
import { SOON } from '../stored-server.ts'

const OLD = '4e1a3021'
await buildReleases([OLD])

/** In SQL and in entries, `shop` stands for the name of the database. */
interface Case {
  readonly name: string
  /** Owns the database and runs `schema`. */
  readonly owner: 'postgres' | 'tenant' | 'master'
  readonly schema: string
  /** Runs after the first grants. */
  readonly later?: string
  readonly owners?: readonly string[]
  /** Added to the AccountSet after the first grants. */
  readonly entry?: object
  /** SQL conditions, each of which is true once a privilege has been granted. */
  readonly privileges: readonly string[]
  /** The change to the AccountSet that the guide requires. Its script is run in every case. */
  readonly changeSpec?: (spec: Anything) => void
}

const onTable = (role: string, table: string, privilege = 'SELECT') =>
  `has_table_privilege('${role}', '${table}', '${privilege}')`
const onSchema = (role: string, schema: string, privilege = 'USAGE') =>
  `has_schema_privilege('${role}', '${schema}', '${privilege}')`
const isMemberOf = (role: string) =>
  `EXISTS (SELECT FROM pg_roles WHERE rolname = 'shop-extra' AND pg_has_role(oid, '${role}', 'MEMBER'))`

const definer = (name: string) =>
  `CREATE FUNCTION ${name}() RETURNS text SECURITY DEFINER LANGUAGE sql AS 'SELECT max(rolpassword) FROM pg_authid';`
const CLOSE_TEMP = 'REVOKE TEMP ON DATABASE shop FROM PUBLIC;'
const removeEntry = ({ accounts }: Anything) => accounts.pop()
const removeMemberOf = ({ accounts }: Anything) => delete accounts.at(-1).memberOf

const CASES: readonly Case[] = [
  {
    name: 'relations',
    owner: 'postgres',
    owners: ['postgres'],
    schema: `CREATE SCHEMA vault; ${definer('vault.verifier')} CREATE VIEW calling AS SELECT vault.verifier();
      CREATE MATERIALIZED VIEW stored AS SELECT query_to_xml('SELECT rolpassword FROM pg_authid', true, true, '')::text;
      CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
      CREATE TABLE logs (line text) PARTITION BY LIST (line);
      CREATE FOREIGN TABLE logs_file PARTITION OF logs DEFAULT SERVER files OPTIONS (filename 'PG_VERSION');
      CREATE SCHEMA "no relations";`,
    privileges: [
      ...['calling', 'stored', 'logs'].map((table) => onTable('shop_read', table)),
      ...['vault', 'no relations'].map((schema) => onSchema('shop_read', schema)),
    ],
  },
  {
    name: 'hidden',
    owner: 'tenant',
    schema: 'CREATE TABLE "Salaries" (); CREATE SEQUENCE ids; CREATE SCHEMA hr;',
    later: `REVOKE ALL ON "Salaries", ids FROM shop_read, shop_write, shop_mintonce;
      REVOKE ALL ON SCHEMA hr FROM shop_read, shop_write, shop_mintonce`,
    privileges: [
      onTable('shop_write', '"Salaries"', 'DELETE'),
      onTable('shop_read', 'ids'),
      onSchema('shop_read', 'hr'),
    ],
  },
  {
    name: 'triggers',
    owner: 'postgres',
    owners: ['postgres'],
    schema: `${CLOSE_TEMP} CREATE FUNCTION audit() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END';
      CREATE TRIGGER audit BEFORE DELETE ON orders FOR EACH ROW EXECUTE FUNCTION audit();`,
    privileges: [onTable('shop_write', 'orders', 'DELETE')],
  },
  {
    name: 'master_user',
    owner: 'master',
    schema: '',
    // The script alone would not cover a view that is created after it has run.
    privileges: ['EXISTS (SELECT FROM pg_default_acl)'],
    changeSpec: ({ server }) => Object.assign(server, { owners: ['master'] }),
  },
  {
    name: 'owner_create',
    owner: 'postgres',
    owners: ['postgres'],
    schema: definer('verifier'),
    entry: { access: 'owner' },
    privileges: [
      "has_database_privilege('shop_owner', 'shop', 'CREATE')",
      onSchema('shop_owner', 'public', 'CREATE'),
    ],
    changeSpec: removeEntry,
  },
  {
    // The role `tenant` also owns the databases of other cases.
    name: 'shared_owner',
    owner: 'tenant',
    schema: '',
    entry: { access: 'owner' },
    privileges: [isMemberOf('tenant')],
    changeSpec: removeEntry,
  },
  {
    name: 'creating_role',
    owner: 'postgres',
    owners: ['postgres'],
    schema: `${CLOSE_TEMP} CREATE ROLE shop_scratch; GRANT TEMP ON DATABASE shop TO shop_scratch;`,
    entry: { access: 'write', memberOf: ['shop_scratch'] },
    privileges: [isMemberOf('shop_scratch')],
    changeSpec: removeMemberOf,
  },
  {
    name: 'superuser_role',
    owner: 'postgres',
    owners: ['postgres'],
    schema: '',
    entry: { access: 'read', memberOf: ['postgres'] },
    privileges: [isMemberOf('postgres')],
    changeSpec: removeMemberOf,
  },
]

interface Database extends Case {
  readonly database: string
  readonly followsGuide: boolean
}

const DATABASES: readonly Database[] = CASES.flatMap((each) => [
  { ...each, database: `${each.name}_guided`, followsGuide: true },
  { ...each, database: `${each.name}_control`, followsGuide: false },
])

/** Its AccountSet starts without `read` or `write`. */
const withOnlyOwner = (database: string): Database => ({
  name: 'only_owner',
  database,
  followsGuide: true,
  owner: 'postgres',
  owners: ['postgres'],
  schema: `CREATE MATERIALIZED VIEW stored AS SELECT query_to_xml('SELECT rolpassword FROM pg_authid', true, true, '')::text`,
  privileges: [onTable('shop_read', 'stored')],
})
const TEAM_BEFORE_ROLLBACK = withOnlyOwner('early_team')
const TEAM_AFTER_ROLLBACK = withOnlyOwner('late_team')
const ONLY_OWNER = [TEAM_BEFORE_ROLLBACK, TEAM_AFTER_ROLLBACK]

const NOT_GRANTED = 'the operator has not granted read and write'

const SUPERUSER: Login = { username: 'root', password: newPassword() }

let cluster: RealCluster
let server: DatabaseServer
let operator: Operator | undefined

const nameOf = ({ database }: Database) => database.replaceAll('_', '-')
const pathOf = (each: Database) => `${setsIn('default')}/${nameOf(each)}`
const connect = ({ database }: Database) =>
  server.connect(SUPERUSER.username, SUPERUSER.password, { database })
const localize = (each: Database, text: string) =>
  text.replaceAll('shop-', `${nameOf(each)}-`).replaceAll('shop', each.database)

async function runAsOwner(each: Database, sql: string): Promise<void> {
  await runOnce(await connect(each), `SET ROLE ${each.owner}`, localize(each, sql))
}

async function evaluate(each: Database, conditions: readonly string[]): Promise<unknown> {
  const client = await connect(each)
  const sql = localize(each, `SELECT ARRAY[${conditions.join(', ')}] AS results`)
  return (await client.query(sql).finally(client.close))[0]?.results
}

function accountSetOf(each: Database) {
  const { database, owners } = each
  return {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'AccountSet',
    metadata: { name: nameOf(each), namespace: 'default' },
    spec: {
      server: { engine: 'postgresql', adminSecret: `${nameOf(each)}-admin`, database, owners },
      accounts: [{ name: `${nameOf(each)}-user`, access: ONLY_OWNER.includes(each) ? 'owner' : 'read' }],
    },
  }
}

const SETS = [...DATABASES, ...ONLY_OWNER].map(accountSetOf)

async function scriptFor(each: Database): Promise<string> {
  const { owners = [] } = (await cluster.admin.get(pathOf(each))).spec.server
  return codeOf('#rollback-keep-withheld')
    .replace('app_mintonce', `${each.database}_mintonce`)
    .replace("ARRAY['postgres']", `'{${owners}}'`)
}

const runScript = async (each: Database) => runAsOwner(each, await scriptFor(each))

const addTeam = (each: Database) =>
  cluster.admin.change(pathOf(each), ({ spec }) => {
    spec.teams = [{ name: 'analysts', access: 'read', maxTTL: '8h' }]
  })

const waitForTeam = (each: Database) =>
  expect
    .poll(async () => (await cluster.admin.get(pathOf(each))).status.teams, SOON)
    .toMatchObject([{ state: 'Applied' }])

async function waitUntilReadable(each: Database, table: string): Promise<void> {
  const isGranted = `EXISTS (SELECT FROM pg_roles WHERE rolname = 'shop_read' AND has_table_privilege(oid, '${table}', 'SELECT'))`
  await expect.poll(() => evaluate(each, [isGranted]), SOON).toEqual([true])
}

/** Starts an operator, and waits until it has granted this table in every database and has reconciled once more. */
async function reconcileWith(version: 'today' | typeof OLD, table: string): Promise<Operator> {
  operator = await startOperator(cluster, version, { sets: SETS })
  for (const each of DATABASES) await waitUntilReadable(each, table)
  await operator.passes()
  return operator
}

beforeAll(async () => {
  cluster = await startRealCluster()
  server = await startPostgresql('conda-forge', { imitatesRds: true })
  await cluster.install('today')
  await server.asAdmin(
    `CREATE ROLE root SUPERUSER LOGIN PASSWORD '${SUPERUSER.password}'; CREATE ROLE tenant`,
  )
  for (const each of [...DATABASES, ...ONLY_OWNER]) {
    await server.asAdmin(`CREATE DATABASE ${each.database} OWNER ${each.owner}`)
    await runAsOwner(each, `CREATE TABLE orders (); ${each.schema}`)
    const adminUser = each.owner === 'master' ? server.master : SUPERUSER
    await createAdminSecret(cluster.admin, accountSetOf(each), {
      endpoint: { ...server.endpoint, ...adminUser },
    })
  }
  await cluster.plane.apply(SETS)
}, 900_000)

afterAll(async () => {
  await operator?.stop()
  await Promise.all([server?.stop(), cluster?.stop()])
})

const expectPrivileges = (each: Database, areGranted: boolean) =>
  expect
    .poll(() => evaluate(each, each.privileges), { ...SOON, message: each.database })
    .toEqual(each.privileges.map(() => areGranted))

describe('before the rollback', { timeout: 600_000 }, () => {
  test('the current operator withholds each privilege', async () => {
    const first = await reconcileWith('today', 'orders')
    await first.stop()
    for (const each of DATABASES) {
      await runAsOwner(each, `${each.later ?? ''}; CREATE TABLE second ()`)
      if (!each.entry) continue
      const entry = JSON.parse(localize(each, JSON.stringify({ name: 'shop-extra', ...each.entry })))
      await cluster.admin.change(pathOf(each), ({ spec }) => void spec.accounts.push(entry))
    }
    await reconcileWith('today', 'second')
    for (const each of DATABASES) await expectPrivileges(each, false)
  })

  test('the script stops in a database that has only owner', () =>
    expect(runScript(TEAM_AFTER_ROLLBACK)).rejects.toThrow(NOT_GRANTED))

  test('the script stops while the first grants wait for a migration, and runs once they are complete', async () => {
    const each = TEAM_BEFORE_ROLLBACK
    await runAsOwner(each, 'CREATE TABLE busy ()')
    const migration = await connect(each)
    onTestFinished(migration.close)
    await migration.query('BEGIN; ALTER TABLE busy ADD COLUMN id int')
    await addTeam(each)
    await waitUntilReadable(each, 'orders')
    const script = await scriptFor(each)
    await expect(runAsOwner(each, `SET lock_timeout = '10s'; ${script}`)).rejects.toThrow(NOT_GRANTED)

    await migration.query('COMMIT')
    await waitForTeam(each)
    await runScript(each)
  })

  test('the script stops in a database that the AccountSet does not list', async () => {
    const script = await scriptFor(TEAM_BEFORE_ROLLBACK)
    await expect(runAsOwner(TEAM_AFTER_ROLLBACK, script)).rejects.toThrow(NOT_GRANTED)
  })

  test('the steps can be followed, and the script can be repeated', async () => {
    for (const each of DATABASES.filter(({ followsGuide }) => followsGuide)) {
      await cluster.admin.change(pathOf(each), ({ spec }) => void each.changeSpec?.(spec))
      for (const _ of [1, 2]) await runScript(each)
    }
    await operator?.passes()
    await operator?.stop()
  })
})

describe('after the rollback', { timeout: 600_000 }, () => {
  test('0.5.0 still grants new tables', async () => {
    for (const each of DATABASES) await runAsOwner(each, 'CREATE TABLE third ()')
    await reconcileWith(OLD, 'third')
  })

  test('a first team that is added now can read the existing tables', async () => {
    await addTeam(TEAM_AFTER_ROLLBACK)
    await waitForTeam(TEAM_AFTER_ROLLBACK)
    expect(await evaluate(TEAM_AFTER_ROLLBACK, [onTable('shop_read', 'orders')])).toEqual([true])
    await expectPrivileges(TEAM_AFTER_ROLLBACK, true)
  })

  test('a first team that was added before the script can read only what is not withheld', async () => {
    await waitUntilReadable(TEAM_BEFORE_ROLLBACK, 'busy')
    await expectPrivileges(TEAM_BEFORE_ROLLBACK, false)
  })

  test.each(DATABASES.filter(({ followsGuide }) => !followsGuide))(
    '$name: 0.5.0 grants the privileges if the steps are skipped',
    (each) => expectPrivileges(each, true),
  )

  test.each(DATABASES.filter(({ followsGuide }) => followsGuide))('$name: the steps prevent that', (each) =>
    expectPrivileges(each, false),
  )
})
