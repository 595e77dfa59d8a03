/**
 * Follows docs/installation/upgrading.md from 0.8.0 and back, with PostgreSQL and MariaDB. Before the rollback, one Login
 * is brought into each state that 0.8.0 never stored. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Login } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { buildReleases } from '../builds.ts'
import { imageOf } from '../deployments.ts'
import { credentialsIn } from '../operator.ts'
import { observe, SOON } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import {
  type Application,
  addApplications,
  admits,
  delivered,
  deploy,
  expectPasswordsKept,
  expectRotated,
  loginPathOf,
  mint,
  query,
  readLoginReady,
  readLoginSecret,
  readStatus,
  requestRotation,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'
import { createRejectedDeployment, startJob } from './workloads.ts'

const OLD = '0e549bdc'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const ON_POSTGRESQL = ['locked', 'leaked', 'reverted', 'overruled', 'batch', 'down'] as const
const CLAIM = 'delivery.credentials.cozystack.io/claim'

let cluster: Cluster
let postgresql: Site
let mariadb: Site
let applications: Record<(typeof ON_POSTGRESQL)[number] | 'nightly', Application>
/** The passwords that were revoked, which must never work again. */
const revoked = new Map<Application, Login>()

const sites = () => [postgresql, mariadb]
const onEachSite = (check: (site: Site) => Promise<unknown>) => Promise.all(sites().map(check))

beforeAll(async () => {
  cluster = await startCluster(OLD)
  postgresql = { cluster, name: 'orders', server: await observe(await startPostgresql('debian')) }
  mariadb = { cluster, name: 'cart', server: await observe(await startMariadb()) }
}, 900_000)

afterAll(async () => {
  await cluster?.stop()
  await Promise.all([postgresql?.server.stop(), mariadb?.server.stop()])
})

async function upgrade(): Promise<void> {
  await cluster.newClone.run('#upgrading-apply')
  await cluster.switchTo('today')
}

const readLoginStatus = async (application: Application) =>
  (await cluster.admin.get(loginPathOf(application))).status

const untilReason = (application: Application, type: string, reason: string | undefined) =>
  expect
    .poll(
      async () =>
        (await readLoginStatus(application)).conditions.find((each: Anything) => each.type === type)?.reason,
      { ...SOON, message: `${type} of ${application.name}` },
    )
    .toBe(reason)

/** A new generation proves that the running controller has written the status, and not the one before it. */
async function reconcile(application: Application): Promise<void> {
  await cluster.admin.change(loginPathOf(application), ({ spec }) => {
    spec.rotation = { ...spec.rotation, suspend: !spec.rotation?.suspend }
  })
  await expect.poll(() => readLoginReady(application), SOON).toBeDefined()
}

async function expectLockedOut(application: Application): Promise<void> {
  await reconcile(application)
  expect(await readLoginReady(application), application.name).toMatchObject({ reason: 'Revoked' })
  expect(await readLoginSecret(application)).toEqual(revoked.get(application))
  await expect.poll(() => admits(application, revoked.get(application) as Login), SOON).toBe(false)
}

async function expectNewRequestRestores(application: Application): Promise<void> {
  await requestRotation(application)
  await expectRotated(application, revoked.get(application) as Login)
}

/** The command gives up before the end of the rotation, which goes on without it. */
async function reportLeak(application: Application): Promise<void> {
  revoked.set(application, await delivered(application))
  const line = `mintonce rotate -n shop ${application.name} --leaked --timeout=1s || true`
  expect(await cluster.run(line)).toContain('for a rotation')
}

/** Returns the name of the minted account. Without an operator, the delivery cannot get any further. */
async function startDelivery(application: Application): Promise<string> {
  await reportLeak(application)
  await untilReason(application, 'Ready', 'WaitingForEngine')
  const { metadata } = await cluster.admin.get(`/api/v1/namespaces/shop/secrets/${application.name}`)
  const { name, answers } = JSON.parse(metadata.annotations[CLAIM])
  expect(answers.revocations).not.toEqual([])
  const { status } = await cluster.admin.get(`${credentialsIn('db')}/${name}`)
  expect(status.password.origin).toBe('Minted')
  return name
}

const readGuest = ({ name }: Site) => cluster.admin.get(`${credentialsIn('db')}/${name}.guest`)

/** Revokes a password, and then restores its Secret from before that. */
async function restoreRevoked(site: Site): Promise<void> {
  const path = `/api/v1/namespaces/db/secrets/${site.name}.guest.account`
  revoked.set(site, await mint(site, 'guest'))
  const { data, metadata } = await cluster.admin.get(path)
  await cluster.run(`kubectl revoke -n db ${site.name}.guest --wait`)
  await cluster.admin.change(path, (secret) => {
    secret.data = data
    secret.metadata.annotations = metadata.annotations
  })
  await expectStale(site)
}

/** The Secret gets a new version first, so that the result is that of the running operator. */
async function expectStale(site: Site): Promise<void> {
  await cluster.admin.change(`/api/v1/namespaces/db/secrets/${site.name}.guest.account`, ({ metadata }) => {
    metadata.annotations['example.org/checked'] = crypto.randomUUID()
  })
  await expect
    .poll(() => readGuest(site), SOON)
    .toMatchObject({ status: { conditions: [{ reason: 'Stale' }] } })
  expect(await admits(site, revoked.get(site) as Login), site.name).toBe(false)
}

