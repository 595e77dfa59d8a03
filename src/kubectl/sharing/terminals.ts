/**
 * In an AccountSet, revoking a password terminates all sessions of the user. Local commands that use the same account
 * therefore leave the revocation to whichever exits last.
 *
 * Each command keeps two files. It listens on a socket while it runs. The second file is empty, and stays until the last
 * command exits. Both are named after digests of the account and of the password's id. Released plugins read them too.
 */
import { randomUUID } from 'node:crypto'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { type AccountKey, digest, isListening, listen, preparePrefix } from './sockets.ts'

export interface Terminal {
  readonly account: AccountKey
  /** Undefined for a borrowed password, which the command that minted it has already recorded. */
  readonly passwordId: string | undefined
  /** `--keep`: no other command may revoke this password. */
  readonly keep: boolean
  /** Handles a connection from another command. */
  readonly serve?: ((socket: Socket) => void) | undefined
}

export interface Leaving {
  readonly othersRun: boolean
  /** Whether this password belongs to a command that has exited and left its revocation to another. */
  readonly isLeftOver: (passwordId: string) => boolean
}

export const ALONE: Leaving = { othersRun: false, isLeftOver: () => false }

const NOTE = /\.(revoke|keep)$/

/** Announces a running command, and returns the function to call when it exits. Rejects if the folder cannot be used. */
export async function joinTerminals(
  { account, passwordId, keep, serve = (socket) => socket.destroy() }: Terminal,
  folder: string,
): Promise<() => Promise<Leaving>> {
  const prefix = preparePrefix(account, folder)
  const noteOf = (id: string, kind: 'revoke' | 'keep') => `${prefix}${digest(id)}.${kind}`
  const ownNote = noteOf(passwordId ?? randomUUID(), keep ? 'keep' : 'revoke')

  // The socket is created first, so that a second file without a listener always means that its command has exited.
  const close = await listen(socketOf(ownNote), serve)
  try {
    writeFileSync(ownNote, '')
  } catch (error) {
    close()
    throw error
  }

  async function leave(): Promise<Leaving> {
    // Close before checking. If two commands exit at the same time, at least one then finds that it is the last.
    close()
    if (passwordId === undefined) rmSync(ownNote, { force: true })
    const { notes, running } = await survey(prefix)
    if (running.length > 0) return { ...ALONE, othersRun: true }
    for (const path of [...notes.map(socketOf), ...notes]) rmSync(path, { force: true })
    return { othersRun: false, isLeftOver: (id) => notes.includes(noteOf(id, 'revoke')) }
  }
  // If the folder was removed meanwhile, the command still revokes its own password.
  return () => leave().catch(() => ALONE)
}

/** The sockets of the account's running commands. Rejects if the folder cannot be used. */
export const findTerminals = async (account: AccountKey, folder: string): Promise<readonly string[]> =>
  (await survey(preparePrefix(account, folder))).running

async function survey(prefix: string) {
  const folder = dirname(prefix)
  const paths = readdirSync(folder).map((name) => join(folder, name))
  const notes = paths.filter((path) => path.startsWith(prefix) && NOTE.test(path))
  const sockets = notes.map(socketOf)
  const isRunning = await Promise.all(sockets.map(isListening))
  return { notes, running: sockets.filter((_, index) => isRunning[index]) }
}

const socketOf = (note: string): string => note.replace(NOTE, '.sock')
