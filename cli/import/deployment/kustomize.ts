/** Patches in the formats that kustomize, a Helm post-renderer and Flux accept. */
import { at } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { templatePathOf } from '../../../src/k8s/pods/kinds.ts'
import { block, comment, fields, flow, item, textOf, under } from '../output/yaml.ts'
import type { Patch } from './patches.ts'

export interface TargetedPatch {
  /**
   * The workload to patch. The name is a regular expression. There is no namespace, because a kustomization may set
   * that after its patches.
   */
  readonly target: { readonly kind: string; readonly name: string }
  readonly body: object
}

export const toPattern = (name: string): string => name.replaceAll('.', '\\.')

export const withTarget = ({ workload, body }: Patch, name = toPattern(workload.name)): TargetedPatch => ({
  target: { kind: workload.kind, name },
  body,
})

export const MISSING_CONTAINER_ADVICE =
  'If a "test" operation fails, the workload lacks a patched container at this point. If it was renamed, change its name in these patches.'

/** A temporary field of the workload, with the pod spec that no merge has touched. */
const ORIGINAL = '/original'

const NAMES = {
  initContainers: [{ name: String }],
  containers: [{ name: String }],
  volumes: [{ name: String }],
}

type Operations = readonly object[]

/**
 * Returns the JSON patches that confine a strategic merge to the patched variables and volumes. A strategic merge is
 * the only patch that finds a container by name. However, kustomize moves that container to the front of its list, and
 * drops repeated ports and variables (https://github.com/kubernetes-sigs/kustomize/issues/3912).
 *
 * The JSON patches cannot know a container's position, which an overlay or a chart's values can change. Instead, they
 * use the way in which every merge treats two items with the same name: the second one replaces the first. That happens
 * in a scratch list. It is the `env` of an ephemeral container, because no template has those, and kustomize merges the
 * items of `env` by name without changing their fields.
 */
function confineMerge({
  target,
  body,
}: TargetedPatch): Record<'extract' | 'reinsert' | 'restore', Operations> {
  const podPath = [...templatePathOf(target.kind), 'spec']
  const pod = `/${podPath.join('/')}`
  const patched = read(NAMES, at(body, ...podPath))
  const lists = (['initContainers', 'containers'] as const)
    .filter((name) => patched[name].length > 0)
    .map((name, index) => ({
      name,
      containers: patched[name],
      original: `${ORIGINAL}/${name}`,
      scratch: `${pod}/ephemeralContainers/${index}/env`,
    }))
  return {
    // The merge replaces each placeholder with an unchanged copy of its container.
    extract: [
      { op: 'copy', path: ORIGINAL, from: pod },
      { op: 'add', path: `${pod}/ephemeralContainers`, value: lists.map(({ name }) => ({ name })) },
      ...lists.flatMap(({ containers, original, scratch }) => [
        { op: 'copy', path: scratch, from: original },
        ...containers.map(({ name }, index) => ({
          op: 'add',
          path: `${scratch}/${index}`,
          value: { name, missing: true },
        })),
      ]),
    ],
    // Each copy gets the merged variables and is appended. The next merge puts it in the place of its original.
    reinsert: [
      ...lists.flatMap(({ name, containers, original, scratch }) => [
        ...containers.flatMap((_, index) => [
          { op: 'test', path: `${scratch}/${index}/missing`, value: null },
          { op: 'move', path: `${scratch}/${index}/env`, from: `${pod}/${name}/${index}/env` },
          { op: 'copy', path: `${original}/-`, from: `${scratch}/${index}` },
        ]),
        { op: 'move', path: scratch, from: original },
      ]),
      ...(patched.volumes.length > 0
        ? [{ op: 'move', path: `${ORIGINAL}/volumes`, from: `${pod}/volumes` }]
        : []),
    ],
    restore: [
      ...lists.map(({ original, scratch }) => ({ op: 'move', path: original, from: scratch })),
      { op: 'move', path: pod, from: ORIGINAL },
    ],
  }
}

function toEntries(patch: TargetedPatch): readonly string[] {
  const { target, body } = patch
  const { extract, reinsert, restore } = confineMerge(patch)
  const emptyMerge = { kind: target.kind, metadata: { name: 'unchanged' } }
  const toLines = (operations: Operations) => operations.map((operation) => `- ${flow(operation)}`)
  return [toLines(extract), block(body), toLines(reinsert), block(emptyMerge), toLines(restore)].flatMap(
    (lines) => item([...fields({ target }), 'patch: |', ...lines.map((line) => `  ${line}`)]),
  )
}

export const listPatches = (patches: readonly TargetedPatch[]): readonly string[] => [
  comment(
    'Each workload has five patches, of which the second is the change. The others keep kustomize from',
  ),
  comment('reordering the containers. They use "original" and "ephemeralContainers" as temporary fields.'),
  comment(MISSING_CONTAINER_ADVICE),
  ...under('patches', patches.flatMap(toEntries)),
]

export const componentFolderOf = (namespace: string): string => `components/${namespace}`

export const COMPONENT_ADVICE =
  'kustomize applies a component before the namePrefix, nameSuffix and patches of the same kustomization, and ignores a target that matches nothing. If those rename a workload, or add the container or the variable that has the password, create a second kustomization that lists yours under "resources" and the component under "components", and deploy that one.'

/** Returns the kustomization of a component that applies the patches of one namespace. */
export const writeComponent = (patches: readonly Patch[]): string =>
  textOf([
    comment('List this folder under "components" in the kustomization that deploys these workloads.'),
    ...fields({ apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' }),
    ...listPatches(patches.map((patch) => withTarget(patch))),
  ])
