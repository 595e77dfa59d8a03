/** The SQL for the settings, attributes and objects of users on PostgreSQL. */
import { expect } from 'vitest'
import { CONFIRM_ADVICE } from '../../../controllers/core/confirmation.ts'
import { readMarker, writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { idOf } from '../../../controllers/operator/converge/settings.ts'
import { OWNER } from '../account-sets/kit.ts'
import type { Application, Entry } from './application.ts'
import { type Remedy, runRemedy } from './remedy.ts'

const UNEQUAL = { printedBy: 'converge/unequal-users.ts printScripts', says: 'are unequal' } as const

/** Edits the entry as the message describes. */
const setRole = (entry: Entry, message: string): void =>
  entry.edit({ role: /set role: "(\w+)"/.exec(message)?.[1] ?? 'no role in the message' })

/** As Hibernate's `@Lob` does. */
const STORE_LARGE_OBJECT = "SELECT lo_from_bytea(0, 'a photo')"

async function useLargeObjects({ write }: Application): Promise<void> {
  await write.query(STORE_LARGE_OBJECT)
  const all = await write.query("SELECT lo_put(oid, 0, 'A'), lo_get(oid) FROM pg_largeobject_metadata")
  expect(all.length).toBeGreaterThan(1)
}

/** The entry `write` then also has a role with which it can create tables. */
async function letWriteCreateTables({ sql, write, name, findings }: Application): Promise<void> {
  await sql(
    'CREATE ROLE $DB_jobs ADMIN $ADMIN; CREATE SCHEMA jobs AUTHORIZATION $DB_owner; GRANT ALL ON SCHEMA jobs TO $DB_jobs',
  )
  write.edit({ access: 'write', memberOf: [`${name}_jobs`] })
  await findings()
}

const migrateJobs = ({ write }: Application) =>
  write.query(`DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'jobs' LOOP EXECUTE format('TRUNCATE jobs.%I', name); END LOOP;
    EXECUTE format('CREATE TABLE jobs.%I ()', gen_random_uuid()); END $$`)

export const USER_REMEDIES: readonly Remedy[] = [
  {
    title: 'both users have an attribute beyond their access level',
    printedBy: 'postgresql/read-users.ts warnOfAttributes',
    says: 'which its access level does not include',
    cause: ({ sql, read }) => sql(read.forBoth('ALTER ROLE $USER BYPASSRLS CREATEDB')),
  },
  {
    title: 'one user has an attribute beyond its access level',
    printedBy: 'postgresql/read-users.ts warnOfAttributes',
    says: 'which its access level does not include',
    cause: ({ sql, read }) => sql(`ALTER ROLE ${read.a.sql} BYPASSRLS`),
  },
  {
    title: 'users that act as a role have attributes',
    printedBy: 'postgresql/read-users.ts warnOfUnusedAttributes',
    says: 'has no effect because its sessions act as "$DB_owner"',
    async cause({ sql, owner, findings }) {
      await sql(owner.forBoth('ALTER ROLE $USER CREATEDB CREATEROLE'))
      await expect(owner.query('CREATE DATABASE other')).rejects.toThrow(
        'permission denied to create database',
      )
      await expect(owner.query('CREATE ROLE other')).rejects.toThrow('permission denied to create role')
      expect(await findings(), 'one text for both users').toHaveLength(1)
    },
  },
  {
    title: 'a function of a revoked user could set its password',
    printedBy: 'postgresql/stored-code.ts findDefinerFunctions',
    says: 'could set its password again',
    async cause({ owner }) {
      await owner.query('SET ROLE NONE; CREATE FUNCTION "a;b"() RETURNS int SECURITY DEFINER RETURN 1')
      await owner.mint()
      owner.idle.revoke()
    },
  },
  {
    title: 'a session has changed the settings of its user',
    printedBy: 'converge/settings.ts warnOfForeignSettings',
    says: 'that the operator did not make',
    async cause({ write, rotate }) {
      await write.query("ALTER ROLE SESSION_USER SET work_mem = '5MB'")
      await rotate()
    },
  },
  {
    title: 'a session has overridden a setting that its user got from its role',
    printedBy: 'converge/settings.ts warnOfForeignSettings',
    says: 'that the operator did not make',
    async before({ findings, sql, addEntry, name, rotate }) {
      await findings()
      await sql("CREATE ROLE $DB_reports IN ROLE $DB_read; ALTER ROLE $DB_reports SET work_mem = '5MB'")
      await sql('GRANT $DB_reports TO $ADMIN WITH ADMIN OPTION')
      const reports = await addEntry('reports', { role: `${name}_reports` })
      await findings()
      await reports.query("SET ROLE NONE; ALTER ROLE SESSION_USER SET work_mem = '9MB'")
      await rotate()
    },
  },
  {
    title: 'a role has a new setting',
    printedBy: 'converge/settings.ts warnOfMissingSettings',
    says: 'sessions do not get',
    cause: ({ owner }) => owner.query("ALTER ROLE CURRENT_USER SET search_path = public, 'my schema'"),
  },
  {
    title: 'a role has a setting that can block a login',
    printedBy: 'converge/settings.ts warnOfBlockingSettings',
    says: 'does not copy them',
    cause: 'ALTER ROLE $DB_read SET statement_timeout = 1',
  },
  {
    title: 'an earlier version has copied such a setting to both users',
    printedBy: 'converge/settings.ts warnOfBlockingSettings',
    says: 'has settings from its role that can block a login',
    async cause({ sql, read, rotate }) {
      await rotate()
      const settings = [idOf({ name: 'statement_timeout', value: '1' })]
      for (const user of [read.a, read.b]) {
        const [row] = await sql(`SELECT shobj_description('${user.sql}'::regrole, 'pg_authid') AS marker`)
        const marker = writeMarker({ owner: OWNER, ...readMarker(String(row?.marker)), settings })
        await sql(
          `ALTER ROLE ${user.sql} SET statement_timeout = 1; COMMENT ON ROLE ${user.sql} IS '${marker}'`,
        )
      }
    },
  },
  {
    title: 'a session has changed the settings of its database',
    printedBy: 'converge/shared-settings.ts warnOfSharedSettings',
    says: 'outlast its revoked password',
    async cause({ owner, name, rotate }) {
      await owner.query(`ALTER DATABASE ${name} SET default_transaction_read_only = on`)
      await rotate()
    },
  },
  {
    ...UNEQUAL,
    title: 'one user has a grant on a table',
    cause: ({ sql, read }) => sql(`GRANT INSERT ON orders1 TO ${read.a.sql}`),
    async follow({ sql, read, name, findings }, message) {
      expect(message).toContain('afterward grant them to a role in memberOf, and revoke them from both users')
      expect(await findings()).toEqual([expect.stringContaining('Apart from its access level')])
      await sql('CREATE ROLE $DB_clerks ADMIN $ADMIN; GRANT INSERT ON orders1 TO $DB_clerks')
      read.edit({ access: 'read', memberOf: [`${name}_clerks`] })
      await findings()
      await sql(read.forBoth('REVOKE INSERT ON orders1 FROM $USER'))
    },
    uses: ({ read }) => read.query('BEGIN; INSERT INTO orders1 (id) VALUES (0); ROLLBACK'),
  },
  {
    ...UNEQUAL,
    title: 'one user has a role',
    cause: ({ sql, read }) => sql(`CREATE ROLE $DB_auditors ROLE ${read.a.sql}`),
    follow: async ({ read }, message) =>
      read.edit({ access: 'read', memberOf: /add "(\w+)" to memberOf/.exec(message)?.slice(1) ?? [] }),
  },
  {
    ...UNEQUAL,
    title: 'one user has a setting',
    cause: ({ sql, read }) => sql(`ALTER ROLE ${read.a.sql} SET work_mem = '5MB'`),
    async follow({ sql }, message) {
      expect(message).toContain('to one of their roles too')
      await sql("ALTER ROLE $DB_read SET work_mem = '5MB'")
    },
  },
  {
    ...UNEQUAL,
    title: 'one user has a policy',
    cause: ({ sql, read }) =>
      sql(`SET ROLE $DB_owner; CREATE TABLE notes AS SELECT 1; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
        CREATE POLICY mine ON notes TO ${read.a.sql} USING (TRUE)`),
    uses: async ({ read }) => expect(await read.query('TABLE notes')).toHaveLength(1),
  },
  {
    ...UNEQUAL,
    title: 'one user owns large objects',
    async cause({ write, rotate }) {
      await write.query(`SELECT (${STORE_LARGE_OBJECT} WHERE n > 0) FROM generate_series(1, 1500) n`)
      await rotate()
      await expect(write.query('SELECT lo_get(oid) FROM pg_largeobject_metadata')).rejects.toThrow(
        'permission denied for large object',
      )
      await write.query(STORE_LARGE_OBJECT)
    },
    async follow({ write }, message) {
      // `test/control-plane/risky-edits.ts` follows this step.
      expect(message).toContain(CONFIRM_ADVICE)
      setRole(write, message)
    },
    uses: useLargeObjects,
  },
  {
    ...UNEQUAL,
    title: 'a session from before the entry had a role has stored a large object',
    async cause({ write, name, findings }) {
      const session = await write.connect()
      write.edit({ role: `${name}_write` })
      await findings()
      await session.query(STORE_LARGE_OBJECT)
    },
    uses: useLargeObjects,
  },
  {
    ...UNEQUAL,
    title: 'one user owns a table',
    async cause(application) {
      await letWriteCreateTables(application)
      await migrateJobs(application)
    },
    follow: async ({ write }, message) => setRole(write, message),
    uses: migrateJobs,
  },
  {
    ...UNEQUAL,
    title: 'one user owns a table again, because the entry was not edited',
    async cause(application) {
      await letWriteCreateTables(application)
      await migrateJobs(application)
      await runRemedy(application, UNEQUAL.says)
      await application.rotate()
      await migrateJobs(application)
    },
    follow: async ({ write }, message) => setRole(write, message),
    uses: migrateJobs,
  },
  {
    ...UNEQUAL,
    title: 'one user owns large objects, and its entry has a second role and a search path',
    async before(application) {
      const { write, sql, findings, rotate } = application
      write.edit({})
      await findings()
      await sql('ALTER ROLE $DB_write SET search_path = public, jobs')
      await letWriteCreateTables(application)
      await rotate()
      await write.query(STORE_LARGE_OBJECT)
    },
    follow: async ({ write }, message) => setRole(write, message),
    async uses(application) {
      await useLargeObjects(application)
      expect(await application.write.query('SELECT current_schemas(FALSE)::text')).toEqual([
        { current_schemas: '{public,jobs}' },
      ])
    },
  },
]
