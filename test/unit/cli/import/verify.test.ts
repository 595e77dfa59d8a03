/** What `verify` and `finish` make of the cluster's state. test/engines/import has the comparison of credentials. */
import { appendFile, readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parseCommandLine } from '../../../../cli/command-line.ts'
import { parseManifests } from '../../../../src/k8s/node-yaml.ts'
import { deployment, secret, toEnv } from '../../../support/in-memory/import-world.ts'
import { HOST, importWith, loggedInAs, PASSWORD, postgresql } from './findings.ts'
import {
  afterDeploying,
  asReady,
  FOUND,
  fromSecret,
  NEW_ENV,
  NEW_PASSWORD,
  OLD_ENV,
  ONLY_PASSWORD,
  oldPod,
  ownedBy,
  remove,
  sessionFrom,
  setEnv,
  type World,
  workflowPod,
} from './verify-world.ts'

test('when everything has moved, verify prints the last step, and finish revokes once', async () => {
  const world = await afterDeploying()
  expect(await world.run('verify', '--ready', '--context=prod')).toMatchObject({
    code: 0,
    text: expect.stringContaining('Next step: mintonce import finish shop --context=prod'),
  })
  expect(world.revoked).toEqual([])
  for (const _ of ['first', 'repeated']) expect((await world.run('finish')).code).toBe(0)
  expect(world.revoked).toEqual(['shop.old-app'])
  expect((await world.run('verify')).text).toContain('The import is finished.')
})

function mountIni({ web, objects }: World, url: string) {
  const { spec } = web.spec.template
  objects.push(secret('shop', 'alembic', { 'alembic.ini': `[alembic]\nsqlalchemy.url = ${url}\n` }))
  spec.volumes = [{ name: 'alembic', secret: { secretName: 'alembic' } }]
  spec.containers[0].volumeMounts = [{ name: 'alembic', mountPath: '/etc/alembic' }]
}

const BLOCKERS: readonly [string, string, (world: World) => unknown][] = [
  [
    'a pod from before the patch runs',
    'rollout:shop/deployment/web',
    (world) => world.objects.push(oldPod()),
  ],
  [
    'the new pods are not available',
    'rollout:shop/deployment/web',
    ({ web }) => Object.assign(web, { status: { observedGeneration: 1, replicas: 1, updatedReplicas: 1 } }),
  ],
  [
    'the username has stayed',
    'old-username:shop/deployment/web',
    (world) => setEnv(world, [...OLD_ENV.slice(0, 2), NEW_ENV[2] ?? {}]),
  ],
  [
    'a container that shares a volume still has the old username',
    'old-username:shop/deployment/web',
    ({ web }) => {
      const { spec } = web.spec.template
      const volumeMounts = [{ name: 'shared', mountPath: '/shared' }]
      spec.volumes = [{ name: 'shared', emptyDir: {} }]
      spec.containers = [
        { ...spec.containers[0], volumeMounts },
        { name: 'worker', env: toEnv({ PGHOST: HOST, PGUSER: 'app' }), volumeMounts },
      ]
    },
  ],
  [
    'another variable has the old password',
    'old-password:shop/deployment/web',
    (world) => setEnv(world, [...NEW_ENV, fromSecret('PGPASSWORD', 'db', 'password')]),
  ],
  ...['made%%2Dby%%2Dhand', '%(password)s', 'made&hyphen;by&hyphen;hand'].map(
    (password): (typeof BLOCKERS)[number] => [
      `a mounted file of a moved workload has the old username with the password ${password}`,
      'old-password:shop/deployment/web',
      (world) => mountIni(world, `postgresql://app:${password}@${HOST}/shop`),
    ],
  ),
  [
    'only a running pod has the old password',
    'old-password:shop/deployment/web',
    ({ pod }) =>
      Object.assign(pod, {
        spec: {
          containers: [{ name: 'main', env: [...NEW_ENV, fromSecret('PGPASSWORD', 'db', 'password')] }],
        },
      }),
  ],
  [
    "a workload gets the user's password from somewhere else",
    'old-password:shop/deployment/job',
    (world) =>
      world.objects.push(
        ...deployment('shop/job', {
          env: toEnv({ DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD: 'vault:db#password' }),
        }),
      ),
  ],
  [
    'nothing uses the new Secret',
    'unused-secret:shop/web-login',
    (world) => remove(remove(world, 'Deployment', 'web'), 'Pod', world.pod.metadata.name),
  ],
  [
    'the completed pods of an Argo CronWorkflow read the old Secret',
    'old-password:shop/workflow',
    (world) => world.objects.push(workflowPod('nightly-1'), workflowPod('nightly-2')),
  ],
  [
    'a completed Job of an unknown controller reads the old Secret',
    'old-password:shop/scaledjob',
    (world) =>
      world.objects.push({
        kind: 'Job',
        metadata: ownedBy('ScaledJob', 'mail'),
        spec: { template: { spec: ONLY_PASSWORD } },
        status: { conditions: [{ type: 'Complete', status: 'True' }] },
      }),
  ],
  ['the old user has a session', 'sessions:app', (world) => world.sessions.push(sessionFrom('192.0.2.1'))],
  [
    'a part of the cluster cannot be read',
    'incomplete-search:cluster',
    (world) => Object.assign(world, { forbidden: /^\/apis\/batch\/v1\/cronjobs/ }),
  ],
  [
    'Flux would undo the patch',
    'live-patch:shop/deployment/web',
    ({ web }) =>
      Object.assign(web.metadata, {
        labels: {
          'kustomize.toolkit.fluxcd.io/name': 'apps',
          'kustomize.toolkit.fluxcd.io/namespace': 'flux',
        },
      }),
  ],
]

