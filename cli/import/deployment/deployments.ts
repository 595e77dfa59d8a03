/**
 * Determines how each change is deployed and which files it needs. A tool that deploys a workload would revert a patch
 * to the live object.
 */
import type { Json } from '../../../src/core/json.ts'
import type { Name } from '../../../src/k8s/crds/login.ts'
import type { Manager } from '../cluster/managers.ts'
import type { Workload } from '../cluster/workloads.ts'
import { toTargetedPatches, writePostRenderer } from '../helm/post-renderer.ts'
import type { FullRelease } from '../helm/releases.ts'
import { block, comment, item, textOf, under } from '../output/yaml.ts'
import { componentFolderOf, listPatches, writeComponent } from './kustomize.ts'
import type { Patch } from './patches.ts'
import type { SecretSwap } from './secret-swap.ts'

interface Change {
  /** The workloads that it changes. */
  readonly workloads: readonly Workload[]
  /** The patches for the workloads. For Helm, they go into a post-renderer. */
  readonly patches: readonly Patch[]
}

export interface HelmDeployment extends Change {
  readonly by: 'helm'
  readonly release: FullRelease
  /** The HelmRelease, if Flux runs Helm. */
  readonly flux: Name | undefined
  /** The chart's values for the credentials. Undefined if a post-renderer applies the patches instead. */
  readonly values?: Json | undefined
  /** Why there are no such values, as a clause. */
  readonly reason?: string | undefined
  /** The paths of the values that hold a password that `finish` revokes. */
  readonly oldValues: readonly string[]
  /** The Deployments that must restart afterwards, because they get the credentials from another pod. */
  readonly indirectClients: readonly Workload[]
}

/**
 * A change that a person makes in the source of a deployment tool. The manager is Helm only if its record of the
 * release cannot be read.
 */
interface SourceDeployment extends Change {
  readonly by: 'source'
  readonly manager: Manager
  /** For Argo CD, whose source may be a chart: the Secrets that a value can replace, or a clause on why none can. */
  readonly swap?: SecretSwap | string
}

export type Deployment = (Change & { readonly by: 'kubectl' }) | SourceDeployment | HelmDeployment

export const fluxFileOf = ({ namespace, name }: Name): string => `flux/${namespace}.${name}.yaml`

/**
 * Returns the path of the release's values file. The namespace is part of the name only if two releases would share the
 * file.
 */
export function valuesFileOf({ release }: HelmDeployment, all: readonly Deployment[]): string {
  const namesakes = all.filter((each) => each.by === 'helm' && each.release.name === release.name)
  return `values/${namesakes.length > 1 ? `${release.namespace}.` : ''}${release.name}.yaml`
}

/** Returns the contents of the deployments' files, by their paths within the folder. */
export function writeDeploymentFiles(deployments: readonly Deployment[]): ReadonlyMap<string, string> {
  const files = new Map(
    deployments.flatMap((each) => (each.by === 'helm' ? [...writeHelmFiles(each, deployments)] : [])),
  )
  const patches = deployments.flatMap((each) => (each.by === 'helm' ? [] : each.patches))
  for (const { file, body } of patches)
    files.set(file, textOf([comment('A strategic merge patch.'), ...block(body)]))
  for (const [namespace, own] of Map.groupBy(patches, ({ workload }) => workload.namespace))
    files.set(`${componentFolderOf(namespace)}/kustomization.yaml`, writeComponent(own))
  return files
}

function writeHelmFiles(deployment: HelmDeployment, all: readonly Deployment[]): ReadonlyMap<string, string> {
  const { release, flux, values, patches } = deployment
  if (flux) {
    const files = new Map([[fluxFileOf(flux), writeHelmReleasePart(deployment)]])
    if (!values || patches.length === 0) return files
    return files.set(
      `post-renderers/${fluxFileOf(flux)}`,
      writeHelmReleasePart({ ...deployment, values: undefined }),
    )
  }
  const files = new Map(patches.length > 0 ? writePostRenderer(release, patches) : [])
  if (!values) return files
  const lines = [
    comment("These values change only the credentials. Merge them into the release's values."),
    ...block(values),
  ]
  return files.set(valuesFileOf(deployment, all), textOf(lines))
}

function writeHelmReleasePart({ release, values, patches }: HelmDeployment): string {
  if (values)
    return textOf([
      comment('Merge these values into the HelmRelease, or into the valuesFrom source that sets them now.'),
      ...under('spec', under('values', block(values))),
    ])
  const postRenderer = item(under('kustomize', listPatches(toTargetedPatches(release, patches))))
  return textOf([
    comment('Add this post-renderer to the HelmRelease, after any others.'),
    ...under('spec', under('postRenderers', postRenderer)),
  ])
}
