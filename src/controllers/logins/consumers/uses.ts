/** Finds the Secret keys that a pod consumes. */
import { read, type Shaped } from '../../../core/shape.ts'
import { POD } from '../../../engines/workloads.ts'

/** Stands for every key, as with `envFrom`. No key can have this name. */
export const ALL_KEYS = '*'

/** The keys that a pod takes from one Secret. */
export interface SecretUsage {
  /** One list for each container that has variables from the Secret. */
  readonly variables: string[][]
  /** The kubelet keeps these files up to date. */
  readonly files: string[]
  /** These are mounted with `subPath`, so they never change. */
  readonly fixedFiles: string[]
}

type Pod = Shaped<typeof POD>
type Container = Pod['containers'][number]
type Volume = Pod['volumes'][number]

/** By the Secret's name. */
export function findUses(podSpec: unknown): ReadonlyMap<string, SecretUsage> {
  const pod = read(POD, podSpec)
  const found = new Map<string, SecretUsage>()
  function usesOf(secret: string): SecretUsage {
    const uses = found.get(secret) ?? { variables: [], files: [], fixedFiles: [] }
    found.set(secret, uses)
    return uses
  }

  const containers = [...pod.initContainers, ...pod.containers, ...pod.ephemeralContainers]
  for (const container of containers) {
    for (const [secret, references] of Map.groupBy(findVariables(container), ({ name }) => name))
      usesOf(secret).variables.push([...new Set(references.map(({ key }) => key))])
  }

  const mountsOf = Map.groupBy(
    containers.flatMap(({ volumeMounts }) => volumeMounts),
    ({ name }) => name,
  )
  for (const volume of pod.volumes) {
    const mounts = mountsOf.get(volume.name) ?? []
    const isFixed = mounts.length > 0 && mounts.every(({ subPath, subPathExpr }) => subPath || subPathExpr)
    for (const { name, keys } of findSources(volume, isFixed ? mounts : [])) {
      const uses = usesOf(name)
      const list = isFixed ? uses.fixedFiles : uses.files
      for (const key of keysOrAll(keys)) list.push(key)
    }
  }
  return found
}

const keysOrAll = (keys: readonly string[]): readonly string[] => (keys.length > 0 ? keys : [ALL_KEYS])

const findVariables = ({ env, envFrom }: Container) =>
  [
    ...env.map(({ valueFrom }) => valueFrom.secretKeyRef),
    ...envFrom.map(({ secretRef }) => ({ name: secretRef.name, key: ALL_KEYS })),
  ].filter(({ name }) => name)

/** The Secrets in a volume. No keys means all of them. */
function findSources({ secret, projected }: Volume, subPathMounts: Container['volumeMounts']) {
  const keysOf = ({ items }: Pick<Volume['secret'], 'items'>) => items.map(({ key }) => key)
  if (!secret.secretName) {
    const secrets = projected.sources.map((source) => source.secret).filter(({ name }) => name)
    return secrets.map((each) => ({ name: each.name, keys: keysOf(each) }))
  }
  // Without `items`, a file has the name of its key, so a subPath names the key.
  const subPaths = subPathMounts.map(({ subPath }) => subPath || ALL_KEYS)
  return [{ name: secret.secretName, keys: secret.items.length > 0 ? keysOf(secret) : subPaths }]
}

/** The keys that a container reads once, when it starts. */
export const keysAtStart = ({ variables, fixedFiles }: SecretUsage): readonly string[] => [
  ...variables.flat(),
  ...fixedFiles,
]

export const allKeys = (uses: SecretUsage): readonly string[] => [...keysAtStart(uses), ...uses.files]

/** Short enough for a username. Numbers and booleans are excluded, because the matches are kept in memory. */
const MAY_BE_USERNAME = /^(?!(\d+|true|false|yes|no)$)[-.@\w]{1,80}$/

/** The variables whose literal value may be a username, as pairs of name and value. Never show a value: it may be a password. */
export function findLiterals(podSpec: unknown): readonly (readonly [string, string])[] {
  const { initContainers, containers } = read(POD, podSpec)
  const variables = [...initContainers, ...containers].flatMap(({ env }) => env)
  return variables.filter(({ value }) => MAY_BE_USERNAME.test(value)).map(({ name, value }) => [name, value])
}