test.each(BLOCKERS)('finish changes nothing while %s', async (_, id, change) => {
  const world = await afterDeploying()
  change(world)
  expect(await world.run('verify')).toMatchObject({ code: 0, ids: [id] })
  expect((await world.run('verify', '--ready')).code).toBe(1)
  expect(await world.run('finish')).toMatchObject({ code: 1, ids: [id] })
  expect([world.revoked, world.sleeps]).toEqual([[], 0])

  expect((await world.run('finish', `--accept=${id}`)).code).toBe(0)
  expect(world.revoked).toEqual(['shop.old-app'])
})

test.each([
  ['a password that is certainly wrong', `postgresql://app:changeme@${HOST}/shop`],
  ['another user', `postgresql://reports:a%%40b@${HOST}/shop`],
  ['another kind of service', 'redis://app:a%%40b@cache'],
])('a connection string with %s does not stop finish', async (_, url) => {
  const world = await afterDeploying()
  mountIni(world, url)
  expect(await world.run('finish')).toMatchObject({ code: 0, ids: [] })
})

test('an overridden key, a finished pod and an unused Secret do not count', async () => {
  const world = await afterDeploying()
  const overridden = secret('shop', 'all', { DB_PASSWORD: PASSWORD })
  Object.assign(world.web.spec.template.spec.containers[0], { envFrom: [{ secretRef: { name: 'all' } }] })
  world.objects.push(overridden, { ...oldPod(), status: { phase: 'Succeeded' } })
  world.objects.push(workflowPod('moved', { containers: [{ name: 'main', env: NEW_ENV }] }))
  expect(await world.run('finish')).toMatchObject({ code: 0, ids: [] })
})

test('a workload that has moved is told which key of a whole Secret still has the old password', async () => {
  const world = await afterDeploying()
  Object.assign(world.web.spec.template.spec.containers[0], { envFrom: [{ secretRef: { name: 'all' } }] })
  world.objects.push(secret('shop', 'all', { URL: `postgres://app:${PASSWORD}@${HOST}/shop` }))
  expect((await world.run('finish')).text).toContain('remove the password from the key URL of the Secret all')
})

test('a difference fails verify, unless it is intended or accepted', async () => {
  const world = await afterDeploying()
  world.differences = [
    { topic: 'privileges', text: 'only app has the attribute CREATEROLE', isIntended: true },
  ]
  expect(await world.run('verify')).toMatchObject({ code: 0, text: expect.stringContaining('CREATEROLE') })
  world.differences.push({ topic: 'settings', text: 'the setting timezone differs' })
  expect(await world.run('verify')).toMatchObject({
    code: 1,
    ids: ['settings:shop/web-login'],
    text: expect.stringContaining('Do not deploy'),
  })
  expect((await world.run('finish')).code).toBe(1)
  expect(await world.run('verify', '--accept=settings:shop/web-login', '--accept=typo')).toMatchObject({
    code: 0,
    text: expect.stringContaining('--accept typo matches no finding.'),
  })
})

test('warns about an unmounted Secret with the old password, but not about its recorded source', async () => {
  const world = await afterDeploying()
  world.objects.push(
    secret('grafana', 'source', { 'shop.yaml': `user: app\nsecureJsonData:\n  password: ${PASSWORD}\n` }),
    secret('grafana', 'admin', { password: 'something-else' }),
  )
  for (const command of ['verify', 'finish']) {
    const { code, text } = await world.run(command)
    expect([code, text.match(/(?<=WARNING The Secret )\S+/g)]).toEqual([0, ['grafana/source']])
    expect(text).toContain('CronJobs, Jobs, Rollouts, Pods, Helm hooks and Secrets')
  }
})

