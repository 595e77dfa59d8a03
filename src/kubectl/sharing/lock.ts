/**
 * A lock between local commands, which a killed holder cannot keep. Node has no `flock`.
 *
 * The lock is a folder that contains the socket of its holder. A command prepares such a folder and renames it, which
 * succeeds only if the target is missing or empty. Every socket has a unique name, so removing that of a dead holder can
 * never release the lock of its successor.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, renameSync, rmSync } from 'node:fs'
import { readdir, rm, rmdir } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { codeOf } from '../../core/error-code.ts'
import { type AccountKey, listen, preparePrefix } from './sockets.ts'

export type Unlock = () => Promise<void>

/** For each holder, so that a long queue does not time out. A holder needs only a few requests. */
const HOLDER_TIMEOUT_MS = 10_000

const hasCode = (error: unknown, ...codes: readonly string[]): boolean => codes.includes(codeOf(error) ?? '')

/** Rejects if the folder cannot be used, or if a holder keeps the lock for too long. */
export async function lockAccount(
  account: AccountKey,
  folder: string,
  timeoutMs = HOLDER_TIMEOUT_MS,
): Promise<Unlock> {
  const prefix = preparePrefix(account, folder)
  const lock = `${prefix}lock`
  for (;;) {
    const unlock = await tryLock(lock, mkdtempSync(prefix))
    if (unlock) return unlock
    await waitForHolder(lock, timeoutMs)
  }
}

async function tryLock(lock: string, candidate: string): Promise<Unlock | undefined> {
  const name = randomBytes(6).toString('base64url')
  let close: (() => void) | undefined
  try {
    close = await listen(join(candidate, name))
    renameSync(candidate, lock)
  } catch (error) {
    close?.()
    rmSync(candidate, { recursive: true, force: true })
    if (hasCode(error, 'ENOTEMPTY', 'EEXIST')) return undefined
    throw error
  }
  return async () => {
    close()
    // This fails harmlessly if another command has taken over.
    await rm(join(lock, name))
      .then(() => rmdir(lock))
      .catch(() => undefined)
  }
}

/** Waits until the holder has unlocked or died, and removes its socket. */
async function waitForHolder(lock: string, timeoutMs: number): Promise<void> {
  const [name] = await readdir(lock).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return []
    throw error
  })
  if (name === undefined) return
  const socket = connect(join(lock, name)).resume()
  try {
    await once(socket, 'close', { signal: AbortSignal.timeout(timeoutMs) })
  } catch (error) {
    if (!hasCode(error, 'ECONNREFUSED', 'ECONNRESET', 'ENOENT')) throw error
  } finally {
    socket.destroy()
  }
  await rm(join(lock, name), { force: true })
}
