/** The workloads of a Helm release as its next operation would apply them. Several checks share one read. */
import type { Lookup } from '../../../k8s/pods/variables.ts'
import { listReferences } from '../cluster/inputs.ts'
import { toWorkload, type Workload } from '../cluster/workloads.ts'
import { type Release, readRelease } from '../helm/releases.ts'
import type { State } from './state.ts'

interface RenderedWorkload {
  readonly workload: Workload
  /** Prefers the Secrets and ConfigMaps of the release to the live ones. */
  readonly lookup: Lookup
}

/** Each inventory has its own `Release` objects, so an entry lasts for one verification. */
const byRelease = new WeakMap<Release, Promise<readonly RenderedWorkload[]>>()

/** Without the hooks, which are workloads of the inventory already. */
export function readRenderedWorkloads(state: State, ref: Release): Promise<readonly RenderedWorkload[]> {
  const workloads = byRelease.get(ref) ?? render(state, ref)
  byRelease.set(ref, workloads)
  return workloads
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
