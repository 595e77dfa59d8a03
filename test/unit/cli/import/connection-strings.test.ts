/** How `import` reads connection strings, and which of them it may copy into a Login. */
import { expect, test } from 'vitest'
import {
  findConnectionStrings,
  parseConnectionString,
} from '../../../../cli/import/evidence/connection-strings.ts'
import { containsPassword } from '../../../../cli/import/evidence/escapes.ts'
import { findPasswordValues, namesUser } from '../../../../cli/import/evidence/text.ts'
import { seeded } from '../../../support/fuzz/http.ts'

test.each([
  [
    'postgres://app:p@ss/w?rd@db:5432/shop?sslmode=require',
    'postgres://{username}:{password}@db:5432/shop?sslmode=require',
  ],
  ['postgresql+psycopg://app:pw@db/shop', 'postgresql+psycopg://{username}:{password}@db/shop'],
  [
    'jdbc:postgresql://db/shop?user=app&password=p@w&ssl=true',
    'jdbc:postgresql://db/shop?user={username}&password={password}&ssl=true',
  ],
  ['host=db user=app password=pw dbname=shop', 'host=db user={username} password={password} dbname=shop'],
  [
    'Server=db;User ID=app;Password=p&w;Database=shop',
    'Server=db;User ID={username};Password={password};Database=shop',
  ],
  ['app:pw@tcp(db:3306)/shop?parseTime=true', '{username}:{password}@tcp(db:3306)/shop?parseTime=true'],
  ['db:5432:shop:app:pw\n', 'db:5432:shop:{username}:{password}\n'],
  [
    'postgres://app:pw@db/shop?options=-c%20search_path%3Dstore',
    'postgres://{username}:{password}@db/shop?options=-c%20search_path%3Dstore',
  ],
])('%j becomes a template', (value, template) => {
  expect(parseConnectionString(value)).toMatchObject({
    username: 'app',
    hosts: ['db'],
    database: 'shop',
    template,
  })
})

test.each([
  'postgres://app:pw@db/shop?sslpassword=other',
  'postgres://app:pw@db/shop?password=other',
  'postgres://app:pw@db/shop?options=-c%20app.key%3Dother',
  "host=db user=app password='two words",
  'Server=db;User ID=app;Password=two words',
  'Server=db;User ID=app;Password=two;parts',
  'jdbc:postgresql://db/shop?user=app&password=two&parts',
  'postgres://app:pw@db/$(NAME)',
  'postgres://app:pw@db/shop?user=app&password=other',
  'postgres://app:pw@db/shop redis://:other@cache',
  'postgres://app:pw@db/shop,postgres://app:pw@replica/shop',
])('%j is not copied', (value) => {
  const [found] = findConnectionStrings(value)
  expect(found).toMatchObject({ username: 'app', template: undefined })
})

test.each([
  'sslmode=disable&max_conns=20',
  'keepalives=1&prepareThreshold=0',
  'reWriteBatchedInserts=true&max_conn_lifetime=30m',
  'useUnicode=yes&allowPublicKeyRetrieval=true&sslkey=/tls/key&pool_pre_ping=True',
])('the options %s are copied', (options) => {
  expect(parseConnectionString(`postgres://app:pw@db/shop?${options}`)?.template).toBe(
    `postgres://{username}:{password}@db/shop?${options}`,
  )
})

test.each(['pin=1234', 'apiKey=1', 'sslpassword=1234', 'pool_secret=x', 'tenant=acme', 'id=123456789012'])(
  'the option %s is rejected by name',
  (option) => {
    expect(parseConnectionString(`postgres://app:pw@db/shop?max_conns=2&${option}`)).toMatchObject({
      template: undefined,
      rejectedOptions: [option.split('=')[0]],
    })
  },
)

test.each([
  ["host=a user=app password='p w'", 'p w', "host=a user={username} password='{password}'"],
  [
    "host = a password = 'p;user=x' user='app'",
    'p;user=x',
    "host = a password='{password}' user='{username}'",
  ],
  [String.raw`user=app password='p\'\\'`, "p'\\", "user={username} password='{password}'"],
  [String.raw`password=p\ w;%41 user=app`, 'p w;%41', 'password={password} user={username}'],
  ['User ID=app; Password="p;w"', 'p;w', 'User ID={username}; Password="{password}"'],
])('the quoting of %s is followed', (value, password, template) => {
  const found = parseConnectionString(value)
  expect([found?.username, found?.passwords[0], found?.template]).toEqual(['app', password, template])
})

