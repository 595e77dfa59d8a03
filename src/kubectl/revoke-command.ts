import { shellWord } from '../core/text.ts'
import type { Issue } from './command-line.ts'
import { AGGREGATED_GROUP } from './flags.ts'

type Place = Pick<Issue, 'target'> & { readonly group: string; readonly namespace: string }

/** A command for the user to copy. It has the flags with which they reached the cluster. */
export function revokeCommand(args: readonly string[], { namespace, group, target }: Place): string {
  const groupFlag = group === AGGREGATED_GROUP ? [] : [`--group=${group}`]
  return ['kubectl', 'revoke', ...args, '-n', namespace, ...target.flags, ...groupFlag]
    .map(shellWord)
    .join(' ')
}
