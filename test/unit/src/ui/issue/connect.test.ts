import { expect, test } from 'vitest'
import { describeConnection } from '../../../../../src/ui/issue/connect.ts'
import { succeed } from '../../../../support/processes/command.ts'

const connect = (address: string | undefined, username = 'web') =>
  describeConnection({ username, password: 'hunter2', address })

test('only the URI has the password', () => {
  expect(connect('postgresql://orders.db.svc:5432/app')).toEqual({
    uri: 'postgresql://web:hunter2@orders.db.svc:5432/app',
    maskedUri: 'postgresql://web:••••••••@orders.db.svc:5432/app',
    command: 'psql postgresql://web@orders.db.svc:5432/app',
    isInCluster: true,
  })
})

test.each([
  ['postgres://db/app?sslmode=require&x=1', "psql 'postgres://web@db/app?sslmode=require&x=1'"],
  ['postgresql://[2001:db8::1]:6432/app', "psql 'postgresql://web@[2001:db8::1]:6432/app'"],
  ['mysql://db', 'mysql --host=db --port=3306 --user=web --password'],
  [
    'mariadb://[::1]:3307/my%20app',
    "mariadb --host=::1 --port=3307 --user=web --password '--database=my app'",
  ],
  ['rediss://cache:6380/2', 'redis-cli -u rediss://cache:6380/2 --user web --askpass'],
  ['mysql://db/app?ssl-mode=VERIFY_IDENTITY', undefined],
  ['redis://cache?ssl=true', undefined],
  ['amqp://queue', undefined],
  ['constructor://db', undefined],
])('the command for %s is %s', (address, command) => {
  expect(connect(address)).toMatchObject({ command })
})

test.each([
  "o'brien",
  'a b',
  'jane@example.org',
  'a:b/c?d#e',
  '$(echo x)`echo y`;*',
  '{password}',
  '$&',
  '-h',
  'zoë',
])('the user %s arrives unchanged through a URI and through a shell', async (username) => {
  const { uri = '', maskedUri, command } = connect('mysql://db/app', username) ?? {}
  const url = new URL(uri)
  expect([decodeURIComponent(url.username), url.password, url.host]).toEqual([username, 'hunter2', 'db'])
  expect(maskedUri).toBe(uri.replace('hunter2', '••••••••'))
  const words = await succeed('sh', ['-c', `printf '%s\\n' ${command}`])
  expect(words.split('\n')).toContain(`--user=${username}`)
})

test.each([undefined, '', 'javascript:alert(1)', 'postgresql://root@db', 'postgresql://db/$(id)'])(
  'the address %j gives no URI and no command',
  (address) => {
    expect(connect(address)).toBeUndefined()
  },
)

test.each([
  ['orders.db.svc.cluster.local', true],
  ['orders.svcs.example.org', false],
  ['[::1]', false],
])('the host %s is inside the cluster: %s', (host, isInCluster) => {
  expect(connect(`postgresql://${host}`)).toMatchObject({ isInCluster })
})

// test/engines/client-tls.test.ts runs the commands of an account with a CA.
// biome-ignore format: one row on each line
test.each([
  ['postgresql://db/app', 'verify-full', "psql 'postgresql://web@db/app?sslmode=verify-full&sslrootcert=system'"],
  ['postgresql://db/app', '$(id)', "psql 'postgresql://web@db/app?sslmode=verify-full&sslrootcert=system'"],
  ['mysql://db', 'require', 'mysql --host=db --port=3306 --user=web --password --ssl-mode=REQUIRED'],
  ['redis://cache', 'require', undefined],
])('without a CA, the command for %s with the mode %s is %s', (address, mode, command) => {
  expect(describeConnection({ username: 'web', password: 'hunter2', address, tls: { mode } })).toMatchObject({ command })
})
