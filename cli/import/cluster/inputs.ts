/**
 * The inputs of a container: environment variables, arguments and mounted files. Never print a value, because it may be
 * a password.
 */
import { posix } from 'node:path'
import type * as k8s from '@kubernetes/client-node'
import {
  type ContainerSpec,
  commandOf,
  handlerCommandsOf,
  type Mount,
  readPodSpec,
  type Volume,
} from '../../../src/k8s/pods/spec.ts'
import {
  expand,
  type Lookup,
  readVariables,
  type Value,
  type Variable,
  type Variables,
} from '../../shared/k8s/pod-variables.ts'
import type { NamespacedRef } from './object-data.ts'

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
  /** The inputs that are in effect. A key that another source overrides is left out. */
  readonly inputs: readonly Input[]
  /** The volumes that it mounts and in which a container can store files, such as an emptyDir. */
  readonly writableVolumes: readonly string[]
}

export function readContainers(spec: k8s.V1PodSpec, lookup: Lookup): readonly Container[] {
  const pod = readPodSpec(spec)
  const volumes = new Map(pod.volumes.map((volume) => [volume.name, readFiles(volume, lookup)]))
  const writable = pod.volumes.filter(({ isWritable }) => isWritable).map(({ name }) => name)
  return pod.containers.map((container) => {
    const { name, isInit, image, volumeMounts } = container
    const variables = readVariables(container, lookup)
    const files = volumeMounts.flatMap((mount) => mountFiles(mount, volumes.get(mount.name)))
    const inputs = [...variables.values(), ...readCommandLines(container, variables), ...files]
    const writableVolumes = writable.filter((volume) => volumeMounts.some((mount) => mount.name === volume))
    return { name, isInit, image, inputs, writableVolumes }
  })
}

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
export function listReferences({ namespace, spec }: { namespace: string; spec: k8s.V1PodSpec }) {
  const references: NamespacedRef[] = []
  readContainers(spec, (object) => {
    references.push({ ...object, namespace })
    return {}
  })
  return references
}

const readCommandLines = (container: ContainerSpec, variables: Variables): readonly CommandLine[] =>
  [commandOf(container), ...handlerCommandsOf(container)]
    .filter((words) => words.length > 0)
    .map((words) => words.join(' '))
    .map((literal) => ({ type: 'command', literal, value: expand(literal, variables) }))

/** The files by their paths in the volume. In a projected volume, a later source overrides an earlier one. */
function readFiles(volume: Volume, lookup: Lookup): ReadonlyMap<string, Value> {
  const files = new Map<string, Value>()
  for (const { object, items } of volume.sources) {
    if (!object) continue
    const data = lookup(object)
    const isFromWholeObject = items.length === 0
    const selected = isFromWholeObject ? Object.keys(data).map((key) => ({ key, path: key })) : items
    for (const { key, path } of selected) {
      const value = data[key]
      if (value !== undefined)
        files.set(path, { value, literal: value, source: { ...object, key }, isFromWholeObject })
    }
  }
  return files
}

function mountFiles(
  { name: volume, mountPath, subPath }: Mount,
  files: ReadonlyMap<string, Value> = new Map(),
): readonly MountedFile[] {
  return [...files].flatMap(([pathInVolume, value]) => {
    const relative = posix.relative(`/${subPath}`, `/${pathInVolume}`)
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

export const variablesOf = ({ inputs }: Container): readonly Variable[] =>
  inputs.filter((input) => input.type === 'variable')

export const findVariable = (container: Container, name: string): Variable | undefined =>
  variablesOf(container).find((variable) => variable.name === name)
