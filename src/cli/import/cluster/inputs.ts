/**
 * The inputs of a container: environment variables, arguments and mounted files. Never print a value, because it may be
 * a password.
 */
import { posix } from 'node:path'
import type * as k8s from '@kubernetes/client-node'

export interface ObjectRef {
  readonly kind: 'Secret' | 'ConfigMap'
  readonly name: string
}

export interface KeyRef extends ObjectRef {
  readonly key: string
}

/** The data of a Secret or a ConfigMap in the pod's namespace. Empty if it is missing or unreadable. */
export type Lookup = (object: ObjectRef) => Readonly<Record<string, string>>

interface Value {
  /** As the container sees it. */
  readonly value: string
  /** As it is written, before the kubelet expands $(NAME). */
  readonly literal: string
  /** Undefined if the pod's spec has the value itself. */
  readonly source?: KeyRef | undefined
  /** The pod takes a whole Secret or ConfigMap, so the container may not use this key at all. */
  readonly isFromWholeObject?: boolean
}

export interface Variable extends Value {
  readonly type: 'variable'
  readonly name: string
  /** The container's `env` lists this name more than once. */
  readonly isRepeated?: boolean
}

/** A whole command line: that of the container, or of a probe or a lifecycle hook. */
interface CommandLine extends Value {
  readonly type: 'command'
}

export interface MountedFile extends Value {
  readonly type: 'file'
  readonly path: string
  readonly volume: string
  readonly pathInVolume: string
}

export type Input = Variable | CommandLine | MountedFile

export interface Container {
  readonly name: string
  readonly isInit: boolean
  readonly image: string
  /** Only the effective ones, without a key that another source overrides. */
  readonly inputs: readonly Input[]
  /** The volumes that it mounts and in which a container can store files, such as an emptyDir. */
  readonly writableVolumes: readonly string[]
}

export function readContainers(spec: k8s.V1PodSpec, lookup: Lookup): readonly Container[] {
  const volumes = new Map((spec.volumes ?? []).map((volume) => [volume.name, readVolume(volume, lookup)]))
  const writable = (spec.volumes ?? []).filter(isWritable).map(({ name }) => name)
  const toContainer = (container: k8s.V1Container, isInit: boolean): Container => {
    const variables = readVariables(container, lookup)
    const files = (container.volumeMounts ?? []).flatMap((mount) =>
      mountFiles(mount, volumes.get(mount.name)),
    )
    const inputs = [...variables.values(), ...readCommandLines(container, variables), ...files]
    const writableVolumes = writable.filter((name) =>
      container.volumeMounts?.some((mount) => mount.name === name),
    )
    return { name: container.name, isInit, image: container.image ?? '', inputs, writableVolumes }
  }
  return [
    ...(spec.initContainers ?? []).map((container) => toContainer(container, true)),
    ...(spec.containers ?? []).map((container) => toContainer(container, false)),
  ]
}

const isWritable = ({ secret, configMap, projected, downwardAPI }: k8s.V1Volume): boolean =>
  !(secret || configMap || projected || downwardAPI)

/** The other containers, to which one of the `holders` could pass a password in a file. */
export function findRecipients<Each extends Container>(
  holders: readonly Each[],
  all: readonly Each[],
): readonly Each[] {
  const volumes = new Set(holders.flatMap(({ writableVolumes }) => writableVolumes))
  return all.filter(
    (each) => !holders.includes(each) && each.writableVolumes.some((name) => volumes.has(name)),
  )
}

/** The Secrets and ConfigMaps that a pod names. An object may appear more than once. */
export function listReferences(spec: k8s.V1PodSpec): readonly ObjectRef[] {
  const references: ObjectRef[] = []
  readContainers(spec, (object) => {
    references.push(object)
    return {}
  })
  return references
}

const REFERENCE = /\$\(([-.\w]+)\)/g

/** The variables that the kubelet puts into this input. */
export const referencesIn = ({ literal, source }: Input): readonly string[] =>
  source ? [] : [...literal.matchAll(REFERENCE)].map(([, name = '']) => name)

const expand = (text: string, variables: ReadonlyMap<string, Variable>): string =>
  text.replace(REFERENCE, (whole, name: string) => variables.get(name)?.value ?? whole)

