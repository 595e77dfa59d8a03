/** The workloads of a Helm release as its next operation would apply them. Several checks share one read. */
import type { Lookup } from '../../shared/k8s/pod-variables.ts'
import { listReferences } from '../cluster/inputs.ts'
import { toWorkload, type Workload } from '../cluster/workloads.ts'
import { type Release, readRelease } from '../helm/releases.ts'
import type { State } from './state.ts'

interface RenderedWorkload {
  readonly workload: Workload
  /** Looks up a Secret or ConfigMap, and prefers those of the release to the live ones. */
  readonly lookup: Lookup
}

/** Caches the rendered workloads. Each inventory has its own `Release` objects, so an entry lasts for one verification. */
const byRelease = new WeakMap<Release, Promise<readonly RenderedWorkload[]>>()

/** Returns the workloads of a release without its hooks, which are in the inventory already. */
export function readRenderedWorkloads(state: State, ref: Release): Promise<readonly RenderedWorkload[]> {
  return byRelease.getOrInsertComputed(ref, () => render(state, ref))
}

async function render({ reader, inventory }: State, ref: Release): Promise<readonly RenderedWorkload[]> {
  const release = await readRelease(reader, ref)
  if (!release) return []
  const { templates, overlay } = release.manifest
  await inventory.data.load(templates.flatMap(listReferences))
  return templates.map((template) => {
    const lookup = overlay(template.namespace, inventory.data.lookupIn(template.namespace))
    return { workload: toWorkload(template, lookup), lookup }
  })
}
