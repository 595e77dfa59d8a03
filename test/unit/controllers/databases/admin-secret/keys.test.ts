import { describe, expect, test } from 'vitest'
import { formatForStatus } from '../../../../../controllers/core/message.ts'
import { readAdminCredentials } from '../../../../../controllers/databases/admin-secret/credentials.ts'
import { EndpointError } from '../../../../../controllers/databases/admin-secret/endpoint-error.ts'
import { OTHER_KEYS, SUPERUSERS, USUAL_KEYS } from '../../../../../controllers/databases/admin-secret/keys.ts'
import { secretWith } from '../../../../support/in-memory/operator-world.ts'
import { readText } from '../../../../support/pages/page.ts'

type Values = Readonly<Record<string, string>>

const CREDENTIALS = { username: 'admin', password: 'hunter2', host: 'pg.test' }
const ALL = { ...CREDENTIALS, port: '6000', database: 'app' }
const AS_JSON = JSON.stringify({ ...CREDENTIALS, engine: 'postgres', port: 6000, dbname: 'app' })
const uriWith = (password: string, rest = '/app') => `postgresql://admin:${password}@pg.test:6000${rest}`

function read(values: Values, server = {}) {
  const {
    passwordHint,
    passwordKeys: _keys,
    ...credentials
  } = readAdminCredentials(
    { engine: 'postgresql', adminSecret: 'admin', ...server },
    secretWith('admin', values),
    false,
  )
  return { ...credentials, passwordHint: passwordHint && formatForStatus(passwordHint) }
}

describe('a URI', () => {
  test.each(['a@b', 'a:b', 'a b', 'a[b]', 'a&b=c', '1234', 'a#b', '12#b', 'a@b#c', '#'])(
    'can have the password %j without encoding',
    (password) => {
      expect(read({ uri: uriWith(password) })).toMatchObject({ ...ALL, password })
    },
  )

  const UNCLEAR = ['ab@c/Zk29', 'ab@c?Zk29', '12/Zk29', '12?Zk29', '/Zk29', 'a@b#c/Zk29', 'a@b/c?user=Zk29']
  const INVALID = ['ab/Zk29', 'ab?Zk29', '100%Zk29', 'a@[/Zk29']

  test.each([...UNCLEAR, ...INVALID])(
    'is rejected with the password %j, unless that is encoded',
    (password) => {
      const attempt = () => read({ uri: uriWith(password) })
      expect(attempt).toThrow(
        /^Secret "admin" has no username, and its key uri .*: percent-encode the password/,
      )
      expect(attempt).not.toThrow('Zk29')
      expect(read({ uri: uriWith(encodeURIComponent(password)) })).toMatchObject({ ...ALL, password })
    },
  )

  test.each([
    ...[...UNCLEAR, ...INVALID, 'a#b'].map((password) => uriWith(password)),
    `jdbc:${uriWith('Zk29')}`,
    'admin:Zk29@tcp(pg.test)/app',
    'host=pg.test password=Zk29',
  ])('is ignored if other keys are present: %s', (uri) => {
    expect(read({ ...CREDENTIALS, uri })).toEqual(CREDENTIALS)
  })

  test.each<[Values, object]>([
    [{ uri: uriWith('hunter2', '/app?application_name=me@work&sslmode=require') }, ALL],
    [{ uri: uriWith('hunter2', '/app?fallback_application_name=me@ci') }, ALL],
    [{ uri: uriWith('hunter2', '?connectionAttributes=by:me@ci&role=a@b') }, { port: '6000' }],
    [{ uri: uriWith('hunter2', '/app?sslrootcert=/home/me@corp/ca.crt') }, ALL],
    [{ uri: uriWith('hunter2', '/app#note') }, ALL],
    [{ uri: `${uriWith('hunter2')}\n` }, ALL],
    [{ uri: uriWith('hunter2', '/my%40app') }, { database: 'my@app' }],
    [{ uri: uriWith('hunter2', '/my@app'), password: 'hunter2' }, { database: 'my@app' }],
    [{ ...CREDENTIALS, uri: 'postgresql://pg.test/my@app' }, { database: 'my@app' }],
    [{ ...CREDENTIALS, uri: 'postgresql:///app' }, { database: 'app' }],
    [{ DATABASE_URL: uriWith('hunter2') }, ALL],
  ])('is read from %j', (values, expected) => {
    expect(read(values)).toMatchObject({ ...CREDENTIALS, ...expected })
  })

  test.each(['12?ab=Zk29', 'a@b/c?d=Zk29'])(
    'is rejected without a database, and with the password %j',
    (password) => {
      expect(() => read({ uri: uriWith(password, '') })).toThrow('the end of its password is not clear')
    },
  )

  test('can have the credentials in its options', () => {
    const uri = 'postgresql://pg.test:6000/app?user=admin&password=a@b%26+#c&ssl=true'
    expect(read({ uri })).toMatchObject({ ...ALL, password: 'a@b&+#c' })
  })
})

