/**
 * Tracks the local commands that use the same account. In an AccountSet, revoking a password terminates all sessions of
 * the user, so they leave the revocation to whichever exits last.
 *
 * Each command keeps two files. It listens on a socket while it runs. The second file, its note, stays until the last
 * command exits. Both are named after digests of the account's key and of the password's id.
 *
 * A note contains the account's UID. It is empty if the command may not read the Credential. Such a command counts for
 * every cluster with that key: a late revocation does less harm than a terminated job.
 */
import { randomUUID } from 'node:crypto'
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { dirname, join } from 'node:path'
import { codeOf } from '../../../src/core/error-code.ts'
import { digest, isListening, listen, preparePrefix, type SharedAccount } from './sockets.ts'

export interface Terminal {
  readonly account: SharedAccount
  /**
   * The id of the password that this command minted. Undefined for a borrowed password, which the command that minted
   * it has already recorded.
   */
  readonly passwordId: string | undefined
  /** Whether the password was minted with `--keep`, in which case no other command may revoke it. */
  readonly keep: boolean
  /** Handles a connection from another command. */
  readonly serve?: ((socket: Socket) => void) | undefined
}

export interface Leaving {
  readonly othersRun: boolean
  /** Whether this password belongs to a command that has exited and left its revocation to another. */
  readonly isDeferred: (passwordId: string) => boolean
}

export const ALONE: Leaving = { othersRun: false, isDeferred: () => false }

const NOTE = /\.(revoke|keep)$/

/** Announces a running command, and returns the function to call when it exits. Rejects if the folder cannot be used. */
export async function joinTerminals(
  { account, passwordId, keep, serve = (socket) => socket.destroy() }: Terminal,
  folder: string,
): Promise<() => Promise<Leaving>> {
  const prefix = preparePrefix(account.key, folder)
  const noteOf = (id: string, kind: 'revoke' | 'keep') => `${prefix}${digest(id)}.${kind}`
  const ownNote = noteOf(passwordId ?? randomUUID(), keep ? 'keep' : 'revoke')

  // The socket is created first, so that a note without a listener always means that its command has exited.
  const close = await listen(socketOf(ownNote), serve)
  try {
    // No other command may see the note before it has its content.
    writeFileSync(`${ownNote}.new`, account.uid ?? '')
    renameSync(`${ownNote}.new`, ownNote)
  } catch (error) {
    close()
    throw error
  }

  async function leave(): Promise<Leaving> {
    // Close before checking. If two commands exit at the same time, at least one then finds that it is the last.
    close()
    if (passwordId === undefined) rmSync(ownNote, { force: true })
    const all = await readNotes(prefix)
    const notes = all.filter((note) => mayBelongTo(account, note))
    if (notes.some(({ isRunning }) => isRunning)) return { ...ALONE, othersRun: true }
    // The last command on another cluster may still need a note that has no UID.
    const keepsUnknown = all.some(({ isRunning }) => isRunning)
    for (const { path } of notes.filter(({ uid }) => uid || !keepsUnknown))
      for (const file of [socketOf(path), path]) rmSync(file, { force: true })
    return { othersRun: false, isDeferred: (id) => notes.some(({ path }) => path === noteOf(id, 'revoke')) }
  }
  // If the folder was removed meanwhile, the command still revokes its own password.
  return () => leave().catch(() => ALONE)
}

/** The sockets of the account's running commands. Rejects if the folder cannot be used. */
export async function findTerminals(account: SharedAccount, folder: string): Promise<readonly string[]> {
  const notes = await readNotes(preparePrefix(account.key, folder))
  return notes
    .filter((note) => note.isRunning && mayBelongTo(account, note))
    .map(({ path }) => socketOf(path))
}

interface Note {
  readonly path: string
  readonly uid: string
  readonly isRunning: boolean
}

const mayBelongTo = ({ uid }: SharedAccount, note: Note): boolean => !uid || !note.uid || note.uid === uid

function readNotes(prefix: string): Promise<readonly Note[]> {
  const folder = dirname(prefix)
  const paths = readdirSync(folder).map((name) => join(folder, name))
  return Promise.all(
    paths
      .filter((path) => path.startsWith(prefix) && NOTE.test(path))
      .map(async (path) => ({ path, uid: readUid(path), isRunning: await isListening(socketOf(path)) })),
  )
}

function readUid(note: string): string {
  try {
    return readFileSync(note, 'utf8')
  } catch (error) {
    // A command that has just exited has removed it.
    if (codeOf(error) === 'ENOENT') return ''
    throw error
  }
}

const socketOf = (note: string): string => note.replace(NOTE, '.sock')
