/** docs/mint-service/minting-with-curl.md, judged by what the databases accept. Each test has its own identity. */
import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import type { Client, DatabaseServer, Login } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Job, runJobs, startJob } from '../support/pages/parallel-jobs.ts'
import { command } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'
import { ROOT } from '../support/root.ts'
import { logsIn, SOON } from './leak-holder.ts'
import { type ParallelPlace, startParallelPlace } from './parallel-place.ts'

// 200 jobs start about 5,000 processes.
vi.setConfig({ testTimeout: 1_200_000 })

const RECIPE = codeOf('#parallel-recipe')
const WITH_KUBECTL = codeOf('#parallel-kubectl')
const FIRST_STEP = codeOf('#parallel-first-step')
const LAST_STEP = codeOf('#parallel-last-step')

let place: ParallelPlace
let postgresql: DatabaseServer
const stops: (() => unknown)[] = []

beforeAll(async () => {
  place = await startParallelPlace((stop) => stops.unshift(stop))
  postgresql = place.servers.db
}, 900_000)
afterAll(async () => {
  for (const stop of stops) await stop()
})

const personOf = (pipeline: string) => `system:serviceaccount:default:${pipeline}`
const isAlive = (session: Client) =>
  session.query('SELECT 1').then(
    () => true,
    () => false,
  )

async function connect({ username, password }: Login): Promise<Client> {
  const session = await postgresql.connect(username, password)
  onTestFinished(session.close)
  return session
}

/** Whether the password logs in, and whether the session is open. */
const accessOf = (job: Login, session: Client) => Promise.all([logsIn(postgresql, job), isAlive(session)])

async function accountsOf(pipeline: string) {
  const listed = await place.mintonce.list('db')
  if (!listed.ok) throw new Error(listed.failure.message)
  return listed.value.items.filter(({ spec }) => spec.person === personOf(pipeline))
}

/** Returns the environment of a job that uses the plugins. */
async function addPluginPipeline(pipeline: string, way: 'APIService' | 'worker') {
  const { TOKEN_FILE, PATH } = await place.addPipeline(pipeline, way)
  if (way === 'worker')
    return { PATH, MINTONCE_SERVER: place.origins.worker, MINTONCE_TOKEN_FILE: TOKEN_FILE }
  const KUBECONFIG = await place.plane.kubeconfigFor(personOf(pipeline), ['system:serviceaccounts:default'])
  return { ...place.tools, KUBECONFIG }
}

async function asAdmin(script: string): Promise<string> {
  const env = { ...place.tools, KUBECONFIG: place.plane.kubeconfig }
  const { code, stdout, stderr } = await command('bash', ['-ec', script], { env })
  expect(code, stderr).toBe(0)
  return stdout
}

/** Keeps one session open while other jobs come and go, and logs in again at the end. */
const useDatabase = (server: DatabaseServer) => async (job: Job) => {
  const session = await server.connect(job.username, job.password)
  try {
    for (let query = 0; query < 5; query += 1) await session.query('SELECT 1').then(() => sleep(100))
    expect(await logsIn(server, job)).toBe(true)
  } finally {
    session.close()
  }
}

async function expectNoAccessLeft(
  server: DatabaseServer,
  pipeline: string,
  jobs: readonly Job[],
): Promise<void> {
  for (const job of jobs) expect(await logsIn(server, job), job.username).toBe(false)
  const users = await server.asAdmin(
    server === postgresql
      ? `SELECT rolname FROM pg_roles WHERE rolname LIKE '${pipeline}%'`
      : `SELECT DISTINCT user FROM mysql.user WHERE user LIKE '${pipeline}%'`,
  )
  expect(users.length).toBeGreaterThan(1)
  expect(users.length).toBeLessThanOrEqual(32)
}

