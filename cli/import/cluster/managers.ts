/** Finds the tool that deploys a workload. That tool would undo a change to the live object. */
import type { V1ObjectMeta } from '@kubernetes/client-node'
import { fullName, type Name } from '../../../src/k8s/crds/login.ts'
import { LAST_APPLIED } from '../../../src/k8s/objects.ts'

export type Manager =
  /** Helm deploys the workload. `flux` is the HelmRelease, if Flux runs Helm. */
  | { readonly tool: 'helm'; readonly release: Name; readonly flux?: Name | undefined }
  /** A GitOps tool deploys the workload. `release` is the Helm release from which it has taken over the object. */
  | { readonly tool: 'flux' | 'argo-cd'; readonly name: string; readonly release?: Name | undefined }

export const FIELD_MANAGERS = { flux: 'kustomize-controller', 'argo-cd': 'argocd-controller' } as const

/**
 * Returns the tool that deploys the object, according to its metadata. GitOps tracking takes precedence, because Helm's
 * annotations stay on an object that another tool has taken over.
 */
export function findManager(metadata: V1ObjectMeta): Manager | undefined {
  const release = toNamed(metadata.annotations, 'meta.helm.sh/release-')
  const flux = release && toNamed(metadata.labels, 'helm.toolkit.fluxcd.io/')
  const kustomization = toNamed(metadata.labels, 'kustomize.toolkit.fluxcd.io/')
  if (kustomization && !flux) return { tool: 'flux', name: fullName(kustomization), release }

  const application = findArgoApplication(metadata)
  if (application !== undefined) return { tool: 'argo-cd', name: application, release }
  return release && { tool: 'helm', release, flux }
}

const DEPLOYMENT_TOOL = /^(kubectl|helm|oc$|k9s|kapp|argocd|kustomize|terraform|hashicorp|pulumi)/i

/** Whether a person or a deployment tool has created the object, and not a running application. */
export function isFromDeploymentTool(metadata: V1ObjectMeta): boolean {
  const { annotations = {}, managedFields = [] } = metadata
  const isAnnotated = [LAST_APPLIED, 'helm.sh/hook'].some((name) => name in annotations)
  // Labeling an application's Job with kubectl adds an entry too, but not for the spec.
  const isWritten = managedFields.some(
    ({ manager = '', fieldsV1 = {} }) => DEPLOYMENT_TOOL.test(manager) && 'f:spec' in fieldsV1,
  )
  return isAnnotated || isWritten || findManager(metadata) !== undefined
}

function findArgoApplication({ annotations, labels, managedFields }: V1ObjectMeta): string | undefined {
  const tracked =
    annotations?.['argocd.argoproj.io/tracking-id']?.split(':')[0] ?? labels?.['argocd.argoproj.io/instance']
  if (tracked) return tracked
  // Before version 3, Argo CD tracks its objects with a label that charts set too.
  const isApplied = managedFields?.some(({ manager }) => manager === FIELD_MANAGERS['argo-cd'])
  return isApplied ? (labels?.['app.kubernetes.io/instance'] ?? '') : undefined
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
