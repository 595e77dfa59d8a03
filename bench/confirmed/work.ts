/** The work that mintonce and Vault both do. Each function returns milliseconds, and throws unless the database shows the outcome. */
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf } from '../../src/core/error-code.ts'
import type { DatabaseServer, Login } from '../../test/support/databases/server.ts'
import { forEach, timed } from '../measure.ts'

/** mintonce or Vault. Every call starts from a ServiceAccount token, and resolves when the database has applied it. */
export interface System {
  readonly server: DatabaseServer
  readonly mint: () => Promise<Login & { readonly revoke: () => Promise<unknown> }>
  readonly mintWithCommand: () => Promise<Login>
  /** Mints `count` passwords for `CALLERS` concurrent callers. */
  readonly mintMany: (
    count: number,
  ) => Promise<{ readonly logins: readonly Login[]; readonly revokeAll: () => Promise<unknown> }>
}

export const CALLERS = 16
/** Lets background work end, such as an Event or the status of an AccountSet. */
export const PAUSE_MS = 150

const ADMIN_SHUTDOWN = '57P01'
/** The user has no such password, or may not log in. */
const REJECTIONS = ['28P01', '28000']

/** Logs in and runs a query. There is no second attempt, because a confirmed password must work at once. */
export async function query(server: DatabaseServer, { username, password }: Login): Promise<void> {
  const session = await server.connect(username, password)
  await session.query('SELECT 1').finally(session.close)
}

async function expectRejection(server: DatabaseServer, login: Login): Promise<void> {
  try {
    await query(server, login)
  } catch (error) {
    if (REJECTIONS.includes(codeOf(error) ?? '')) return
    throw error
  }
  throw new Error(`the revoked password of ${login.username} still works`)
}

export const timeFirstQuery = ({ server, mint }: System): Promise<number> =>
  timed(async () => query(server, await mint()))

/** Ends when `mint` resolves. The password is tried afterward. */
export async function timeMint(server: DatabaseServer, mint: () => Promise<Login>): Promise<number> {
  const start = performance.now()
  const login = await mint()
  const ms = performance.now() - start
  await query(server, login)
  return ms
}

/** Ends when a client that is waiting for a query learns that its session was terminated. */
export async function timeEndOfSession({ server, mint }: System): Promise<number> {
  const login = await mint()
  const session = await server.connect(login.username, login.password)
  const ended = session
    .query('SELECT pg_sleep(60)')
    .then(() => 'no error', codeOf)
    .then((code) => ({ code, at: performance.now() }))
  await sleep(PAUSE_MS)
  const start = performance.now()
  const [{ code, at }] = await Promise.all([ended, login.revoke()]).finally(session.close)
  if (code !== ADMIN_SHUTDOWN) throw new Error(`the session of ${login.username} was not terminated: ${code}`)
  await expectRejection(server, login)
  return at - start
}

/** Times minting many passwords, and then revoking them. All of them are tried after each step. */
export async function timeBatch({ server, mintMany }: System, count: number) {
  const start = performance.now()
  const { logins, revokeAll } = await mintMany(count)
  const mint = performance.now() - start
  await forEach(logins, (login) => query(server, login))
  await sleep(PAUSE_MS)
  const revoke = await timed(revokeAll)
  await forEach(logins, (login) => expectRejection(server, login))
  return { mint, revoke }
}
