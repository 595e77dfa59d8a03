/**
 * In an AccountSet, revoking a password terminates all sessions of the user. Local commands that use the same account
 * therefore leave the revocation to whichever exits last.
 *
 * Each command keeps two files in a private folder. It listens on a Unix socket while it runs: unlike a process id, that
 * cannot outlive a killed process, or belong to another one. The second file stays until the last command exits. The
 * names of both are digests of the account and of the password's id, and neither has any content.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { codeOf } from '../../core/error-code.ts'

export interface Terminal {
  /** The values that uniquely identify this account across clusters. */
  readonly account: readonly string[]
  readonly passwordId: string
  /** `--keep`: no other command may revoke this password. */
  readonly keep: boolean
}

export interface Leaving {
  readonly othersRun: boolean
  /** Whether this password belongs to a command that has exited and left its revocation to another. */
  readonly isLeftOver: (passwordId: string) => boolean
}

export const ALONE: Leaving = { othersRun: false, isLeftOver: () => false }

/** macOS has the lowest limit. A longer path might be cut without an error. */
const MAX_SOCKET_PATH_BYTES = 103
const NOTE = /\.(revoke|keep)$/

export const terminalsFolder = (): string => join(tmpdir(), `mintonce-${process.geteuid?.()}`)

/** Announces a running command, and returns the function to call when it exits. Rejects if the folder cannot be used. */
export async function joinTerminals(
  { account, passwordId, keep }: Terminal,
  folder: string,
): Promise<() => Promise<Leaving>> {
  const prefix = join(folder, `${digest(JSON.stringify(account))}-`)
  const noteOf = (id: string, kind: 'revoke' | 'keep') => `${prefix}${digest(id)}.${kind}`
  const ownNote = noteOf(passwordId, keep ? 'keep' : 'revoke')
  if (Buffer.byteLength(socketOf(ownNote)) > MAX_SOCKET_PATH_BYTES) throw new Error('its path is too long')
  makePrivateFolder(folder)

  // The socket is created first, so that a second file without a listener always means that its command has exited.
  const server = createServer((socket) => socket.destroy()).unref()
  await once(server.listen(socketOf(ownNote)), 'listening')
  try {
    writeFileSync(ownNote, '')
  } catch (error) {
    server.close()
    throw error
  }

  async function leave(): Promise<Leaving> {
    // Close before checking. If two commands exit at the same time, at least one then finds that it is the last.
    server.close()
    const paths = readdirSync(folder).map((name) => join(folder, name))
    const notes = paths.filter((path) => path.startsWith(prefix) && NOTE.test(path))
    const running = await Promise.all(notes.map(socketOf).map(isListening))
    if (running.includes(true)) return { ...ALONE, othersRun: true }
    for (const path of [...notes.map(socketOf), ...notes]) rmSync(path, { force: true })
    return { othersRun: false, isLeftOver: (id) => notes.includes(noteOf(id, 'revoke')) }
  }
  // If the folder was removed meanwhile, the command still revokes its own password.
  return () => leave().catch(() => ALONE)
}

const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12)

const socketOf = (note: string): string => note.replace(NOTE, '.sock')

/** Anyone with write access to this directory could delay or trigger a revocation. */
function makePrivateFolder(folder: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const found = lstatSync(folder)
  const isPrivate = found.isDirectory() && found.uid === process.geteuid?.() && (found.mode & 0o077) === 0
  if (!isPrivate) throw new Error('it is not a folder that only you can open')
}

/** The kernel answers, so this also finds a command that Ctrl-Z has stopped. */
async function isListening(path: string): Promise<boolean> {
  const socket = connect(path)
  try {
    await once(socket, 'connect')
    return true
  } catch (error) {
    // EAGAIN: its queue of connections is full.
    return codeOf(error) === 'EAGAIN'
  } finally {
    socket.destroy()
  }
}
