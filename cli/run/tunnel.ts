/** Provides the kubectl plugin's tunnel to commands that connect to a database. */

import { fieldAt, message } from '../../controllers/core/message.ts'
import type { OpenTunnel } from '../import/connect.ts'
import { ImportError } from '../import/findings.ts'
import { KubectlError } from '../kubectl/exit-codes.ts'
import { openKubectl } from '../kubectl/kubectl.ts'
import { TunnelError } from '../kubectl/tunnel/port-forward.ts'
import { openTunnel } from '../kubectl/tunnel/tunnel.ts'
import { type ClusterOptions, toKubectlFlags } from '../shared/cluster/connect.ts'
import { printError } from './process.ts'

export function tunnelsThrough(cluster: ClusterOptions): OpenTunnel {
  const flags = toKubectlFlags(cluster)
  return async ({ forward, namespace }) => {
    const kubectl = await openKubectl(flags)
    const failure = `the Service ${namespace}/${forward.resource.replace('svc/', '')} cannot be reached through a tunnel`
    if (!kubectl)
      throw new ImportError(
        message`${failure}: install kubectl, or give a ${fieldAt('server.host')} that this machine can reach`,
      )
    const describe = (error: KubectlError) =>
      `${failure}: ${error instanceof TunnelError ? error.reason : error.message}`
    const report = (error: KubectlError) => printError(describe(error))
    return openTunnel(forward, { kubectl, namespace, flags }, report).catch((error: unknown) => {
      if (!(error instanceof KubectlError)) throw error
      const advice = message`Check ${fieldAt('server.host')} and ${fieldAt('server.port')}, that the pod of the server or its relay is running, and that you may create pods/portforward`
      throw new ImportError(message`${describe(error)}. ${advice}`)
    })
  }
}
