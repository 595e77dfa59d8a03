/** Reads Helm's own record of a release, which is the only source for its hooks. It can contain passwords. */
import { gunzipSync } from 'node:zlib'
import { type Json, parseJson } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { decodeData } from '../../../src/core/text.ts'
import { fullName, type Name } from '../../../src/k8s/crds/login.ts'
import type { StoredSecret } from '../../../src/k8s/objects.ts'
import type { ClusterReader } from '../../shared/cluster/reader.ts'
import type { Manager } from '../cluster/managers.ts'
import type { Template } from '../cluster/workloads.ts'
import { distinctBy } from '../wording.ts'
import { parseRendered, type Rendered, splitDocuments } from './rendered.ts'

export interface ReleaseRef extends Name {
  readonly revision: number
  /** The namespace of Helm's record. Flux can store it in another namespace than the release's objects. */
  readonly storageNamespace: string
}

export interface Release extends ReleaseRef {
  readonly chart: { readonly name: string; readonly version: string }
  readonly hooks: Rendered
  /** The Jobs of the manifest. They have usually finished or been deleted, and an upgrade can run them again. */
  readonly jobs: readonly Template[]
}

/**
 * A release with the details that are only needed if it has a client. They are too large to keep for every release of a
 * cluster.
 */
export interface FullRelease extends Release {
  /** The values that the user has supplied. */
  readonly values: Json
  /** The chart's values.yaml. */
  readonly defaults: Json
  /** The text of the chart's templates, and the paths of its hooks. Helm does not store the templates of subcharts. */
  readonly source: string
  readonly manifest: Rendered
  /** The YAML of each object of the manifest and the hooks, except for CRDs. */
  readonly documents: readonly string[]
  readonly isFromHelm4: boolean
}

const STORED_RELEASE = {
  name: String,
  namespace: String,
  version: Number,
  chart: { metadata: { name: String, version: String }, values: Object, templates: [{ data: String }] },
  apply_method: String,
  config: Object,
  manifest: String,
  hooks: [{ manifest: String, path: String }],
}

/** The maximum size of a decompressed record. A Secret holds at most 1 MiB, and manifests compress to about a twentieth. */
const MAX_RELEASE_BYTES = 64 * 1024 * 1024

/**
 * Decodes Helm's record, which is base64 of gzip of JSON inside the Secret's own base64. Undefined if it cannot be
 * decoded.
 */
function decode({ data }: StoredSecret) {
  try {
    const compressed = Buffer.from(decodeData(data?.release) ?? '', 'base64')
    return read(
      STORED_RELEASE,
      parseJson(gunzipSync(compressed, { maxOutputLength: MAX_RELEASE_BYTES }).toString()),
    )
  } catch {
    return undefined
  }
}

type StoredRelease = NonNullable<ReturnType<typeof decode>>

function toRelease(secret: StoredSecret, stored: StoredRelease): Release {
  const { name, version: revision = 0, chart } = stored
  const manager = managerOf(stored)
  const hooks = stored.hooks.map(({ manifest }) => manifest)
  const jobs = splitDocuments(stored.manifest).filter((text) => /^kind: *["']?Job\b/m.test(text))
  return {
    namespace: stored.namespace,
    storageNamespace: secret.metadata.namespace ?? stored.namespace,
    name,
    revision,
    chart: chart.metadata,
    hooks: parseRendered(hooks, stored.namespace, { manager, isHook: true }),
    jobs: parseRendered(jobs, stored.namespace, { manager, isReleaseJob: true }).templates,
  }
}

const managerOf = ({ namespace, name }: StoredRelease): Manager => ({
  tool: 'helm',
  release: { namespace, name },
})

/** The deployed revision of each release. */
export async function listReleases(reader: ClusterReader, namespace: string | undefined) {
  const options = { labelSelector: 'owner=helm,status=deployed' }
  const all = await reader.collect('v1/secrets', namespace, options, (secret) => {
    const stored = decode(secret)
    return stored && toRelease(secret, stored)
  })
  // An interrupted operation can leave two revisions deployed.
  const inOrder = all.toSorted((a, b) => a.revision - b.revision)
  return distinctBy(inOrder, fullName)
}

/**
 * Reads one revision of a release in full. Undefined if Helm has pruned that revision, or if its record cannot be
 * decoded.
 */
export async function readRelease(reader: ClusterReader, ref: ReleaseRef): Promise<FullRelease | undefined> {
  const secret = await reader.get(
    'v1/secrets',
    `sh.helm.release.v1.${ref.name}.v${ref.revision}`,
    ref.storageNamespace,
  )
  const stored = secret && decode(secret)
  if (!stored) return undefined
  const manifest = parseRendered([stored.manifest], stored.namespace, { manager: managerOf(stored) })
  const templates = stored.chart.templates.map(({ data }) => Buffer.from(data, 'base64').toString())
  return {
    ...toRelease(secret, stored),
    values: stored.config,
    defaults: stored.chart.values,
    source: [...templates, ...stored.hooks.map(({ path }) => path)].join('\n'),
    manifest,
    documents: [stored, ...stored.hooks]
      .flatMap((each) => splitDocuments(each.manifest))
      .filter((text) => !/^kind: *CustomResourceDefinition/m.test(text)),
    isFromHelm4: stored.apply_method !== '',
  }
}

/**
 * Leaves out the releases that a GitOps tool has taken over. Helm's record then stays behind, and no longer describes
 * what is deployed.
 */
export function withoutTakenOver(
  releases: readonly Release[],
  live: readonly Template[],
): readonly Release[] {
  const managers = live.flatMap(({ manager }) => manager ?? [])
  const toolsByRelease = Map.groupBy(managers, ({ release }) => release && fullName(release))
  return releases.filter(
    (each) => toolsByRelease.get(fullName(each))?.some(({ tool }) => tool === 'helm') ?? true,
  )
}

export function findRelease<R extends ReleaseRef>(
  releases: readonly R[],
  manager: Manager | undefined,
): R | undefined {
  if (manager?.tool !== 'helm') return undefined
  const { namespace, name } = manager.release
  return releases.find((release) => release.namespace === namespace && release.name === name)
}