describe('without a recorded source of the old password', () => {
  const ID = 'old-password:shop/deployment/job'
  async function withJob(env: Record<string, string>) {
    const world = remove(await afterDeploying(), 'Secret', 'db')
    world.objects.push(...deployment('shop/job', { env: toEnv(env) }))
    return world
  }

  test('finish reports the search as skipped, and proceeds if the server rules out the other passwords', async () => {
    const { code, text } = await (await withJob({ PGPASSWORD: 'of-another-user' })).run('finish')
    expect([code, text]).toEqual([0, expect.stringContaining('skipped The search for copies')])
    expect(text).not.toContain('No workload has')
  })

  test('finish stops for a job with only PGPASSWORD', async () => {
    const world = await withJob({ PGPASSWORD: PASSWORD })
    expect(await world.run('finish')).toMatchObject({ code: 1, ids: [ID] })
  })

  test("finish follows a password from any Secret in the application's namespace", async () => {
    const world = await withJob({ TOKEN: PASSWORD })
    world.objects.push(secret('shop', 'earlier', { url: `postgres://app:${PASSWORD}@${HOST}/shop` }))
    expect(await world.run('finish')).toMatchObject({ code: 1, ids: [ID] })
  })

  test.each([
    [{ PGPASSWORD: 'of-any-user' }, [ID]],
    [{ PGPASSWORD: 'of-any-user', PGUSER: 'other' }, []],
    [{ SMTP_PASSWORD: 'of-any-user' }, []],
  ])('if the verifier is unreadable, %j has the findings %j and causes no login', async (env, ids) => {
    const world = await withJob(env)
    const logins: string[] = []
    world.checkPassword = async ({ password }, mayLogIn) => void (mayLogIn && logins.push(password))
    expect(await world.run('finish')).toMatchObject({ code: ids.length, ids })
    expect(logins).toEqual([])
  })
})

function reportUsers(world: World, ...credentials: readonly string[]): void {
  const { status } = world.objects.find(({ kind }) => kind === 'AccountSet')
  status.users = credentials.map((credential) => ({ credential }))
}

test('a second folder with another strategy is not ready if it was never applied', async () => {
  const world = await afterDeploying()
  reportUsers(world, 'shop.web-a', 'shop.web-b')
  world.folder = (await afterDeploying(FOUND, ['--strategy=keep'])).folder
  const stop = { code: 1, text: expect.stringContaining('Use the folder that was applied') }
  expect(await world.run('verify', '--ready')).toMatchObject(stop)
  expect(await world.run('finish')).toMatchObject(stop)
})

test('the import of a kept user is finished only when the server rejects the old password', async () => {
  const world = remove(await afterDeploying(FOUND, ['--strategy=keep']), 'Secret', 'web-login')
  const [login] = parseManifests(
    await readFile(`${world.folder}/last-step/logins.yaml`, 'utf8'),
    () => undefined,
  )
  world.objects.push(asReady(login), secret('shop', 'web-login', { username: 'app', password: NEW_PASSWORD }))
  reportUsers(world, 'shop.web')
  expect((await world.run('verify')).text).toContain('Next step: mintonce import finish')
  world.checkPassword = async ({ password }) => password === NEW_PASSWORD
  expect((await world.run('verify')).text).toContain('The import is finished.')
})

test.each(['verify', 'finish'])(
  '%s ends with the remedy for a workload that is enabled after the revocation',
  async (command) => {
    const world = await afterDeploying()
    await world.run('finish')
    world.objects.push(...deployment('shop/worker', { env: OLD_ENV }))
    const { ids, text } = await world.run(command)
    expect(ids).toEqual(['old-password:shop/deployment/worker'])
    expect(text).toMatch(/cannot log in\. Next step: .* mint its own password\. $/)
    expect(text).not.toContain('finished')
  },
)

test.each(['', '  rotation:\n    timeZone: UTC\n'])(
  'finish prints the line that adds a schedule to a Login that ends with %j',
  async (ending) => {
    const world = await afterDeploying()
    const path = `${world.folder}/logins.yaml`
    await appendFile(path, ending)
    const { text, stdout } = await world.run('finish')
    expect(text).toContain('The Login shop/web-login has no schedule yet.')

    const edited = `${await readFile(path, 'utf8')}${stdout.trimEnd().split('\n').at(-1)}\n`
    const [login] = parseManifests(edited, () => undefined)
    expect(login).toMatchObject({ spec: { rotation: { schedule: '0 3 1 * *' } } })
    remove(world, 'Login', 'web-login').objects.push(asReady(login))
    expect((await world.run('finish')).text).not.toContain('schedule')
  },
)

test('a routine note is not repeated by the later commands', async () => {
  const world = await afterDeploying()
  world.differences = [{ topic: 'privileges', text: 'only app has CREATEROLE', isIntended: true }]
  expect((await world.run('verify')).text).not.toContain('pg_cancel_backend')
  expect((await world.run('finish')).text).not.toMatch(/pg_cancel_backend|CREATEROLE/)
})

