/** Detects tools that manage a Secret and could revert a new password or a revocation, from the traces in its metadata. */
import { at, own, parseJson, textAt } from '../../core/json.ts'
import { cutBytes } from '../../core/text.ts'
import type { ManagedFields, Secret } from '../../k8s/objects.ts'
import { isPatchable } from '../../k8s/secret-writers.ts'
import { listOwners } from './ownership.ts'
import { HISTORY, ORIGIN } from './record.ts'

/** The field managers that have set a field. Without a path, all of them. */
const managers = ({ metadata }: Secret, ...path: readonly string[]): readonly ManagedFields[] =>
  [metadata.managedFields ?? []]
    .flat()
    .filter((entry) => at(entry, 'fieldsV1', ...path.map((name) => `f:${name}`)))

/**
 * The manager that has changed a key without writing the record. Also undefined if the API server does not report it.
 */
export function outsideWriter(secret: Secret, key: string): string | undefined {
  const record = own(secret.metadata.annotations, HISTORY) === undefined ? ORIGIN : HISTORY
  const recorders = [
    'mintonce',
    ...managers(secret, 'metadata', 'annotations', record).map(({ manager }) => manager),
  ]
  const writers = managers(secret, 'data', key).map(({ manager }) => manager)
  return writers.some((writer) => recorders.includes(writer)) ? undefined : writers[0]
}

/** False if another manager wrote the key last, as after a restore. */
export const mayBeOurWrite = (secret: Secret, key: string): boolean =>
  managers(secret, 'data', key).every(({ manager }) => manager === 'mintonce')

/** Reports which tools will erase or replace the value in `key`, and what to do about each. */
export function overwriteWarnings(secret: Secret, key: string): readonly string[] {
  return [manifestWarning, terraformWarning, controllerWarning].flatMap((check) => check(secret, key) ?? [])
}

/** What the next run is called, by field manager. */
const RUNS = {
  helm: 'helm upgrade',
  'helm-controller': 'upgrade of the HelmRelease',
  'kustomize-controller': "reconciliation of Flux's Kustomization",
  'argocd-controller': 'sync of Argo CD',
}

/** Client-side apply records its manifest in an annotation. Server-side apply and Helm appear in the managed fields. */
function manifestWarning(secret: Secret, key: string): string | undefined {
  const applied = parseJson(
    textAt(secret.metadata.annotations, 'kubectl.kubernetes.io/last-applied-configuration') ?? '{}',
  )
  if (own(applied, 'data') === null)
    return `the Secret's manifest has an empty "data:" line, so the next kubectl apply erases the key ${key}: remove that line`
  const maps = ['data', 'stringData']
  const tool = maps
    .flatMap((map) => managers(secret, map, key))
    // docs/operations.md restores a backup under this name, once.
    .filter(({ manager }) => manager !== 'restore')
    .find(({ operation, manager = '' }) => operation === 'Apply' || own(RUNS, manager))
  if (!tool && maps.every((map) => at(applied, map, key) === undefined)) return undefined
  const run = textAt(RUNS, tool?.manager ?? '') ?? 'kubectl apply'
  return `the Secret's manifest sets the key ${key}, so the next ${run} undoes this: remove the key from the manifest (and the "data:" line, if nothing is left under it), apply it, and mint or revoke again`
}

/** `kubernetes_secret_v1` removes what its configuration lacks. Resources that use server-side apply do not. */
function terraformWarning(secret: Secret, key: string): string | undefined {
  const isManaged = managers(secret).some(
    ({ manager = '', operation }) =>
      operation === 'Update' && /^(HashiCorp$|terraform-provider-kubernetes)/.test(manager),
  )
  return isManaged
    ? `Terraform manages this Secret, and its next run undoes this unless ignore_changes lists the key ${key} and the annotations ${ORIGIN} and ${HISTORY}`
    : undefined
}

function controllerWarning({ metadata }: Secret): string | undefined {
  const owner = listOwners(metadata).find((each) => own(each, 'controller') === true)
  if (!owner || (owner.kind === 'SealedSecret' && isPatchable({ metadata }))) return undefined
  return `${cutBytes(`${owner.kind} ${JSON.stringify(owner.name)}`, 320)} owns this Secret, and its controller may undo this at its next run: declare the account in a plain Secret, whose manifest holds no password`
}
