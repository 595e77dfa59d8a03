/**
 * Warns a team member who mints without a command while `--hold` or a command is running. That usually happens when a
 * graphical client runs `kubectl mint -o password` to get its password.
 */
import { existsSync } from 'node:fs'
import type { Issued } from '../../../src/client/client.ts'
import { visible } from '../../../src/core/text.ts'
import type { Issue } from '../command-line.ts'
import type { Connection } from '../connection.ts'
import type { Attempt } from '../exit-codes.ts'
import { accountKeyOf, terminalsFolder } from './sockets.ts'
import { findTerminals } from './terminals.ts'

/** Prints the warning if a running command on this machine uses the account. Never rejects. */
export async function warnOfRunningCommands(
  { status }: Issued,
  command: Issue & Attempt,
  { mintService }: Connection,
  say: (line: string) => void,
): Promise<void> {
  const folder = terminalsFolder()
  // Searching would create the folder.
  if (!existsSync(folder)) return
  const key = accountKeyOf(mintService.server, command, status.username)
  const running = await findTerminals({ key, uid: undefined }, folder).catch(() => [])
  if (running.length === 0) return
  say(
    visible(
      `warning: this replaced the password of ${command.name} that --hold or another command is using, and that command will not revoke the new one. To borrow its password instead, end this command with "-- printenv DB_PASSWORD", without -o`,
    ),
  )
}
