/** Finds a tool that would write the old password back into the admin Secret, and so lock the operator out. */

import { LOGIN_LABEL } from '../../controllers/logins/secret/secret.ts'
import { at, parseJson, textAt } from '../../core/json.ts'
import type { ManagedFields, Secret } from '../../k8s/objects.ts'
import { FIELD_MANAGER } from './cluster.ts'
import { RotationError } from './error.ts'

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'
const DATA_FIELDS = ['data', 'stringData']

/** The prefixes of the labels, annotations and owner API versions that each tool leaves on a Secret that it writes. */
const MARKS = {
  'meta.helm.sh/release-name': 'Helm',
  'kustomize.toolkit.fluxcd.io/name': 'Flux',
  'argocd.argoproj.io/tracking-id': 'Argo CD',
  'argocd.argoproj.io/instance': 'Argo CD',
  'reconcile.external-secrets.io/': 'External Secrets',
  'reflector.v1.k8s.emberstack.com/reflects': 'Reflector',
  'replicator.v1.mittwald.de/replicated-': 'kubernetes-replicator',
  'secrets.hashicorp.com/': 'Vault Secrets Operator',
  // The label `used` has the same prefix, and marks a Secret that the driver only reads.
  'secrets-store.csi.k8s.io/managed': 'the Secrets Store CSI driver',
  'secrets-store.csi.x-k8s.io/': 'the Secrets Store CSI driver',
}

/** Field managers that reapply their own copy with an ordinary update. */
const UPDATERS = /^(helm|argocd-controller|HashiCorp|terraform-provider-kubernetes.*)$/

/** The field managers of kubectl's imperative commands, which keep no copy. */
const MANUAL_EDITS = /^kubectl-(create|edit|patch|replace)$/

export function requireNoOtherWriter(secret: Secret, key: string): void {
  const name = `Secret "${secret.metadata.name}"`
  if (secret.immutable) throw new RotationError(`${name} is immutable. Create it again without that field`)
  const writer = findWriter(secret, key)
  if (writer === undefined) return
  throw new RotationError(
    `${name} is managed by ${writer}, which would restore the old password and lock the operator out. Move the admin credentials to a Secret that nothing else writes: see "Prerequisites" in docs/admin-password.md`,
  )
}

/** An unknown owner or field manager may never write again. It causes a warning, so that a scheduled rotation still runs. */
export function warnOfPossibleWriters({ metadata }: Secret, key: string): string | undefined {
  const owners = (metadata.ownerReferences ?? []).map(({ kind, name }) => `the ${kind} "${name}"`)
  const managers = findManagers(metadata, key)
    .filter(({ manager = '' }) => manager !== FIELD_MANAGER && !MANUAL_EDITS.test(manager))
    .map(({ manager }) => `the field manager "${manager}"`)
  const writers = [...owners, ...managers]
  if (writers.length === 0) return undefined
  return `Secret "${metadata.name}" may be managed by ${writers.join(' or ')}. If the Secret is overwritten or deleted, the only copy of the new password is lost. Back it up after this rotation, and see "Prerequisites" in docs/admin-password.md`
}

function findWriter({ metadata }: Secret, key: string): string | undefined {
  const login = textAt(metadata.labels, LOGIN_LABEL)
  if (login !== undefined) return `the Login "${login}"`

  const controller = metadata.ownerReferences?.find((owner) => owner.controller)
  if (controller) return `the ${controller.kind} "${controller.name}"`

  const names = [
    ...Object.keys({ ...metadata.labels, ...metadata.annotations }),
    ...(metadata.ownerReferences ?? []).map(({ apiVersion }) => apiVersion),
  ]
  const [, tool] = Object.entries(MARKS).find(([mark]) => names.some((name) => name.startsWith(mark))) ?? []
  if (tool) return tool

  // With `destination.create: false`, it leaves no other trace. It replaces all keys, including those that it does not own.
  if (metadata.managedFields?.some(({ manager }) => manager === 'vault-secrets-operator'))
    return 'Vault Secrets Operator'

  const applied = parseJson(textAt(metadata.annotations, LAST_APPLIED) ?? '{}')
  if (DATA_FIELDS.some((field) => at(applied, field, key) !== undefined)) return 'kubectl apply'

  const setter = findManagers(metadata, key).find(
    ({ manager = '', operation }) => operation === 'Apply' || UPDATERS.test(manager),
  )
  return setter && `the field manager "${setter.manager}"`
}

const findManagers = ({ managedFields = [] }: Secret['metadata'], key: string): readonly ManagedFields[] =>
  managedFields.filter(
    ({ manager, fieldsV1 }) =>
      // docs/operations.md restores a backup under this name, once.
      manager !== 'restore' &&
      DATA_FIELDS.some((field) => at(fieldsV1, `f:${field}`, `f:${key}`) !== undefined),
  )
