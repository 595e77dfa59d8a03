/**
 * Local commands find each other through Unix sockets in a private folder. Unlike a process id, a listener cannot outlive
 * a killed process, or belong to another one.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { lstatSync, mkdirSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { codeOf } from '../../../src/core/error-code.ts'

/** Identifies an account and determines the paths of its files. Every version of the plugin must use the same values. */
export type AccountKey = readonly string[]

/** Builds the key of an account. It includes the username, because each person has their own user under a team's name. */
export const accountKeyOf = (
  server: string | undefined,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  username: string,
): AccountKey => [server ?? '', namespace, name, username]

export interface SharedAccount {
  /**
   * The account's key. Several clusters can have the same key, because a gateway such as Teleport serves them under one
   * URL.
   */
  readonly key: AccountKey
  /** The UID of the account's Secret, which tells those clusters apart. Undefined if it is unknown. */
  readonly uid: string | undefined
}

/**
 * The maximum length of a Unix socket path on macOS, which has the lowest limit. A longer path might be truncated
 * without an error.
 */
const MAX_SOCKET_PATH_BYTES = 103

export const terminalsFolder = (): string => join(tmpdir(), `mintonce-${process.geteuid?.()}`)

export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 12)

/**
 * Creates the folder, and returns the prefix of the account's paths. Throws unless the folder is private: anyone with
 * access to it could borrow a password, or delay a revocation.
 */
export function preparePrefix(key: AccountKey, folder: string): string {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const found = lstatSync(folder)
  const isPrivate = found.isDirectory() && found.uid === process.geteuid?.() && (found.mode & 0o077) === 0
  if (!isPrivate) throw new Error('it is not a folder that only you can open')
  return join(folder, `${digest(JSON.stringify(key))}-`)
}

/**
 * Listens on a Unix socket, and returns a function that closes the listener and its connections. Neither keeps the
 * process alive.
 */
export async function listen(path: string, serve?: (socket: Socket) => void): Promise<() => void> {
  if (Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES) throw new Error('its path is too long')
  const sockets = new Set<Socket>()
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket.unref())
    socket.on('error', () => undefined).on('close', () => sockets.delete(socket))
    serve?.(socket)
  })
  await once(server.unref().listen(path), 'listening')
  return () => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
}

/**
 * Whether a process listens on the socket. The kernel accepts the connection, so this also finds a command that Ctrl-Z
 * has stopped.
 */
export async function isListening(path: string): Promise<boolean> {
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
