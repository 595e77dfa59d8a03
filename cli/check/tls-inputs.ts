/** Reads what each container of a workload gets from Secrets, and which files and variables could give it TLS settings. */
import { posix } from 'node:path'
import { type Json, textAt } from '../../src/core/json.ts'
import {
  type ContainerSpec,
  commandOf,
  isSecret,
  type Mount,
  podSpecOf,
  type Volume,
} from '../../src/k8s/pods/spec.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { readTlsOptions, readTlsVariable, type TlsSetting } from '../shared/manifests/tls-settings.ts'

/** A mount with its volume, which is undefined if the pod spec lacks it, as for a claim template of a StatefulSet. */
type MountedVolume = Mount & { readonly volume: Volume | undefined }

/** A container without the values of its variables. */
export interface TlsInputs extends Pick<ContainerSpec, 'name' | 'isInit' | 'envFrom'> {
  /** The Secret or ConfigMap key of each variable in `env`, or undefined for a literal value. */
  readonly variables: ReadonlyMap<string, ContainerSpec['env'][number]['source']>
  readonly mounts: readonly MountedVolume[]
  /** The TLS settings in its command line, and in the literal values of its `env`. */
  readonly settings: readonly TlsSetting[]
}

export function readTlsInputs(kind: string, workload: Json): readonly TlsInputs[] {
  // A completed Job never connects again.
  if (textAt(workload, 'status', 'completionTime')) return []
  const { containers, volumes } = podSpecOf(kind, workload)
  const volumesByName = new Map(volumes.map((volume) => [volume.name, volume]))
  return containers.map((container) => {
    const { name, isInit, env, envFrom, volumeMounts } = container
    const settings = [
      ...env.map(({ name, value, source }) => (source ? undefined : readTlsVariable(name, value))),
      readTlsOptions(commandOf(container).join(' ')),
    ]
    return {
      name,
      isInit,
      envFrom,
      variables: new Map(env.map(({ name, source }) => [name, source])),
      mounts: volumeMounts.map((mount) => ({ ...mount, volume: volumesByName.get(mount.name) })),
      settings: settings.filter((setting) => setting !== undefined),
    }
  })
}

/** The Secrets and ConfigMaps from which the container may get a TLS setting. */
export const listTlsSources = ({ envFrom, variables }: TlsInputs) => [
  ...envFrom.map(({ object }) => object),
  ...[...variables].flatMap(([name, source]) => (source && readTlsVariable(name, undefined) ? source : [])),
]

/** The keys of this Secret that the container selects by name, for a variable or a file. */
export function listNamedKeys({ variables, mounts }: TlsInputs, secret: string): readonly string[] {
  const ofVariables = [...variables.values()].flatMap((key) => (key && isSecret(key, secret) ? key.key : []))
  const ofFiles = mounts.flatMap((mount) =>
    sourcesOf(mount, secret).flatMap(({ items }) => {
      if (items.length === 0) return mount.subPath || []
      return items.filter(({ path }) => isWithin(mount.subPath, path)).map(({ key }) => key)
    }),
  )
  return [...ofVariables, ...ofFiles]
}

/** Whether the container gets this key because it takes the whole Secret. `env` overrides `envFrom`. */
export const getsWithWholeSecret = ({ envFrom, variables, mounts }: TlsInputs, secret: string, key: string) =>
  envFrom.some(({ object, prefix }) => isSecret(object, secret) && !variables.has(prefix + key)) ||
  mounts.some((mount) => !mount.subPath && sourcesOf(mount, secret).some(({ items }) => items.length === 0))

/** Whether a volume of the container may have this file. `keys` are all the keys of the Secret `secret`. */
export function mayHaveFile(
  { mounts }: TlsInputs,
  file: string,
  secret: string,
  keys: readonly string[],
): boolean {
  if (mounts.some(({ mountPath }) => hasPlaceholder(mountPath))) return true
  // A mount hides what the mounts above it have in that place.
  const [mount] = mounts
    .filter(({ mountPath }) => isWithin(mountPath, file))
    .toSorted((one, other) => other.mountPath.length - one.mountPath.length)
  if (!mount) return false
  const { volume, mountPath, subPath, subPathExpr } = mount
  if (!volume || subPathExpr || hasPlaceholder(subPath)) return true
  const wanted = posix.resolve('/', subPath, relative(mountPath, file))
  const isWanted = (path: string) => hasPlaceholder(path) || relative(path, wanted) === ''
  return volume.sources.some(({ object, items }) => {
    if (items.length > 0) return items.some(({ path }) => isWanted(path))
    return !isSecret(object, secret) || keys.some(isWanted)
  })
}

/** The containers for which this init container may only write a configuration file, without connecting itself. */
export function findRecipients(container: TlsInputs, all: readonly TlsInputs[]): readonly TlsInputs[] {
  if (!container.isInit) return []
  const writable = new Set(container.mounts.flatMap(({ name, volume }) => (volume?.isWritable ? name : [])))
  return all.filter(({ isInit, mounts }) => !isInit && mounts.some(({ name }) => writable.has(name)))
}

const sourcesOf = ({ volume }: MountedVolume, secret: string): Volume['sources'] =>
  volume?.sources.filter(({ object }) => isSecret(object, secret)) ?? []

const relative = (from: string, to: string): string => posix.relative(`/${from}`, `/${to}`)

const isWithin = (folder: string, path: string): boolean => relative(folder, path).split('/')[0] !== '..'