test.each([
  ['url = postgres://app:s3cret@db/shop\nother = 1', 's3cret'],
  ['{"url": "mysql://app:p%40ss@db/shop"}', 'p@ss'],
  ['--database-url=postgres://app:s3cret@db/shop', 's3cret'],
  ['production:\n  password: "two words"\n', 'two words'],
  ["'dbpassword' => 's3cret',", 's3cret'],
  ['mysqldump -u app -ps3cret shop', 's3cret'],
  ['PGPASSWORD=s3cret; pg_dump', 's3cret'],
  ['<password>s3cret</password>', 's3cret'],
  ['other:5432:*:bob:x\ndb:5432:*:app:s3cret\n', 's3cret'],
])('the password in %j is found', (text, password) => {
  expect(findPasswordValues(text)).toContain(password)
})

test.each(['x=a%22b%26c%2fd', '"a\\"b&c/d"', '<v>a&quot;b&amp;c/d</v>'])(
  '%j contains an escaped password',
  (text) => {
    expect(containsPassword(text, 'a"b&c/d')).toBe(true)
  },
)

test.each([
  ["a form's encoding", 'password=p%40ss+w%C3%A9%27%5C%24x'],
  ["libpq's quotes", String.raw`password='p@ss wé\'\\$x'`],
  ["a shell's quotes", String.raw`PGPASSWORD='p@ss wé'\''\$x'`],
  ["a shell's backslashes", String.raw`PGPASSWORD=p\@ss\ wé\'\\\$x`],
  ["YAML's quotes", String.raw`password: 'p@ss wé''\$x'`],
  ['JSON in ASCII', `{"password": "p@ss w\\u00E9'\\\\$x"}`],
  ["a URI in one of Python's INI files", 'url = postgresql://app:p%%40ss%%20w%%C3%%A9%%27%%5C%%24x@db/shop'],
  ['a URI in a URI', 'target=postgres%3A%2F%2Fapp%3Ap%2540ss%2520w%25C3%25A9%2527%255C%2524x%40db'],
  ['a URI in a crontab', String.raw`psql postgres://app:p\%40ss\%20w\%C3\%A9\%27\%5C\%24x@db/shop`],
  ["Kubernetes' doubled dollar", String.raw`p@ss wé'\$$x`],
])('a password is recognized in %s', (_, text) => {
  expect(containsPassword(text, String.raw`p@ss wé'\$x`)).toBe(true)
  expect(containsPassword(text, String.raw`p@ss wé'\$y`)).toBe(false)
})

test.each([
  ['pg_dump -U app shop', true],
  ['mysqldump -uapp shop', true],
  ['pg_dump --username=app', true],
  ['username: "app"', true],
  ['postgres://app@db/shop', true],
  ['postgres://app:$(PASSWORD)@db/shop', true],
  ['http://app:3000/login', false],
  ['pg_isready -U app && run', false],
  ['pg_dump -U app-a app', false],
  ['cd /app && ./app', false],
])('%j names the user app: %s', (text, isNamed) => {
  expect(namesUser(text, 'app')).toBe(isNamed)
})

test('no template keeps a piece of the password, whatever characters that has', () => {
  const random = seeded(Number(process.env.MINTONCE_FUZZ_SEED ?? 1))
  const pick = <T>(values: readonly T[]) => values[Math.floor(random() * values.length)] as T
  const pieces = [...'@:/?&;= \'"%#,\\{}', 'host=', 'sslmode=', '://', '%40']
  const forms = [
    (password: string) => `postgres://app:${password}@db/shop?sslmode=require`,
    (password: string) => `jdbc:postgresql://db/shop?user=app&password=${password}`,
    (password: string) => `host=db password=${password} user=app`,
    (password: string) => `host=db password='${password.replace(/['\\]/g, '\\$&')}' user=app`,
    (password: string) => `Server=db;Password=${password};User ID=app`,
    (password: string) => `app:${password}@tcp(db)/shop`,
    (password: string) => `db:5432:shop:app:${password}`,
  ]
  let templates = 0
  for (let round = 0; round < 3000; round++) {
    const password = Array.from({ length: 3 }, () => `QQ${pick(pieces)}`).join('')
    // Only a string whose password the server has confirmed is used.
    for (const { passwords, template } of findConnectionStrings(pick(forms)(password))) {
      if (!passwords.includes(password) || template === undefined) continue
      templates++
      expect(template, password).not.toContain('QQ')
    }
  }
  expect(templates).toBeGreaterThan(500)
})
