/** Decides how each change reaches the cluster. A tool that deploys a workload would undo a patch of the live object. */
import { describeManager, type Manager } from '../cluster/managers.ts'
import { writePostRenderer } from '../helm/post-renderer.ts'
import { findRelease, type Release } from '../helm/releases.ts'
import { block, comment, item, textOf, under } from '../output/yaml.ts'
import type { Application } from '../plan.ts'
import { componentFolderOf, listPatches, writeComponent } from './kustomize.ts'
import { type Patch, toPatches } from './patches.ts'

export type Deployment = { readonly patches: readonly Patch[] } & (
  | { readonly by: 'kubectl' }
  | { readonly by: 'helm'; readonly release: Release }
  /** A person commits the change. `release` is set if Flux runs Helm. */
  | { readonly by: 'git'; readonly manager: Manager; readonly release?: Release | undefined }
)

export function planDeployments(
  applications: readonly Application[],
  releases: readonly Release[],
): readonly Deployment[] {
  // A hook has none of the labels that Flux puts on the release's objects.
  const keyOf = ({ workload: { manager } }: Patch) =>
    manager?.tool === 'helm' ? JSON.stringify(manager.release) : manager && describeManager(manager)
  return [...Map.groupBy(toPatches(applications), keyOf).values()].map((patches): Deployment => {
    const managers = patches.flatMap(({ workload }) => workload.manager ?? [])
    const manager = managers.find((each) => each.tool === 'helm' && each.flux) ?? managers[0]
    if (!manager) return { by: 'kubectl', patches }
    const release = findRelease(releases, manager)
    const isPlainHelm = manager.tool === 'helm' && !manager.flux
    return isPlainHelm && release
      ? { by: 'helm', release, patches }
      : { by: 'git', manager, release, patches }
  })
}

export const fluxFileOf = ({ namespace, name }: { namespace: string; name: string }): string =>
  `flux/${namespace}.${name}.yaml`

/** The files by their paths within the folder. */
export function writeDeploymentFiles(deployments: readonly Deployment[]): ReadonlyMap<string, string> {
  const files = new Map<string, string>()
  for (const { file, body } of deployments.flatMap(({ patches }) => patches))
    files.set(file, textOf([comment('A strategic merge patch.'), ...block(body)]))

  const forKustomize: Patch[] = []
  for (const deployment of deployments) {
    const { patches } = deployment
    const flux =
      deployment.by === 'git' && deployment.manager.tool === 'helm' ? deployment.manager.flux : undefined
    if (deployment.by === 'helm')
      for (const [file, text] of writePostRenderer(deployment.release, patches)) files.set(file, text)
    else if (flux) files.set(fluxFileOf(flux), writeHelmReleasePart(patches))
    else forKustomize.push(...patches)
  }
  for (const [namespace, patches] of Map.groupBy(forKustomize, ({ workload }) => workload.namespace))
    files.set(`${componentFolderOf(namespace)}/kustomization.yaml`, writeComponent(patches))
  return files
}

const writeHelmReleasePart = (patches: readonly Patch[]): string =>
  textOf([
    comment('Add this post-renderer to the HelmRelease.'),
    ...under('spec', under('postRenderers', item(under('kustomize', listPatches(patches))))),
  ])
