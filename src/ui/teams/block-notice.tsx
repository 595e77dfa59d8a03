/** Shows blocks to a user who may list ConfigMaps. Nothing ever claims that a person is not blocked. */
import type { Credential } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { ifCurrent, useLive } from '../live.ts'
import { LIST_PACE } from '../poll.ts'
import type { Block } from './blocks.ts'

/** The known blocks. The hosted web UI cannot reach Kubernetes, and with `--server`, the context may be another cluster. */
export function useBlocks(namespace: string): readonly Block[] {
  const { api, settings } = useWebUi()
  const canRead = settings.caller.from === 'kubeconfig'
  const live = useLive(canRead ? () => api.listBlocks(namespace) : undefined, {
    ...LIST_PACE,
    endsOnDenial: true,
  })
  return ifCurrent(live) ?? []
}

export function BlockNotice({ member: { metadata, spec } }: { readonly member: Credential }) {
  const block = useBlocks(metadata.namespace).find(({ person }) => person === spec.person)
  if (!block) return null
  return (
    <p class="notice waiting">
      {visible(block.person)} is blocked from minting in the teams of this namespace. To lift the block, run{' '}
      <code class="command" translate="no">
        {`kubectl delete configmap ${block.configMap} -n ${metadata.namespace}`}
      </code>
      .
    </p>
  )
}
