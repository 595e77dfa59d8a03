/** The SQL that the operator prints on MySQL and MariaDB. */
import { expect, onTestFinished } from 'vitest'
import { poolWith } from '../account-sets/kit.ts'
import type { Application } from './application.ts'
import type { Remedy } from './remedy.ts'

const UNEQUAL = { printedBy: 'converge/unequal-users.ts printScripts', says: 'are unequal' } as const

const revokeFromAdmin = (privileges: string) => `REVOKE ${privileges} FROM $ADMIN`

export const MYSQL_REMEDIES: readonly Remedy[] = [
  {
    title: 'the admin user lacks global privileges',
    printedBy: 'mysql/admin-user.ts checkAdminUser',
    says: 'is not prepared',
    before: revokeFromAdmin('CREATE USER, PROCESS ON *.*'),
  },
  {
    title: 'the admin user cannot terminate sessions',
    printedBy: 'databases/errors.ts cannotTerminateSessions',
    says: 'cannot terminate sessions',
    before: ({ kit, serverSql }) =>
      serverSql(revokeFromAdmin(`CONNECTION${kit.engine === 'mysql' ? '_' : ' '}ADMIN ON *.*`)),
  },
  {
    title: 'the admin user loses CREATE USER just after the operator has checked it',
    printedBy: 'mysql/alter-user.ts alter',
    says: 'Otherwise run',
    // An open session of MariaDB keeps its global privileges.
    only: 'mysql',
    async cause({ sql, write, editServer }) {
      let revocation: Promise<unknown> | undefined
      const pool = poolWith((connection) => ({
        async change(username, change) {
          revocation ??= sql(revokeFromAdmin('CREATE USER ON *.*'))
          await revocation
          await connection.change(username, change)
        },
      }))
      await editServer({}, pool)
      await write.mint()
    },
  },
  {
    title: 'the admin user may not terminate a session that began with SYSTEM_USER',
    printedBy: 'mysql/sessions.ts terminateSessions',
    says: 'could not be terminated',
    only: 'mysql',
    async cause({ sql, write }) {
      await sql(`GRANT SYSTEM_USER ON *.* TO ${write.active.sql}`)
      await write.connect()
      await sql(`REVOKE SYSTEM_USER ON *.* FROM ${write.active.sql}`)
      await write.mint()
      write.idle.revoke()
    },
  },
  {
    title: 'the admin user has no active role',
    printedBy: 'mysql/mysql.ts DIALECT',
    says: 'needs an active role',
    only: 'mysql',
    before: revokeFromAdmin('mintonce_role'),
  },
  {
    title: 'the admin user cannot read the grant tables',
    printedBy: 'mysql/admin-user.ts checkTables',
    says: 'GRANT SELECT ON mysql.*',
    before: revokeFromAdmin('SELECT ON mysql.*'),
  },
  {
    title: 'the admin user cannot write ownership markers',
    printedBy: 'mysql/admin-user.ts checkTables',
    says: 'ON mintonce.users',
    before: revokeFromAdmin('INSERT, UPDATE ON mintonce.users'),
  },
  {
    title: 'the admin user cannot create the database',
    printedBy: 'mysql/access.ts createDatabase',
    says: 'cannot prepare the database',
    before: revokeFromAdmin('CREATE ON $DB.*'),
  },
  {
    title: 'the admin user cannot grant privileges on the database',
    printedBy: 'mysql/alter-user.ts changePrivileges',
    says: 'WITH GRANT OPTION',
    before: revokeFromAdmin('GRANT OPTION ON $DB.*'),
  },
  {
    title: 'the admin user cannot grant a role in memberOf',
    printedBy: 'mysql/alter-user.ts changePrivileges',
    says: 'WITH ADMIN OPTION',
    only: 'mysql',
    async cause({ sql, name, read }) {
      await sql('CREATE ROLE $DB_auditors')
      read.edit({ access: 'read', memberOf: [`${name}_auditors`] })
    },
  },
  {
    title: 'the admin password will expire',
    printedBy: 'mysql/survey.ts warnOfLifetime',
    says: 'admin password will expire',
    cause: 'ALTER USER $ADMIN PASSWORD EXPIRE INTERVAL 90 DAY',
  },
  {
    title: 'the server has anonymous users',
    printedBy: 'mysql/survey.ts warnOfAnonymousUsers',
    says: 'anonymous user',
    // mysql_install_db creates one for localhost and one for the machine's name.
    cause: ({ kit }) =>
      kit.forThisTest("CREATE USER ''@localhost, ''@db1", "DROP USER IF EXISTS ''@localhost, ''@db1"),
  },
  {
    title: 'PUBLIC can write',
    printedBy: 'mysql/public-grants.ts warnOfPublicWrites',
    says: 'PUBLIC can change data',
    only: 'mariadb',
    cause: 'GRANT INSERT ON $DB.* TO PUBLIC',
  },
  {
    title: 'both users have an expiry interval',
    printedBy: 'mysql/read-users.ts readLifetime',
    says: 'its own PASSWORD EXPIRE INTERVAL',
    cause: ({ sql, write }) => sql(write.forBoth('ALTER USER $USER PASSWORD EXPIRE INTERVAL 90 DAY')),
  },
  {
    title: 'both users have a wildcard grant',
    printedBy: 'mysql/read-users.ts warnOfWildcard',
    says: 'are wildcards',
    cause: ({ sql, write }) => sql(write.forBoth('GRANT SELECT ON `$DB%`.* TO $USER')),
  },
  {
    title: 'both users have several wildcard grants, one with the grant option',
    printedBy: 'mysql/read-users.ts warnOfWildcard',
    says: 'are wildcards',
    cause: ({ sql, write }) =>
      sql(
        write.forBoth(
          'GRANT ALL ON `$DB%`.* TO $USER WITH GRANT OPTION; GRANT SELECT ON old_shop.* TO $USER',
        ),
      ),
  },
  {
    title: "a revoked user's name can log in at another host",
    printedBy: 'converge/other-hosts.ts planAroundOtherHosts',
    says: 'can log in at another host',
    async cause({ sql, write, rotate }) {
      await rotate()
      await sql(`CREATE USER '${write.idle.username}'@'10.%'`)
    },
    async follow({ sql, write }, message) {
      expect(message).toContain('until you drop or rename')
      await sql(`DROP USER '${write.idle.username}'@'10.%'`)
    },
  },
  {
    ...UNEQUAL,
    title: 'one user has a grant on a table',
    cause: ({ sql, read }) => sql(`GRANT INSERT ON orders1 TO ${read.a.sql}`),
    uses: ({ read }) => read.query('BEGIN; INSERT INTO orders1 () VALUES (); ROLLBACK'),
  },
  {
    ...UNEQUAL,
    title: 'one user has a grant on another database',
    cause: ({ sql, read }) =>
      sql(
        `CREATE DATABASE $DBlog; CREATE TABLE $DBlog.visits (id INT); GRANT SELECT ON $DBlog.* TO ${read.a.sql}`,
      ),
    async follow({ kit, sql, read, name, findings, editServer }, message) {
      expect(message).toMatch(/server\.additionalDatabases\. On MySQL, .* a role in memberOf/)
      if (kit.engine === 'mariadb') {
        await sql('GRANT ALL ON $DBlog.* TO $ADMIN WITH GRANT OPTION')
        return editServer({ additionalDatabases: [`${name}log`] })
      }
      await sql(
        'CREATE ROLE $DB_log; GRANT SELECT ON $DBlog.* TO $DB_log; GRANT $DB_log TO $ADMIN WITH ADMIN OPTION',
      )
      read.edit({ access: 'read', memberOf: [`${name}_log`] })
      await findings()
      await sql(read.forBoth('REVOKE SELECT ON $DBlog.* FROM $USER'))
    },
    uses: ({ read, name }) => read.query(`SELECT id FROM ${name}log.visits`),
  },
  {
    ...UNEQUAL,
    title: 'one user has a default role',
    cause: ({ kit, serverSql, read }) =>
      serverSql(`CREATE ROLE $DB_auditors; GRANT $DB_auditors TO ${read.a.sql};
        SET DEFAULT ROLE $DB_auditors ${kit.engine === 'mysql' ? 'TO' : 'FOR'} ${read.a.sql}`),
    async follow({ kit, read, name }) {
      if (kit.engine === 'mysql') read.edit({ access: 'read', memberOf: [`${name}_auditors`] })
    },
  },
  ...storedCodeRemedies(),
]