test.each(['APIService', 'worker'] as const)(
  'kubectl mint --parallel through the %s shares no password, and leaves the ordinary one alone',
  async (way) => {
    const env = await addPluginPipeline(`plugin${way.length}`, way)
    const ordinary = await startJob(WITH_KUBECTL.replace(' --parallel', ''), env)
    const jobs = await Promise.all([1, 2, 3].map(() => startJob(WITH_KUBECTL, env)))
    expect(new Set([ordinary, ...jobs].map(({ username }) => username)).size).toBe(4)

    for (const job of jobs) {
      const session = await connect(job)
      const { code, stderr } = await job.finish(42)
      expect([code, stderr]).toEqual([
        42,
        expect.stringMatching(/^The password expires at \S+, or when the command exits.\n$/),
      ])
      expect(await accessOf(job, session)).toEqual([false, false])
    }
    expect(await logsIn(postgresql, ordinary)).toBe(true)
    await ordinary.finish()
  },
)

test.each(['APIService', 'worker'] as const)(
  'through the %s, one step mints a parallel password, and a later step revokes only that one',
  async (way) => {
    const env = await addPluginPipeline(`steps${way.length}`, way)
    const step = (script: string, cwd: string) => command('sh', ['-euc', script], { cwd, env })

    async function startSteps() {
      const folder = await mkdtemp(join(place.plane.folder, 'job-'))
      expect(await step(FIRST_STEP, folder)).toMatchObject({ code: 0 })
      const saved = await step('. ./db.env; echo "$DB_USERNAME $DB_PASSWORD $DB_PASSWORD_ID"', folder)
      const [username = '', password = '', id = ''] = saved.stdout.trim().split(' ')
      const login = { username, password }
      const session = await connect(login)
      return { folder, username, id, access: () => accessOf(login, session) }
    }

    const [first, second] = [await startSteps(), await startSteps()]
    const mistyped = LAST_STEP.replace('analysts', 'analyst')
    expect((await command('sh', ['-c', mistyped], { cwd: first.folder, env })).code).not.toBe(0)
    expect(await step(LAST_STEP, first.folder)).toMatchObject({
      code: 0,
      stderr: 'AccountSet orders has locked the user and terminated its sessions.\n',
    })
    expect(await step(LAST_STEP, first.folder)).toMatchObject({ code: 0, stderr: '' })
    expect([await first.access(), await second.access()]).toEqual([
      [false, false],
      [true, true],
    ])

    // The step is repeated after the next job has taken the slot.
    const third = await startSteps()
    expect(third.username).toBe(first.username)
    const revoke = (id: string) => `kubectl revoke -n db orders.analysts --id ${id}`
    expect(await step(revoke(first.id), first.folder)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('already been revoked or replaced'),
    })
    expect(await step(revoke('0123456789abcdef'), first.folder)).toMatchObject({
      code: 5,
      stderr: expect.stringContaining('may still work'),
    })
    expect([await second.access(), await third.access()].flat()).toEqual(Array(4).fill(true))

    const other = await addPluginPipeline(`stranger${way.length}`, way)
    expect((await command('sh', ['-c', revoke(second.id)], { env: other })).code).not.toBe(0)
    expect(await second.access()).toEqual([true, true])
    for (const { folder } of [second, third]) await step(LAST_STEP, folder)
  },
)

test('a job that is cancelled revokes its password', async () => {
  const job = await startJob(RECIPE, await place.addPipeline('cancelled'))
  const session = await connect(job)
  await job.signal('SIGTERM')
  expect(await accessOf(job, session)).toEqual([false, false])
})

test('a killed job loses its password and its session at expiry, and only then is its slot reused', async () => {
  const env = await place.addPipeline('killed')
  const killed = await startJob(RECIPE.replace(' 900 ', ' 20 '), env)
  const session = await connect(killed)
  await killed.signal('SIGKILL')

  // So far, no replica scans for expired passwords.
  await eventually(
    'it is overdue',
    async () => (await accountsOf('killed'))[0]?.status.password.overdue === true,
  )
  const second = await startJob(RECIPE, env)
  expect(second.username).not.toBe(killed.username)
  expect(await isAlive(session)).toBe(true)

  onTestFinished((await startEntry(place.api, { MINTONCE_EXPIRY: 'timer' })).stop)
  await expect.poll(() => accessOf(killed, session), SOON).toEqual([false, false])
  const third = await startJob(RECIPE, env)
  expect(third.username).toBe(killed.username)
  expect(await Promise.all([killed, second, third].map((job) => logsIn(postgresql, job)))).toEqual([
    false,
    true,
    true,
  ])
})