test.each<[string, Values]>([
  [
    "libpq's variables",
    { PGUSER: 'admin', PGPASSWORD: 'hunter2', PGHOST: 'pg.test', PGPORT: '6000', PGDATABASE: 'app' },
  ],
  [
    "Crossplane's Aurora cluster",
    {
      master_username: 'admin',
      'attribute.master_password': 'hunter2',
      endpoint: 'pg.test',
      reader_endpoint: 'ro.test',
      port: '6000',
      dbname: 'app',
    },
  ],
  ['one JSON value', { secret: `${AS_JSON}\n` }],
  ['one JSON value in the key password', { password: AS_JSON }],
  ['a key that wins over the JSON', { secret: AS_JSON.replace('pg.test', 'old.test'), host: 'pg.test' }],
  ['two keys that agree', { ...ALL, username: '', user: 'admin', PGUSER: 'admin' }],
  ['names that end with a newline', { ...ALL, username: 'admin\n', host: 'pg.test\n', database: 'app\r\n' }],
])('reads %s', (_what, values) => {
  expect(read(values)).toMatchObject(ALL)
})

describe("a superuser's Secret", () => {
  const IMAGE = { MYSQL_USER: 'app', MYSQL_PASSWORD: 'other', MYSQL_ROOT_PASSWORD: 'hunter2' }
  const BITNAMI = { password: 'other', 'postgres-password': 'hunter2' }

  test.each<[string, Values, string, object?]>([
    ['postgresql', { POSTGRES_PASSWORD: 'hunter2' }, 'postgres'],
    ['postgresql', { POSTGRES_USER: 'boss', POSTGRES_PASSWORD: 'hunter2' }, 'boss'],
    ['postgresql', BITNAMI, 'postgres'],
    ['postgresql', BITNAMI, 'postgres', { adminUser: 'postgres' }],
    ['postgresql', { username: 'postgres', password: 'hunter2', dbname: '*', host: 'pg-rw' }, 'postgres'],
    ['mysql', { MYSQL_ROOT_PASSWORD: 'hunter2' }, 'root'],
    ['mysql', IMAGE, 'root', { adminUser: 'root' }],
    ['mysql', { 'mysql-password': 'other', 'mysql-root-password': 'hunter2' }, 'root'],
    ['mariadb', { MARIADB_USER: 'app', MARIADB_PASSWORD: 'other', MARIADB_ROOT_PASSWORD: 'hunter2' }, 'root'],
    ['mariadb', { MYSQL_ROOT_PASSWORD: 'hunter2' }, 'root'],
    ['mariadb', { 'mariadb-password': 'other', 'mariadb-root-password': 'hunter2' }, 'root'],
    ['mariadb', { password: 'hunter2' }, 'root', { adminUser: 'root' }],
  ])('for %s, %j provides the credentials of %s', (engine, values, username, server?) => {
    const credentials = read(values, { engine, host: 'db', ...server })
    expect(credentials).toMatchObject({ username, password: 'hunter2', database: undefined })
  })

  test.each<[string, Values, string, object?]>([
    ['mysql', IMAGE, 'app'],
    ['postgresql', BITNAMI, 'app', { adminUser: 'app' }],
    ['postgresql', BITNAMI, 'postgres', { adminUser: 'postgres', adminSecretKeys: { password: 'password' } }],
    ['postgresql', { ...BITNAMI, username: 'postgres' }, 'postgres'],
    [
      'postgresql',
      { password: 'other', POSTGRES_PASSWORD: 'hunter2' },
      'postgres',
      { adminUser: 'postgres' },
    ],
  ])('for %s, %j still provides the credentials of %s', (engine, values, username, server?) => {
    expect(read(values, { engine, host: 'db', ...server })).toMatchObject({ username, password: 'other' })
  })

  test.each<[string, Values, object, readonly string[]]>([
    ['postgresql', BITNAMI, { adminUser: 'postgres' }, ['hunter2', 'other']],
    ['postgresql', { ...BITNAMI, username: 'postgres' }, {}, ['other', 'hunter2']],
    [
      'postgresql',
      { uri: 'postgresql://:a@db', 'postgres-password': 'b' },
      { adminUser: 'postgres' },
      ['b', 'a'],
    ],
    ['mysql', { password: 'a', 'mysql-root-password': 'b' }, { adminUser: 'root' }, ['b', 'a']],
    [
      'mariadb',
      { password: 'a', MARIADB_ROOT_PASSWORD: 'b', MYSQL_ROOT_PASSWORD: 'c' },
      { adminUser: 'root' },
      ['b', 'a', 'c'],
    ],
    ['mysql', { password: 'a', MYSQL_ROOT_PASSWORD: 'a' }, { adminUser: 'root' }, ['a']],
    ['postgresql', BITNAMI, { adminUser: 'app' }, ['other']],
    ['postgresql', BITNAMI, { adminUser: 'postgres', adminSecretKeys: { password: 'password' } }, ['other']],
  ])('for %s, %j and %j give the passwords %j', (engine, values, server, expected) => {
    const { password, otherPasswords = [] } = read(values, { engine, host: 'db', ...server })
    expect([password, ...otherPasswords]).toEqual(expected)
  })

  test('the hint for an authentication failure names each key that was tried', () => {
    expect(read(BITNAMI, { host: 'db' }).passwordHint).toContain('the keys postgres-password and password')
  })

  test('the manual lists its keys', async () => {
    const page = await readText('docs/databases/admin-user.md')
    const keys = Object.values(SUPERUSERS).flatMap((superuser) => superuser.keys)
    expect(keys.filter((key) => !page.includes(`\`${key}\``))).toEqual([])
  })
})

