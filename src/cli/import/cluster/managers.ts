/** Finds the tool that deploys a workload. That tool would undo a change to the live object. */
import type { V1ObjectMeta } from '@kubernetes/client-node'
import type { Name } from '../../../k8s/crds/login.ts'

export type Manager =
  /** `flux` is the HelmRelease, if Flux runs Helm. */
  | { readonly tool: 'helm'; readonly release: Name; readonly flux?: Name | undefined }
  | { readonly tool: 'flux' | 'argo-cd'; readonly name: string }

export const FIELD_MANAGERS = { flux: 'kustomize-controller', 'argo-cd': 'argocd-controller' } as const

export function findManager({ annotations, labels, managedFields }: V1ObjectMeta): Manager | undefined {
  const release = toNamed(annotations, 'meta.helm.sh/release-')
  if (release) return { tool: 'helm', release, flux: toNamed(labels, 'helm.toolkit.fluxcd.io/') }

  const kustomization = toNamed(labels, 'kustomize.toolkit.fluxcd.io/')
  if (kustomization) return { tool: 'flux', name: `${kustomization.namespace}/${kustomization.name}` }

  const application =
    annotations?.['argocd.argoproj.io/tracking-id']?.split(':')[0] ?? labels?.['argocd.argoproj.io/instance']
  if (application) return { tool: 'argo-cd', name: application }
  // Before version 3, Argo CD tracks its objects with a label that charts set too.
  const isAppliedByArgoCd = managedFields?.some(({ manager }) => manager === FIELD_MANAGERS['argo-cd'])
  return isAppliedByArgoCd
    ? { tool: 'argo-cd', name: labels?.['app.kubernetes.io/instance'] ?? '' }
    : undefined
}

function toNamed(map: Readonly<Record<string, string>> | undefined, prefix: string): Name | undefined {
  const [name, namespace] = [map?.[`${prefix}name`], map?.[`${prefix}namespace`]]
  return name && namespace ? { namespace, name } : undefined
}

export function describeManager(manager: Manager): string {
  if (manager.tool !== 'helm')
    return `the ${manager.tool === 'flux' ? 'Flux Kustomization' : 'Argo CD Application'} ${manager.name}`.trim()
  const { namespace, name } = manager.flux ?? manager.release
  return `the ${manager.flux ? 'Flux HelmRelease' : 'Helm release'} ${namespace}/${name}`
}
