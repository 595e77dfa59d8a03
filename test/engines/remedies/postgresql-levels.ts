/** The SQL for an access level on PostgreSQL that has too few privileges, or too many. */
import { expect } from 'vitest'
import { superuserOf } from '../account-sets/access-kit.ts'
import { paste } from '../account-sets/printed-sql.ts'
import type { Application } from './application.ts'
import { type Remedy, runRemedy, startApplication } from './remedy.ts'

const CREATE_TABLES = `CREATE SCHEMA sales; ${[1, 2, 3, 4].map((n) => `CREATE TABLE sales.t${n} (id SERIAL);`).join(' ')}`
const ADMIN_FUNCTION = `SET ROLE postgres; CREATE SCHEMA vault;
  CREATE FUNCTION vault.secret() RETURNS int SECURITY DEFINER SET search_path = pg_catalog, pg_temp RETURN 1;`
const OF_ADMIN_TABLES = {
  warnings: ['which cannot alter', 'cannot guarantee that this is safe'],
  announcedBy: "keeps warning about an admin's tables",
}

const usesSales = async ({ read, write }: Application) => {
  await write.query('INSERT INTO sales.t4 DEFAULT VALUES')
  await read.query('TABLE sales.t4')
}

async function addDatabase({ name, editServer, findings }: Application): Promise<void> {
  await editServer({ additionalDatabases: [`${name}_queue`] })
  await findings()
}

/** `server.owners` then lists `postgres`, which has tables. */
const withAdminTables = (adminUser: 'superuser' | 'least-privilege', sql = '') =>
  async function cause(application: Application) {
    await application.sql(`SET ROLE postgres; ${CREATE_TABLES} ${sql}`)
    const login = adminUser === 'superuser' ? await superuserOf(application.kit) : {}
    await application.editServer({ ...login, owners: ['postgres'] })
  }
const WITHOUT_TEMP = 'REVOKE TEMP ON DATABASE $DB FROM $DB_write'

