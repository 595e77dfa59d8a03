/** The situations in which the `neighbors` row revokes a password. Each throws if its fault has not taken effect. */
import { setTimeout as sleep } from 'node:timers/promises'
import { newPassword } from '../../test/support/databases/server.ts'
import { forEach, numbered, timed } from '../measure.ts'
import { fillServer } from './fill.ts'
import { REJECTION_MS } from './servers.ts'
import type { Account, Site } from './site.ts'

/** Revokes the account, and resolves to the milliseconds until its user was locked. */
type Sample = (account: Account, phaseMs: number) => Promise<number>

export interface Scenario {
  readonly what: string
  readonly resync: string
  /** One for each sample: how long it waits between the fault, or the previous sample, and the revocation. */
  readonly phasesMs: readonly number[]
  /** The slowest sample may take this much longer than the median of an earlier scenario. */
  readonly goal?: { readonly baseline: Scenario; readonly extraSeconds: number }
  readonly prepare: (site: Site) => Promise<Sample>
}

/** Routine checks become due during the samples, and a revocation may find its own check in the queue. */
const FREQUENT_CHECKS = '5s'
/** No routine check replaces a lost connection before the revocation needs it. */
export const NO_CHECKS = '1h'
/** Long enough for the operator to finish the previous sample and to close its spare connections. */
export const QUIET_MS = 4000

const FAILING_NEIGHBORS = 20
const STUCK_NEIGHBORS = 4

const afterPhase =
  (measure: (account: Account) => Promise<number>): Sample =>
  (account, phaseMs) =>
    sleep(phaseMs).then(() => measure(account))

/** Their names sort before that of the measured AccountSet, so an operator that starts sees them first. */
export async function createNeighbors(
  site: Site,
  count: number,
  adminSecret?: string,
): Promise<readonly Account[]> {
  const accounts: Account[] = []
  await forEach(numbered('neighbor', count), async (set) =>
    accounts.push(...(await site.createSet(set, 1, adminSecret))),
  )
  return accounts
}

/** Leaves each neighbor with an outdated admin password and a pending revocation. */
async function createFailingNeighbors(site: Site): Promise<void> {
  const { server, proxy } = site
  const { username, password } = await site.createAdmin('outdated')
  const neighbors = await createNeighbors(site, FAILING_NEIGHBORS, 'outdated')
  await server.setPassword({ username, password: newPassword() })
  const loginMs = await timed(() =>
    server.connect(username, password, { port: proxy.port, usesTls: false }).catch(() => undefined),
  )
  if (loginMs < 0.9 * REJECTION_MS) throw new Error(`${server.title} does not delay a rejection`)
  await server.terminateSessions(username)
  await forEach(neighbors, ({ revoke }) => revoke())
}

function requireIdleConnection(count: number): void {
  if (count === 0) throw new Error('the operator had no idle connection')
}

const alone: Scenario = {
  what: 'alone',
  resync: FREQUENT_CHECKS,
  phasesMs: [500, 500, 500, 500, 500],
  prepare: async (site) => afterPhase(site.timeRevocation),
}

const aloneAfterRestart: Scenario = {
  what: 'alone, after a restart',
  resync: FREQUENT_CHECKS,
  phasesMs: [500, 500, 500],
  prepare: async (site) => afterPhase(site.timeRevocationAcrossRestart),
}

const failingLogins: Scenario = {
  what: `beside ${FAILING_NEIGHBORS} AccountSets whose logins fail slowly`,
  resync: FREQUENT_CHECKS,
  phasesMs: [100, 1500, 2500, 3500, 5500],
  goal: { baseline: alone, extraSeconds: 3 },
  async prepare(site) {
    await createFailingNeighbors(site)
    return afterPhase(site.timeRevocation)
  },
}

const failingLoginsAfterRestart: Scenario = {
  what: `${failingLogins.what}, after a restart`,
  resync: FREQUENT_CHECKS,
  phasesMs: aloneAfterRestart.phasesMs,
  goal: { baseline: aloneAfterRestart, extraSeconds: 3 },
  async prepare(site) {
    await createFailingNeighbors(site)
    return afterPhase(site.timeRevocationAcrossRestart)
  },
}

const stuckSessions: Scenario = {
  what: `on a full server, beside ${STUCK_NEIGHBORS} AccountSets whose sessions do not end`,
  resync: FREQUENT_CHECKS,
  phasesMs: [100, 1500, 4500, 8000],
  goal: { baseline: alone, extraSeconds: 3 },
  async prepare(site) {
    const { server } = site
    const admin = await site.createAdmin('other')
    let neighbors = await createNeighbors(site, STUCK_NEIGHBORS)
    return async (account, phaseMs) => {
      neighbors = await Promise.all(neighbors.map(({ mintAgain }) => mintAgain()))
      await using faults = new AsyncDisposableStack()
      for (const neighbor of neighbors) faults.use(await server.openStuckSession(neighbor))
      await sleep(QUIET_MS)
      faults.use(await fillServer(server, account, admin))
      await forEach(neighbors, ({ revoke }) => revoke())
      await sleep(phaseMs)
      const ms = await site.timeRevocation(account)
      for (const { username } of neighbors)
        if ((await server.countSessions(username)) === 0) throw new Error('a stuck session has ended')
      return ms
    }
  },
}

const droppedConnection: Scenario = {
  what: 'after the idle connection was dropped silently',
  resync: NO_CHECKS,
  phasesMs: [0, 1000, 3000],
  goal: { baseline: alone, extraSeconds: 5 },
  prepare: async (site) => async (account, phaseMs) => {
    await sleep(QUIET_MS)
    requireIdleConnection(site.proxy.dropSilently())
    await sleep(phaseMs)
    return site.timeRevocation(account)
  },
}

const closedConnection: Scenario = {
  what: 'after the idle connection was closed and the server filled up',
  resync: NO_CHECKS,
  phasesMs: [2000, 3000, 5000],
  goal: { baseline: alone, extraSeconds: 3 },
  async prepare(site) {
    const { server } = site
    const admin = await site.createAdmin('other')
    return async (account, phaseMs) => {
      await sleep(QUIET_MS)
      requireIdleConnection(await server.terminateSessions(server.endpoint.username))
      await sleep(phaseMs)
      await using _sessions = await fillServer(server, account, admin)
      return await site.timeRevocation(account)
    }
  },
}

export const SCENARIOS: readonly Scenario[] = [
  alone,
  aloneAfterRestart,
  failingLogins,
  failingLoginsAfterRestart,
  stuckSessions,
  droppedConnection,
  closedConnection,
]
