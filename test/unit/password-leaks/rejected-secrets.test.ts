/** Runs each program that writes a Secret against an API server that quotes the values in its rejection. */
import { beforeEach, describe, expect, test } from 'vitest'
import { runAdopt } from '../../../cli/jobs/adopt.ts'
import { convertHook, convertJob } from '../../../cli/jobs/convert.ts'
import { createConvertOutput } from '../../../cli/jobs/convert-output.ts'
import { runExpire } from '../../../cli/jobs/expire.ts'
import { runSeed } from '../../../cli/jobs/seed.ts'
import { runSweep } from '../../../cli/jobs/sweep.ts'
import { run as runPlugin } from '../../../cli/kubectl/run.ts'
import { createCluster as createAdminCluster } from '../../../cli/rotate-admin/cluster.ts'
import { previousKeysOf } from '../../../controllers/databases/admin-secret/rotation.ts'
import { createCluster as createLoginCluster } from '../../../controllers/logins/cluster.ts'
import { createCluster as createOperatorCluster } from '../../../controllers/operator/kubernetes/cluster.ts'
import { Cluster, OPTIONS, SHOP } from '../../support/in-memory/conversion-cluster.ts'
import { deployment, fetchOver, runInProcess, secret, toEnv } from '../../support/in-memory/import-world.ts'
import { account } from '../../support/in-memory/one-account.ts'
import { createWorld, JANE, readyWorld, secretWith } from '../../support/in-memory/operator-world.ts'
import { startRotation } from '../../support/in-memory/rotate-admin.ts'
import { startMintService } from '../../support/in-memory/running-mint-service.ts'
import { syncCluster, TENANT } from '../../support/in-memory/sync-cluster.ts'
import { placeOn, RELEASE, users } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { HOST, importWith, PASSWORD, postgresql, role, SERVER, serverWith } from '../cli/import/findings.ts'
import { fakeKubectl } from '../cli/kubectl/fake-kubectl.ts'
import { SimulatedController } from '../controllers/logins/simulation/controller.ts'
import { World } from '../controllers/logins/simulation/world.ts'
import {
  CHOSEN_PASSWORD,
  createQuotingServer,
  PUNCTUATED_PASSWORD,
  QUOTES,
  type QuotingServer,
} from './quoting-server.ts'

const STORED = { password: CHOSEN_PASSWORD, other: PUNCTUATED_PASSWORD }

let server: QuotingServer
let output: unknown[]
const record = (...values: readonly unknown[]) => void output.push(values)
const terminal = { print: record, printError: record, isTerminal: false, isPod: false }

/** The quoting server, with only this Secret. */
const serving = (stored: unknown) => server.inFrontOf(async () => Response.json(stored))

describe.each(Object.entries(QUOTES))('a rejection that quotes a Secret in %s', (_encoding, quote) => {
  beforeEach(() => {
    server = createQuotingServer(quote)
    output = []
  })
  describe('is redacted by the command', commands)
  describe('is redacted by the controller', controllers)
  describe('is redacted by the mint service and its jobs', serviceAndJobs)
})

