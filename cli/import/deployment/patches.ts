/** The strategic merge patches that point workloads at their Logins' Secrets. They hold only names, never a value. */
import type * as k8s from '@kubernetes/client-node'
import { findKind, toWorkloadPatch } from '../../../src/k8s/pods/kinds.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { Redirection } from '../evidence/changes.ts'
import type { Client } from '../evidence/clients.ts'
import type { Application } from '../plan.ts'
import { findMissingOverrides } from './saved-passwords.ts'
import { keysOf, redirectionsOf } from './secret-keys.ts'

/** The patch for one workload. A workload has only one, even if it has several users. */
export interface Patch {
  readonly workload: Workload
  /** The path of the patch within the folder. */
  readonly file: string
  readonly body: object
}

interface Change extends Pick<Redirection, 'container' | 'place'> {
  /** The new value: a key of the Login's Secret. Only a variable can have a literal value instead. */
  readonly source: { readonly name: string; readonly key: string } | string
}

function changesOf(application: Application, client: Client): readonly Change[] {
  const keys = keysOf(application)
  const fromSecret = (key = '') => ({ name: application.login, key })
  const redirected = redirectionsOf(application, client).map(({ container, place, template }) => ({
    container,
    place,
    source: fromSecret(keys.get(template)),
  }))
  if (redirected.length === 0) return []

  const overrides = findMissingOverrides(client).flatMap(({ container, override }): readonly Change[] => {
    const place = { type: 'variable', name: override.name } as const
    if ('value' in override) return [{ container, place, source: override.value }]
    if ('key' in override) return [{ container, place, source: fromSecret(override.key) }]
    return redirected
      .filter((each) => each.container.name === container.name)
      .filter((each) => each.place.type === 'variable' && each.place.name === override.sameAs)
      .map(({ source }) => ({ container, place, source }))
  })
  return [...redirected, ...overrides]
}

export function toPatches(applications: readonly Application[]): readonly Patch[] {
  const all = applications.flatMap((application) =>
    application.clients.flatMap((client) =>
      changesOf(application, client).map((change) => ({ workload: client.workload, change })),
    ),
  )
  return [...Map.groupBy(all, ({ workload }) => workload)].map(([workload, own]) => ({
    workload,
    file: `patches/${workload.namespace}.${workload.kind.toLowerCase()}.${workload.name}.yaml`,
    body: toBody(
      workload,
      own.map(({ change }) => change),
    ),
  }))
}

function toBody({ kind, name, namespace, spec }: Workload, changes: readonly Change[]): object {
  const lists = {
    initContainers: patchContainers(
      spec.initContainers,
      changes.filter(({ container }) => container.isInit),
    ),
    containers: patchContainers(
      spec.containers,
      changes.filter(({ container }) => !container.isInit),
    ),
    volumes: (spec.volumes ?? []).flatMap((volume) => patchVolume(volume, changes) ?? []),
  }
  const pod = { spec: Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)) }
  const apiVersion = findKind(kind)?.apiVersion ?? 'apps/v1'
  return { apiVersion, kind, metadata: { name, namespace }, ...toWorkloadPatch(kind, pod) }
}

function patchContainers(
  containers: readonly k8s.V1Container[] | undefined,
  changes: readonly Change[],
): readonly object[] {
  return (containers ?? []).flatMap(({ name, env: existing }) => {
    const variables = changes.flatMap(({ container, place, source }) =>
      container.name === name && place.type === 'variable' ? { name: place.name, source } : [],
    )
    // A variable can refer only to earlier ones, so the added ones come first and the others keep their order.
    const positionOf = (variable: { name: string }) =>
      existing?.findIndex((each) => each.name === variable.name) ?? -1
    const env = variables
      .toSorted((a, b) => positionOf(a) - positionOf(b))
      // A variable may have only one source, so the nulls remove the current one.
      .map(({ name, source }) =>
        typeof source === 'string'
          ? { name, value: source, valueFrom: null }
          : { name, value: null, valueFrom: { configMapKeyRef: null, secretKeyRef: source } },
      )
    return env.length > 0 ? { name, env } : []
  })
}

/**
 * Returns the patch that turns the volume into a projected one, or undefined if none of its files changes. Its last
 * source has the credentials at the same paths as before. That source overrides a key of a whole Secret, so the volume
 * still follows that Secret's other keys.
 */
function patchVolume(volume: k8s.V1Volume, changes: readonly Change[]): object | undefined {
  const files = new Map(
    changes.flatMap(({ place, source }) =>
      place.type === 'file' && place.volume === volume.name && typeof source !== 'string'
        ? [[place.pathInVolume, source] as const]
        : [],
    ),
  )
  if (files.size === 0) return undefined

  const current = toProjected(volume)
  const listed = current.sources.flatMap(({ secret, configMap }) => (secret ?? configMap)?.items ?? [])
  const added = [...Map.groupBy(files, ([, { name }]) => name)].map(([name, own]) => {
    const items = own.map(([path, { key }]) => {
      const mode = listed.find((item) => item.path === path)?.mode
      return { key, path, ...(mode !== undefined && { mode }) }
    })
    return { secret: { name, items } }
  })
  const kept = current.sources.flatMap((source) => withoutPaths(source, [...files.keys()]) ?? [])
  return {
    name: volume.name,
    secret: null,
    configMap: null,
    projected: { ...current, sources: [...kept, ...added] },
  }
}

function toProjected({ secret, configMap, projected }: k8s.V1Volume) {
  if (projected) return { ...projected, sources: projected.sources ?? [] }
  const { defaultMode, secretName, ...rest }: k8s.V1SecretVolumeSource = secret ?? configMap ?? {}
  const source: k8s.V1VolumeProjection = secretName
    ? { secret: { name: secretName, ...rest } }
    : { configMap: rest }
  return { ...(defaultMode !== undefined && { defaultMode }), sources: [source] }
}

/**
 * Removes these paths from the items of the source, because two sources may not list the same path. Undefined if no
 * item is left, because an empty list means all keys.
 */
function withoutPaths(source: k8s.V1VolumeProjection, paths: readonly string[]): object | undefined {
  const type = source.secret ? 'secret' : 'configMap'
  const object = source[type]
  if (!object?.items?.length) return source
  const items = object.items.filter(({ path }) => !paths.includes(path))
  return items.length > 0 ? { [type]: { ...object, items } } : undefined
}
