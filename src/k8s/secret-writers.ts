/** External Secrets, Sealed Secrets and sops-secrets-operator. They manage a Secret and revert changes made by others. */
import type { Json } from '../core/json.ts'
import { NAMED, read } from '../core/shape.ts'

export const WRITER_KINDS = ['ExternalSecret', 'ClusterExternalSecret', 'SealedSecret', 'SopsSecret']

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
export function findTargets({ kind, metadata, spec }: Json): readonly WrittenSecret[] {
  const { name } = read(NAMED, metadata)
  switch (kind) {
    case 'ExternalSecret':
      return externalTargets(name, spec)
    case 'ClusterExternalSecret': {
      const { externalSecretName, externalSecretSpec } = read(CLUSTER_EXTERNAL_SECRET, spec)
      return externalTargets(externalSecretName || name, externalSecretSpec)
    }
    case 'SealedSecret': {
      const { encryptedData, template } = read(SEALED_SECRET, spec)
      const keys = Object.keys({ ...encryptedData, ...template.data })
      return [{ name, mergedKeys: (secret) => [secret, template].some(isPatchable) && keys }]
    }
    case 'SopsSecret':
      return read({ secretTemplates: [NAMED] }, spec).secretTemplates
    default:
      return []
  }
}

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
