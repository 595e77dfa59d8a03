/**
 * Crosses every way to revoke with every blocker, and compares each report and verdict with a real login and an open session.
 * The API server, PostgreSQL, the controllers and the commands are real.
 */
import { afterAll, beforeAll, describe, test } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { ENDED, probeAfterVerdict, readVerdict } from '../../support/control-plane/verdicts.ts'
import type { Anything } from '../../support/kube.ts'
import { BLOCKERS, type Blocker, type Knowledge, NEITHER } from './blockers.ts'
import { type AtEnd, type Cluster, startCluster } from './cluster.ts'
import { testDefaults } from './defaults.ts'
import { startSite } from './site.ts'
import { startTraffic } from './traffic.ts'
import { entriesFor, WAYS, type Way } from './ways.ts'

/** For the ways that are told how long to wait. A wait that has to fail is short. One that has to succeed must do so on a busy machine too. */
const WAIT_SECONDS = { failing: 12, succeeding: 120 }
/** With slow commits, the revocations of all ways take about two minutes. */
const SLOW = { timeout: 300_000, interval: 1000 }
const PASSWORD_WARNING = /still work|may work|not known to be applied/
const SESSION_WARNING = /open sessions stay/
const REPLICAS_REMEDY = /spec\.server\.replicas.*\[\]/

let cluster: Cluster
const stops: (() => unknown)[] = []

