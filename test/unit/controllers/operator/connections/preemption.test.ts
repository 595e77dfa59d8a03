/** A sweep that is preempted after any of its calls must report the same as one that is not. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Observer } from '../../../../../controllers/databases/database.ts'
import type { DesiredPassword } from '../../../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { NoFreeConnection } from '../../../../../controllers/databases/errors.ts'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { sleep } from '../../../../../src/core/time-limit.ts'
import type { Anything } from '../../../../support/kube.ts'
import { OWNER, poolOf, serverInMemory } from '../server.ts'
import { finish } from './shared-server.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const verifier = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const MINTED = { is: 'live', id: 'p2', verifier } as const
const REVOKED = { is: 'revoked', id: 'r1' } as const
const ENDPOINT: Endpoint = {
  ...{ engine: 'postgresql', host: 'primary', port: 5432, username: 'mintonce' },
  ...{ tls: { mode: 'disable' }, replicas: [] },
}

interface Case {
  /** Absent if the user does not exist. */
  readonly marker?: FoundUser['marker']
  readonly watched: DesiredPassword
  /** What the Secret holds by now. */
  readonly stored?: DesiredPassword
  /** Another operator converges the user while the sweep waits to start again. */
  readonly hasRival?: true
  readonly repairs?: readonly string[]
}

/** The server has room for one connection, and a lookup needs it while the sweep's call number `slowCall` runs. */
async function converge({ marker, watched, stored = watched, hasRival }: Case, slowCall: number) {
  const server = serverInMemory(marker ? ['jane'] : [])
  if (marker) server.users.set('jane', { isLocked: false, marker, actsAs: [], privileges: [] })
  const reread = async () => ({ password: stored, secretVersion: '2' })
  const user = { username: 'jane', password: watched, secretVersion: '1', countsSessions: false, reread }
  let calls = 0

  const interrupt =
    (call: Anything) =>
    async (...args: unknown[]) => {
      if (++calls !== slowCall) return call(...args)
      void openDatabase(ENDPOINT, { pool }).hasDatabase('shop')
      await sleep(1000)
      return call(...args)
    }
  async function hasDatabase(): Promise<boolean> {
    if (hasRival) await openDatabase(ENDPOINT, { pool: poolOf(server.connect) }).converge(OWNER, [user])
    return true
  }
  const pool = poolOf(() => {
    if (server.connections.opened > 0) throw new NoFreeConnection('Unreachable', 'too many clients')
    const wrapped = Object.entries(server.connect()).map(([name, value]) => [
      name,
      typeof value === 'function' ? interrupt(value) : value,
    ])
    return { ...Object.fromEntries(wrapped), hasDatabase, close: () => undefined }
  })

  const repairs = new Set<string>()
  const observer: Observer = {
    ...{ baselines: new Map(), trustsStatus: true, isSpecCurrent: async () => true, onServer: vi.fn() },
    onRepair: ({ change }) => void repairs.add(change),
  }
  const answer = await finish(openDatabase(ENDPOINT, { pool }).converge(OWNER, [user], [], { observer }))
  const [{ state, warnings }] = (answer as Anything).results
  return { calls, outcome: { state, warnings, repairs: [...repairs], user: server.users.get('jane') } }
}

const LIVE = { owner: OWNER, passwordId: 'p1' }

test.each<[string, Case]>([
  ['a revocation', { marker: LIVE, watched: REVOKED }],
  ['a revocation that another operator finishes', { marker: LIVE, watched: REVOKED, hasRival: true }],
  ['a revocation and a new password', { marker: LIVE, watched: { ...MINTED, lastRevokeId: 'r1' } }],
  ['a first password that the watch has not shown yet', { watched: { is: 'notIssued' }, stored: MINTED }],
  [
    'a revoked user that somebody has unlocked',
    { marker: { owner: OWNER, revokeId: 'r1' }, watched: REVOKED, repairs: ['Unlocked'] },
  ],
])('%s', async (_, given) => {
  const undisturbed = await converge(given, 0)
  expect(undisturbed.outcome).toMatchObject({ state: 'Applied', repairs: given.repairs ?? [] })
  let restarts = 0
  for (let slowCall = 1; slowCall <= undisturbed.calls; slowCall++) {
    const { calls, outcome } = await converge(given, slowCall)
    expect(outcome, `preempted after call ${slowCall}`).toEqual(undisturbed.outcome)
    if (calls !== undisturbed.calls) restarts += 1
  }
  expect(restarts).toBeGreaterThan(5)
})
