/** Finds a tool that would write the old password back into the admin Secret, and so lock the operator out. */
import { at, parseJson, textAt } from '../core/json.ts'
import type { Secret } from '../k8s/objects.ts'
import { LOGIN_LABEL } from '../logins/secret/secret.ts'
import { RotationError } from './error.ts'

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

/** The prefixes of the labels and annotations that each tool leaves on a Secret that it writes. */
const MARKS = {
  'meta.helm.sh/release-name': 'Helm',
  'kustomize.toolkit.fluxcd.io/name': 'Flux',
  'argocd.argoproj.io/tracking-id': 'Argo CD',
  'argocd.argoproj.io/instance': 'Argo CD',
  'reconcile.external-secrets.io/': 'External Secrets',
  'reflector.v1.k8s.emberstack.com/reflects': 'Reflector',
  'replicator.v1.mittwald.de/replicated-': 'kubernetes-replicator',
}

/** Field managers that reapply their own copy with an ordinary update. */
const UPDATERS = /^(helm|argocd-controller|HashiCorp|terraform-provider-kubernetes.*)$/

export function requireNoOtherWriter(secret: Secret, key: string): void {
  const name = `Secret "${secret.metadata.name}"`
  if (secret.immutable) throw new RotationError(`${name} is immutable. Create it again without that field`)
  const writer = findWriter(secret, key)
  if (writer === undefined) return
  throw new RotationError(
    `${name} is managed by ${writer}, which would restore the old password and lock the operator out. Move the admin credentials to a Secret that nothing else writes: see "Prerequisites" in docs/admin-password.md`,
  )
}

function findWriter({ metadata }: Secret, key: string): string | undefined {
  const login = textAt(metadata.labels, LOGIN_LABEL)
  if (login !== undefined) return `the Login "${login}"`

  const controller = metadata.ownerReferences?.find((owner) => owner.controller)
  if (controller) return `the ${controller.kind} "${controller.name}"`

  const names = Object.keys({ ...metadata.labels, ...metadata.annotations })
  const [, tool] = Object.entries(MARKS).find(([mark]) => names.some((name) => name.startsWith(mark))) ?? []
  if (tool) return tool

  const maps = ['data', 'stringData']
  const applied = parseJson(textAt(metadata.annotations, LAST_APPLIED) ?? '{}')
  if (maps.some((map) => at(applied, map, key) !== undefined)) return 'kubectl apply'

  const setter = metadata.managedFields?.find(
    ({ manager = '', operation, fieldsV1 }) =>
      // docs/operations.md restores a backup under this name, once.
      manager !== 'restore' &&
      (operation === 'Apply' || UPDATERS.test(manager)) &&
      maps.some((map) => at(fieldsV1, `f:${map}`, `f:${key}`) !== undefined),
  )
  return setter && `the field manager "${setter.manager}"`
}
