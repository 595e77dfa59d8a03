/** Adapts the commands that `mintonce doctor` suggests to its own `--kubeconfig`, `--context`, `--as` and `--server`. */
import { shellWord } from '../../src/core/text.ts'
import { type ServerOptions, toServerFlags } from '../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'

/** Adds the cluster's flags to a remedy that is a command. Once pasted, it must reach the examined cluster, not the current one. */
export function selectCluster(
  { path, context, impersonate }: ClusterOptions,
  remedy: string,
  server?: ServerOptions,
): string {
  if (!/^(kubectl|helm) /.test(remedy)) return remedy
  return remedy.replace(/(?<=^|&& )(kubectl revoke|kubectl|helm)/g, (program) => {
    const words = [program]
    if (path) words.push('--kubeconfig', shellWord(path))
    if (context) words.push(program === 'helm' ? '--kube-context' : '--context', shellWord(context))
    const [asUser, asGroup] =
      program === 'helm' ? ['--kube-as-user', '--kube-as-group'] : ['--as', '--as-group']
    if (impersonate?.as) words.push(asUser, shellWord(impersonate.as))
    for (const group of impersonate?.['as-groups'] ?? []) words.push(asGroup, shellWord(group))
    if (server && program === 'kubectl revoke') words.push(...toServerFlags(server))
    return words.join(' ')
  })
}
