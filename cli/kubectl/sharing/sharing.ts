/**
 * The commands of a team member on one machine share a password: the first mints it, every command lends it, and the last
 * revokes it.
 *
 * A command holds the account's lock while it joins (borrows or mints, and starts to lend) and while it leaves (stops
 * lending, and revokes if it is the last). A new command therefore finds either a lender that cannot leave yet, or a
 * finished revocation. Without the lock, a command continues anyway: at worst, it replaces the password of another.
 */
import type { Credential, Issued } from '../../../src/client/client.ts'
import { codeOf } from '../../../src/core/error-code.ts'
import { visible } from '../../../src/core/text.ts'
import type { Called, Calls } from '../calls.ts'
import type { Issue } from '../command-line.ts'
import type { Connection } from '../connection.ts'
import type { Attempt } from '../exit-codes.ts'
import { borrow, needsNewPassword, type Obtained, requestFor } from './borrow.ts'
import { lend } from './loan.ts'
import { lockAccount, type Unlock } from './lock.ts'
import { accountKeyOf, terminalsFolder } from './sockets.ts'
import { ALONE, findTerminals, joinTerminals, type Leaving } from './terminals.ts'

interface Context {
  readonly command: Issue & Attempt
  readonly connection: Connection
  readonly calls: Calls
  readonly say: (line: string) => void
}

export interface Sharing {
  /** Borrows a password, or else calls `mint`. If that succeeds, other commands wait until `join` is called. */
  readonly obtain: (mint: () => Promise<Called<Issued>>) => Promise<Called<Obtained>>
  /** Tells the account's other commands about this one. */
  readonly join: (obtained: Obtained) => Promise<void>
  /** Stops lending the password and calls `finish`. For a team member, new commands wait until `finish` returns. */
  readonly leave: <T>(finish: (leaving: Leaving) => Promise<T>) => Promise<T>
}

/** The implementation that shares nothing. It is used for a parallel password, which belongs to one command. */
export const NO_SHARING: Sharing = {
  obtain: (mint) => mint(),
  join: async () => undefined,
  leave: (finish) => finish(ALONE),
}

/** The default timeout for reading the account's UID. It is short, because other commands wait for this read. */
const READ_TIMEOUT_MS = 5000

/**
 * Returns the UID of the account's Secret. It is undefined before a member's first password, when the Credential has
 * the UID of the team's Secret instead.
 */
const uidOf = ({ metadata, spec, status }: Credential): string | undefined =>
  spec.team && status.password.origin === 'NotIssued' ? undefined : metadata.uid

export function createSharing(credential: Credential | undefined, context: Context): Sharing {
  const { command, connection, calls, say } = context
  const folder = terminalsFolder()
  const keyOf = (username: string) => accountKeyOf(connection.mintService.server, command, username)
  const member = credential?.spec.team === command.name ? keyOf(credential.spec.user) : undefined
  let uid = credential && uidOf(credential)
  const lock = async () => member && lockAccount({ key: member, uid }, folder).catch(() => undefined)
  let finishJoining: Unlock | undefined
  let leaveTerminals: (() => Promise<Leaving>) | undefined

  async function tryBorrowing(): Promise<Called<Obtained> | undefined> {
    if (!member || needsNewPassword(command)) return undefined
    // `join` reports a folder that cannot be used.
    const lenders = await findTerminals({ key: member, uid }, folder).catch(() => [])
    return lenders.length > 0 ? borrow(lenders, context) : undefined
  }

  async function announce({ status, borrowed }: Obtained): Promise<void> {
    const { id, username, password = '', person, accountSet, expiresAt } = status
    // Only an AccountSet terminates sessions, and only a password that expires may be left to a command that could be killed.
    if (!id || !accountSet || !expiresAt) return
    const keep = borrowed?.keep ?? command.run?.keep ?? false
    const serve = person ? lend(requestFor(id, context), { password, keep }) : undefined
    const passwordId = borrowed ? undefined : id
    uid ??= await readUid()
    const account = { key: keyOf(username), uid }
    leaveTerminals = await joinTerminals({ account, passwordId, keep, serve }, folder)
  }

  async function readUid(): Promise<string | undefined> {
    const read = await calls.get(command.timeoutMs ?? READ_TIMEOUT_MS)
    return read.ok ? uidOf(read.value) : undefined
  }

  return {
    async obtain(mint) {
      finishJoining = await lock()
      const obtained = (await tryBorrowing()) ?? (await mint())
      if (!obtained.ok) await finishJoining?.()
      return obtained
    },
    async join(obtained) {
      await announce(obtained).catch((error: Error) => say(folderWarning(folder, command.name, error)))
      await finishJoining?.()
    },
    async leave(finish) {
      const unlock = await lock()
      return finish((await leaveTerminals?.()) ?? ALONE).finally(unlock)
    },
  }
}

const folderWarning = (folder: string, name: string, error: Error): string =>
  visible(
    `warning: cannot use ${folder} (${codeOf(error) ?? error.message}), so two commands for ${name} can terminate each other's sessions. Set TMPDIR to another directory`,
  )