test('import does not advise removing the password of an admin user', async () => {
  const { text } = await importWith(postgresql([], ['postgres']), loggedInAs('postgres'))
  expect(text).toContain('Afterwards')
  expect(text).not.toContain('Remove the old password')
})

test.each(['verify', 'prepare', 'finish'])(
  '%s names the next action after an error from the cluster',
  async (command) => {
    const world = Object.assign(await afterDeploying(), { forbidden: /accountsets/ })
    expect(await world.run(command)).toMatchObject({
      code: 1,
      text: expect.stringMatching(/403.*run this command again/),
    })
  },
)

test.each([
  [
    'AccountSet',
    'shop',
    'the cluster has no AccountSet db/shop, so there are no new credentials yet. Next step: kubectl apply -k shop',
  ],
  ['Login', 'web-login', 'The Login shop/web-login does not exist.'],
  ['Secret', 'web-login', 'The Login shop/web-login has delivered no password yet'],
])('verify fails without the %s', async (kind, name, message) => {
  const world = remove(await afterDeploying(), kind, name)
  expect(await world.run('verify')).toMatchObject({ code: 1, text: expect.stringContaining(message) })
})

test('a user with sessions from outside the cluster is not revoked until its entry is uncommented', async () => {
  const world = await afterDeploying({ ...FOUND, sessions: [sessionFrom('192.0.2.1')] })
  expect(await world.run('finish')).toMatchObject({
    code: 1,
    ids: ['not-adopted:app'],
    text: expect.stringContaining('192.0.2.1'),
  })
  world.objects
    .find(({ kind }) => kind === 'AccountSet')
    .spec.accounts.push({ name: 'old-app', username: 'app', adopt: true })
  expect((await world.run('finish')).code).toBe(0)
  expect(world.revoked).toEqual(['shop.old-app'])
})

describe('finish waits', () => {
  test('for a terminating pod and its session', async () => {
    const world = await afterDeploying()
    const pod = oldPod()
    Object.assign(pod.metadata, { name: 'old', deletionTimestamp: '2027-01-01T00:00:00Z' })
    world.objects.push(pod)
    world.sessions = [sessionFrom('10.244.0.6')]
    world.meanwhile = () => Object.assign(remove(world, 'Pod', 'old'), { sessions: [] })
    expect((await world.run('finish')).code).toBe(0)
    expect(world.sleeps).toBe(1)
  })

  test("for a pooler's idle sessions until its timeout, but not for an active one", async () => {
    const world = await afterDeploying()
    world.objects.push(...deployment('db/pooler', { image: 'pgbouncer' }, { podIP: '10.244.0.9' }))
    world.sessions = [sessionFrom('10.244.0.9')]
    expect([(await world.run('finish')).code, world.sleeps]).toEqual([1, 0])
    world.sessions = [sessionFrom('10.244.0.9', true)]
    expect(await world.run('finish', '--timeout=5s')).toMatchObject({ code: 1, ids: ['sessions:app'] })
    expect(world.sleeps).toBeGreaterThan(1)
    world.meanwhile = () => Object.assign(world, { sessions: [] })
    expect((await world.run('finish')).code).toBe(0)
  })
})

describe('the command line', () => {
  test.each([
    [
      'import verify shop --ready --accept a:b --accept c:d',
      { action: 'verify', folder: 'shop', requiresReady: true, accepted: ['a:b', 'c:d'] },
    ],
    [
      'import finish --kubeconfig file --context c shop',
      { action: 'finish', folder: 'shop', cluster: { path: 'file', context: 'c' } },
    ],
    ['import prepare shop --context c', { action: 'prepare', folder: 'shop', cluster: { context: 'c' } }],
    [
      'import --engine mysql --admin-secret verify --strategy keep --strategy a=b=skip',
      {
        action: 'plan',
        strategies: [
          { username: undefined, choice: 'keep' },
          { username: 'a=b', choice: 'skip' },
        ],
      },
    ],
  ])('%s is valid', (line, command) => {
    expect(parseCommandLine(line.split(' '))).toMatchObject({ is: 'import', ...command })
  })

  test.each([
    ['import verify', "missing required argument 'FOLDER'"],
    ['import finish shop --ready', "unknown option '--ready'"],
    ['import --engine mysql', "required option '--admin-secret <NAME>' not specified"],
    ['import --engine mysql --admin-secret a --strategy two', 'one of new, keep, skip'],
    ['import verfy shop', "unknown command 'verfy'"],
    ['import verify a b', 'too many arguments'],
  ])('%s is invalid', (line, message) => {
    expect(parseCommandLine(line.split(' '))).toMatchObject({
      is: 'mistake',
      message: expect.stringContaining(message),
    })
  })
})
