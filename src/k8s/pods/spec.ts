/** Reads a pod spec. It never throws, because a manifest or a custom resource may have any value in any field. */
import { at, filledAt, isObject, type Json } from '../../core/json.ts'
import { read } from '../../core/shape.ts'
import { findTemplate } from './kinds.ts'

export interface ObjectRef {
  readonly kind: 'Secret' | 'ConfigMap'
  readonly name: string
}

export interface KeyRef extends ObjectRef {
  readonly key: string
}

export type PodSpec = ReturnType<typeof readPodSpec>
export type ContainerSpec = ReturnType<typeof readContainer>
export type EnvVar = ReturnType<typeof readEnvVar>
export type Mount = ContainerSpec['volumeMounts'][number]
export type Volume = ReturnType<typeof readVolume>

const POD = {
  initContainers: [Object],
  containers: [Object],
  ephemeralContainers: [Object],
  volumes: [Object],
}
const CONTAINER = {
  name: String,
  image: String,
  env: [Object],
  envFrom: [{ prefix: String, secretRef: Object, configMapRef: Object }],
  volumeMounts: [{ name: String, mountPath: String, subPath: String, subPathExpr: String }],
}
const VOLUME_SOURCE = { items: [{ key: String, path: String }], optional: Boolean }

export function readPodSpec(spec: unknown) {
  const pod = read(POD, spec)
  const containers = [
    ...pod.initContainers.map((each) => readContainer(each, true)),
    ...pod.containers.map((each) => readContainer(each, false)),
  ]
  const ephemeralContainers = pod.ephemeralContainers.map((each) => readContainer(each, false))
  const mounts = [...containers, ...ephemeralContainers].flatMap(({ volumeMounts }) => volumeMounts)
  const mountsByVolume = Map.groupBy(mounts, ({ name }) => name)
  const volumes = pod.volumes.map((volume) => readVolume(volume, mountsByVolume))
  return { containers, ephemeralContainers, volumes }
}

export const podSpecOf = (kind: string, workload: unknown): PodSpec =>
  readPodSpec(at(findTemplate(kind, workload), 'spec'))

function readContainer(manifest: Json, isInit: boolean) {
  const container = read(CONTAINER, manifest)
  const envFrom = container.envFrom.flatMap(({ prefix, secretRef, configMapRef }) => {
    const object = toObjectRef(secretRef, configMapRef)
    return object
      ? { object, prefix, optional: read(Boolean, at(secretRef ?? configMapRef, 'optional')) }
      : []
  })
  return { ...container, env: container.env.map(readEnvVar), envFrom, isInit, manifest }
}

function readEnvVar({ name, value, valueFrom }: Json) {
  const { secretKeyRef, configMapKeyRef } = read(Object, valueFrom)
  const { key, optional } = read({ key: String, optional: Boolean }, secretKeyRef ?? configMapKeyRef)
  const object = toObjectRef(secretKeyRef, configMapKeyRef)
  const source: KeyRef | undefined = object && { ...object, key }
  return { name: read(String, name), value: toText(value), isLiteral: !valueFrom, source, optional }
}

function readVolume(volume: Json, mountsByVolume: ReadonlyMap<string, readonly Mount[]>) {
  const name = read(String, volume.name)
  const isProjected = isObject(volume.projected)
  const sources = isProjected ? read([Object], at(volume.projected, 'sources')) : [volume]
  return {
    name,
    isProjected,
    isWritable: !(isProjected || volume.secret || volume.configMap || volume.downwardAPI),
    mounts: mountsByVolume.get(name) ?? [],
    /**
     * Where the files of the volume come from. Only a Secret or a ConfigMap has an `object`. Without `items`, each of
     * its keys becomes a file.
     */
    sources: sources.map(({ secret, configMap }) => ({
      object: toObjectRef(secret, configMap, isProjected ? 'name' : 'secretName'),
      ...read(VOLUME_SOURCE, secret ?? configMap),
    })),
  }
}

function toObjectRef(secret: unknown, configMap: unknown, secretField = 'name'): ObjectRef | undefined {
  const secretName = filledAt(secret, secretField)
  if (secretName) return { kind: 'Secret', name: secretName }
  const name = filledAt(configMap, 'name')
  return name ? { kind: 'ConfigMap', name } : undefined
}

/**
 * Converts a scalar to a string, and anything else to ''. A rendered chart may have a number or a boolean in place of a
 * string.
 */
export const toText = (value: unknown): string => (typeof value === 'object' ? '' : String(value ?? ''))

const toWords = (list: unknown): readonly string[] => (Array.isArray(list) ? list.map(toText) : [])

export const commandOf = ({ manifest }: ContainerSpec): readonly string[] =>
  [manifest.command, manifest.args].flatMap(toWords)

/** The commands of the probes and the lifecycle hooks. A command that is not set is empty. */
export function handlerCommandsOf({ manifest }: ContainerSpec): readonly (readonly string[])[] {
  const { postStart, preStop } = read(Object, manifest.lifecycle)
  const handlers = [
    manifest.startupProbe,
    manifest.readinessProbe,
    manifest.livenessProbe,
    postStart,
    preStop,
  ]
  return handlers.map((handler) => toWords(at(handler, 'exec', 'command')))
}

/** Whether the mount uses a subpath. The kubelet never updates the files of such a mount. */
export const hasSubPath = ({ subPath, subPathExpr }: Mount): boolean => Boolean(subPath || subPathExpr)

export const isSecret = (object: ObjectRef | undefined, name: string): boolean =>
  object?.kind === 'Secret' && object.name === name