test('a late or repeated cleanup does not affect the job that has the slot now', async () => {
  const env = await place.addPipeline('late')
  const late = await startJob(RECIPE, env)
  const [slot] = await accountsOf('late')
  await asAdmin(`kubectl revoke -n db ${slot?.metadata.name}`)
  const current = await startJob(RECIPE, env)
  expect(current.username).toBe(late.username)
  const session = await connect(current)

  expect(await late.finish()).toMatchObject({ code: 0 })
  const again = RECIPE.replace(
    /with_password .*/,
    `mintonce_revoke orders.analysts ${slot?.status.password.id}`,
  )
  expect(await command('sh', ['-euc', again], { cwd: ROOT, env })).toMatchObject({ code: 0 })
  expect(await accessOf(current, session)).toEqual([true, true])
  expect((await accountsOf('late'))[0]?.status.history[0]).toMatchObject({ operation: 'Mint' })
})

test('a cleanup succeeds after its slot has served six more jobs, but not under another identity', async () => {
  const env = await place.addPipeline('overdue')
  const late = await startJob(RECIPE, env)
  const [slot] = await accountsOf('overdue')
  await asAdmin(`kubectl revoke -n db ${slot?.metadata.name}`)
  for (let count = 0; count < 6; count += 1) await (await startJob(RECIPE, env)).finish()
  const { code, stderr } = await late.finish()
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('may work')])

  const other = await startJob(RECIPE, await place.addPipeline('other'))
  const id = (await accountsOf('other'))[0]?.status.password.id
  const cleanup = RECIPE.replace(/with_password .*/, `mintonce_revoke orders.analysts ${id}`)
  expect(await command('sh', ['-euc', cleanup], { cwd: ROOT, env })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('may work'),
  })
  expect(await logsIn(postgresql, other)).toBe(true)
  await other.finish()
})

/** Adds a team for migrations, and returns a function that starts one of its jobs. */
async function addMigrations(namespace: 'db' | 'maria', team: { name: string } & Record<string, unknown>) {
  const [path, name] = [`${setsIn(namespace)}/orders`, `orders.${team.name}`]
  await place.admin.change(path, ({ spec }) => spec.teams.push({ ...team, maxTTL: '1h' }))
  onTestFinished(async () => void (await place.admin.change(path, ({ spec }) => spec.teams.pop())))
  await place.admin.change(
    `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/roles/mint-orders-analysts`,
    ({ rules }) => rules[0].resourceNames.push(name),
  )
  await expect
    .poll(async () => (await place.admin.get(path)).status.teams, SOON)
    .toContainEqual(expect.objectContaining({ credential: name, state: 'Applied' }))
  const env = await place.addPipeline(team.name, 'replicas', namespace)
  return () => startJob(RECIPE.replace('orders.analysts', name), env)
}

test.each([
  ['inherits', { memberOf: ['app'] }, 'must be owner of table inherits'],
  ['assumes', { role: 'app' }, undefined],
])('the team %s, with %j: altering the table of another slot fails with %j', async (name, access, error) => {
  const start = await addMigrations('db', { name, ...access })
  const [first, second] = [await start(), await start()]
  await (await connect(first)).query(`CREATE TABLE ${name} (id int)`)
  const altering = (await connect(second)).query(`ALTER TABLE ${name} ADD note text`)
  expect(
    await altering.then(
      () => undefined,
      ({ message }) => message,
    ),
  ).toBe(error)
  await Promise.all([first.finish(), second.finish()])
})

test('on MariaDB, a procedure with CALL blocks the slot, and mintonce.sh reports that the user is locked', async () => {
  const { maria } = place.servers
  const start = await addMigrations('maria', { name: 'procedures', access: 'owner' })
  const job = await start()
  const session = await maria.connect(job.username, job.password)
  onTestFinished(session.close)
  await session.query('CREATE PROCEDURE my_app.outer_step() CALL my_app.inner_step()')
  const { code, stderr } = await job.finish()
  expect([code, stderr]).toEqual([4, expect.stringMatching(/The user is locked and has no session/)])
  expect(stderr).not.toContain('may work')
  expect([await logsIn(maria, job), await isAlive(session)]).toEqual([false, false])
  const next = await start()
  expect(next.username).not.toBe(job.username)
  await next.finish()
  await maria.asAdmin('DROP PROCEDURE my_app.outer_step')
})