/** Each function is needed in another way. Those with `unused` in their names are not needed by an access level. */
const PRIVATE_FUNCTIONS = `SET ROLE $DB_owner; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
  ${[
    'of_default',
    'of_column',
    'of_check',
    'of_index',
    'of_domain',
    'of_condition',
    'of_policy',
    'of_view',
    'unused',
  ]
    .map(
      (name) =>
        `CREATE FUNCTION ${name}(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';`,
    )
    .join(' ')}
  CREATE FUNCTION unused_trigger() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE DOMAIN amount AS int CHECK (of_domain(VALUE) > 0);
  CREATE TABLE bills (n int DEFAULT of_default(1) CHECK (of_check(n) > 0), m int GENERATED ALWAYS AS (of_column(n)) STORED, total amount);
  CREATE INDEX ON bills (of_index(n));
  CREATE TRIGGER stamp AFTER INSERT ON bills FOR EACH ROW WHEN (of_condition(NEW.n) > 0) EXECUTE FUNCTION unused_trigger();
  ALTER TABLE bills ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON bills USING (of_policy(n) > 0);
  CREATE VIEW rate AS SELECT of_view(1); CREATE MATERIALIZED VIEW stored AS SELECT unused(1)`

const OF_PRODUCTION = `CREATE TABLE bills (id SERIAL, n int GENERATED ALWAYS AS IDENTITY); ${CREATE_TABLES}
  CREATE VIEW open_bills AS TABLE bills; CREATE MATERIALIZED VIEW stored AS TABLE bills; CREATE SEQUENCE numbers;
  CREATE TYPE mood AS ENUM (); CREATE TYPE pair AS (a int); CREATE DOMAIN amount AS int; CREATE STATISTICS pairs ON id, n FROM bills;
  CREATE PROCEDURE tidy() LANGUAGE sql AS ''; SELECT lo_create(0)`

/** Creates the application's database as a copy of another application's, whose entry with `write` can then modify both. */
function asCopy(owner: 'postgres' | 'the original'): Pick<Remedy, 'before' | 'follow' | 'uses'> {
  let production: Application
  let isSeparate: boolean
  return {
    async before({ kit, name }) {
      isSeparate = false
      production = await startApplication(kit)
      await production.findings()
      await production.owner.query(OF_PRODUCTION)
      await kit.asAdmin(
        `CREATE DATABASE ${name} TEMPLATE ${production.name} OWNER ${owner === 'postgres' ? owner : `${production.name}_owner`}`,
      )
    },
    async follow(application) {
      // The status repeats the advice for each access level.
      if (isSeparate) return
      isSeparate = true
      await production.write.query('DELETE FROM bills', application.name)
      const [message] = await runRemedy(application, 'were copied with the tables')
      await expect(paste(application.kit, production.name, message)).rejects.toThrow(
        'connect to the database',
      )
    },
    async uses(application) {
      await usesSales(application)
      await application.owner.query(
        'ALTER TYPE mood ADD VALUE IF NOT EXISTS $$sad$$; REFRESH MATERIALIZED VIEW stored',
      )
      for (const entry of [production.read, production.write, production.owner])
        await expect(entry.query('TABLE bills', application.name)).rejects.toThrow('permission denied')
      await usesSales(production)
      expect(await production.findings()).toEqual([])
    },
  }
}

export const LEVEL_REMEDIES: readonly Remedy[] = [
  {
    title: 'the users cannot connect',
    printedBy: 'postgresql/survey.ts warnOfConnect',
    says: 'user is not allowed to connect',
    cause: 'REVOKE CONNECT ON DATABASE $DB FROM $DB_read',
  },
  {
    title: 'the database allows no connections',
    printedBy: 'postgresql/access.ts requireConnectPrivilege',
    says: 'admits nobody',
    cause: ({ serverSql }) => serverSql('ALTER DATABASE $DB ALLOW_CONNECTIONS false'),
  },
  {
    title: 'the database has a connection limit of 0',
    printedBy: 'postgresql/reconcile-database.ts warnOfConnectionLimit',
    says: 'CONNECTION LIMIT 0',
    before: async ({ kit, editServer }) => editServer(await superuserOf(kit)),
    cause: 'ALTER DATABASE $DB CONNECTION LIMIT 0',
  },
  {
    title: 'an access level cannot connect to an additional database',
    printedBy: 'postgresql/level-checks.ts warnOfMissingConnect',
    says: 'cannot connect to the database',
    before: addDatabase,
    cause: 'REVOKE CONNECT ON DATABASE $DB_queue FROM $DB_read',
    uses: ({ read, name }) => read.query('SELECT', `${name}_queue`),
  },
  {
    title: 'a database has left additionalDatabases',
    printedBy: 'postgresql/other-databases.ts warnOfLeftDatabase',
    says: 'still has privileges',
    before: addDatabase,
    async cause({ owner, name, editServer, findings }) {
      await owner.query(CREATE_TABLES, `${name}_queue`)
      await editServer({ additionalDatabases: [] })
      expect(await findings()).toContainEqual(expect.stringMatching(/also owns the database .* OWNER TO/))
    },
    // Follows the warning about the role that owner acts as.
    async follow({ sql, name, kit }) {
      await sql('ALTER DATABASE $DB_queue OWNER TO postgres')
      const objects = ['SCHEMA sales', ...[1, 2, 3, 4].map((n) => `TABLE sales.t${n}`)]
      const statements = objects.map((object) => `ALTER ${object} OWNER TO postgres;`)
      await paste(kit, `${name}_queue`, `: ${statements.join(' ')}`)
    },
  },
  {
    title: "the database is a copy of another application's",
    printedBy: 'postgresql/copied-database.ts adviseOwnOwner',
    says: 'is the copy',
    ...asCopy('postgres'),
  },
  {
    title: "the database is a copy that belongs to the original's owner",
    printedBy: 'postgresql/copied-database.ts warnOfCopiedRoles',
    says: 'is the copy',
    ...asCopy('the original'),
  },
  {
    title: 'tables and views need functions that PUBLIC cannot call',
    printedBy: 'postgresql/needed-functions.ts warnOfNeededFunctions',
    says: 'cannot call functions',
    async cause({ sql, write }) {
      await sql(PRIVATE_FUNCTIONS)
      await expect(write.query('INSERT INTO bills DEFAULT VALUES')).rejects.toThrow(
        'permission denied for function',
      )
    },
    async uses({ read, write }) {
      await write.query('INSERT INTO bills DEFAULT VALUES; TABLE rate')
      await read.query('TABLE bills; TABLE rate')
      await expect(read.query('SELECT of_default(1)')).rejects.toThrow('permission denied')
      await expect(write.query('SELECT unused(1)')).rejects.toThrow('permission denied')
    },
  },
  {
    title: 'a table is hidden',
    printedBy: 'postgresql/level-checks.ts listCauses',
    says: 'Unless that is intended',
    cause: 'REVOKE ALL ON orders1, orders1_id_seq FROM $DB_read, $DB_write',
  },
  {
    title: 'a table is hidden from every grantee',
    printedBy: 'postgresql/level-checks.ts listCauses',
    says: 'Unless that is intended',
    cause: 'REVOKE ALL ON orders1 FROM $DB_read, $DB_write, $DB_mintonce',
  },
  {
    title: 'many tables are hidden',
    printedBy: 'postgresql/level-checks.ts listCauses',
    says: 'Unless that is intended',
    cause: `SET ROLE $DB_owner; ${CREATE_TABLES} REVOKE ALL ON SCHEMA sales FROM $DB_read, $DB_write`,
    uses: usesSales,
  },
  {
    title: 'an access level has more privileges on a table',
    printedBy: 'postgresql/excess-privileges.ts warnOfRelations',
    says: 'has more privileges than access',
    cause:
      'GRANT ALL ON orders1, orders1_id_seq TO $DB_read, $DB_write; GRANT UPDATE (item) ON orders1 TO $DB_read',
  },
  {
    title: 'an access level has a role, an attribute and CREATE',
    printedBy: 'postgresql/excess-privileges.ts warnOfOtherGrants',
    says: 'has more than access',
    cause: `GRANT pg_read_all_settings TO $DB_read; ALTER ROLE $DB_read CREATEDB;
      GRANT CREATE ON DATABASE $DB TO $DB_read; GRANT CREATE ON SCHEMA public TO $DB_read`,
  },
  {
    title: 'an access level has more default privileges',
    printedBy: 'postgresql/excess-privileges.ts warnOfOtherGrants',
    says: 'has more than access',
    cause: 'ALTER DEFAULT PRIVILEGES FOR ROLE $DB_owner GRANT ALL ON TABLES TO $DB_read, $DB_write',
  },
  {
    title: 'everybody can create objects in the schema public',
    printedBy: 'postgresql/escalations.ts warnOfPublicSchema',
    says: 'objects in the schema public',
    cause: 'GRANT CREATE ON SCHEMA public TO PUBLIC',
  },
  {
    title: 'a temporary table could hijack a function',
    printedBy: 'postgresql/escalations.ts closeTemp',
    says: "End the function's search_path",
    cause: `SET ROLE $DB_owner; CREATE FUNCTION total() RETURNS bigint SECURITY DEFINER LANGUAGE sql AS 'SELECT count(*) FROM orders1';
      GRANT EXECUTE ON FUNCTION total TO $DB_read`,
    uses: ({ owner }) => owner.query('CREATE TEMP TABLE scratch AS SELECT total()'),
  },
  {
    title: "an access level can use an administrator's view of the catalog",
    printedBy: 'postgresql/escalations.ts warnOfAdminViews',
    says: 'can use 1 object',
    cause: 'CREATE VIEW roles AS TABLE pg_authid; GRANT SELECT ON roles TO $DB_read',
    async follow({ sql, read }, message) {
      await expect(read.query('TABLE roles')).rejects.toThrow('permission denied')
      expect(message).toContain('until you drop them')
      await sql('DROP VIEW IF EXISTS roles')
    },
  },
  {
    title: "an access level can call an administrator's function in a schema that it does not need",
    printedBy: 'postgresql/escalations.ts describePrivilegedFunctions',
    says: 'can call vault.secret()',
    cause: `${ADMIN_FUNCTION} GRANT USAGE ON SCHEMA vault TO $DB_read`,
  },
  {
    title: "an access level can call an administrator's function in an open schema",
    printedBy: 'postgresql/escalations.ts describePrivilegedFunctions',
    says: '_read" can call vault.secret()',
    cause: `${ADMIN_FUNCTION} GRANT USAGE ON SCHEMA vault TO PUBLIC`,
    uses: ({ owner }) => owner.query('SELECT vault.secret()'),
    leaves: {
      warnings: ['_owner", which can call vault.secret()'],
      announcedBy: 'a warning remains if owner can still make that call',
    },
  },
  {
    title: "no access level needs an administrator's function in an open schema",
    printedBy: 'postgresql/escalations.ts describePrivilegedFunctions',
    says: '_read" can call vault.secret()',
    cause: `${ADMIN_FUNCTION} GRANT USAGE ON SCHEMA vault TO PUBLIC`,
    async follow({ sql, findings }) {
      expect(await findings()).toEqual([
        expect.stringContaining('revoke EXECUTE on it from PUBLIC and from that role'),
      ])
      await sql('REVOKE EXECUTE ON FUNCTION vault.secret FROM PUBLIC, $DB_owner')
    },
  },
  {
    title: 'the role that owner acts as has become an administrator',
    printedBy: 'postgresql/promoted-roles.ts warnOfPromotedRole',
    says: 'counts as an administrator, because it has CREATEROLE and is a member of pg_read_all_stats',
    cause: 'GRANT pg_read_all_stats TO $DB_owner; ALTER ROLE $DB_owner CREATEROLE',
  },
  {
    title: 'that role was an administrator before the other access levels existed',
    printedBy: 'postgresql/promoted-roles.ts warnOfPromotedRole',
    says: 'counts as an administrator, because it is a member of pg_read_all_stats',
    async before({ read, write, owner, sql, findings }) {
      for (const entry of [read, write]) entry.edit({})
      await findings()
      await sql('GRANT pg_read_all_stats TO $DB_owner')
      read.edit({ access: 'read' })
      write.edit({ access: 'write' })
      await findings()
      await owner.query(CREATE_TABLES)
      await expect(write.query('TABLE sales.t1')).rejects.toThrow('permission denied')
      expect(await findings()).toEqual([expect.not.stringContaining('import')])
    },
    uses: usesSales,
  },
  {
    title: "write can only read an administrator's tables, because it has TEMP",
    printedBy: 'postgresql/escalations.ts closeTemp',
    says: 'can only read',
    cause: withAdminTables('superuser'),
    uses: usesSales,
    leaves: OF_ADMIN_TABLES,
  },
  {
    title: "the admin user cannot grant privileges on an administrator's tables",
    printedBy: 'postgresql/level-checks.ts listCauses',
    says: '_read" cannot read',
    cause: withAdminTables('least-privilege', WITHOUT_TEMP),
    uses: usesSales,
    leaves: OF_ADMIN_TABLES,
  },
  {
    title: "the admin user cannot let write modify an administrator's tables",
    printedBy: 'postgresql/escalations.ts warnOfWithheldTables',
    says: 'can only read',
    async cause(application) {
      await withAdminTables('superuser')(application)
      await application.findings()
      await application.sql(WITHOUT_TEMP)
      await application.editServer(application.admin)
    },
    uses: usesSales,
    leaves: OF_ADMIN_TABLES,
  },
]
