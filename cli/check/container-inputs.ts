/** Detects common mistakes in chart values that are visible only in a container spec. */
import { posix } from 'node:path'
import type { Json } from '../../src/core/json.ts'
import { type ContainerSpec, hasSubPath, podSpecOf, type Volume } from '../../src/k8s/pods/spec.ts'
import { readSavingContainers, type SavingContainer } from './saved-passwords.ts'

/** A variable with the path of a file, which must be a key of one of these Secrets. */
interface WantedFile {
  readonly variable: string
  readonly key: string
  readonly secrets: readonly string[]
}

/** A variable that comes from this Secret, in a container that has another variable of the same name. */
interface RepeatedVariable {
  readonly variable: string
  readonly secret: string
}

export interface ContainerInputs {
  readonly wantedFiles: readonly WantedFile[]
  readonly repeatedVariables: readonly RepeatedVariable[]
  readonly savingContainers: readonly SavingContainer[]
}

export function readContainerInputs(kind: string, object: Json): ContainerInputs {
  const { containers, volumes } = podSpecOf(kind, object)
  const secretsByVolume = new Map(volumes.map((volume) => [volume.name, findWholeSecrets(volume)]))
  return {
    wantedFiles: containers.flatMap((container) => findWantedFiles(container, secretsByVolume)),
    repeatedVariables: containers.flatMap(findRepeatedVariables),
    savingContainers: readSavingContainers(object, containers),
  }
}

/** The names of the Secrets that a volume mounts. Empty unless every file of the volume has the name of a Secret's key. */
function findWholeSecrets({ sources }: Volume): readonly string[] {
  const hasOnlyWholeSecrets = sources.every(
    ({ object, items }) => object?.kind === 'Secret' && items.length === 0,
  )
  return hasOnlyWholeSecrets ? sources.flatMap(({ object }) => object?.name ?? []) : []
}

/**
 * Finds the variables that end with _FILE and point into a volume of whole Secrets. Bitnami's charts pass the password
 * this way.
 */
function findWantedFiles(
  { env, volumeMounts }: ContainerSpec,
  secretsByVolume: ReadonlyMap<string, readonly string[]>,
): readonly WantedFile[] {
  const mounts = new Map(volumeMounts.map((mount) => [posix.resolve('/', mount.mountPath), mount]))
  return env.flatMap(({ name, value }) => {
    const isPlainPath = name.endsWith('_FILE') && /^\/[-./\w]+$/.test(value)
    const mount = mounts.get(posix.dirname(value))
    // Another volume may be mounted as that very file.
    if (!isPlainPath || !mount || hasSubPath(mount) || mounts.has(value)) return []
    const secrets = secretsByVolume.get(mount.name) ?? []
    return secrets.length > 0 ? { variable: name, key: posix.basename(value), secrets } : []
  })
}

function findRepeatedVariables({ env }: ContainerSpec): readonly RepeatedVariable[] {
  const repeated = [...Map.groupBy(env, ({ name }) => name).values()].filter((same) => same.length > 1)
  return repeated
    .flat()
    .flatMap(({ name, source }) => (source?.kind === 'Secret' ? { variable: name, secret: source.name } : []))
}
