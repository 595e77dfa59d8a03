import type { Deps } from '../core/deps.ts'
import type { Webhooks } from '../definitions/webhook.ts'
import type { ConversionKube } from '../k8s/conversion-kube.ts'
import type { Kube } from '../k8s/kube.ts'
import type { FileDefinition } from './definitions.ts'
import type { Looked } from './job-poll.ts'
import type { PassServices } from './job-release.ts'
import type { RecordPlace } from './record-store.ts'

export interface JobServices extends RecordPlace, Omit<PassServices, 'definitions'> {
  readonly kube: PassServices['kube'] & Pick<Kube, 'listDefinitions' | 'createEvent' | 'whoAmI'>
  readonly conversionKube: RecordPlace['conversionKube'] &
    Pick<ConversionKube, 'patchHelmRelease' | 'listPods' | 'listRoles'>
  readonly deps: Pick<Deps, 'now' | 'randomBytes' | 'log'>
}

export interface JobOptions {
  /** A kind without a file uses the cluster's definition. */
  readonly files: readonly FileDefinition[]
  readonly hosts: Webhooks['hosts']
  /** Undefined means all namespaces. */
  readonly namespace: string | undefined
  readonly dryRun: boolean
  readonly concurrency: number
  /** How long one release may wait for its chart, and then for its rotation. */
  readonly timeoutMs: number
  /** Lets work in progress finish, and starts nothing new. */
  readonly signal?: AbortSignal
  readonly onProgress?: (done: number, total: number) => void
}

export interface JobbedRelease extends Looked {
  readonly namespace: string
  readonly release: string
  readonly kind: string
}
