import { shellWord } from '../core/text.ts'
import type { Issue } from './command-line.ts'
import type { Attempt } from './exit-codes.ts'
import { defaultGroupOf, toServerFlags } from './server/options.ts'

type Place = Pick<Issue, 'target'> & Pick<Attempt, 'group' | 'namespace' | 'server'>

/** A command for the user to copy. It has the flags with which they reached the mint service. */
export function revokeCommand(args: readonly string[], { namespace, group, target, server }: Place): string {
  const groupFlag = group === defaultGroupOf(server) ? [] : [`--group=${group}`]
  const words = ['kubectl', 'revoke', ...args, '-n', namespace, ...target.flags, ...groupFlag].map(shellWord)
  return [...words, ...(server ? toServerFlags(server) : [])].join(' ')
}

/** `--wait` for the account of an AccountSet. Many other engines do not report, and the flag would end in an error. */
export const waitFlag = (accountSet: string | undefined): readonly string[] => (accountSet ? ['--wait'] : [])
