/** Finds the Secret keys that a pod consumes. */
import { listSecretReferences, type SecretReference } from '../../../src/k8s/pods/secret-references.ts'
import { hasSubPath, type PodSpec } from '../../../src/k8s/pods/spec.ts'

/** Stands for every key, as with `envFrom`. No key can have this name. */
export const ALL_KEYS = '*'

/** The keys that a pod takes from one Secret. */
export interface SecretUsage {
  /** One list for each container that has variables from the Secret. */
  readonly variables: string[][]
  /** The keys that are mounted as files, which the kubelet keeps up to date. */
  readonly files: string[]
  /** The keys of a volume that is mounted only with `subPath`, whose files the kubelet does not update. */
  readonly fixedFiles: string[]
}

/** Returns the keys that the pod takes from each Secret, by Secret name. */
export function findUses(pod: PodSpec): Map<string, SecretUsage> {
  const bySecret = Map.groupBy(listSecretReferences(pod), ({ secret }) => secret.name)
  return new Map([...bySecret].map(([secret, references]) => [secret, toUsage(references)]))
}

const keyOf = ({ secret }: SecretReference): string => secret.key ?? ALL_KEYS

export function toUsage(references: readonly SecretReference[]): SecretUsage {
  const usage: SecretUsage = { variables: [], files: [], fixedFiles: [] }
  const variables = references.filter((reference) => reference.via !== 'volume')
  for (const own of Map.groupBy(variables, ({ container }) => container).values())
    usage.variables.push([...new Set(own.map(keyOf))])

  const files = references.filter((reference) => reference.via === 'volume')
  for (const [{ mounts, isProjected }, own] of Map.groupBy(files, ({ volume }) => volume)) {
    const isFixed = mounts.length > 0 && mounts.every(hasSubPath)
    // Without `items`, a file has the name of its key, so a subPath names the key.
    const isKeyInSubPath = isFixed && !isProjected && own.every(({ secret }) => secret.key === undefined)
    const keys = isKeyInSubPath ? mounts.map(({ subPath }) => subPath || ALL_KEYS) : own.map(keyOf)
    const list = isFixed ? usage.fixedFiles : usage.files
    for (const key of keys) list.push(key)
  }
  return usage
}

/** The keys that a container reads once, when it starts. */
export const keysAtStart = ({ variables, fixedFiles }: SecretUsage): readonly string[] => [
  ...variables.flat(),
  ...fixedFiles,
]

export const allKeys = (uses: SecretUsage): readonly string[] => [...keysAtStart(uses), ...uses.files]

export const takesAny = (keys: readonly string[], wanted: ReadonlySet<string>): boolean =>
  keys.some((key) => wanted.has(key))

/** Matches a value that could be a username. Numbers and booleans are excluded, because the matches are kept in memory. */
const MAY_BE_USERNAME = /^(?!(\d+|true|false|yes|no)$)[-.@\w]{1,80}$/

/**
 * The variables whose literal value may be a hard-coded username, as pairs of name and value, for `fixed-username.ts`. Never
 * show a value: it may be a password.
 */
export function findLiterals({ containers }: PodSpec): readonly (readonly [string, string])[] {
  const variables = containers.flatMap(({ env }) => env)
  return variables.filter(({ value }) => MAY_BE_USERNAME.test(value)).map(({ name, value }) => [name, value])
}
