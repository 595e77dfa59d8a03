/** The operator, as its manifest starts it, with 100 accounts and then with 1,000 on real PostgreSQL servers. */
import { setTimeout as sleep } from 'node:timers/promises'
import { readyCondition } from '../../controllers/operator/reconcile/status.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import type { DatabaseServer } from '../../test/support/databases/server.ts'
import type { Figure } from '../figures.ts'
import { type Bench, numbered, type Row, timed, until } from '../measure.ts'
import { startLimitedController } from './logins-controller.ts'

const ACCOUNTS_PER_SET = 10
/** Longer than the operator's default for --resync. */
const IDLE_MS = 35_000

export const operator: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  // Each AccountSet keeps a connection, and PostgreSQL accepts fewer than 100 by default.
  const servers: DatabaseServer[] = []
  while (servers.length < (bench.isQuick ? 1 : 2)) {
    const server = await startPostgresql('debian')
    bench.atEnd(server.stop)
    servers.push(server)
  }
  const program = await startLimitedController(bench, place.kubeconfig, 'operator')

  async function measureAll(): Promise<readonly Figure[]> {
    const [few, many] = bench.isQuick ? [1, 2] : [10, 100]
    const small = await measureFleet(bench, place, servers, few)
    await small.remove()
    // The operator processes a deletion one resync later. That work and its writes must not count toward the large fleet.
    bench.doing('waiting until the operator has processed the deletions')
    const countDeletions = () => program.output().match(/"account_set_deleted"/g)?.length
    await until('the operator has processed the deletions', () => countDeletions() === few)
    const large = await measureFleet(bench, place, servers, many)
    await expectNoWrites(bench, place)
    const size = `${many * ACCOUNTS_PER_SET} accounts in ${many} AccountSets`
    const against = `${few * ACCOUNTS_PER_SET} accounts`
    return [
      { what: `creating ${size}`, against, goal: 10, ours: [large.creation], baseline: [small.creation] },
      {
        what: `from a mint to the first login, among ${size}`,
        against,
        ours: large.logins,
        baseline: small.logins,
      },
      await program.measureMemory(),
    ]
  }
  return Promise.race([measureAll(), program.death])
}

/** Each server has one namespace. */
async function measureFleet(
  bench: Bench,
  place: AccountSetPlace,
  servers: readonly DatabaseServer[],
  count: number,
) {
  bench.doing(`creating ${count} AccountSets`)
  const namespaceOf = (index: number) => `fleet-${count}-${index % servers.length}`
  for (const [index, { endpoint }] of servers.entries())
    await place.createNamespace(namespaceOf(index), endpoint)
  const names = numbered(`s${count}-`, count)

  async function countReady(): Promise<number> {
    const lists = await Promise.all(servers.map((_, index) => place.admin.get(setsIn(namespaceOf(index)))))
    const sets: AccountSet[] = lists.flatMap(({ items }) => items)
    return sets.filter(({ status }) => readyCondition(status)?.status === 'True').length
  }
  const creation = await timed(async () => {
    for (const [index, name] of names.entries()) {
      const accounts = numbered('u', ACCOUNTS_PER_SET).map((user) => ({
        name: user,
        username: `${name}-${user}`,
        role: 'app',
      }))
      await place.createSet(namespaceOf(index), name, accounts)
    }
    while ((await countReady()) < count) await sleep(10 * count)
  })

  bench.doing('minting')
  const logins: number[] = []
  for (const user of numbered('u', bench.isQuick ? 1 : ACCOUNTS_PER_SET)) {
    await sleep(300)
    const address = { namespace: namespaceOf(0), name: `${names[0]}.${user}` }
    logins.push(await timeFirstLogin(place, servers[0] as DatabaseServer, address, `${names[0]}-${user}`))
  }

  async function remove(): Promise<void> {
    for (const [index, name] of names.entries())
      await place.admin.remove(`${setsIn(namespaceOf(index))}/${name}`)
  }
  return { creation, logins, remove }
}

/** A refused login costs the server as much as a good one, so this asks the catalog until the user is unlocked. */
function timeFirstLogin(
  { mintonce }: AccountSetPlace,
  server: DatabaseServer,
  address: { readonly namespace: string; readonly name: string },
  username: string,
): Promise<number> {
  return timed(async () => {
    const minted = await mintonce.mint(address)
    if (!minted.ok) throw new Error(minted.failure.message)
    const unlocked = `SELECT FROM pg_roles WHERE rolname = '${username}' AND rolcanlogin`
    while ((await server.asAdmin(unlocked)).length === 0) await sleep(2)
    const session = await server.connect(username, minted.value.status.password)
    session.close()
  })
}

async function expectNoWrites({ isQuick, doing }: Bench, place: AccountSetPlace): Promise<void> {
  doing('idling')
  // The status of the last mint may still be on its way.
  await sleep(2000)
  const before = await place.countWrites()
  await sleep(isQuick ? 0 : IDLE_MS)
  const writes = (await place.countWrites()) - before
  if (writes > 0) throw new Error(`the operator made ${writes} writes while nothing changed`)
}
