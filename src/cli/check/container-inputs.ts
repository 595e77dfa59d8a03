/** Detects common mistakes in chart values that are visible only in a container spec. */
import { posix } from 'node:path'
import { findTemplate } from '../../controllers/logins/consumers/consumers.ts'
import { at, type Json } from '../../core/json.ts'
import { read, SECRET_KEY, type Shaped } from '../../core/shape.ts'
import { readSavingContainers, type SavingContainer } from './saved-passwords.ts'

const ITEMS = [{ key: String }]
const CONTAINER = {
  env: [{ name: String, value: String, valueFrom: { secretKeyRef: SECRET_KEY } }],
  volumeMounts: [{ name: String, mountPath: String, subPath: String, subPathExpr: String }],
}
const VOLUME = {
  name: String,
  secret: { secretName: String, items: ITEMS },
  projected: { sources: [{ secret: { name: String, items: ITEMS } }] },
}
const POD = { initContainers: [CONTAINER], containers: [CONTAINER], volumes: [VOLUME] }

type Container = Shaped<typeof CONTAINER>
type Volume = Shaped<typeof VOLUME>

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
  const pod = read(POD, at(findTemplate(kind, object), 'spec'))
  const containers = [...pod.initContainers, ...pod.containers]
  const secretsByVolume = new Map(pod.volumes.map((volume) => [volume.name, findWholeSecrets(volume)]))
  return {
    wantedFiles: containers.flatMap((container) => findWantedFiles(container, secretsByVolume)),
    repeatedVariables: containers.flatMap(findRepeatedVariables),
    savingContainers: readSavingContainers(kind, object),
  }
}

/** Empty unless every file of the volume has the name of a Secret's key. */
function findWholeSecrets({ secret, projected }: Volume): readonly string[] {
  const sources = secret.secretName
    ? [{ name: secret.secretName, items: secret.items }]
    : projected.sources.map((source) => source.secret)
  const hasOnlyWholeSecrets = sources.every(({ name, items }) => name !== '' && items.length === 0)
  return hasOnlyWholeSecrets ? sources.map(({ name }) => name) : []
}

/** Bitnami's charts mount the whole Secret, and name the password's file in a variable that ends with _FILE. */
function findWantedFiles(
  { env, volumeMounts }: Container,
  secretsByVolume: ReadonlyMap<string, readonly string[]>,
): readonly WantedFile[] {
  const mounts = new Map(volumeMounts.map((mount) => [posix.resolve('/', mount.mountPath), mount]))
  return env.flatMap(({ name, value }) => {
    const isPlainPath = name.endsWith('_FILE') && /^\/[-./\w]+$/.test(value)
    const mount = mounts.get(posix.dirname(value))
    // Another volume may be mounted as that very file.
    if (!isPlainPath || !mount || mount.subPath || mount.subPathExpr || mounts.has(value)) return []
    const secrets = secretsByVolume.get(mount.name) ?? []
    return secrets.length > 0 ? { variable: name, key: posix.basename(value), secrets } : []
  })
}

function findRepeatedVariables({ env }: Container): readonly RepeatedVariable[] {
  const repeated = [...Map.groupBy(env, ({ name }) => name).values()].filter((same) => same.length > 1)
  return repeated
    .flat()
    .map(({ name, valueFrom }) => ({ variable: name, secret: valueFrom.secretKeyRef.name }))
    .filter(({ secret }) => secret !== '')
}
