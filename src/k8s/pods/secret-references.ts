/** Lists the places where a pod spec refers to a Secret. */
import type { ContainerSpec, PodSpec, Volume } from './spec.ts'

interface SecretKey {
  readonly name: string
  /** The key that the pod reads. Omitted if it takes the whole Secret. */
  readonly key?: string
  readonly optional?: boolean | undefined
}

export type SecretReference = { readonly secret: SecretKey } & (
  | { readonly via: 'env'; readonly container: ContainerSpec; readonly variable: string }
  | { readonly via: 'envFrom'; readonly container: ContainerSpec }
  | { readonly via: 'volume'; readonly volume: Volume }
)

/**
 * Lists the references to Secrets in variables and volumes. This includes variables that a later one overrides, and
 * volumes that no container mounts.
 */
export const listSecretReferences = (pod: PodSpec): readonly SecretReference[] => [
  ...[...pod.containers, ...pod.ephemeralContainers].flatMap((container) => [...inContainer(container)]),
  ...pod.volumes.flatMap((volume) => [...inVolume(volume)]),
]

function* inContainer(container: ContainerSpec): Iterable<SecretReference> {
  for (const { name: variable, source, optional } of container.env) {
    if (source?.kind !== 'Secret') continue
    yield { via: 'env', container, variable, secret: { name: source.name, key: source.key, optional } }
  }
  for (const { object, optional } of container.envFrom) {
    if (object.kind === 'Secret') yield { via: 'envFrom', container, secret: { name: object.name, optional } }
  }
}

function* inVolume(volume: Volume): Iterable<SecretReference> {
  for (const { object, items, optional } of volume.sources) {
    if (object?.kind !== 'Secret') continue
    const secret = { name: object.name, optional }
    if (items.length === 0) yield { via: 'volume', volume, secret }
    for (const { key } of items) yield { via: 'volume', volume, secret: { ...secret, key } }
  }
}
