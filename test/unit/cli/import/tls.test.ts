/** The `clientTLS` that `import` writes, and what it says about applications without verified TLS. */
import { expect, test } from 'vitest'
import { deployment, toEnv } from '../../../support/in-memory/import-world.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { HOST, importWith, loggedInAs, PASSWORD, postgresql, role } from './findings.ts'
import { mysql } from './mysql-catalog.ts'

const FOUND = postgresql([role('app')], ['app'])
const VERIFY = ['--client-tls-mode=verify-full']
const PRIVATE_CA = [...VERIFY, '--client-tls-ca-secret=ca']

const web = (options = '', variables = {}) =>
  deployment('shop/web', {
    env: toEnv({ DATABASE_URL: `postgres://app:${PASSWORD}@${HOST}/shop${options}`, ...variables }),
  })

test('warns on the screen and in the README, and generates the same Login', async () => {
  const before = await importWith(FOUND, web())
  const { code, text, files } = await importWith(FOUND, web(), VERIFY)
  const warning =
    "The key DATABASE_URL of the Login shop/web-login has no TLS option, so --client-tls-mode verify-full has no effect on it unless the code configures TLS. After the last step: (1) set the options sslmode=verify-full&sslrootcert=FILE, where FILE is the image's CA bundle, in that key in logins.yaml and apply it, (2) restart the pods."
  expect(code).toBe(0)
  expect(text).toContain(warning)
  expect(files['README.md']).toMatch(/DATABASE.{1,2}URL.* has no TLS option/)
  expect(text + files['README.md']).not.toContain(PASSWORD)
  expect(files['logins.yaml']).toBe(before.files['logins.yaml'])
})

test('warns about a key that turns TLS off', async () => {
  expect((await importWith(FOUND, web('?sslmode=disable'), VERIFY)).text).toContain(
    'shop/web-login turns TLS off',
  )
})

test.each([
  ['', { PGSSLMODE: 'disable' }, 'has no TLS option'],
  ['', { NODE_EXTRA_CA_CERTS: '/ca.crt', DB_SSL: 'false', SANDBOX_TLS_PORT: '8443' }, 'has no TLS option'],
  ['?sslmode=disable', { PGSSLMODE: 'require' }, 'turns TLS off'],
])('warns about a key with the options %j beside %j', async (options, variables, warning) => {
  expect((await importWith(FOUND, web(options, variables), VERIFY)).text).toContain(warning)
})

test('after the steps for a private CA, check no longer warns either', async () => {
  const { text, read } = await importWith(FOUND, web(), PRIVATE_CA)
  const [, key, secretName, mountPath, options] =
    /\(1\) mount the key (\S+) of the Secret (\S+) at (\S+), \(2\) set the options (\S+) in that key/.exec(
      text,
    ) ?? []
  expect(options).toBe(`sslmode=verify-full&sslrootcert=${mountPath}`)

  const [login] = read('logins.yaml')
  const env = [
    { name: 'DATABASE_URL', valueFrom: { secretKeyRef: { name: secretName, key: 'DATABASE_URL' } } },
  ]
  async function checkWith(volumeMounts: readonly object[]): Promise<string> {
    const volumes = [{ name: 'ca', secret: { secretName } }]
    const spec = { template: { spec: { containers: [{ name: 'web', env, volumeMounts }], volumes } } }
    const workload = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec }
    const { stdout, stderr } = await checkObjects([...read('accountset.yaml'), login, workload])
    return stdout + stderr
  }
  expect(await checkWith([])).toContain('has no TLS option')
  login.spec.secret.data.DATABASE_URL += `?${options}`
  expect(await checkWith([{ name: 'ca', mountPath, subPath: key }])).toMatch(/^(.*: ok: .*\n?){2}$/)
})

test.each([
  ['without --client-tls-mode', web(), []],
  ['with the mode disable', web(), ['--client-tls-mode=disable']],
  ['if the key has a TLS option', web('?sslmode=verify-full'), PRIVATE_CA],
  ['if a variable configures TLS', web('', { PGSSLMODE: 'verify-full' }), PRIVATE_CA],
  ['if the application has no connection string', loggedInAs('app'), PRIVATE_CA],
])('does not warn %s', async (_, objects, flags) => {
  const { code, text, read } = await importWith(FOUND, objects, flags)
  expect([code, read('logins.yaml').length]).toEqual([0, 1])
  expect(text).not.toContain('has no effect')
})

test.each([
  ['has no TLS option', web(), true],
  ['only encrypts', web('?sslmode=require'), true],
  ['has separate variables', loggedInAs('app'), true],
  ['overrides PGSSLMODE', web('?sslmode=disable', { PGSSLMODE: 'verify-full' }), true],
  ['verifies in its URI', web('?sslmode=verify-full'), false],
  ['verifies with PGSSLMODE', web('', { PGSSLMODE: 'verify-ca' }), false],
])(
  'leaves TLS unspecified, and says whether an application that %s stays unverified',
  async (_, objects, says) => {
    const { spec, text } = await importWith(FOUND, objects)
    expect(spec.server.clientTLS).toEqual({ mode: 'unspecified' })
    expect(text.includes('for the Login shop/web-login does not verify the server')).toBe(says)
  },
)

const onMariadb = (options = '', variables = {}) =>
  deployment('shop/web', {
    env: toEnv({ DATABASE_URL: `mysql://app:${PASSWORD}@${HOST}/shop${options}`, ...variables }),
  })

test.each([
  ['a URI without TLS', onMariadb(), VERIFY, 1],
  ['separate variables', loggedInAs('app'), VERIFY, 1],
  ["libpq's variable", onMariadb('', { PGSSLMODE: 'require' }), VERIFY, 1],
  ['a URI with TLS', onMariadb('?ssl=true'), VERIFY, 0],
  ['a variable for TLS', onMariadb('', { DB_SSL: 'true' }), VERIFY, 0],
  ['a pooler', onMariadb(), [...VERIFY, '--client-host=proxysql'], 0],
  ['no client mode', onMariadb(), [], 0],
])('on MariaDB, with %s, REQUIRE SSL locks no application out', async (_, objects, flags, exitCode) => {
  const { code, stderr, files } = await importWith(mysql(), objects, flags)
  expect([code, 'accountset.yaml' in files]).toEqual([exitCode, exitCode === 0])
  expect(stderr.includes('the new users reject plaintext connections')).toBe(exitCode === 1)
})
