/** Which workloads `import` takes for clients, and what it changes in them. */
import { describe, expect, test } from 'vitest'
import { deployment, fetchOver, secret, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { HOST, importWith, loggedInAs, PASSWORD, postgresql, role, SERVER, serverWith } from './findings.ts'
import { mysql } from './mysql-catalog.ts'
import {
  CONNECTED,
  FOUND,
  fromSecret,
  keysIn,
  PATCH,
  plan,
  sessionFrom,
  URL,
  VARIABLES,
  web,
} from './planning.ts'

describe('a copy of the password', () => {
  test('is followed through Secrets, ConfigMaps and references', async () => {
    const env = [
      fromSecret('PGPASSWORD', 'password'),
      ...toEnv({
        DERIVED: 'postgres://$(PGUSER):$(PGPASSWORD)@$(PGHOST)/shop',
        LITERAL_USER: `postgres://app:$(PGPASSWORD)@${HOST}/shop`,
      }),
    ]
    const { keys, read, strategy } = await plan([
      secret('shop', 'db', { password: PASSWORD }),
      {
        kind: 'ConfigMap',
        metadata: { namespace: 'shop', name: 'web' },
        data: { HOST: 'shop-postgresql.db', USER: 'app' },
      },
      ...deployment('shop/web', { env, envFrom: [{ prefix: 'PG', configMapRef: { name: 'web' } }] }),
    ])
    expect(strategy).toBe('alternate')
    expect(Object.entries(keys)).toEqual([
      ['PGUSER', 'username'],
      ['PGPASSWORD', 'password'],
      ['LITERAL_USER', 'LITERAL_USER'],
    ])
    expect(read('logins.yaml')[0].spec.secret.data).toEqual({
      LITERAL_USER: `postgres://{username}:{password}@${HOST}/shop`,
    })
  })

  test('is found under any name if a connection string includes it', async () => {
    const { keys, strategy } = await plan(
      web({ A: 'app', B: PASSWORD }, { args: [`--db=postgres://$(A):$(B)@${HOST}/shop`] }),
    )
    expect([strategy, keys]).toEqual(['alternate', { A: 'username', B: 'password' }])
  })

  test("is found in every key of CloudNativePG's Secret", async () => {
    const data = {
      ...{ username: 'app', user: 'app', password: PASSWORD, host: HOST, dbname: 'shop', uri: URL },
      'jdbc-uri': `jdbc:postgresql://${HOST}:5432/shop?password=${PASSWORD}&user=app`,
      pgpass: `${HOST}:5432:shop:app:${PASSWORD}\n`,
    }
    const { keys, strategy } = await plan([
      secret('shop', 'db', data),
      ...web({}, { envFrom: [{ secretRef: { name: 'db' } }] }),
    ])
    expect(strategy).toBe('alternate')
    expect(Object.keys(keys).toSorted()).toEqual([
      'jdbc-uri',
      'password',
      'pgpass',
      'uri',
      'user',
      'username',
    ])
  })

  test.each([
    ['a whole Secret', {}, [{ secret: { name: 'db' } }]],
    [
      'listed keys',
      {
        items: [
          { key: 'pw', path: 'pw' },
          { key: 'other', path: 'o' },
        ],
      },
      [{ secret: { name: 'db', items: [{ key: 'other', path: 'o' }] } }],
    ],
    ['the only listed key', { items: [{ key: 'pw', path: 'pw' }] }, []],
  ])('in a file from %s gets a projected volume with the same path', async (_, more, kept) => {
    const env = toEnv({ DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD_FILE: '/run/db/pw' })
    const volumes = [{ name: 'v', secret: { secretName: 'db', defaultMode: 288, ...more } }]
    const { pod, keys } = await plan([
      secret('shop', 'db', { pw: `${PASSWORD}\n`, other: 'x' }),
      ...deployment('shop/web', { env, volumeMounts: [{ name: 'v', mountPath: '/run/db/' }] }, { volumes }),
    ])
    expect(keys).toEqual({ DB_USER: 'username' })
    const sources = [...kept, { secret: { name: 'web-login', items: [{ key: 'password', path: 'pw' }] } }]
    expect(pod.volumes).toEqual([
      { name: 'v', secret: null, configMap: null, projected: { defaultMode: 288, sources } },
    ])
  })

  test.each([
    ['a mail server', { SMTP_HOST: 'mail', SMTP_USER: 'app', SMTP_PASSWORD: PASSWORD }],
    ['Redis', { REDIS_PASSWORD: PASSWORD, CACHE_URL: `redis://:${PASSWORD}@cache` }],
    ['another user', { ADMIN_USER: 'root', ADMIN_PASSWORD: PASSWORD }],
  ])('for %s is left alone', async (_, other) => {
    const { keys, text } = await plan(web({ ...VARIABLES, ...other }))
    expect(keys).toEqual({ DB_USER: 'username', DB_PASSWORD: 'password' })
    expect(text).not.toContain('Not moved')
  })

  test('for an unknown host is reported, and moves once that host is declared', async () => {
    const objects = web({ DATABASE_URL: URL, REPLICA_URL: URL.replace(HOST, 'replica.example.org') })
    const { keys, text } = await plan(objects)
    expect(keys).toEqual({ DATABASE_URL: 'DATABASE_URL' })
    expect(text).toContain(
      'its host, replica.example.org, is not known to be this server. If that is a replica',
    )
    expect(Object.keys((await plan(objects, FOUND, ['--replicas=replica.example.org'])).keys)).toHaveLength(2)
  })

  test('for another Service of the same database cluster moves too', async () => {
    const labels = { 'cnpg.io/cluster': 'shop' }
    const services = ['shop-rw', 'shop-ro'].map((name) => ({
      kind: 'Service',
      metadata: { namespace: 'db', name, labels },
      spec: {},
    }))
    const objects = web({
      URL: URL.replace(HOST, 'shop-rw.db'),
      READ_URL: URL.replace(HOST, 'shop-ro.db.svc.cluster.local'),
    })
    expect(Object.keys((await plan([...services, ...objects], FOUND, ['--host=shop-rw'])).keys)).toEqual([
      'URL',
      'READ_URL',
    ])
  })

  test('in a string of an unknown form is never shown as a host or a database', async () => {
    const string = `app:${PASSWORD}@db.example.org`
    const { text } = await plan([
      ...web({ DB_USER: 'app', DB_PASSWORD: PASSWORD, DB_HOST: string }),
      ...loggedInAs('app', 'shop/api', string),
    ])
    expect(text).toContain('but its host is not known to be this server')
  })

  test('behind an unknown alias is explained, although no client is found', async () => {
    const { moved, text } = await plan(web({ URL: URL.replace(HOST, 'db.example.org') }))
    expect(moved).toEqual([])
    expect(text).toContain('its host, db.example.org, is not known to be this server')
  })

  test('for two unknown hosts is in doubt, although a session shows that one of them is this server', async () => {
    const urls = { A_URL: URL.replace(HOST, 'proxy'), B_URL: URL.replace(HOST, 'archive') }
    expect((await plan(web({ A_URL: urls.A_URL }), CONNECTED)).keys).toEqual({ A_URL: 'A_URL' })
    expect((await plan(web(urls), CONNECTED)).pod).toBeUndefined()
  })

  test('is not templated where a Login would percent-encode the username', async () => {
    const objects = web({ DSN: `host=${HOST} dbname=shop user=app+1 password=${PASSWORD}` })
    const { text } = await importWith(postgresql([role('app+1')], ['app+1']), objects)
    expect(text).toContain('Move shop/deployment/web manually')
  })

  test("for another namespace's own database is not a client", async () => {
    const labels = { app: 'pg' }
    const spec = {
      containers: [
        {
          name: 'pg',
          image: 'postgres:18',
          env: toEnv({ POSTGRES_USER: 'app', POSTGRES_PASSWORD: PASSWORD }),
        },
      ],
    }
    const { moved, text } = await plan([
      ...web(VARIABLES),
      { kind: 'Service', metadata: { namespace: 'staging', name: 'pg' }, spec: { selector: labels } },
      {
        kind: 'Deployment',
        metadata: { namespace: 'staging', name: 'pg' },
        spec: { template: { metadata: { labels }, spec } },
      },
      ...deployment('staging/web', { env: toEnv({ ...VARIABLES, DB_HOST: 'pg' }) }, { podIP: '10.244.0.8' }),
    ])
    expect(moved).toEqual(['shop/deployment/web'])
    expect(text).not.toContain('staging')
  })

  test('that is also the username and the database is matched only in password positions', async () => {
    const withServer = serverWith(FOUND, { checkPassword: async ({ password }) => password === 'app' })
    const objects = [
      ...web({ ...VARIABLES, DB_PASSWORD: 'app', DB_NAME: 'app', HOME: '/app' }),
      ...deployment(
        'shop/other',
        { env: toEnv({ NAME: 'app', TOKEN_SECRET: 'app' }) },
        { podIP: '10.244.0.8' },
      ),
    ]
    const { read, text } = await importWith(FOUND, objects, [], { withServer })
    expect(keysIn(read(PATCH)[0].spec.template.spec.containers[0])).toEqual({
      DB_USER: 'username',
      DB_PASSWORD: 'password',
    })
    expect(text).not.toContain('deployment/other')
  })

  test('makes any consumer of the same Secret key a client', async () => {
    const { moved } = await plan([
      secret('shop', 'db', { password: PASSWORD }),
      ...deployment('shop/web', {
        env: [...toEnv({ DB_HOST: HOST, DB_USER: 'app' }), fromSecret('DB_PASSWORD', 'password')],
      }),
      ...deployment('shop/worker', { env: [fromSecret('X', 'password')] }, { podIP: '10.244.0.8' }),
    ])
    expect(moved).toEqual(['shop/deployment/web', 'shop/deployment/worker'])
  })
})

describe('a client that must be moved manually', () => {
  const config = { volumeMounts: [{ name: 'v', mountPath: '/etc/app' }] }
  test.each([
    ['only its session shows it', {}, 'it has a session, but import has not found its password'],
    [
      'a configuration file has the password too',
      { env: toEnv({ URL }), ...config },
      'the file /etc/app/app.ini of the container main has the password among other text',
    ],
    [
      'its arguments have the password',
      { args: [`--url=${URL}`] },
      'a command line of the container main has the password',
    ],
  ])('gets no patch if %s', async (_, container, reason) => {
    const volumes = [{ name: 'v', secret: { secretName: 'config' } }]
    const objects = [
      secret('shop', 'config', { 'app.ini': `url = ${URL}\nkey = 1` }),
      ...deployment('shop/web', container, { volumes }),
    ]
    const { pod, steps } = await plan(objects, CONNECTED)
    expect(pod).toBeUndefined()
    expect(steps.at(-2)).toMatchObject({
      title: expect.stringContaining(`Move shop/deployment/web manually, because ${reason}`),
      lines: [],
    })
  })

  test.each([
    ['Job', { spec: { suspend: true } }],
    ['Rollout', {}],
  ])('can be a %s', async (kind, { spec = {} }: Anything) => {
    const template = { spec: { containers: [{ name: 'main', env: toEnv({ URL }) }] } }
    const { text } = await plan([
      { kind, metadata: { namespace: 'shop', name: 'x' }, spec: { ...spec, template } },
    ])
    expect(text).toContain(`manually, because import cannot patch a ${kind}.`)
  })
})

describe('a workload is not a client', () => {
  test('if it is a finished Job', async () => {
    const template = { spec: { containers: [{ name: 'main', env: toEnv({ URL }) }] } }
    const status = { conditions: [{ type: 'Complete', status: 'True' }] }
    expect(
      (await plan([{ kind: 'Job', metadata: { namespace: 'shop', name: 'x' }, spec: { template }, status }]))
        .moved,
    ).toEqual([])
  })

  test("if a Service's short name means another Service in its namespace", async () => {
    const container = { env: toEnv({ URL: URL.replace(HOST, 'shop-postgresql') }) }
    const { moved } = await plan([...deployment('shop/far', container), ...deployment('db/near', container)])
    expect(moved).toEqual(['db/deployment/near'])
  })

  test('if it is a replica, whose exporter is reported', async () => {
    const env = toEnv({ POSTGRES_MASTER_HOST: HOST, POSTGRES_USER: 'app', POSTGRES_PASSWORD: PASSWORD })
    const exporter = { name: 'metrics', env: toEnv({ DATA_SOURCE_USER: 'app', DATA_SOURCE_PASS: PASSWORD }) }
    const containers = [{ name: 'postgresql', image: 'bitnami/postgresql:17', env }, exporter]
    const { moved, text } = await plan([
      ...web(VARIABLES),
      {
        kind: 'StatefulSet',
        metadata: { namespace: 'db', name: 'read' },
        spec: { template: { spec: { containers } } },
      },
    ])
    expect(moved).toEqual(['shop/deployment/web'])
    expect(text).toContain(
      'it is a database server, and the variable DATA_SOURCE_PASS of the container metrics has the password',
    )
  })

  test("if it is mintonce's operator", async () => {
    const objects: Anything[] = deployment('mintonce/mintonce-operator', {})
    const [{ spec }] = await readObjects('deploy/operator/deployment.yaml')
    objects[0].spec.template.metadata = spec.template.metadata
    const { text } = await importWith({ ...mysql(), sessions: CONNECTED.sessions }, objects)
    expect(text).toContain('No application was found')
    expect(text).not.toMatch(/mintonce-operator|10\.244\.0\.7/)
  })
})

describe('a pooler', () => {
  const pooler = (variables: Record<string, string>) => [
    ...deployment(
      'shop/pooler',
      { image: 'edoburu/pgbouncer', env: toEnv({ DB_HOST: HOST, ...variables }) },
      { podIP: '10.244.0.9' },
    ),
    {
      kind: 'Service',
      metadata: { namespace: 'shop', name: 'pooler' },
      spec: { selector: { app: 'pooler' } },
    },
    ...web({ ...VARIABLES, DB_HOST: 'pooler' }),
  ]
  const found = { ...FOUND, sessions: [sessionFrom('10.244.0.9')] }

  test('that looks users up is unchanged, and its clients move', async () => {
    const { moved, spec } = await plan(pooler({}), found)
    expect(moved).toEqual(['shop/deployment/web'])
    expect(spec.accounts.at(-1).name).toBe('old-app')
  })

  test('with its own copy of the password keeps its clients from moving', async () => {
    const { moved, text } = await plan(pooler(VARIABLES), found)
    expect(moved).toEqual([])
    expect(text).toContain('The pooler in shop/deployment/pooler has its own copy of the credentials of app')
    expect(text).toContain('add --pooler-auth-user')
  })

  test('with its own copy of the password lets its clients move if --pooler-auth-user is set', async () => {
    const { moved, text, spec } = await plan(pooler(VARIABLES), found, ['--pooler-auth-user=pgbouncer'])
    expect(moved).toEqual(['shop/deployment/web'])
    expect(spec.server.poolerAuth).toEqual({ user: 'pgbouncer' })
    expect(text).toContain('Configure its auth_query before you switch any client')
  })
})

describe('a session', () => {
  const names = ({ spec }: Anything) => spec.accounts.map(({ name }: Anything) => name)
  const outside = { ...FOUND, sessions: [sessionFrom('192.0.2.1')] }

  test("from outside the cluster comments out the old user's entry, unless that is accepted", async () => {
    const result = await plan(web(VARIABLES), outside)
    expect(names(result)).toEqual(['web'])
    expect(result.files['accountset.yaml']).toContain('# - { name: old-app, username: app, adopt: true }')
    expect(names(await plan(web(VARIABLES), outside, ['--accept=outside-sessions:app']))).toEqual([
      'web',
      'old-app',
    ])
  })

  test("from the node of a client's pod is that client's", async () => {
    const objects: Anything[] = web(VARIABLES)
    objects[1].status.hostIP = '192.0.2.1'
    expect(names(await plan(objects, outside))).toEqual(['web', 'old-app'])
  })

  test("from a Job that has just finished is its CronJob's", async () => {
    const template = { spec: { containers: [{ name: 'job', env: toEnv({ URL }) }] } }
    const ownerReferences = [{ kind: 'Job', name: 'nightly-29000000', controller: true }]
    const objects = [
      {
        kind: 'CronJob',
        metadata: { namespace: 'shop', name: 'nightly' },
        spec: { jobTemplate: { spec: { template } } },
      },
      {
        kind: 'Pod',
        metadata: { namespace: 'shop', name: 'x', ownerReferences },
        ...template,
        status: { phase: 'Succeeded', podIP: '192.0.2.1' },
      },
    ]
    expect(names(await plan(objects, outside))).toEqual(['nightly', 'old-app'])
  })

  test('identifies a workload as a client if its password cannot be checked, which a name alone does not', async () => {
    const objects = [
      ...web(VARIABLES),
      ...deployment(
        'other/web',
        { env: toEnv({ ...VARIABLES, DB_PASSWORD: 'another' }) },
        { podIP: '10.244.0.8' },
      ),
    ]
    const run = (found: typeof FOUND) =>
      importWith(found, objects, [], {
        withServer: serverWith(found, { checkPassword: async () => undefined }),
      })
    expect(names(await run(CONNECTED))).toEqual(['web', 'old-app'])
    expect((await run(FOUND)).text).toContain(
      'shop/deployment/web may use app, but its password cannot be checked',
    )
  })
})

test('a suspended CronJob shares the Login of its namespace, and needs no rollout', async () => {
  const template = { spec: { containers: [{ name: 'job', env: toEnv({ URL }) }] } }
  const job = {
    kind: 'CronJob',
    metadata: { namespace: 'shop', name: 'nightly' },
    spec: { suspend: true, jobTemplate: { spec: { template } } },
  }
  const { read, text } = await plan([...loggedInAs('app'), job])
  expect(read('logins.yaml')).toHaveLength(1)
  expect(text).toContain('patch cronjob/nightly --patch-file shop/patches/shop.cronjob.nightly.yaml')
  expect(text).not.toContain('--timeout=10m cronjob')
})

test('a connection string names the database for the variables that it includes', async () => {
  const found = { ...FOUND, allDatabases: ['app', 'shop'] }
  const { strategy } = await plan(
    web({ ...VARIABLES, URL: 'postgres://$(DB_USER):$(DB_PASSWORD)@$(DB_HOST):5432/shop' }),
    found,
  )
  expect(strategy).toBe('alternate')
})

test("the new users are not named like those of another database's application", async () => {
  const found = { ...postgresql([role('app'), role('blog')], ['app']), allDatabases: ['blog', 'shop'] }
  const { spec } = await importWith(found, [...loggedInAs('app'), ...loggedInAs('blog', 'blog/web', 'blog')])
  expect(spec.accounts[0].name).toBe('web-shop')
})

test('a Login does not take the name of an existing Secret', async () => {
  const { read } = await plan([secret('shop', 'web-login', {}), ...web(VARIABLES)])
  expect(read('logins.yaml')[0].metadata.name).toBe('web-login-2')
})

test("without permission to list the cluster, it searches the AccountSet's namespace and reports that", async () => {
  const objects = [...SERVER, ...loggedInAs('app', 'db/web'), ...loggedInAs('app')]
  const fetch = fetchOver(objects, /^\/apis\/apps\/v1\/deployments|^\/api\/v1\/pods/)
  const { text, spec } = await importWith(FOUND, [], [], { fetch })
  expect(spec.accounts[0].deliverTo).toBe('db/web-login')
  expect(text).toContain(
    'because you may not list pods in the cluster and list deployments.apps in the cluster.',
  )
})

test.each([
  ['alone', btoa(PASSWORD)],
  ['in a connection string', btoa(URL)],
  ['across a line break', btoa(`${'#'.repeat(50)} ${PASSWORD}`).replace(/.{76}/g, '$&\n')],
])('a base64-encoded password is found %s', async (_, encoded) => {
  const { pod, text } = await plan(web({ ...VARIABLES, REPORTS: encoded }))
  expect(pod).toBeUndefined()
  expect(text).toContain('the variable REPORTS of the container main has the password among other text')
  expect(text).not.toContain(encoded)
})

describe("a database with the user's name", () => {
  const found = { ...FOUND, allDatabases: ['app', 'shop'] }

  test('does not matter if an address without a scheme names a database', async () => {
    const exporter = { DATA_SOURCE_URI: `${HOST}:5432/shop?sslmode=disable`, DATA_SOURCE_USER: 'app' }
    expect((await plan(web({ ...exporter, DATA_SOURCE_PASS: PASSWORD }), found)).strategy).toBe('alternate')
  })

  test('is not given as the reason if a URL without the password names a database', async () => {
    const { text } = await plan(
      web({ DATABASE_URL: `postgres://app@${HOST}/shop`, PGPASSWORD: PASSWORD }),
      found,
    )
    expect(text).toContain('the variable DATABASE_URL of the container main has the username')
    expect(text).not.toContain('names no database')
  })
})
