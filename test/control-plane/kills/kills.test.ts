/**
 * Kills the operator's process or the database server while a batch of revocations is being written. A proxy counts the
 * operator's writes, and the seed chooses the one at which the kill happens.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../../support/control-plane/account-set-place.ts'
import { SERVERS } from '../../support/databases/large-servers.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { type StatementProxy, startStatementProxy } from '../../support/databases/statement-proxy.ts'
import { eventually } from '../../support/eventually.ts'
import { pick, type Random, seeded } from '../../support/fuzz/http.ts'
import { startProgram } from '../../support/processes/program.ts'
import { IS_SOAK, sized } from '../../support/soak.ts'
import { builtFile } from '../../support/tools/own-build.ts'
import { createMember, type Member } from './member.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const KILLS = sized({ usual: 6, soak: 60 })
const MEMBERS = 12

/** What the members with a password do in one round, in a random assignment. The others mint. */
const PLANS = ['revoke', 'revoke and mint', 'stay', 'revoke, then mint', 'revoke', 'mint'] as const
type Plan = (typeof PLANS)[number]

/** Every engine locks the user, removes its password and writes its marker twice. A mint writes the password and the marker. */
const WRITES = { revoke: 4, mint: 2 }
/** One ALTER USER can lock several accounts, and each of them counts. */
const WRITE =
  /ALTER ROLE|COMMENT ON ROLE|ALTER USER|, (?=\S+@[^;]* ACCOUNT LOCK)|(?<!EXPLAIN )INSERT INTO mintonce/g

interface Kill {
  readonly victim: 'operator' | 'server'
  /** Counted from 1. */
  readonly write: number
  /** Whether the server still receives that write, and whatever the operator has sent with it. */
  readonly isDelivered: boolean
}

let place: AccountSetPlace
beforeAll(async () => {
  place = await startAccountSetPlace()
})
afterAll(() => place?.stop())

async function startSite(server: DatabaseServer) {
  const { engine } = server.endpoint
  const proxy = await startStatementProxy(server.endpoint)
  onTestFinished(proxy.stop)
  await place.createNamespace(engine, { ...server.endpoint, port: proxy.port })
  const path = `${setsIn(engine)}/orders`
  const privileges = engine === 'postgresql' ? { role: 'app' } : { privileges: ['SELECT'] }
  await place.createSet(engine, 'orders', [], { engine, tls: { mode: 'disable' } })
  await place.admin.change(path, ({ spec }) =>
    Object.assign(spec, { teams: [{ name: 'analysts', maxTTL: '8h', ...privileges }] }),
  )

  const flags = [`--kubeconfig=${place.kubeconfig}`, `--namespace=${engine}`]
  const command = [process.execPath, await builtFile('cli.js'), 'operator', ...flags] as const
  const startOperator = () => startProgram(command, { ready: /"event":"started"/ })
  /** The test servers of MySQL and MariaDB would otherwise lose the last second of commits in a crash. */
  async function makeDurable(): Promise<void> {
    if (engine !== 'postgresql') await server.asAdmin('SET GLOBAL innodb_flush_log_at_trx_commit = 2')
  }
  await makeDurable()
  const members = Array.from({ length: MEMBERS }, (_, index) =>
    createMember(place, server, engine, `person-${index}`),
  )
  const site = { server, proxy, members, startOperator, makeDurable, operator: await startOperator() }
  onTestFinished(async () => void (await site.operator.stop()))
  await eventually('the team is ready', async () => {
    const { status } = await place.admin.get(path)
    return status.teams?.[0]?.state === 'Applied'
  })
  return site
}
type Site = Awaited<ReturnType<typeof startSite>>

async function forAll(members: readonly Member[], act: (member: Member) => Promise<void>): Promise<void> {
  await Promise.all(members.map(act))
}

async function confirmAll(members: readonly Member[]): Promise<void> {
  await eventually('every change is confirmed', async () => {
    for (const member of members) await member.askForConfirmation()
    return members.every(({ isConfirmed }) => isConfirmed())
  })
  await forAll(members, ({ check }) => check())
  await forAll(members, ({ openSession }) => openSession())
}

function drawPlans(random: Random, members: readonly Member[]): ReadonlyMap<Member, Plan> {
  const ranked = members.filter(({ isLive }) => isLive()).map((member) => ({ member, rank: random() }))
  const order = ranked.toSorted((a, b) => a.rank - b.rank).map(({ member }) => member)
  return new Map(members.map((member) => [member, PLANS[order.indexOf(member) % PLANS.length] ?? 'mint']))
}

