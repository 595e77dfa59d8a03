/**
 * Follows docs/installation/upgrading.md from 0.9.0 and back, with PostgreSQL and MariaDB. Before the rollback, the new
 * version leaves Logins in states that 0.9.0 must continue. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Client, Login } from '../../support/databases/server.ts'
import { codeOf } from '../../support/pages/code.ts'
import { buildReleases } from '../builds.ts'
import { imageOf } from '../deployments.ts'
import { isAlive, observe } from '../stored-server.ts'
import { type Cluster, startCluster } from './cluster.ts'
import {
  type Application,
  addApplications,
  admits,
  deploy,
  expectPasswordsKept,
  expectRotated,
  mint,
  revokeAndMint,
  rotate,
  type Site,
} from './site.ts'
import {
  createBlockingCode,
  expectBlockingCodeReported,
  expectLockedOut,
  expectNewRequestRestores,
  expectStale,
  interruptDeliveries,
  lockOut,
  readLoginStatus,
  reconcile,
  reportLeak,
  restoreRevoked,
  revokedOf,
  untilReason,
} from './states.ts'
import { createRejectedDeployment, startJob } from './workloads.ts'

const OLD = '23262934'
await buildReleases([OLD])
// One test may apply all manifests and restart all three components.
vi.setConfig({ testTimeout: 600_000 })

const ON_POSTGRESQL = ['locked', 'leaked', 'reverted', 'overruled', 'batch', 'down'] as const

let cluster: Cluster
let postgresql: Site
let mariadb: Site
let applications: Record<(typeof ON_POSTGRESQL)[number] | 'nightly', Application>

const slots: { site: Site; login: Login; session: Client }[] = []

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

const expectBlockingCode = () => expectBlockingCodeReported(mariadb, applications.nightly)

test('0.9.0 serves applications and team members, and records revocations', async () => {
  await cluster.installRelease()
  await onEachSite(deploy)
  applications = {
    ...(await addApplications(postgresql, ON_POSTGRESQL)),
    ...(await addApplications(mariadb, ['nightly'])),
  }
  const { nightly, batch, down } = applications
  await createBlockingCode(nightly)
  await startJob(batch)
  await createRejectedDeployment(down)
  await onEachSite(restoreRevoked)
})

describe('the upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('a rotation works', () => onEachSite(rotate))
  test('the blocking code is reported', expectBlockingCode)
})

describe('the new version records', () => {
  test('a workload that is down, and a Job with a leaked password', async () => {
    const { down, batch } = applications
    await Promise.all([rotate(down), reportLeak(batch)])
    expect((await readLoginStatus(down)).restarts).toMatchObject([{ wasServing: true, hasReadyPod: false }])
    await untilReason(batch, 'Degraded', 'PodsMayBeLockedOut')
  })

  // This first step of the rollback needs the operator, which the last test here stops.
  test('the revocation of slots that are in use', async () => {
    for (const site of [...sites(), ...sites()]) {
      const login = await mint(site, 'analysts', '--parallel')
      slots.push({ site, login, session: await site.server.connect(login.username, login.password) })
    }
    await cluster.run(codeOf('#rollback-revoke-slots'))
  })

  test('a failure to revoke a slot, although later slots succeed', async () => {
    // This Secret is listed first, and is not an account.
    await cluster.run(`kubectl create namespace a-first && kubectl -n a-first create secret generic lost.account &&
      kubectl -n a-first label secret lost.account credentials.cozystack.io/slot-holder=nobody`)
    const output = await cluster.run(`! { ${codeOf('#rollback-revoke-slots').trim()}; } 2>&1`)
    await cluster.run('kubectl -n a-first delete secret lost.account')
    expect(output).toMatch(/^Error from server \(NotFound\)/)
    expect(output.match(/ revoked at /g)).toHaveLength(slots.length)
  })

  test('a deliberate lockout', () => lockOut(applications.locked))
  test('unfinished deliveries after a leak', () => interruptDeliveries(applications))
})

describe('a rollback with the old manifests', () => {
  test('keeps every password', () =>
    expectPasswordsKept(sites(), async () => {
      await cluster.oldClone.run('#rollback-apply')
      await cluster.switchTo(OLD)
    }))

  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('revoking and minting work', () => onEachSite(revokeAndMint))
  test('no slot has a password or a session', async () => {
    expect(slots).toHaveLength(4)
    for (const { site, login, session } of slots)
      expect([await admits(site, login), await isAlive(session)], login.username).toEqual([false, false])
  })
  test('a rotation works', () => onEachSite(rotate))
  test('the blocking code is still reported', expectBlockingCode)
  test('a deliberate lockout continues', () => expectLockedOut(applications.locked))
  test('a delivery that a second revocation has stopped stays stopped', () =>
    expectLockedOut(applications.overruled))

  test('the delivery after a leak finishes', () =>
    expectRotated(applications.leaked, revokedOf(applications.leaked)))
  test('the delivery also finishes if its request was reverted', () =>
    expectRotated(applications.reverted, revokedOf(applications.reverted)))

  test('the Job still causes only a warning', async () => {
    await reconcile(applications.batch)
    await untilReason(applications.batch, 'Degraded', 'PodsMayBeLockedOut')
  })

  test('the workload that is down counts as an outage, until it is scaled to zero', async () => {
    const { down } = applications
    await reconcile(down)
    await untilReason(down, 'Degraded', 'WorkloadDown')
    await cluster.run('kubectl -n shop scale deployment/down --replicas=0')
    await reconcile(down)
    await untilReason(down, 'Degraded', undefined)
  })
})

describe('a second upgrade', () => {
  test('keeps every password', () => expectPasswordsKept(sites(), upgrade))
  test('a restored password stays revoked', () => onEachSite(expectStale))
  test('a rotation works', () => onEachSite(rotate))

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

  test('after a restart, the listed revisions lead back to 0.9.0', async () => {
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

// No server listens on port 1.
describe('the commands of 0.9.0', () => {
  const SERVER = 'http://127.0.0.1:1'

  test('reject --server with exit code 2', async () => {
    const commands = [
      'kubectl-mint web',
      'kubectl-revoke web',
      'mintonce rotate web',
      'mintonce ui',
      'mintonce doctor',
    ]
    for (const command of commands)
      expect(await cluster.run(`${command} --server=${SERVER} 2>&1 || echo "exit $?"`), command).toMatch(
        /unknown option '--server.*exit 2\n$/is,
      )
  })

  test('ignore MINTONCE_SERVER, and mint in the cluster of the kubeconfig', async () => {
    const output = await cluster.run(
      `MINTONCE_SERVER=${SERVER} kubectl mint -n db orders.analysts --wait -o json`,
    )
    expect(await admits(postgresql, JSON.parse(output).status)).toBe(true)
  })

  test('do not start the mint service while the new variables are set', async () => {
    const names = ['MINTONCE_SERVER', 'MINTONCE_TOKEN_FILE', 'MINTONCE_CA_FILE']
    const variables = names.map((name) => `${name}=unused`).join(' ')
    const output = await cluster.run(`${variables} PORT=0 timeout 60 mintonce dev 2>&1 || echo "exit $?"`)
    for (const expected of [...names, 'exit 1\n']) expect(output).toContain(expected)
  })
})

test('each block was run in one of the clones', () => {
  const { newClone, oldClone } = cluster
  expect(newClone.left().filter((id) => oldClone.left().includes(id))).toEqual([])
})
