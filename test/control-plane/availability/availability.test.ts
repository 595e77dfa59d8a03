/** Makes one mistake at a time under a running application. Only the kubelet and the containers are simulated. */
import { afterAll, beforeAll, describe, expect, type TestContext, test, vi } from 'vitest'
import { startWire } from '../../support/network/wire.ts'
import { NO_LOGIN, SOON } from '../import-shop.ts'
import { type Application, deployApplication, type Edit } from './application.ts'
import {
  confirmed,
  ENGINES,
  MISTAKES,
  oneAccount,
  otherServer,
  renameAccountSet,
  server,
  wrongDatabase,
} from './mistakes.ts'
import { type Site, startSite } from './site.ts'

vi.setConfig({ testTimeout: 600_000 })

let site: Site
const stops: (() => Promise<unknown>)[] = []
beforeAll(async () => {
  site = await startSite(stops)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

async function rotate(application: Application): Promise<void> {
  const before = await application.readUri()
  await application.requestRotation()
  await application.becomesHealthy()
  await expect(application.logIn(before)).rejects.toThrow(NO_LOGIN)
}

const expectUri = (application: Application, part: string) =>
  vi.waitFor(async () => expect((await application.readUri()).split('@')[1]).toContain(part), SOON)

describe.for(ENGINES)('intended changes on %s', (engine) => {
  const options = { engine, hasPool: false }

  test('moves to another server once the database is restored there', async (context) => {
    const application = await deployApplication(site, options, context)
    const { server: from, otherServer: to } = site[engine]
    const backup = await from.dump()
    await rotate(application)
    await to.restore(backup)
    await application.sync(confirmed(otherServer))
    await expectUri(application, `:${to.endpoint.port}/`)
    await application.replaceAllPods()
    await rotate(application)
    expect(application.failures).toEqual([])
  })

  test.concurrent('moves to a new port', async (context) => {
    const wire = await startWire(site[engine].server.endpoint.port)
    context.onTestFinished(wire.stop)
    const application = await deployApplication(site, options, context)
    await application.sync(confirmed(server({ port: wire.port })))
    await expectUri(application, `:${wire.port}/`)
    await rotate(application)
    expect(application.failures).toEqual([])
  })

  test.concurrent('fails over to a new port without a confirmation', async (context) => {
    const { port } = site[engine].server.endpoint
    const wire = await startWire(port)
    context.onTestFinished(wire.stop)
    const application = await deployApplication(
      site,
      { ...options, given: server({ port: wire.port }) },
      context,
    )
    await expect(application.sync(server({ port }))).rejects.toThrow('changing spec.server.port')
    wire.cut()
    await application.reaches('set', 'Unreachable')
    await application.sync(server({ port }))
    await expectUri(application, `:${port}/`)
    await application.replaceAllPods()
    await application.becomesHealthy()
  })

  test.concurrent('recovers in a cluster that is rebuilt from Git', async (context) => {
    const application = await deployApplication(site, options, context)
    const before = await application.readUri()
    await application.loseCluster()
    await application.sync()
    await application.becomesHealthy()
    await expect(application.logIn(before)).rejects.toThrow(NO_LOGIN)
    expect(application.failures).toEqual([])
  })

  test.concurrent('finishes the move to a renamed AccountSet', async (context) => {
    const application = await deployApplication(site, options, context)
    const before = await application.readUri()
    await application.sync(renameAccountSet)
    await application.replacePod()
    await application.becomesHealthy()
    await expect(application.logIn(before)).rejects.toThrow(NO_LOGIN)
    await rotate(application)
    expect(application.failures).toEqual([])
  })
})

const CASES = MISTAKES.flatMap(({ engines = ['postgresql'] as const, ...mistake }) =>
  engines.flatMap((engine) =>
    [true, false].map(
      (hasPool) =>
        [
          `${mistake.name} (${engine}, ${hasPool ? 'with' : 'without'} a pool)`,
          { ...mistake, engine, hasPool },
        ] as const,
    ),
  ),
)

test.concurrent.for(CASES)('recovers from %s', async ([, mistake], context) => {
  const application = await deployApplication(site, mistake, context)
  if (mistake.hasRotated) await rotate(application)
  const before = await application.readUri()

  if (mistake.isRisky && mistake.edit) {
    await expect(application.sync(mistake.edit)).rejects.toThrow('can break the workloads')
    await application.sync(confirmed(mistake.edit))
  } else await application.sync(mistake.edit)
  await mistake.act?.(application)
  await application.reaches('set', mistake.set ?? 'Applied')
  await application.serveRequests()
  await application.replacePod()
  await application.requestRotation()
  await application.reaches('login', mistake.login)
  await application.serveRequests()
  if (mistake.outage) expect(application.failures.join()).toMatch(mistake.outage)
  else expect(application.failures).toEqual([])

  await application.sync()
  if (mistake.outage) {
    await application.reaches('set', 'Applied')
    await vi.waitFor(
      async () => expect((await application.readUri()).split('@')[1]).toBe(before.split('@')[1]),
      SOON,
    )
    await application.replaceAllPods()
  }
  await application.becomesHealthy()
  if (mistake.leavesStaleSecret) expect(application.lockouts).toEqual([])
  if (mistake.outage || mistake.hasOneAccount || mistake.leavesStaleSecret) application.failures.length = 0
  await application.replacePod()
  await application.becomesHealthy()
  expect(application.failures).toEqual([])
  await expect(application.logIn(before)).rejects.toThrow(NO_LOGIN)
})

describe.concurrent.for(ENGINES)('with a typo in database on %s', (engine) => {
  const reason = engine === 'postgresql' ? 'UserPending' : 'AddressPending'

  test.for([
    ['rotate --leaked restores the application', undefined, '--leaked'],
    ['a rotation with one account delivers its password', oneAccount, '--wait'],
  ] as const)('%s', async ([, given, flag], context) => {
    const application = await deployApplication(site, { engine, hasPool: true, given }, context)
    const before = await application.readUri()
    await application.sync(confirmed(wrongDatabase))
    await application.reaches('set', reason)
    const finished = await application.run('mintonce', 'rotate', 'orders', flag, '--timeout=2m')
    expect(finished.code, finished.stderr).toBe(0)
    await expect(application.logIn(before)).rejects.toThrow(NO_LOGIN)
    application.failures.length = 0
    await application.replacePod()
    expect(application.failures).toEqual([])
  })
})

describe.concurrent('a new database on MariaDB', () => {
  const asAdmin = (sql: string) => site.mariadb.server.asAdmin(sql)
  const usersOf = ({ id }: Application) => `'${id}-web-a', '${id}-web-b'`

  async function moveTo(name: string, context: TestContext) {
    const application = await deployApplication(site, { engine: 'mariadb', hasPool: true }, context)
    // The admin user has privileges on the names that start with "shop".
    const database = name.replace('ID', application.id)
    await application.sync(confirmed(server({ database })))
    await application.reaches('set', 'AddressPending')
    expect(await application.readUri()).not.toContain(`/${database}`)
    return { application, database }
  }

  test.for([
    ['the admin user cannot see', 'hiddenID', true],
    ['the application creates', 'IDnew', false],
  ] as const)('that %s is delivered once its users have a grant', async ([, name, exists], context) => {
    const { application, database } = await moveTo(name, context)
    if (exists) await asAdmin(`CREATE DATABASE ${database}`)
    await asAdmin(`GRANT ALL ON ${database}.* TO ${usersOf(application)}`)
    await expectUri(application, `/${database}`)
    if (!exists) await asAdmin(`CREATE DATABASE ${database}`)
    await application.logIn(await application.readUri())
  })

  test('is delivered once the admin user can see it', async (context) => {
    const { application, database } = await moveTo('hiddenID', context)
    await asAdmin(`CREATE DATABASE ${database}; GRANT ALL ON ${database}.* TO mintonce WITH GRANT OPTION`)
    await expectUri(application, `/${database}`)
    await application.reaches('set', 'Applied')
    await application.logIn(await application.readUri())
  })
})

test.concurrent("keeps its address when adminSecret is changed to another server's without a confirmation", async (context) => {
  const given = server({ createDatabase: true })
  const application = await deployApplication(site, { engine: 'postgresql', hasPool: false, given }, context)
  const before = await application.readUri()
  const useOtherSecret: Edit = ({ admin, set }, { otherPort }) => {
    admin.metadata.name = 'other-admin'
    admin.stringData.port = `${otherPort}`
    set.spec.server.adminSecret = 'other-admin'
  }
  await expect(application.sync(useOtherSecret)).rejects.toThrow('changing spec.server.adminSecret')
  await application.sync()
  await rotate(application)
  expect(new URL(await application.readUri()).port).toBe(new URL(before).port)
  expect(application.failures).toEqual([])
})

test.concurrent('recovers from kubectl revoke on the active account with the command in its warning', async (context) => {
  const application = await deployApplication(site, { engine: 'postgresql', hasPool: true }, context)
  const { stderr } = await application.run('kubectl-revoke', 'orders.web-a')
  await application.reaches('login', 'Revoked')
  expect(stderr).toContain(`mintonce rotate orders -n ${application.id}`)
  expect(await application.run('mintonce', 'rotate', 'orders')).toMatchObject({ code: 0 })
  await application.becomesHealthy()
})

test.concurrent('keeps the password when an entry, its Login and its Deployment are deleted, and resumes after the revert', async (context) => {
  const application = await deployApplication(site, { engine: 'postgresql', hasPool: false }, context)
  const before = await application.readUri()
  const prune: Edit = (manifests) => {
    manifests.set.spec.accounts = []
    delete manifests.login
    delete manifests.deployment
  }
  await expect(application.sync(prune)).rejects.toThrow('removing the last entry')
  await application.sync(confirmed(prune))
  await application.reaches('set', 'Applied')
  await application.replaceAllPods()
  await application.logIn(before)
  await application.sync()
  await application.becomesHealthy()
  await rotate(application)
  expect(application.failures).toEqual([])
})