/** Each kill falls in its own part of the batch, so that a few of them cover it from the first write to the last. */
function drawKill(random: Random, round: number, plans: readonly Plan[]): Kill {
  const revocations = plans.filter((plan) => plan.startsWith('revoke')).length
  const mints = plans.filter((plan) => plan === 'mint' || plan === 'revoke and mint').length
  const writes = revocations * WRITES.revoke + mints * WRITES.mint
  return {
    victim: (round + SEED) % 2 === 0 ? 'operator' : 'server',
    write: 1 + Math.floor(((round + random()) / KILLS) * writes),
    isDelivered: pick(random, [true, false]),
  }
}

/**
 * Calls `kill` at the chosen write, and resolves to its result. The operator gets no answer from then on, until the hooks
 * are removed with `release`.
 */
function interrupt(
  { hooks, disconnect }: StatementProxy,
  { write, isDelivered }: Kill,
  kill: () => Promise<unknown>,
) {
  const released = Promise.withResolvers<void>()
  let killing: Promise<unknown> | undefined
  let count = 0
  hooks.beforeStatement = (sql) => {
    count += sql.match(WRITE)?.length ?? 0
    if (killing || count < write) return
    hooks.beforeAnswers = () => released.promise
    if (!isDelivered) disconnect()
    killing = kill()
  }
  return {
    async whenKilled(): Promise<void> {
      await eventually(`the operator sends write ${write}`, async () => killing !== undefined)
      await killing
    },
    release(): void {
      hooks.beforeStatement = undefined
      hooks.beforeAnswers = undefined
      released.resolve()
    },
  }
}

async function playRound(site: Site, plans: ReadonlyMap<Member, Plan>, kill: Kill): Promise<void> {
  const { members, server, operator } = site
  const planning = (...wanted: Plan[]) =>
    members.filter((member) => wanted.includes(plans.get(member) ?? 'stay'))

  // The operator finds all changes at once, as it does after `kubectl revoke --everyone`.
  process.kill(operator.pid, 'SIGSTOP')
  await forAll(planning('revoke', 'revoke and mint', 'revoke, then mint'), ({ revoke }) => revoke())
  await forAll(planning('mint', 'revoke and mint'), ({ mint }) => mint())
  const interruption = interrupt(site.proxy, kill, kill.victim === 'server' ? server.crash : operator.stop)
  process.kill(operator.pid, 'SIGCONT')
  await interruption.whenKilled()
  if (kill.victim === 'server') {
    await site.makeDurable()
    for (const member of members) member.closeSessions()
  }

  await forAll(members, ({ askForConfirmation }) => askForConfirmation())
  expect(
    members.some(({ isConfirmed }) => !isConfirmed()),
    'the kill has interrupted a change',
  ).toBe(true)
  await forAll(members, ({ check }) => check())
  await forAll(members, ({ useRevokedPassword }) => useRevokedPassword())
  await forAll(
    members.filter(({ isConfirmed }) => isConfirmed()),
    ({ openSession }) => openSession(),
  )

  interruption.release()
  if (kill.victim === 'operator') site.operator = await site.startOperator()
  await forAll(planning('revoke, then mint'), ({ mint }) => mint())
  await confirmAll(members)
}

describe.each(SERVERS.filter(({ engine }) => IS_SOAK || engine !== 'mysql'))('$engine', ({ start }) => {
  test('no revoked password or session survives a kill, and no live one is lost', {
    timeout: 900_000,
  }, async () => {
    const server = await start()
    onTestFinished(server.stop)
    const site = await startSite(server)
    await forAll(site.members, ({ mint }) => mint())
    await confirmAll(site.members)

    const random = seeded(SEED)
    for (let round = 0; round < KILLS; round++) {
      const plans = drawPlans(random, site.members)
      const kill = drawKill(random, round, [...plans.values()])
      await playRound(site, plans, kill).catch((cause: unknown) => {
        const log = site.operator.output().split('\n').slice(-10).join('\n')
        throw new Error(`MINTONCE_FUZZ_SEED=${SEED} fails at ${JSON.stringify(kill)}\n${log}`, { cause })
      })
    }
  })
})
