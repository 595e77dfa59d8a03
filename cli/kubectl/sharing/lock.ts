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
import { codeOf } from '../../../src/core/error-code.ts'
import { isListening, listen, preparePrefix, type SharedAccount } from './sockets.ts'

export type Unlock = () => Promise<void>

/**
 * How long to wait for one holder, which needs only a few requests. It restarts for each holder, so that a long queue
 * does not time out.
 */
const HOLDER_TIMEOUT_MS = 10_000

const hasCode = (error: unknown, ...codes: readonly string[]): boolean => codes.includes(codeOf(error) ?? '')

/** Starts the socket name of a holder that also has the lock of its UID. It is not in the alphabet of base64url. */
const HAS_UID_LOCK = '+'

/**
 * Locks an account and returns the function that unlocks it. Rejects if the folder cannot be used, or if a holder keeps
 * the lock for too long.
 *
 * The lock of the UID excludes the commands on the same cluster. The lock of the key excludes those that do not know the
 * UID, as before a member's first password. If its holder has the lock of another UID, it is on another cluster, and
 * nobody waits for it.
 */
export async function lockAccount(
  { key, uid }: SharedAccount,
  folder: string,
  timeoutMs = HOLDER_TIMEOUT_MS,
): Promise<Unlock> {
  if (!uid) return acquire(preparePrefix(key, folder), timeoutMs)
  const unlockUid = await acquire(preparePrefix([...key, uid], folder), timeoutMs)
  try {
    const unlockKey = await acquire(preparePrefix(key, folder), timeoutMs, HAS_UID_LOCK)
    return () => unlockKey().then(unlockUid)
  } catch (error) {
    await unlockUid()
    throw error
  }
}

/** Waits for a lock and takes it. If a running holder has the same non-empty `mark`, it returns without taking the lock. */
async function acquire(prefix: string, timeoutMs: number, mark = ''): Promise<Unlock> {
  const lock = `${prefix}lock`
  const name = mark + randomBytes(6).toString('base64url').slice(mark.length)
  for (;;) {
    const unlock = await tryLock(lock, mkdtempSync(prefix), name)
    if (unlock) return unlock
    const holder = await findHolder(lock)
    if (holder === undefined) continue
    if (mark && holder.startsWith(mark) && (await isListening(join(lock, holder))))
      return async () => undefined
    await waitForHolder(join(lock, holder), timeoutMs)
  }
}

async function tryLock(lock: string, candidate: string, name: string): Promise<Unlock | undefined> {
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

/** The name of the holder's socket. Undefined if the lock has become free. */
async function findHolder(lock: string): Promise<string | undefined> {
  const [name] = await readdir(lock).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return []
    throw error
  })
  return name
}

/** Waits until the holder has unlocked or died, and removes its socket. */
async function waitForHolder(path: string, timeoutMs: number): Promise<void> {
  const socket = connect(path).resume()
  try {
    await once(socket, 'close', { signal: AbortSignal.timeout(timeoutMs) })
  } catch (error) {
    if (!hasCode(error, 'ECONNREFUSED', 'ECONNRESET', 'ENOENT')) throw error
  } finally {
    socket.destroy()
  }
  await rm(path, { force: true })
}