test('a slot that is taken again before the operator has seen its revocation loses the old session', async () => {
  const env = await place.addPipeline('quick')
  const first = await startJob(RECIPE, env)
  const session = await connect(first)
  const operations = async () => (await accountsOf('quick')).map(({ status }) => status.history.length)

  process.kill(place.operator.pid, 'SIGSTOP')
  const resume = () => void process.kill(place.operator.pid, 'SIGCONT')
  onTestFinished(resume)
  const finishing = first.finish()
  await expect.poll(operations, SOON).toEqual([2])
  const starting = startJob(RECIPE, env)
  await expect.poll(operations, SOON).toEqual([3])
  resume()

  expect(await finishing).toMatchObject({ code: 0 })
  expect(await accessOf(first, session)).toEqual([false, false])
  expect(await logsIn(postgresql, await starting)).toBe(true)
})

async function startTwo(pipeline: string) {
  const env = await place.addPipeline(pipeline)
  const jobs = [await startJob(RECIPE, env), await startJob(RECIPE, env)]
  const running = await Promise.all(jobs.map(async (job) => ({ job, session: await connect(job) })))
  return {
    jobs,
    access: async () => (await Promise.all(running.map(({ job, session }) => accessOf(job, session)))).flat(),
  }
}
const NONE = Array(4).fill(false)

test('the access review shows each slot under its person', async () => {
  const { jobs } = await startTwo('reviewed')
  const { passwords } = JSON.parse(await asAdmin(`${codeOf('#teams-review').trim()} -o json`))
  const slot = {
    person: personOf('reviewed'),
    team: 'orders.analysts',
    state: 'Works',
    slot: expect.any(Number),
  }
  for (const { username } of jobs)
    expect(passwords).toContainEqual(expect.objectContaining({ ...slot, username }))
})

test('--person revokes the slots of one person, and --everyone all of them', async () => {
  const [leaving, staying] = [await startTwo('leaving'), await startTwo('staying')]
  await asAdmin(codeOf('#teams-offboard').replace('maria@example.org', personOf('leaving')))
  expect([await leaving.access(), await staying.access()]).toEqual([NONE, Array(4).fill(true)])
  await asAdmin(codeOf('#teams-everyone'))
  expect(await staying.access()).toEqual(NONE)
})

// These come late, because --everyone would revoke all of their slots again.
test.each([
  [200, 20, 'replicas', 'db', 'many'],
  [40, 10, 'replicas', 'maria', 'maria'],
  [40, 10, 'worker', 'db', 'worker'],
  [20, 10, 'APIService', 'db', 'aggregated'],
] as const)(
  '%i jobs, %i at a time, through the %s in the namespace %s: no query fails, and no password is left',
  async (jobs, atOnce, way, namespace, pipeline) => {
    const env = await place.addPipeline(pipeline, way, namespace)
    const server = place.servers[namespace]
    const finished = await runJobs({
      jobs,
      atOnce,
      start: () => startJob(RECIPE, env),
      work: useDatabase(server),
    })
    await expectNoAccessLeft(server, pipeline, finished)
  },
)

test('removing the team revokes its slots', async () => {
  const { access } = await startTwo('removed')
  await asAdmin(codeOf('#teams-remove').replace(/kubectl delete .*/, ''))
  expect(await access()).toEqual(NONE)
  expect(await accountsOf('removed')).toEqual([])
  expect((await place.admin.get(`${setsIn('db')}/orders`)).status.strayUsers).toBeUndefined()
})

test('the operator never shows the stored name of a slot', async () => {
  const events = await place.admin.get('/apis/events.k8s.io/v1/events')
  expect(
    JSON.stringify([place.operator.output(), events, await place.admin.get(setsIn('maria'))]),
  ).not.toContain('u001f')
})
