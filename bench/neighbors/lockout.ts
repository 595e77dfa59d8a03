/** How long a revocation locks a user with a dual password on a distant server, with and without neighbors that mint. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Figure } from '../figures.ts'
import { type Bench, inPairs, say } from '../measure.ts'
import { fillServer } from './fill.ts'
import { createNeighbors, NO_CHECKS, QUIET_MS } from './scenarios.ts'
import { type Account, openSite, type SiteOptions } from './site.ts'

const ROUND_TRIP_MS = 100
/** More than the operator has connections for. */
const MINTING_NEIGHBORS = 8
/** One for each round: the time between the neighbors' first mint requests and the revocation. */
const PHASES_MS = [0, 200, 400, 700, 1000, 1500, 2000, 2600]
const GOAL = 1.5

/** With `isFull`, it fills the server, so nothing else may use that server meanwhile. */
export async function measureLockout(
  bench: Bench,
  options: Omit<SiteOptions, 'resync'>,
  isFull: boolean,
): Promise<Figure> {
  await using site = await openSite({ ...options, resync: NO_CHECKS })
  const { server, proxy } = site
  const [revoked, kept] = await site.createDualSet('orders')
  const neighbors = await createNeighbors(site, MINTING_NEIGHBORS)
  const [filler] = await site.createSet('filler', 1)
  const admin = await site.createAdmin('other')
  let phaseMs = 0

  async function timeLockout(minting: readonly Account[]): Promise<number> {
    await using faults = new AsyncDisposableStack()
    if (isFull && filler) faults.use(await fillServer(server, filler, admin))
    faults.use(keepMinting(minting, options.limitMs))
    faults.use(proxy.addLatency(ROUND_TRIP_MS))
    await sleep(phaseMs)
    return await site.timeLockout(revoked)
  }

  async function sample(minting: readonly Account[]): Promise<number> {
    if (!bench.isQuick) await sleep(QUIET_MS)
    const ms = await timeLockout(minting)
    await revoked.mintAgain()
    const session = await server.connect(kept.username, kept.password)
    session.close()
    return ms
  }

  const phases = PHASES_MS.values()
  const pairs = await inPairs(
    bench,
    { rounds: PHASES_MS.length, warmUp: 0, beforeRound: async () => (phaseMs = phases.next().value ?? 0) },
    { ours: () => sample(neighbors), baseline: () => sample([]) },
  )
  const where = `${isFull ? 'a full ' : ''}${server.title} with ${ROUND_TRIP_MS} ms round trips`
  const what = `lockout of a dual password on ${where}, beside ${MINTING_NEIGHBORS} AccountSets that keep minting`
  say(`${what}: ${pairs.ours.map(Math.round).join(', ')} ms`)
  return { what, against: 'without their mint requests', goal: GOAL, ...pairs }
}

/** Mints each account again and again, until the result is disposed of or `limitMs` has passed. */
function keepMinting(accounts: readonly Account[], limitMs: number): AsyncDisposable {
  let end = performance.now() + limitMs
  const minting = accounts.map(async ({ requestMint }) => {
    while (performance.now() < end) await requestMint()
  })
  return {
    async [Symbol.asyncDispose]() {
      end = 0
      await Promise.all(minting)
    },
  }
}