function commands(): void {
  const prepared: Anything = secret('shop', 'web-login', STORED)
  prepared.metadata.labels = { 'delivery.credentials.cozystack.io/login': 'web-login' }

  test.each([
    ['creates', []],
    ['changes', [prepared]],
  ])('import prepare, when it %s the Secret', async (_verb, existing) => {
    const found = postgresql([role('app')], ['app'])
    const web = deployment('shop/web', {
      env: toEnv({ DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD: PASSWORD }),
    })
    const { folder, read } = await importWith(found, web, ['--strategy=keep'])
    const { code, ...printed } = await runInProcess(['import', 'prepare', folder], {
      withServer: serverWith(found),
      fetch: server.inFrontOf(fetchOver([...SERVER, ...web, ...read('accountset.yaml'), ...existing])),
      mintonce: { get: async () => ({ ok: true, value: { spec: {} } }) } as Anything,
    })
    expect(code).toBe(1)
    server.expectNoLeak(printed)
  })

  // The second update drops the oldest password, which is then only in the stored Secret.
  test.each([1, 2])('rotate-admin, at update %i', async (rejected) => {
    const world = createWorld([])
    const earlier = previousKeysOf('password').map((key, index, { length }) => [
      key,
      index === length - 1 ? CHOSEN_PASSWORD : `earlier-${index}`,
    ])
    world.store(
      secretWith('admin', {
        username: 'admin',
        password: PUNCTUATED_PASSWORD,
        ...Object.fromEntries(earlier),
      }),
    )
    let updates = 0
    const { updateSecret } = createAdminCluster(async (request) =>
      ++updates === rejected
        ? serving(world.secrets.get('admin'))(request)
        : Response.json(world.store(await request.json())),
    )
    const openSession = async () => ({
      inspect: async () => ({ isSuperuser: false, warnings: [] }),
      tryLock: async () => undefined,
      findMarkers: async () => [],
      setVerifier: async () => undefined,
      close: () => undefined,
    })
    server.expectNoLeak(await startRotation(world, openSession, { cluster: { updateSecret } }).finished)
  })

  test.each([
    ['the dry run', false, undefined],
    ['the write', true, 'HTTP_400'],
  ])('kubectl mint --to-secret, at %s', async (_step, allowsDryRun, explanation) => {
    const stored = secretWith('login', STORED)
    const { open } = fakeKubectl(async (request) => {
      if (request.url.endsWith('/mint?fieldValidation=Strict'))
        return Response.json(account().respond(request.url, {})[1])
      return allowsDryRun && request.url.includes('dryRun') ? Response.json(stored) : serving(stored)(request)
    }, 'db')
    await runPlugin('mint', ['web', '--to-secret=login'], {
      env: {},
      open,
      print: async (text) => record(text),
      say: record,
      findStdoutProblem: () => undefined,
      isTerminal: false,
      whenInterrupted: () => () => undefined,
    })
    server.expectNoLeak(output, explanation)
  })

  test.each([
    ['hook', 'an account Secret', convertHook, /^POST \S+secrets/],
    ['job', 'a pending rotation', convertJob, /^POST \S+secrets/],
    ['job', 'the legacy Secret', convertJob, /^PUT \S+secrets/],
  ] as const)('convert %s, when it writes %s', async (part, _secret, convert, write) => {
    const cluster = new Cluster()
    await cluster.install(SHOP, { app: CHOSEN_PASSWORD, root: PUNCTUATED_PASSWORD })
    if (part === 'job') await cluster.hookAndSwitch()
    const legacy = await cluster.secret(`${SHOP}-credentials`)
    const lastBody = () => JSON.parse(cluster.calls.at(-1)?.replace(/^\S+ \S+/, '') ?? '')
    cluster.before(write, () => server.reject(lastBody(), legacy), Infinity)
    const printer = createConvertOutput({ ...terminal, format: 'table', log: record, write: record })
    record(await convert(cluster.services(part), printer, { ...OPTIONS, files: cluster.files }))
    server.expectNoLeak([output, cluster.logged, await cluster.events(), await cluster.record()], SHOP)
  })
}

function controllers(): void {
  test('for Logins, when it delivers a password', async () => {
    const world = new World()
    await new SimulatedController(world).until('Delivered')
    const accept = world.cluster.writeSecret
    const reject = createLoginCluster(serving(world.secret)).writeSecret
    world.cluster.writeSecret = (next, stored, options) =>
      (options?.hasNewPassword && !options.isDryRun ? reject : accept)(next, stored, options)
    world.requestRotation()
    await new SimulatedController(world).until('CallFailed')
    server.expectNoLeak(world.published)
  })

  test.each([
    ['changes', [{ ...JANE, maxTTL: '2h' }]],
    ['deletes', []],
  ])('for AccountSets, when it %s an account Secret', async (_verb, accounts) => {
    const world = await readyWorld([JANE])
    world.mint('jane', {}, CHOSEN_PASSWORD)
    await world.reconcile()
    const { writeSecret, deleteSecret } = createOperatorCluster(serving(world.secret('jane')))
    Object.assign(world.services.cluster, { writeSecret, deleteSecret })
    world.edit({ accounts })
    await world.reconcile()
    server.expectNoLeak([world.set(), world.events, world.logged])
  })
}

function serviceAndJobs(): void {
  const credential = (name: string) => `namespaces/${TENANT}/credentials/${RELEASE}.${name}`
  const options = {
    ...terminal,
    namespace: TENANT,
    release: undefined,
    dryRun: false,
    output: 'table',
  } as const

  test.each<[string, (service: Awaited<ReturnType<typeof startMintService>>) => Promise<unknown>]>([
    ['mint', ({ call }) => call(`${credential('web')}/mint`, {})],
    ['revoke', ({ call }) => call(`${credential('web')}/revoke`, {})],
    ['adopt', ({ services }) => runAdopt(services.kube, options)],
    ['seed', ({ services }) => runSeed(services, options)],
    ['sweep', ({ services }) => runSweep(services, terminal)],
    ['expire', ({ services }) => runExpire(services.expiry, terminal)],
  ])('%s', async (_name, run) => {
    const cluster = await syncCluster()
    const place = placeOn(cluster)
    await place.orders(users('web', 'overdue', 'missing'))
    await place.put('web', { value: PUNCTUATED_PASSWORD })
    await (await startMintService(cluster)).call(`${credential('overdue')}/mint`, { expirationSeconds: 60 })
    cluster.pass(60_000)

    const service = await startMintService(cluster, { fetch: server.inFrontOf(cluster.sandbox.admin) })
    record(await run(service), service.warnings, await cluster.admin.get('/apis/events.k8s.io/v1/events'))
    server.expectNoLeak(output)
  })
}