/** As in the kubelet, `env` overrides `envFrom`, and $(NAME) stands for an earlier variable. */
function readVariables({ env, envFrom }: k8s.V1Container, lookup: Lookup): ReadonlyMap<string, Variable> {
  const variables = new Map<string, Variable>()
  for (const { prefix, secretRef, configMapRef } of envFrom ?? []) {
    const object = toObjectRef(secretRef?.name, configMapRef?.name)
    if (!object) continue
    for (const [key, value] of Object.entries(lookup(object))) {
      const name = `${prefix ?? ''}${key}`
      const source = { ...object, key }
      variables.set(name, { type: 'variable', name, value, literal: value, source, isFromWholeObject: true })
    }
  }

  const listed = new Set<string>()
  for (const entry of env ?? []) {
    const { name } = entry
    const value = readEnvValue(entry, variables, lookup)
    const isRepeated = listed.has(name)
    listed.add(name)
    if (value === undefined) continue
    variables.delete(name)
    variables.set(name, { type: 'variable', name, isRepeated, ...value })
  }
  return variables
}

/** Undefined for an optional key that is missing, which leaves an earlier variable of that name in effect. */
function readEnvValue(
  { name, value, valueFrom }: k8s.V1EnvVar,
  earlier: ReadonlyMap<string, Variable>,
  lookup: Lookup,
): Value | undefined {
  if (!valueFrom) {
    // A rendered chart may have a number here.
    const literal = String(value ?? '')
    return { value: expand(literal, earlier), literal }
  }
  const { secretKeyRef, configMapKeyRef } = valueFrom
  const { key = '', optional } = secretKeyRef ?? configMapKeyRef ?? {}
  const object = toObjectRef(secretKeyRef?.name, configMapKeyRef?.name)
  const found = object && lookup(object)[key]
  if (found === undefined && optional) return undefined
  const text = found ?? `$(${name})`
  return { value: text, literal: text, source: object && { ...object, key } }
}

function toObjectRef(secret: string | undefined, configMap: string | undefined): ObjectRef | undefined {
  if (secret) return { kind: 'Secret', name: secret }
  return configMap ? { kind: 'ConfigMap', name: configMap } : undefined
}

function readCommandLines(
  container: k8s.V1Container,
  variables: ReadonlyMap<string, Variable>,
): readonly CommandLine[] {
  const { command, args, startupProbe, readinessProbe, livenessProbe, lifecycle } = container
  const handlers = [startupProbe, readinessProbe, livenessProbe, lifecycle?.postStart, lifecycle?.preStop]
  const lists = [[...(command ?? []), ...(args ?? [])], ...handlers.map((each) => each?.exec?.command ?? [])]
  return lists
    .filter((words) => words.length > 0)
    .map((words) => words.join(' '))
    .map((literal) => ({ type: 'command', literal, value: expand(literal, variables) }))
}

/** A Secret or a ConfigMap in a volume. Without `items`, each key becomes a file. */
interface VolumeSource {
  readonly object: ObjectRef | undefined
  readonly items: readonly k8s.V1KeyToPath[] | undefined
}

function sourcesOf({ secret, configMap, projected }: k8s.V1Volume): readonly VolumeSource[] {
  if (!projected)
    return [{ object: toObjectRef(secret?.secretName, configMap?.name), items: (secret ?? configMap)?.items }]
  return (projected.sources ?? []).map((source) => ({
    object: toObjectRef(source.secret?.name, source.configMap?.name),
    items: (source.secret ?? source.configMap)?.items,
  }))
}

/** The files by their paths in the volume. In a projected volume, a later source overrides an earlier one. */
function readVolume(volume: k8s.V1Volume, lookup: Lookup): ReadonlyMap<string, Value> {
  const files = new Map<string, Value>()
  for (const { object, items } of sourcesOf(volume)) {
    if (!object) continue
    const data = lookup(object)
    const isFromWholeObject = !items?.length
    for (const { key, path } of items?.length
      ? items
      : Object.keys(data).map((key) => ({ key, path: key }))) {
      const value = data[key]
      if (value !== undefined)
        files.set(path, { value, literal: value, source: { ...object, key }, isFromWholeObject })
    }
  }
  return files
}

function mountFiles(
  { name: volume, mountPath, subPath }: k8s.V1VolumeMount,
  files: ReadonlyMap<string, Value> = new Map(),
): readonly MountedFile[] {
  return [...files].flatMap(([pathInVolume, value]) => {
    const relative = posix.relative(`/${subPath ?? ''}`, `/${pathInVolume}`)
    if (relative.split('/')[0] === '..') return []
    const isFromWholeObject = value.isFromWholeObject === true && relative !== ''
    const path = posix.resolve('/', mountPath, relative)
    return { type: 'file', ...value, isFromWholeObject, path, volume, pathInVolume }
  })
}

export function describeInput(input: Input): string {
  if (input.type === 'variable') return `the variable ${input.name}`
  return input.type === 'file' ? `the file ${input.path}` : 'a command line'
}