test('other keys do not override credentials from the standard keys', () => {
  const others = { PGPORT: '1', PGDATABASE: 'x', DATABASE_URL: uriWith('x'), a: AS_JSON, b: AS_JSON }
  expect(read({ ...CREDENTIALS, ...others })).toEqual(CREDENTIALS)
})

test('a field of the AccountSet resolves conflicting keys', () => {
  const values = {
    ...CREDENTIALS,
    username: '',
    PGUSER: 'a',
    POSTGRES_USER: 'b',
    PGDATABASE: 'c',
    POSTGRES_DB: 'd',
  }
  const server = { adminSecretKeys: { username: 'POSTGRES_USER' }, database: 'e' }
  expect(read(values, server)).toMatchObject({ username: 'b', database: 'e' })
})

test.each<[Values, string, object?]>([
  [
    { ...CREDENTIALS, password: '', PGPASSWORD: 'hunter2', POSTGRES_PASSWORD: 'other' },
    'keys PGPASSWORD and POSTGRES_PASSWORD: name the right one in spec.server.adminSecretKeys.password',
  ],
  [{ a: AS_JSON, b: AS_JSON }, 'JSON credentials in both the keys a and b'],
  [{ secret: AS_JSON.slice(0, -1) }, 'its key secret is not valid JSON'],
  [{ ...CREDENTIALS, password: '' }, 'has no password: its key password is empty'],
  [{ ...CREDENTIALS, username: '\n' }, 'has no username: its key username is empty'],
  [{ username: 'admin', password: 'hunter2', privateIP: '10.0.0.1' }, 'spec.server.adminSecretKeys.host'],
  [
    { ...CREDENTIALS, dbname: uriWith('hunter2') },
    'the database in the key dbname of Secret "admin" looks like',
  ],
  [{ ...CREDENTIALS, uri: 'postgresql://pg.test/app&password=hunter2' }, 'the database in the key uri'],
  [
    { ...CREDENTIALS, secret: AS_JSON },
    'the username in the key secret',
    { adminSecretKeys: { username: 'secret' } },
  ],
])('rejects %j without quoting any value', (values, message, server?) => {
  const attempt = () => read(values, server)
  expect(attempt).toThrow(EndpointError)
  expect(attempt).toThrow(message)
  expect(attempt).not.toThrow('hunter2')
})

test.each([
  ['hunter2\n', 'The key password ends with a newline'],
  [' hunter2', 'The key password starts or ends with white space'],
  [AS_JSON, 'The key password holds JSON'],
])('sends the password %j unchanged, with a hint if authentication fails', (password, hint) => {
  const credentials = read({ ...CREDENTIALS, password })
  expect(credentials).toEqual({ ...CREDENTIALS, password, passwordHint: expect.stringContaining(hint) })
  expect(credentials.passwordHint).not.toContain('hunter2')
})

test.each<[Values, string]>([
  [{ uri: uriWith('a%41') }, 'from the key uri, where it must be percent-encoded'],
  [{ ...CREDENTIALS, password: '', MYSQL_PASSWORD: 'x' }, 'from the key MYSQL_PASSWORD'],
])('the hint for %j explains where the password comes from', (values, hint) => {
  expect(read(values).passwordHint).toContain(hint)
})

test('the manual lists every key', async () => {
  const page = await readText('docs/reference/accountset.md')
  const keys = [USUAL_KEYS, OTHER_KEYS].flatMap((table) => Object.values(table).flat())
  expect(keys.filter((key) => !page.includes(`\`${key}\``))).toEqual([])
})
