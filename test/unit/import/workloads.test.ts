/** How `import` finds applications, and the variables that hold their login. */
import { expect, test } from 'vitest'
import { parseConnectionString } from '../../../src/import/evidence/connection-strings.ts'
import { deployment, fetchOver, secret, toEnv } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { readObjects } from '../../support/pages/page.ts'
import { HOST, importWith, loggedInAs, mysql, PASSWORD, postgresql, role, SERVER } from './findings.ts'

const FOUND = postgresql([role('app')], ['app'])
const CONNECTED = {
  ...FOUND,
  sessions: [{ username: 'app', database: 'shop', address: '10.244.0.7', count: 2 }],
}
const PATCH = 'patches/shop.deployment.web.yaml'
const URL = `postgres://app:${PASSWORD}@${HOST}/shop`

const keysIn = ({ env }: Anything) =>
  Object.fromEntries(env.map(({ name, valueFrom }: Anything) => [name, valueFrom.secretKeyRef.key]))

test.each([
  [
    'postgres://app:p@ss/w?rd@db:5432/shop?sslmode=require',
    'postgres://{username}:{password}@db:5432/shop?sslmode=require',
  ],
  ['postgresql+psycopg://app:pw@db/shop', 'postgresql+psycopg://{username}:{password}@db/shop'],
  [
    'jdbc:postgresql://db/shop?user=app&password=pw&ssl=true',
    'jdbc:postgresql://db/shop?user={username}&password={password}&ssl=true',
  ],
  ['host=db user=app password=pw dbname=shop', 'host=db user={username} password={password} dbname=shop'],
  [
    'Server=db;User ID=app;Password=pw;Database=shop',
    'Server=db;User ID={username};Password={password};Database=shop',
  ],
  ['app:pw@tcp(db:3306)/shop?parseTime=true', '{username}:{password}@tcp(db:3306)/shop?parseTime=true'],
  ['postgres://app:pw@db/shop?sslpassword=other', undefined],
  ['postgres://app:pw@db/shop?password=other', undefined],
  ["host=db user=app password='two words'", undefined],
  ['Server=db;User ID=app;Password=two words', undefined],
  ['Server=db;User ID=app;Password=two&parts;Database=shop', undefined],
  ['jdbc:postgresql://db/shop?user=app&password=two&parts', undefined],
  ['postgres://app:pw@db/$(NAME)', undefined],
  ['postgres://app:pw@db/shop?user=app&password=other', undefined],
  ['postgres://app:pw@db/shop redis://:other', undefined],
])('%s becomes %s', (value, template) => {
  expect(parseConnectionString(value)).toMatchObject({ username: 'app', template })
})

test('it follows Secrets, ConfigMaps and references, and leaves the login of another server alone', async () => {
  const env = [
    ...toEnv({
      SMTP_HOST: 'mail',
      SMTP_USER: 'app',
      SMTP_PASSWORD: 'other',
      OLD_DB_HOST: 'old',
      OLD_DB_USER: 'app',
      OLD_DB_PASS: 'other',
    }),
    { name: 'PGPASSWORD', valueFrom: { secretKeyRef: { name: 'web-login', key: 'password' } } },
    ...toEnv({ DATABASE_URL: 'postgres://$(PGUSER):$(PGPASSWORD)@$(PGHOST)/shop' }),
  ]
  const initContainers = [{ name: 'migrate', env: toEnv({ DATABASE_URL: `${URL}?sslmode=require` }) }]
  const { read, files } = await importWith(FOUND, [
    secret('shop', 'web-login', { password: PASSWORD }),
    {
      kind: 'ConfigMap',
      metadata: { namespace: 'shop', name: 'web' },
      data: { HOST: 'shop-postgresql.db', USER: 'app' },
    },
    ...deployment(
      'shop/web',
      { env, envFrom: [{ prefix: 'PG', configMapRef: { name: 'web' } }] },
      { initContainers },
    ),
  ])
  const pod = read(PATCH)[0].spec.template.spec
  expect(keysIn(pod.containers[0])).toEqual({
    PGUSER: 'username',
    PGPASSWORD: 'password',
    DATABASE_URL: 'DATABASE_URL_3',
  })
  expect(keysIn(pod.initContainers[0])).toEqual({ DATABASE_URL: 'DATABASE_URL' })
  const [login] = read('logins.yaml')
  expect(login.spec.secret.data.DATABASE_URL_3).toBe(
    'postgres://{username}:{password}@shop-postgresql.db/shop',
  )
  // The application's own Secret has the first name.
  expect(login.metadata.name).toBe('web-login-2')
  expect(Object.values(files).join()).not.toContain(PASSWORD)
})

