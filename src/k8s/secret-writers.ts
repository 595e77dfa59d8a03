/** The tools that write Secrets and revert changes made by others, and how to recognize each of them. */
import { at, type Json, parseJson, textAt } from '../core/json.ts'
import { NAMED, read } from '../core/shape.ts'
import { LAST_APPLIED, type ManagedFields, type Secret } from './objects.ts'

interface SecretWriter {
  readonly name: string
  /** The prefixes of the labels, annotations and owner API versions that it leaves on a Secret. */
  readonly marks?: readonly string[]
  readonly fieldManager?: RegExp
  /** What the tool's next run is called in messages. Only set for a tool that reverts just the keys in its manifest. */
  readonly run?: string
  /** Set if the tool copies the data from another source, and can replace keys that it has never set. */
  readonly copiesData?: true
  /** By kind, the Secrets that one of its objects writes. */
  readonly targets?: Readonly<Record<string, (name: string, spec: unknown) => readonly WrittenSecret[]>>
}

export const TERRAFORM = { name: 'Terraform', fieldManager: /^(HashiCorp$|terraform-provider-kubernetes)/ }

const WRITERS: readonly SecretWriter[] = [
  { name: 'Helm', marks: ['meta.helm.sh/release-name'], fieldManager: /^helm$/, run: 'helm upgrade' },
  { name: 'Flux', fieldManager: /^helm-controller$/, run: 'upgrade of the HelmRelease' },
  {
    name: 'Flux',
    marks: ['kustomize.toolkit.fluxcd.io/name'],
    fieldManager: /^kustomize-controller$/,
    run: "reconciliation of Flux's Kustomization",
  },
  {
    name: 'Argo CD',
    marks: ['argocd.argoproj.io/tracking-id', 'argocd.argoproj.io/instance'],
    fieldManager: /^argocd-controller$/,
    run: 'sync of Argo CD',
  },
  TERRAFORM,
  {
    name: 'External Secrets',
    marks: ['reconcile.external-secrets.io/'],
    copiesData: true,
    targets: { ExternalSecret: externalTargets, ClusterExternalSecret: clusterExternalTargets },
  },
  { name: 'Sealed Secrets', targets: { SealedSecret: sealedTargets } },
  { name: 'sops-secrets-operator', targets: { SopsSecret: sopsTargets } },
  { name: 'Reflector', marks: ['reflector.v1.k8s.emberstack.com/reflects'], copiesData: true },
  { name: 'kubernetes-replicator', marks: ['replicator.v1.mittwald.de/replicated-'], copiesData: true },
  {
    name: 'Vault Secrets Operator',
    marks: ['secrets.hashicorp.com/'],
    // With `destination.create: false`, it leaves no other trace.
    fieldManager: /^vault-secrets-operator$/,
    copiesData: true,
  },
  {
    name: 'the Secrets Store CSI driver',
    // The label `used` has the same prefix, and marks a Secret that the driver only reads.
    marks: ['secrets-store.csi.k8s.io/managed', 'secrets-store.csi.x-k8s.io/'],
    copiesData: true,
  },
]

const TARGETS = new Map(WRITERS.flatMap(({ targets = {} }) => Object.entries(targets)))
export const WRITER_KINDS = [...TARGETS.keys()]

const DATA_FIELDS = ['data', 'stringData']
const TRACES = { ownerReferences: [{ apiVersion: String }], managedFields: [{ manager: String }] }

export const findWriterByManager = (manager = ''): SecretWriter | undefined =>
  WRITERS.find(({ fieldManager }) => fieldManager?.test(manager))

/** The tools that have marked the Secret as theirs, or have copied data into it. */
export function findWriters({ metadata }: Secret): readonly SecretWriter[] {
  const { ownerReferences, managedFields } = read(TRACES, metadata)
  const names = [
    ...Object.keys({ ...metadata.labels, ...metadata.annotations }),
    ...ownerReferences.map(({ apiVersion }) => apiVersion),
  ]
  return WRITERS.filter(
    ({ marks = [], copiesData, fieldManager }) =>
      marks.some((mark) => names.some((name) => name.startsWith(mark))) ||
      (copiesData && managedFields.some(({ manager }) => fieldManager?.test(manager))),
  )
}

