/** The latencies in a seeded cluster. Each sample concerns another AccountSet. */
import { setTimeout as sleep } from 'node:timers/promises'
import { loginsPath } from '../../controllers/k8s/paths.ts'
import type { Answer } from '../../src/client/client.ts'
import { type Login, readyCondition } from '../../src/k8s/crds/login.ts'
import type { Line } from '../figures.ts'
import { type Bench, inPairs, timed } from '../measure.ts'
import { loginsOf, MEMBERS, type SetName, TEAM } from './layout.ts'
import type { Cluster } from './setup.ts'

/** A sample that takes longer ends its measurement. */
const LIMIT_MS = 40_000
const ADMINISTRATOR = 'admin@example.org'

function unwrap<T>(answer: Answer<T>): T {
  if (!answer.ok) throw new Error(answer.failure.message)
  return answer.value
}

/** Polls less often as time passes, which keeps the error near a twentieth. */
async function poll(isSo: () => unknown): Promise<void> {
  const startedAt = performance.now()
  while (!(await isSo())) {
    const elapsed = performance.now() - startedAt
    if (elapsed > LIMIT_MS) throw new Error(`not within ${LIMIT_MS / 1000} s`)
    await sleep(Math.max(elapsed / 20, 2))
  }
}

const turns = new WeakMap<Cluster, number>()

/** Goes through all AccountSets before it takes the next Login and member of each. */
function pick(cluster: Cluster) {
  const { sets } = cluster
  const turn = (turns.get(cluster) ?? 0) + 1
  turns.set(cluster, turn)
  const name = sets[turn % sets.length] as SetName
  const lap = Math.floor(turn / sets.length)
  const logins = loginsOf(name)
  const [login = '', person = ''] = [logins[lap % logins.length], MEMBERS[lap % MEMBERS.length]]
  return { ...name, login, person, team: { namespace: name.namespace, name: `${name.set}.${TEAM}` } }
}

function timeRead(cluster: Cluster): Promise<number> {
  const { namespace, set, login } = pick(cluster)
  const client = cluster.clientOf(ADMINISTRATOR)
  return timed(async () => unwrap(await client.get({ namespace, name: `${set}.${login}-a` })))
}

/** A rejected login costs the server as much as a good one, so this asks the catalog until a verifier has been written. */
async function timeFirstLogin(cluster: Cluster): Promise<number> {
  const { person, team } = pick(cluster)
  const server = cluster.serverOf(team.namespace)
  const [before] = await server.asAdmin('SELECT txid_current() AS id')
  const startedAt = performance.now()
  const { username, password = '' } = unwrap(await cluster.clientOf(person).mint(team)).status
  const changed = `SELECT FROM pg_authid WHERE rolname = '${username}' AND xmin::text::bigint > ${before?.id}`
  await poll(async () => (await server.asAdmin(changed)).length > 0)
  const session = await server.connect(username, password)
  const ms = performance.now() - startedAt
  session.close()
  return ms
}

async function timeRevocation(cluster: Cluster): Promise<number> {
  const member = pick(cluster)
  const client = cluster.clientOf(member.person)
  const mint = () => client.mint(member.team, { waitSeconds: 10 }).then(unwrap)
  // Without the wait, the revocation might queue behind the reconciliation that applies this password.
  const { username, password = '' } = (await mint()).status
  const session = await cluster.serverOf(member.namespace).connect(username, password)
  const isTerminated = session.query(`SELECT pg_sleep(${LIMIT_MS / 1000})`).then(
    () => false,
    () => true,
  )
  await sleep(200)
  const ms = await timed(async () => {
    const revoking = client.revoke(member.team).then(unwrap)
    if (!(await Promise.race([isTerminated, revoking.then(() => isTerminated)])))
      throw new Error(`not within ${LIMIT_MS / 1000} s`)
  }).finally(session.close)
  // The member gets a password again, so that both clusters stay alike.
  await mint()
  return ms
}

/** The Login stays revoked, because a new delivery would keep the Login controller busy for minutes. */
async function timeNotice(cluster: Cluster): Promise<number> {
  const { namespace, login } = pick(cluster)
  const read = (): Promise<Login> => cluster.admin.get(`${loginsPath(namespace)}/${login}`)
  const isRevoked = (current: Login) => readyCondition(current)?.reason === 'Revoked'
  const before = await read()
  if (isRevoked(before)) return timeNotice(cluster)
  const name = before.status?.active?.name ?? ''
  return timed(async () => {
    unwrap(await cluster.clientOf(ADMINISTRATOR).revoke({ namespace, name }))
    await poll(async () => isRevoked(await read()))
  })
}

export const LATENCIES = {
  read: { what: 'reading one Credential', goal: 1.3, rounds: 51, pauseMs: 30, time: timeRead },
  mint: { what: 'from a mint to the first login', goal: 1.3, rounds: 31, pauseMs: 150, time: timeFirstLogin },
  revoke: {
    what: 'from a revocation to the end of the session',
    goal: 1.3,
    rounds: 41,
    pauseMs: 100,
    time: timeRevocation,
  },
  notice: {
    what: 'from an outside revocation to the status of its Login',
    goal: 1.5,
    rounds: 21,
    pauseMs: 150,
    time: timeNotice,
  },
}

/** A sample that fails is a result of the row, not an error. */
export async function compareLatency(
  bench: Bench,
  { what, goal, time, ...plan }: (typeof LATENCIES)[keyof typeof LATENCIES],
  ours: Cluster,
  baseline: Cluster,
): Promise<Line> {
  const timeIn = (cluster: Cluster) => () =>
    time(cluster).catch((error: Error) => Promise.reject(new Error(`${cluster.label}: ${error.message}`)))
  return inPairs(bench, { ...plan, warmUp: 3 }, { ours: timeIn(ours), baseline: timeIn(baseline) }).then(
    (pairs) => ({ what, against: baseline.label, goal, ...pairs }),
    (error: Error) => ({ what, result: error.message, goal: { limit: goal, isMet: false } }),
  )
}
