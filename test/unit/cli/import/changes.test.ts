/** When `import` changes a client's username, and when it leaves a variable or a file alone. */
import { describe, expect, test } from 'vitest'
import { deployment, secret, toEnv } from '../../../support/in-memory/import-world.ts'
import { HOST, PASSWORD } from './findings.ts'
import { plan, VARIABLES, web } from './planning.ts'

test('a container is not patched if a repeated variable refers to its earlier value', async () => {
  const env = [...toEnv({ ...VARIABLES, OPTS: '-a' }), ...toEnv({ OPTS: '$(OPTS) -b' })]
  const { pod, text } = await plan(deployment('shop/web', { env }))
  expect(pod).toBeUndefined()
  expect(text).toContain('lists the variable OPTS twice')
})

describe('the username', () => {
  test.each([
    [
      'is in a command line',
      { PGHOST: HOST, PGPASSWORD: PASSWORD },
      { command: ['pg_dump', '-U', 'app'] },
      'a command line of the container main has the username',
    ],
    [
      'is in a URL without the password',
      { DB_URL: `postgres://app@${HOST}/shop`, DB_PASSWORD: PASSWORD },
      {},
      'the variable DB_URL of the container main has the username',
    ],
    [
      'is also in a variable of unknown purpose',
      { ...VARIABLES, OWNER_USER: 'app' },
      {},
      'the variable OWNER_USER',
    ],
    [
      "is a script's default for a variable that is not set",
      VARIABLES,
      { command: ['sh', '-c', `pg_dump -U "\${BACKUP_USER:-app}"`] },
      'a command line of the container main has the username',
    ],
    [
      "is also a script's database",
      VARIABLES,
      { command: ['sh', '-c', 'psql -U "$DB_USER" \\\n -d "$DB_USER"'] },
      'the variable DB_USER of the container main also supplies a command line',
    ],
    [
      "is the image's default",
      { DB_HOST: HOST, DB_PASSWORD: PASSWORD },
      {},
      'import cannot see where it takes the username from',
    ],
  ])('stays if it %s', async (_, variables, container, reason) => {
    const { strategy, text, keys } = await plan(web(variables, container))
    expect(strategy).toBe('keep')
    expect(text).toContain(reason)
    expect(Object.values(keys)).toEqual(['password'])
  })

  test.each([
    'pg_isready -U app && pg_dump -U "$DB_USER"',
    `echo "Connecting as $DB_USER"; pg_dump -U "\${DB_USER:-app}"`,
    'psql "postgres://$DB_USER@$PGHOST/shop"',
  ])('changes if a script takes it from a variable: %s', async (script) => {
    const command = ['sh', '-c', script]
    const { keys } = await plan(web({ PGHOST: HOST, DB_USER: 'app', PGPASSWORD: PASSWORD }, { command }))
    expect(keys).toEqual({ DB_USER: 'username', PGPASSWORD: 'password' })
  })
})

describe('a variable or a file that supplies something else too', () => {
  test.each([
    ["another database's URL", { LEGACY_URL: 'mysql://$(DB_USER):$(DB_PASSWORD)@legacy/shop' }, {}],
    ["Redis's URL", { CACHE: 'redis://:$(DB_PASSWORD)@cache' }, {}],
    ["Redis's password", { REDIS_PASSWORD: '$(DB_PASSWORD)' }, {}],
    [
      'an argument',
      {},
      {
        args: [`--db=postgres://$(DB_USER):$(DB_PASSWORD)@${HOST}/shop`, '--queue=x://:$(DB_PASSWORD)@queue'],
      },
    ],
    ['a script', {}, { command: ['sh', '-c', 'run --smtp-password="$DB_PASSWORD"'] }],
  ])('is not patched if it is the password in %s', async (_, variables, container) => {
    const { pod, text } = await plan(web({ ...VARIABLES, ...variables }, container))
    expect(pod).toBeUndefined()
    expect(text).toContain('manually, because the variable DB_PASSWORD of the container main also supplies')
  })

  test('is not patched if another variable names the same password file', async () => {
    const env = toEnv({
      REDIS_PASSWORD_FILE: '/s/p',
      DB_HOST: HOST,
      DB_USER: 'app',
      DB_PASSWORD_FILE: '/s/p',
    })
    const volumes = [{ name: 'v', secret: { secretName: 'db' } }]
    const container = { env, volumeMounts: [{ name: 'v', mountPath: '/s' }] }
    const { pod, text } = await plan([
      secret('shop', 'db', { p: PASSWORD }),
      ...deployment('shop/web', container, { volumes }),
    ])
    expect(pod).toBeUndefined()
    expect(text).toContain('the file /s/p of the container main also supplies another setting')
  })

  test.each([
    ['a schema', { DB_SCHEMA: '$(DB_USER)' }, 'keep'],
    ['the database in a URL', { URL: `postgres://$(DB_USER):$(DB_PASSWORD)@${HOST}/$(DB_USER)` }, 'keep'],
    ["another server's username", { LEGACY_URL: 'mysql://$(DB_USER):other@legacy/shop' }, 'keep'],
    ['only another username for this server', { PGUSER: '$(DB_USER)' }, 'alternate'],
  ])('decides the strategy if it is the username and %s', async (_, variables, strategy) => {
    expect((await plan(web({ ...VARIABLES, ...variables }))).strategy).toBe(strategy)
  })
})

describe('a container that shares a volume with the one that has the password', () => {
  function withInitContainer(container: object) {
    const volumeMounts = [{ name: 'shared', mountPath: '/shared' }]
    return deployment(
      'shop/web',
      { ...container, volumeMounts },
      {
        initContainers: [{ name: 'init', env: toEnv(VARIABLES), volumeMounts }],
        volumes: [{ name: 'shared', emptyDir: {} }],
      },
    )
  }

  test('gets the new username too', async () => {
    const { keys, strategy } = await plan(withInitContainer({ env: toEnv({ PGHOST: HOST, PGUSER: 'app' }) }))
    expect([strategy, keys]).toEqual(['alternate', { PGUSER: 'username' }])
  })

  test('keeps the user if its command line has the username', async () => {
    const { strategy, text } = await plan(withInitContainer({ command: ['psql', '-U', 'app'] }))
    expect(strategy).toBe('keep')
    expect(text).toContain('a command line of the container main has the username')
  })

  test('is unchanged if it does not name the user', async () => {
    const { pod, strategy } = await plan(withInitContainer({}))
    expect([strategy, pod.containers]).toEqual(['alternate', undefined])
  })
})

test('names the options that it does not copy, but not their values', async () => {
  const { text, files } = await plan(
    web({ URL: `postgres://app:${PASSWORD}@${HOST}/shop?tenant=acme&max_conns=20&token=acme` }),
  )
  expect(text).toContain('sets tenant and token,')
  expect(text + Object.values(files).join()).not.toContain('acme')
})
