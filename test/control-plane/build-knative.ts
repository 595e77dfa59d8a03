import { join } from 'node:path'
import { goSource, goTools } from './go.ts'

export interface Knative {
  /** The sidecar that Knative puts in front of every container. */
  readonly queueProxy: string
  /** Defaults and validates what is applied. */
  readonly webhook: string
  /** Makes Deployments of what was applied. */
  readonly controller: string
  /** A folder for each part of what Knative's release installs beside its programs. */
  readonly config: {
    /** Its settings. */
    readonly configMaps: string
    /** How the API server finds the webhook. */
    readonly webhooks: string
    /** Definitions of resources that Serving uses, and the settings of its network. */
    readonly networking: string
    readonly caching: string
  }
}

/** Knative Serving's own programs and manifests. */
export async function buildKnative(): Promise<Knative> {
  const bin = await goTools('knative')
  const core = await goSource('knative', 'knative.dev/serving', 'config/core')
  return {
    queueProxy: join(bin, 'queue'),
    webhook: join(bin, 'webhook'),
    controller: join(bin, 'controller'),
    config: {
      configMaps: join(core, 'configmaps'),
      webhooks: join(core, 'webhooks'),
      networking: await goSource('knative', 'knative.dev/networking', 'config'),
      caching: await goSource('knative', 'knative.dev/caching', 'config'),
    },
  }
}
