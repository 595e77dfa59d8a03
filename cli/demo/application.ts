/** The demo's application. It opens one connection after another, without retries, and counts the results. */
import type { Fetch } from '../../src/core/deps.ts'
import { sleep } from '../../src/core/time-limit.ts'
import { readDelivered } from '../local-server/database/login.ts'
import type { TemporaryServer } from '../local-server/database/postgresql.ts'
import { runQuery } from '../local-server/database/query.ts'
import { messageOf } from './story.ts'

const PAUSE_MS = 20

export interface Connections {
  /** For each successful connection, the username that the server reported. */
  readonly succeeded: readonly string[]
  /** For each failed connection, the error message. */
  readonly failed: readonly string[]
}

/** Connects before, during and after `action`, each time with the current contents of the Login's Secret. */
export async function keepConnecting(
  server: TemporaryServer,
  kube: Fetch,
  action: () => Promise<void>,
): Promise<Connections> {
  const succeeded: string[] = []
  const failed: string[] = []
  async function connect(): Promise<void> {
    try {
      const [row] = await runQuery(
        server,
        await readDelivered(kube),
        'select session_user, count(*) from orders',
      )
      succeeded.push(String(row?.session_user))
    } catch (error) {
      failed.push(messageOf(error))
    }
  }

  let isDone = false
  async function connectUntilDone(): Promise<void> {
    while (!isDone) {
      await connect()
      await sleep(PAUSE_MS)
    }
  }

  await connect()
  const connecting = connectUntilDone()
  try {
    await action()
  } finally {
    isDone = true
    await connecting
  }
  await connect()
  return { succeeded, failed }
}