const listBlockingCode = async () =>
  (await readStatus(mariadb)).users.flatMap(({ blockingCode }: Anything) => blockingCode ?? [])

async function expectBlockingCodeReported(): Promise<void> {
  await untilReason(applications.nightly, 'Rotatable', 'BlockingCode')
  expect(await listBlockingCode()).toEqual(['the procedure `my_app`.`nightly`'])
}

test('0.8.0 serves applications and team members, and records revocations', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
  applications = {
    ...(await addApplications(postgresql, ON_POSTGRESQL)),
    ...(await addApplications(mariadb, ['nightly'])),
  }
  const { nightly, batch, down } = applications
  await query(nightly, await delivered(nightly), 'my_app', 'CREATE PROCEDURE nightly() CALL clean_up()')
  await startJob(batch)
  await createRejectedDeployment(down)
  await onEachSite(restoreRevoked)
})

describe('the upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
})

describe('the new version stores', () => {
  test('blockingCode and BlockingCode', expectBlockingCodeReported)

  test('wasServing for a workload that was already down, and PodsMayBeLockedOut for a Job', async () => {
    const { down, batch } = applications
    await Promise.all([rotate(down), reportLeak(batch)])
    expect((await readLoginStatus(down)).restarts).toMatchObject([{ wasServing: true, hasReadyPod: false }])
    await untilReason(batch, 'Degraded', 'PodsMayBeLockedOut')
  })

  test('isRetirement: false for a deliberate lockout', async () => {
    const { locked } = applications
    revoked.set(locked, await delivered(locked))
    const { name } = (await readLoginStatus(locked)).active
    await cluster.run(`kubectl revoke -n db ${name} --wait`)
    const { status } = await cluster.admin.get(`${credentialsIn('db')}/${name}`)
    expect(status.history[0]).toMatchObject({ operation: 'Revoke', isRetirement: false })
    await expectLockedOut(locked)
  })

  test('answers in the claim of an unfinished delivery after a leak', async () => {
    const { leaked, reverted, overruled } = applications
    await requestRotation(reverted, 'from-git')
    await delivered(reverted)
    await cluster.stopOperator()

    const [, , minted] = await Promise.all([leaked, reverted, overruled].map(startDelivery))

    await requestRotation(reverted, 'from-git')
    await expect.poll(() => readLoginReady(reverted), SOON).toMatchObject({ reason: 'WaitingForEngine' })
    await cluster.run(`kubectl revoke -n db ${minted}`)
    await untilReason(overruled, 'Ready', 'Revoked')
  })
})

describe('a rollback with the old manifests', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.oldClone.run('#rollback-apply')
      await cluster.switchTo(OLD)
    }))

  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
  test('a deliberate lockout continues', () => expectLockedOut(applications.locked))
  test('a delivery that a second revocation has stopped stays stopped', () =>
    expectLockedOut(applications.overruled))

  test('the delivery after a leak finishes', () =>
    expectRotated(applications.leaked, revoked.get(applications.leaked) as Login))

  test('if its request was reverted, it needs a new one', async () => {
    await expectLockedOut(applications.reverted)
    await expectNewRequestRestores(applications.reverted)
  })

  test('the Job counts as an outage', () => untilReason(applications.batch, 'Degraded', 'PodsLockedOut'))

  test('the workload that was already down counts as an outage, until it is scaled to zero', async () => {
    const { down } = applications
    await reconcile(down)
    await untilReason(down, 'Degraded', 'WorkloadDown')
    await cluster.run('kubectl -n shop scale deployment/down --replicas=0')
    await reconcile(down)
    await untilReason(down, 'Degraded', undefined)
  })

  test('only a warning of the AccountSet reports the blocking code', async () => {
    await untilReason(applications.nightly, 'Rotatable', 'NoReaders')
    expect(await listBlockingCode()).toEqual([])
    await expect
      .poll(async () => JSON.stringify(await readStatus(mariadb)), SOON)
      .toContain('could set its password')
  })
})

describe('a second upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('a rotation works', () => onEachSite(rotate))
  test('the blocking code is reported again', expectBlockingCodeReported)

  test.each(['locked', 'overruled'] as const)(
    'the Login %s stays locked out until a request',
    async (name) => {
      await expectLockedOut(applications[name])
      await expectNewRequestRestores(applications[name])
    },
  )
})

describe('a rollback with "rollout undo"', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.newClone.run('#rollback-undo')
      await cluster.switchTo(OLD)
    }))

  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))

  test('blockingCode goes away, although the CRD still has the field', () =>
    expect.poll(listBlockingCode, SOON).toEqual([]))

  test('after a restart, the listed revisions lead back to 0.8.0', async () => {
    await cluster.newClone.run('#upgrading-apply')
    await cluster.run('kubectl -n mintonce rollout restart deployment')
    await cluster.run('kubectl -n mintonce rollout status deployment --timeout=3m')

    const listing = await cluster.newClone.run('#rollback-list-revisions')
    const oldRows = listing.split('\n').filter((row) => row.includes(imageOf(OLD)))
    for (const [name, revision] of oldRows.map((row) => row.split(/ +/)))
      await cluster.run(`kubectl -n mintonce rollout undo deployment/${name} --to-revision=${revision}`)
    await expectPasswordsKept(sites(), () => cluster.switchTo(OLD))
  })
})

test('each block was run in one of the clones', () => {
  const { newClone, oldClone } = cluster
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