/** The field managers that have set a field. Without a path, all of them. */
export const findManagers = ({ metadata }: Secret, ...path: readonly string[]): readonly ManagedFields[] =>
  [metadata.managedFields ?? []]
    .flat()
    .filter((entry) => at(entry, 'fieldsV1', ...path.map((name) => `f:${name}`)))

/** The field managers that may set a key again. docs/operations/backup-and-restore.md restores a backup as `restore`, only once. */
export const findKeyManagers = (secret: Secret, key: string): readonly ManagedFields[] =>
  DATA_FIELDS.flatMap((field) => findManagers(secret, field, key)).filter(
    ({ manager }) => manager !== 'restore',
  )

/** The manifest of the last client-side apply. Server-side apply and Helm appear in the managed fields instead. */
export const readLastApplied = ({ metadata }: Secret): unknown =>
  parseJson(textAt(metadata.annotations, LAST_APPLIED) ?? '{}')

export const setsKey = (manifest: unknown, key: string): boolean =>
  DATA_FIELDS.some((field) => at(manifest, field, key) !== undefined)

const EXTERNAL_SECRET = {
  target: { name: String, creationPolicy: String, template: { data: Object, mergePolicy: String } },
  data: [{ secretKey: String }],
}
const CLUSTER_EXTERNAL_SECRET = { externalSecretName: String, externalSecretSpec: Object }
const PATCHABLE = { metadata: { annotations: { 'sealedsecrets.bitnami.com/patch': String } } }
const SEALED_SECRET = { encryptedData: Object, template: { ...PATCHABLE, data: Object } }

interface WrittenSecret {
  readonly name: string
  /** The keys that it sets, if it leaves the others alone. `secret` is the target's own manifest, if there is one. */
  readonly mergedKeys?: (secret: Json | undefined) => readonly string[] | false
}

/** The Secrets that an object writes. */
export const findTargets = (object: Json): readonly WrittenSecret[] =>
  TARGETS.get(textAt(object, 'kind') ?? '')?.(read(NAMED, object.metadata).name, object.spec) ?? []

export const isPatchable = (secret: unknown): boolean =>
  read(PATCHABLE, secret).metadata.annotations['sealedsecrets.bitnami.com/patch'] === 'true'

function externalTargets(defaultName: string, spec: unknown): readonly WrittenSecret[] {
  const { target, data } = read(EXTERNAL_SECRET, spec)
  if (target.creationPolicy === 'None') return []
  const templated = Object.keys(target.template.data)
  const fetched = templated.length === 0 || target.template.mergePolicy === 'Merge' ? data : []
  const keys = [...templated, ...fetched.map(({ secretKey }) => secretKey)]
  return [
    { name: target.name || defaultName, mergedKeys: () => target.creationPolicy.endsWith('Merge') && keys },
  ]
}

function clusterExternalTargets(name: string, spec: unknown): readonly WrittenSecret[] {
  const { externalSecretName, externalSecretSpec } = read(CLUSTER_EXTERNAL_SECRET, spec)
  return externalTargets(externalSecretName || name, externalSecretSpec)
}

function sealedTargets(name: string, spec: unknown): readonly WrittenSecret[] {
  const { encryptedData, template } = read(SEALED_SECRET, spec)
  const keys = Object.keys({ ...encryptedData, ...template.data })
  return [{ name, mergedKeys: (secret) => [secret, template].some(isPatchable) && keys }]
}

function sopsTargets(_name: string, spec: unknown): readonly WrittenSecret[] {
  return read({ secretTemplates: [NAMED] }, spec).secretTemplates
}
