/**
 * Reads and writes the conversion record, in which `mintonce convert hook` and `mintonce convert job` keep one entry
 * for each HelmRelease (`recorded-release.ts`). The record is spread over several ConfigMaps, called shards.
 */
import { isSameJson } from '../../src/core/json.ts'
import { fail, ok, type Result } from '../../src/core/result.ts'
import type { KubeCallOptions } from '../../src/k8s/kube.ts'
import { isRace } from '../../src/platform/sync/carry-out.ts'
import type { StoredConfigMap } from './conversion-kube.ts'
import { type RecordedRelease, readEntry, releaseOfKey, writeEntry } from './recorded-release.ts'
import { type ConvertServices, MAX_CONFLICTS } from './services.ts'

/** The most entries in one ConfigMap. This many of the largest size fit into its 1 MiB. */
export const MAX_ENTRIES = 700
/** The most ConfigMaps in the record: few enough for a Role to name them all, and enough for 7,000 releases. */
const MAX_SHARDS = 10

/** The record's ConfigMaps in the platform's namespace. Each overflows into the next. */
export const SHARD_NAMES: readonly string[] = Array.from({ length: MAX_SHARDS }, (_, shard) =>
  shard === 0 ? 'credential-conversion' : `credential-conversion-${shard}`,
)

interface ConversionRecord {
  /** The entries, by `keyOfRelease`. */
  readonly releases: ReadonlyMap<string, RecordedRelease>
  /** Entries with a corrupt key or value, as `ConfigMap/key`. */
  readonly unreadable: readonly string[]
}

/** Computes a release's new entry. Must be idempotent, because it runs again after a conflict. */
export type EntryChange = (current: RecordedRelease | undefined) => RecordedRelease | undefined

/** Reads the entries from all of the record's ConfigMaps. The record is empty until its first ConfigMap exists. */
export async function readConversionRecord(
  services: ConvertServices,
  options: KubeCallOptions = {},
): Promise<Result<ConversionRecord>> {
  const shards = await readShards(services, options)
  if (!shards.ok) return shards
  const releases = new Map<string, RecordedRelease>()
  const unreadable: string[] = []
  for (const { metadata, data = {} } of shards.value) {
    for (const [key, value] of Object.entries(data)) {
      const entry = readEntry(value)
      const { namespace, release } = releaseOfKey(key)
      if (entry === undefined || !namespace || !release) unreadable.push(`${metadata.name}/${key}`)
      // Concurrent runs can record a key twice. The first entry is the older one.
      else if (!releases.has(key)) releases.set(key, entry)
    }
  }
  return ok({ releases, unreadable })
}

/**
 * Applies the changes with one conditional write per ConfigMap, and leaves corrupt entries alone. Batch the
 * changes: etcd keeps a copy of the whole object for each write.
 */
export async function changeConversionRecord(
  services: ConvertServices,
  changes: ReadonlyMap<string, EntryChange>,
  options: KubeCallOptions = {},
): Promise<Result<undefined>> {
  if (changes.size === 0) return ok(undefined)
  for (let attempt = 1; ; attempt += 1) {
    const changed = await changeOnce(services, changes, options)
    if (changed.ok || !isRace(changed.failure) || attempt === MAX_CONFLICTS) return changed
  }
}

async function changeOnce(
  services: ConvertServices,
  changes: ReadonlyMap<string, EntryChange>,
  options: KubeCallOptions,
): Promise<Result<undefined>> {
  const shards = await readShards(services, options)
  if (!shards.ok) return shards
  const planned = shards.value.map(({ data = {} }) => new Map(Object.entries(data)))
  for (const [key, change] of changes) applyChange(planned, key, change)
  if (planned.length > MAX_SHARDS) {
    return fail({ reason: 'kube_invalid', call: `keep more than ${MAX_SHARDS * MAX_ENTRIES} releases` })
  }
  const { conversionKube, platformNamespace } = services
  for (const [index, name] of SHARD_NAMES.entries()) {
    const current = shards.value[index]
    const data = Object.fromEntries(planned[index] ?? [])
    if (isSameJson(data, current?.data ?? {})) continue
    const metadata = { name, namespace: platformNamespace }
    const written = current
      ? await conversionKube.updateConfigMap({ ...current, data }, options)
      : await conversionKube.createConfigMap({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data }, options)
    if (!written.ok) return written
  }
  return ok(undefined)
}

/**
 * Applies one change to the data of the ConfigMaps. An entry stays where it is, and a new one goes into the first
 * ConfigMap that has room.
 */
function applyChange(shards: Map<string, string>[], key: string, change: EntryChange): void {
  const home = shards.find((data) => data.has(key))
  const current = readEntry(home?.get(key))
  if (home !== undefined && current === undefined) return
  const next = change(current)
  if (next === undefined) home?.delete(key)
  else if (!isSameJson(next, current)) (home ?? roomIn(shards)).set(key, writeEntry(next))
}

function roomIn(shards: Map<string, string>[]): Map<string, string> {
  const found = shards.find((data) => data.size < MAX_ENTRIES)
  if (found !== undefined) return found
  const added = new Map<string, string>()
  shards.push(added)
  return added
}

async function readShards(
  { conversionKube, platformNamespace }: ConvertServices,
  options: KubeCallOptions,
): Promise<Result<readonly StoredConfigMap[]>> {
  const shards: StoredConfigMap[] = []
  for (const name of SHARD_NAMES) {
    const read = await conversionKube.getConfigMap(platformNamespace, name, options)
    if (!read.ok) return read
    if (read.value === undefined) break
    shards.push(read.value)
  }
  return ok(shards)
}
