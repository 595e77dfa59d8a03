/** The two people of docs/operations/leaked-passwords.md who use SQL: the holder of a leaked password, and the database's administrator. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import type { Client, DatabaseServer, Login, Rows } from '../support/databases/server.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'

export const SOON = { timeout: 90_000, interval: 100 }

const CHOSEN = 'chosen-by-the-holder'
/** MySQL asks for the current password, so there the holder sets it again only when the stolen one is back. */
const setOwnPassword = (stolen: string) => ({
  postgresql: `SET ROLE NONE; ALTER ROLE SESSION_USER PASSWORD '${CHOSEN}'`,
  mysql: `SET PASSWORD = '${CHOSEN}' REPLACE '${stolen}'`,
  mariadb: `SET PASSWORD = PASSWORD('${CHOSEN}')`,
})
const REFUSED = /authentication failed|not permitted to log in|Access denied/

/** Throws if the login fails for another reason than a refusal. */
export async function logsIn(server: DatabaseServer, { username, password }: Login): Promise<boolean> {
  try {
    const client = await server.connect(username, password)
    client.close()
    return true
  } catch (error) {
    if (REFUSED.test(String(error))) return false
    throw error
  }
}

export interface Holder {
  readonly session: Client
  /** Their session has ended, and neither of their passwords logs in. */
  readonly expectOut: () => Promise<void>
  readonly isIn: () => Promise<boolean>
}

/** Logs in, keeps the session, and sets their own password again and again until the test ends. */
export async function startHolder(server: DatabaseServer, stolen: Login): Promise<Holder> {
  await expect.poll(() => logsIn(server, stolen), SOON).toBe(true)
  const session = await server.connect(stolen.username, stolen.password)
  const chosen = { ...stolen, password: CHOSEN }
  const choose = setOwnPassword(stolen.password)[server.endpoint.engine]
  let isTrying = true
  async function keepChoosing(): Promise<void> {
    for (; isTrying; await sleep(200)) await session.query(choose).catch(() => undefined)
  }
  const choosing = keepChoosing()
  onTestFinished(async () => {
    isTrying = false
    session.close()
    await choosing
  })
  await expect.poll(() => logsIn(server, chosen), SOON).toBe(true)

  const isIn = () => session.query('SELECT 1').then(Boolean, () => false)
  async function expectOut(): Promise<void> {
    const ways = {
      session: await isIn(),
      stolen: await logsIn(server, stolen),
      chosen: await logsIn(server, chosen),
    }
    expect(ways, stolen.username).toEqual({ session: false, stolen: false, chosen: false })
  }
  return { session, isIn, expectOut }
}

/** Runs a block's statements one at a time, and returns the rows of the last. */
export async function runSql(
  server: DatabaseServer,
  id: BlockId,
  edit = (sql: string) => sql,
): Promise<Rows> {
  const statements = edit(codeOf(id)).replace(/--.*/g, '').split(';')
  let rows: Rows = []
  for (const statement of statements) if (statement.trim()) rows = await server.asAdmin(statement)
  return rows
}

/** The section "Locking a user by hand". */
export async function lockByHand(server: DatabaseServer, username: string): Promise<void> {
  const id = server.endpoint.engine === 'postgresql' ? '#leak-lock-postgresql' : '#leak-lock-mysql'
  for (;;) {
    const sessions = await runSql(server, id, (sql) => sql.replaceAll('jane', username))
    if (sessions.length === 0) return
    // A session may have ended meanwhile.
    for (const { run } of sessions) if (run) await server.asAdmin(String(run)).catch(() => undefined)
  }
}
