import { eventually } from '../eventually.ts'
import type { Anything } from '../kube.ts'
import type { Finished } from '../processes/command.ts'
import { reportRetry } from '../vitest/retries.ts'

/**
 * Every object in a cluster, except Events. This takes about a hundred requests, and kubectl gives up if one of them
 * fails: a kind may just have come or gone, and kube-apiserver has reset the first list of a new one. So it asks again.
 */
export async function listEverything(
  kubectl: (args: readonly string[]) => Promise<Finished>,
): Promise<readonly Anything[]> {
  async function list(): Promise<Finished> {
    const discovered = await kubectl(['api-resources', '--verbs=list', '-o', 'name'])
    if (discovered.code !== 0) return discovered
    const kinds = discovered.stdout
      .trim()
      .split('\n')
      .filter((kind) => !kind.startsWith('events'))
    return kubectl(['get', kinds.join(), '--all-namespaces', '-o', 'json'])
  }

  let json = ''
  await eventually('every kind can be listed', async () => {
    const { code, stdout, stderr } = await list()
    if (code !== 0) reportRetry(`kubectl could not list every kind: ${stderr}`)
    json = stdout
    return code === 0
  })
  return JSON.parse(json).items
}
