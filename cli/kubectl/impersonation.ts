/** Reads `--as` and its related flags, for the requests that kubectl does not send. */
import type { Impersonation } from '../shared/k8s/node-impersonation.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { flagValues } from './flags.ts'

export const readImpersonation = (flags: readonly string[]): Impersonation => ({
  as: flagValues(flags, 'as').at(-1),
  'as-uid': flagValues(flags, 'as-uid').at(-1),
  'as-groups': flagValues(flags, 'as-group'),
  'as-user-extra': parseExtras(flagValues(flags, 'as-user-extra')),
})

export const withoutImpersonation = (flags: readonly string[]): readonly string[] =>
  flags.filter((flag) => !/^--as[=-]/.test(flag))

function parseExtras(pairs: readonly string[]): Record<string, string[]> {
  const extras = new Map<string, string[]>()
  for (const pair of pairs) {
    const [, key, value = ''] = /^([^=]+)=(.*)$/s.exec(pair) ?? []
    if (!key) throw new KubectlError(EXIT.usage, 'error: --as-user-extra must be KEY=VALUE')
    extras.set(key, [...(extras.get(key) ?? []), value])
  }
  return Object.fromEntries(extras)
}