test.each([
  ['only its session shows it', {}, {}],
  [
    'its password is in a file',
    { env: toEnv({ DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD_FILE: '/run/password' }) },
    {},
  ],
  ['a file has the login too', { env: toEnv({ URL }) }, { volumes: [{ secret: { secretName: 'config' } }] }],
  ['it is a pooler', { image: 'edoburu/pgbouncer', env: toEnv({ URL }) }, {}],
])('it guesses no patch if %s', async (_, container, pod) => {
  const objects = [
    secret('shop', 'config', { 'app.ini': `url = ${URL}` }),
    ...deployment('shop/web', container, pod),
  ]
  const { files, text, steps } = await importWith(CONNECTED, objects)
  expect(files[PATCH]).toBeUndefined()
  expect(text).toContain('It is not certain which variables hold the login of shop/deployment/web')
  expect(steps.at(-2)).toMatchObject({
    title: expect.stringContaining('Move shop/deployment/web by hand'),
    lines: [],
  })
})

test("a Service's short name counts only in its namespace, and the server is not its own client", async () => {
  const container = { env: toEnv({ URL: `postgres://app:${PASSWORD}@shop-postgresql/shop` }) }
  const { spec } = await importWith(FOUND, [
    ...deployment('shop/far', container),
    ...deployment('db/near', container),
  ])
  expect(spec.accounts.map(({ name }: Anything) => name)).toEqual(['near', 'old-app'])
})

test('a replica is not an application', async () => {
  const env = toEnv({ POSTGRES_MASTER_HOST: HOST, POSTGRES_USER: 'app', POSTGRES_PASSWORD: PASSWORD })
  const statefulSet = (name: string, image: string) => ({
    ...{ kind: 'StatefulSet', metadata: { namespace: 'db', name } },
    spec: { template: { spec: { containers: [{ name, image, env }] } } },
  })
  const { spec } = await importWith(FOUND, [
    statefulSet('read', 'bitnami/postgresql:17'),
    statefulSet('wiki', 'wiki:2'),
  ])
  expect(spec.accounts.map(({ name }: Anything) => name)).toEqual(['wiki', 'old-app'])
})

test('a CronJob shares the Login of its namespace, and needs no rollout', async () => {
  const template = { spec: { containers: [{ name: 'job', env: toEnv({ URL }) }] } }
  const job = {
    kind: 'CronJob',
    metadata: { namespace: 'shop', name: 'nightly' },
    spec: { jobTemplate: { spec: { template } } },
  }
  const { read, steps } = await importWith(FOUND, [...loggedInAs('app'), job])
  expect(read('logins.yaml')).toHaveLength(1)
  expect(
    keysIn(read('patches/shop.cronjob.nightly.yaml')[0].spec.jobTemplate.spec.template.spec.containers[0]),
  ).toEqual({ URL: 'URL' })
  expect(steps[1]?.lines.at(-1)).toBe(
    'kubectl -n shop patch cronjob/nightly --patch-file shop/patches/shop.cronjob.nightly.yaml',
  )
})

test("mintonce's operator is not an application, and its session is not a stranger's", async () => {
  const objects: Anything[] = deployment('mintonce/mintonce-operator', {})
  const [{ spec }] = await readObjects('deploy/operator/deployment.yaml')
  Object.assign(objects[1].metadata.labels, spec.template.metadata.labels)
  const { text } = await importWith({ ...mysql(), sessions: CONNECTED.sessions }, objects)
  expect(text).toContain('No application was found')
  expect(text).not.toMatch(/mintonce-operator|10\.244\.0\.7/)
})

test('it says what it could not read, and which sessions come from no pod', async () => {
  const sessions = [{ username: 'app', database: 'shop', address: '192.0.2.1', count: 1 }]
  const fetch = fetchOver(
    [...SERVER, ...loggedInAs('app', 'db/web'), ...loggedInAs('app')],
    /^\/apis\/apps\/v1\/deployments|^\/api\/v1\/pods/,
  )
  const { text, spec } = await importWith({ ...FOUND, sessions }, [], [], { fetch })
  expect(spec.accounts[0].deliverTo).toBe('db/web-login')
  expect(text).toContain(
    'because you may not list pods in the cluster and list deployments.apps in the cluster.',
  )
  expect(text).toContain('1 session from 192.0.2.1')
  expect(text).toContain('a client that the last step would lock out')
})
