/** Adapts the commands that `mintonce doctor` suggests to its own `--kubeconfig`, `--context` and `--server`. */
import { shellWord } from '../../core/text.ts'
import { type ServerOptions, toServerFlags } from '../../kubectl/server/options.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'

/** Adds the cluster's flags to a remedy that is a command. Once pasted, it must reach the examined cluster, not the current one. */
export function selectCluster(
  { path, context }: ClusterOptions,
  remedy: string,
  server?: ServerOptions,
): string {
  if (!/^(kubectl|helm) /.test(remedy)) return remedy
  return remedy.replace(/(?<=^|&& )(kubectl revoke|kubectl|helm)/g, (program) => {
    const words = [program]
    if (path) words.push('--kubeconfig', shellWord(path))
    if (context) words.push(program === 'helm' ? '--kube-context' : '--context', shellWord(context))
    if (server && program === 'kubectl revoke') words.push(...toServerFlags(server))
    return words.join(' ')
  })
}
