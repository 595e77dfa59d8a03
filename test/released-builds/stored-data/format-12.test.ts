/**
 * An upgrade from format 12 and back, on a real API server, PostgreSQL and MariaDB: slots that remember the ids that
 * have left their history. The tests build on each other.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startMariadb } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import type { Client, Login } from '../../support/databases/server.ts'
import {
  dumpOf,
  findSlot,
  type ReusedSlot,
  SLOT_HOLDERS,
  type SlotHolder,
  storedReplacedIds,
} from '../../support/samples/stored-replaced-ids.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { issue } from '../calls.ts'
import { startRealCluster } from '../control-plane.ts'
import { onDemand } from '../on-demand.ts'
import { credentialsIn, type Operator, startOperator } from '../operator.ts'
import { isAlive, recordWrites } from '../stored-server.ts'
import {
  expectFieldsKept,
  expectQuietSideBySide,
  restoreSite,
  type StoredSite,
  urlOf,
} from '../stored-site.ts'

/** The job that holds a slot now. */
interface Job extends Login {
  readonly id: string
  readonly session: Client
}

interface Slot {
  readonly site: StoredSite
  readonly stored: ReusedSlot
  /** The ids of earlier jobs that the mint service must still find. */
  readonly formerIds: string[]
  job: Job
}

/** The history holds the five newest ids. Of the older ones, a slot has these in `wrote.replaced`. */
const REPLACED_COUNT: Readonly<Record<SlotHolder, number>> = { reused: 3, 'rolled-back': 3, forgotten: 0 }

const getCluster = onDemand(startRealCluster)
const servers = {
  // The dump records who granted each role, which PostgreSQL 15 cannot restore.
  postgresql: onDemand(() => startPostgresql('conda-forge')),
  mariadb: onDemand(startMariadb),
}

const sites: StoredSite[] = []
const slots: Slot[] = []
const operators: Operator[] = []
let today: Operator

async function start(version: Version): Promise<Operator> {
  const operator = await startOperator(await getCluster(), version, { sets: sites.map(({ set }) => set) })
  operators.push(operator)
  return operator
}

async function startJob({ server }: StoredSite, { username, password }: Login, id: string): Promise<Job> {
  return { username, password, id, session: await server.connect(username, password) }
}

async function expectAccess({ site, job }: Slot, hasAccess: boolean): Promise<void> {
  const access = [await site.server.admits(job.username, job.password), await isAlive(job.session)]
  expect(access, job.username).toEqual([hasAccess, hasAccess])
}

/** Each job revokes its password by its id, and the next job gets the same user. */
async function expectSlotsReused(): Promise<void> {
  const cluster = await getCluster()
  for (const slot of slots) {
    await expectAccess(slot, true)
    await issue(cluster, 'revoke', slot.stored, { preconditions: { id: slot.job.id } })
    await expectAccess(slot, false)
    slot.formerIds.push(slot.job.id)

    const minted = await issue(cluster, 'mint', slot.stored, { parallel: true })
    expect(minted.username).toBe(slot.stored.username)
    slot.job = await startJob(slot.site, minted, minted.id)
  }
}

async function expectFormerIdsKnown(): Promise<void> {
  const { plane } = await getCluster()
  for (const { stored, formerIds } of slots) {
    const { team, person } = stored.shown.spec
    const headers = { 'Impersonate-User': person, 'Impersonate-Group': 'system:masters' }
    for (const id of formerIds) {
      const url = `${plane.url}${credentialsIn('db')}/${team}?id=${id}`
      const response = await plane.adminFetch(new Request(url, { headers }))
      expect(await response.json(), `${person}: ${id}`).toMatchObject({ spec: { user: stored.username } })
    }
  }
}

beforeAll(async () => {
  const cluster = await getCluster()
  await cluster.install('today')
  for (const samples of storedReplacedIds) {
    const server = await servers[samples.engine]()
    const site = await restoreSite(cluster.admin, server, {
      stored: samples,
      dump: dumpOf(samples),
      logins: [],
    })
    sites.push(site)
    for (const person of SLOT_HOLDERS) {
      const stored = findSlot(samples, person)
      const { ids } = stored
      const formerIds = [...ids.slice(1, 5), ...ids.slice(ids.length - REPLACED_COUNT[person])]
      slots.push({ site, stored, formerIds, job: await startJob(site, stored, ids[0]) })
    }
  }
}, 900_000)

afterAll(async () => {
  for (const { job } of slots) job.session.close()
  await Promise.all(operators.map((operator) => operator.stop()))
})

describe('the upgrade', () => {
  test("today's CRD keeps every field of the stored AccountSets", async () =>
    expectFieldsKept(
      (await getCluster()).admin,
      sites.map(({ set }) => set),
    ))

  test("today's operator changes no user, and keeps the passwords, the sessions and adminIsSuperuser", async () => {
    const writes = await recordWrites(sites, async () => {
      today = await start('today')
      await today.passes()
    })
    expect(writes).toEqual([])
    for (const slot of slots) await expectAccess(slot, true)
    const { admin } = await getCluster()
    for (const { set } of sites) expect((await admin.get(urlOf(set))).status.adminIsSuperuser).toBe(false)
  })

  test('the operator of the last release runs alongside it, and neither operator writes to a server or a Secret', () =>
    expectQuietSideBySide(sites, today, () => start(LAST_RELEASE)))

  test('each job releases its slot by the stored id, and the next job reuses it', expectSlotsReused)
  test('the slots still know the ids of their earlier jobs', expectFormerIdsKnown)
})

describe("the rollback to the last release's manifests, mint service and operator", () => {
  test('keeps the passwords and the sessions', async () => {
    expect(await today.stop('SIGTERM')).toBe(0)
    await (await getCluster()).install(LAST_RELEASE)
    await (await start(LAST_RELEASE)).passes()
    for (const slot of slots) await expectAccess(slot, true)
  })

  test(
    "each job releases the slot that today's version gave it, and the next job reuses it",
    expectSlotsReused,
  )
  test('the slots still know the ids of their earlier jobs', expectFormerIdsKnown)
})