beforeAll(async () => {
  cluster = await startCluster((stop) => stops.push(stop))
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

let lastTurn: Promise<unknown> = Promise.resolve()

/** Runs work that needs the CPU one at a time. The blockers overlap only while they wait. */
function inTurn<T>(work: () => Promise<T>): Promise<T> {
  const turn = lastTurn.then(work)
  lastTurn = turn.catch(() => undefined)
  return turn
}

/** Gives each way a password with an open session, and then puts the blocker in place. */
async function prepare(blocker: Blocker, atEnd: AtEnd) {
  const namespace = blocker.name.toLowerCase().replaceAll(' ', '-')
  const site = await startSite(cluster, { ...blocker, namespace, entries: entriesFor(namespace) }, atEnd)
  const cells = await Promise.all(
    WAYS.map(async (way) => {
      const prepared = await way.prepare(site)
      const account = { namespace, name: prepared.credential ?? '' }
      return { way, ...prepared, account, holder: await site.hold(prepared.login) }
    }),
  )
  const holders = cells.map(({ holder }) => holder)
  const traffic = blocker.hasTraffic ? await startTraffic(site, holders, atEnd) : undefined
  return { site, cells, traffic, remove: await blocker.arrange(site, holders) }
}

const isComplete = (knows: Knowledge) =>
  knows === 'applied' || knows === 'keepsSessions' || knows === 'unlisted'

const knowledgeBehind = (result: unknown, way: Way, { knows, isSlow }: Blocker): Knowledge =>
  isSlow && result === way.results.applied ? 'applied' : knows

/** The verdict on a revoked account while the blocker is in place. */
function verdictWith({ knows, isSlow }: Blocker): string {
  if (knows === 'applied' || isSlow) return ENDED
  return isComplete(knows) ? 'Ended, sessions MayRemain' : 'MayWork'
}

/** What the messages of a way must warn of. A way that does not wait can report only what is known beforehand. */
function warningsOf({ waits }: Way, knows: Knowledge, { isSlow }: Blocker) {
  const ofPassword = knows === 'missing' || knows === 'delayed' || (waits && knows === 'nothing')
  return {
    // The shell helper warns after its first wait, and then waits again.
    ...(!(isSlow && waits && knows === 'applied') && { ofPassword }),
    ofSessions: waits && knows === 'keepsSessions',
  }
}

test.concurrent.for(BLOCKERS.filter(({ isSample }) => isSample || !IS_USUAL_RUN))(
  'with $name, every way to revoke reports the truth, and the revocation finishes afterward',
  { timeout: 900_000 },
  async (blocker, { expect, onTestFinished }) => {
    const { cause, survivors } = blocker
    const { site, cells, traffic, remove } = await inTurn(() =>
      prepare(blocker, (stop) => onTestFinished(async () => void (await stop()))),
    )
    const waitSeconds = isComplete(blocker.knows) ? WAIT_SECONDS.succeeding : WAIT_SECONDS.failing
    const readCredential = async (name: string): Promise<Anything> =>
      Object(await cluster.mintonce.get({ namespace: site.namespace, name })).value

    const expectApplied = (way: Way, credential: string, options?: typeof SLOW) =>
      expect
        .poll(async () => (await readCredential(credential)).status.conditions[0], {
          message: way.name,
          ...options,
        })
        .toMatchObject({ status: 'True' })

    async function checkCell({
      way,
      revoke,
      holder,
      credential,
      account,
    }: (typeof cells)[number]): Promise<void> {
      const { result, messages } = await revoke(waitSeconds)
      const knows = knowledgeBehind(result, way, blocker)
      const completes = isComplete(knows)
      const atItsEnd = await probeAfterVerdict(cluster.mintonce, account, async () => {
        // The operator does not wait for a standby that it does not know.
        if (knows === 'unlisted') await site.awaitReplay()
        return holder.findSurvivors()
      })
      const about = `${way.name}:\n${messages}`
      const reported = {
        ofPassword: PASSWORD_WARNING.test(messages),
        ofSessions: SESSION_WARNING.test(messages),
      }
      expect
        .soft({ result, ...reported }, about)
        .toMatchObject({ result: way.results[knows], ...warningsOf(way, knows, blocker) })
      // Only a Credential names the cause.
      if (cause && credential) expect.soft(messages, about).toMatch(cause)
      if (knows === 'unlisted' && typeof result === 'number' && result !== 0)
        expect.soft(messages, about).toMatch(REPLICAS_REMEDY)
      const tolerated = way.toleratesSessions && completes ? survivors : NEITHER
      if (result === 0) expect.soft(atItsEnd, about).toEqual(tolerated)
      expect.soft(messages).not.toContain(holder.login.password)
      if (!way.waits || !completes) return
      expect.soft(atItsEnd, about).toEqual(survivors)
      traffic?.expectNoMore(holder)
    }

    try {
      // Without a wait, the mint service has two seconds to read the AccountSet. Starting all the commands can take longer.
      for (const cell of cells.filter(({ way }) => !way.waits)) await checkCell(cell)
      await Promise.all(cells.filter(({ way }) => way.waits).map(checkCell))
      for (const { way, holder, credential, account } of cells) {
        await expect.poll(holder.findSurvivors, { message: way.name }).toEqual(survivors)
        if (!credential) continue
        if (blocker.isSlow) await expectApplied(way, credential, SLOW)
        await probeAfterVerdict(cluster.mintonce, account, holder.findSurvivors)
        // The account of a Login may have a new password by now.
        if (!way.entry.hasLogin)
          await expect
            .poll(() => readVerdict(cluster.mintonce, account), { message: way.name })
            .toBe(verdictWith(blocker))
        const { conditions, keepsSessions, uncheckedReplicas } = (await readCredential(credential)).status
        const isQuietlyApplied = conditions[0].reason === 'Applied' && !keepsSessions && !uncheckedReplicas
        if (survivors !== NEITHER)
          expect.soft(isQuietlyApplied, `${way.name}: ${conditions[0].message}`).toBe(false)
      }
    } finally {
      await remove()
    }

    for (const { way, holder, credential, account, expectRecovery } of cells) {
      const about = { message: way.name }
      await expect.poll(holder.findSurvivors, about).toEqual(NEITHER)
      await expect(holder.session.query('SELECT 1'), way.name).rejects.toThrow()
      await expectRecovery?.()
      if (!credential) continue
      await expectApplied(way, credential)
      await expect
        .poll(() => readVerdict(cluster.mintonce, account), about)
        .toBeOneOf(way.entry.hasLogin ? [ENDED, 'Works'] : [ENDED])
    }
    if (traffic) expect(await traffic.stop()).toEqual([])
  },
)

describe('the defaults of the commands', () => testDefaults(() => cluster))