/** The event calls a procedure, which makes it look as if it could set a password. */
async function createEvent({ kit, sql, owner, editServer, name }: Application): Promise<void> {
  await kit.asAdmin('SET GLOBAL event_scheduler = ON')
  await sql(
    'CREATE TABLE runs (id SERIAL); CREATE PROCEDURE cleanup() SQL SECURITY INVOKER INSERT INTO runs () VALUES ()',
  )
  await owner.query("CREATE EVENT `it's nightly` ON SCHEDULE EVERY 1 SECOND COMMENT 'tidy' DO CALL cleanup()")
  onTestFinished(async () => void (await kit.asAdmin(`DROP EVENT IF EXISTS ${name}.\`it's nightly\``)))
  await editServer()
}

async function expectEventToRun({ sql }: Application): Promise<void> {
  const event = 'SELECT status, on_completion, comment, interval_value FROM mysql.event WHERE db = DATABASE()'
  expect(await sql(event)).toEqual([
    { status: 'ENABLED', on_completion: 'DROP', comment: 'tidy', interval_value: 1 },
  ])
  await sql('DELETE FROM runs')
  await expect.poll(() => sql('SELECT id FROM runs')).not.toEqual([])
}

async function stallRotation(application: Application): Promise<void> {
  await createEvent(application)
  await application.owner.mint()
  application.owner.idle.revoke()
}

function storedCodeRemedies(): readonly Remedy[] {
  // The operator would otherwise repeat its search only after a minute.
  const follow = ({ editServer }: Application) => editServer()
  const common = { only: 'mariadb', follow } as const
  return [
    {
      ...common,
      printedBy: 'mysql/stored-code.ts findStoredCode',
      title: 'an untrusted event blocks a revocation',
      says: 'Minting will not unlock it',
      cause: stallRotation,
      script: -1,
    },
    {
      ...common,
      printedBy: 'mysql/stored-code.ts findStoredCode',
      title: "the application's event blocks a revocation",
      says: 'Minting will not unlock it',
      cause: stallRotation,
      uses: expectEventToRun,
    },
    {
      ...common,
      printedBy: 'mysql/stored-code.ts findStoredCode',
      title: "the application's event would block a revocation",
      says: 'which could set its password',
      cause: createEvent,
      uses: expectEventToRun,
    },
  ]
}
