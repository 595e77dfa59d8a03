/** Builds the `kubectl revoke` commands that the plugins and `mintonce doctor` suggest in their messages. */
import { shellWord } from '../../src/core/text.ts'
import type { Issue } from './command-line.ts'
import type { Attempt } from './exit-codes.ts'
import { defaultGroupOf, toServerFlags } from './server/options.ts'

/** The flags and defaults with which a plugin has reached the mint service. */
export type Place = Pick<Issue, 'target'> & Pick<Attempt, 'group' | 'namespace' | 'server'>

/** Builds a `kubectl revoke` command for the user to copy, with the flags that they used to reach the mint service. */
export function revokeCommand(args: readonly string[], { namespace, group, target, server }: Place): string {
  const groupFlag = group === defaultGroupOf(server) ? [] : [`--group=${group}`]
  const words = ['kubectl', 'revoke', ...args, '-n', namespace, ...target.flags, ...groupFlag].map(shellWord)
  return [...words, ...(server ? toServerFlags(server) : [])].join(' ')
}
