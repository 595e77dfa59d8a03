/** Patches in the formats that kustomize, a Helm post-renderer and Flux accept. */
import { at } from '../../../core/json.ts'
import { read } from '../../../core/shape.ts'
import { templatePathOf } from '../../../k8s/pods/kinds.ts'
import { block, comment, fields, flow, item, textOf, under } from '../output/yaml.ts'
import type { Patch } from './patches.ts'

export interface TargetedPatch {
  /** The name is a regular expression. There is no namespace, because a kustomization may set that after its patches. */
  readonly target: { readonly kind: string; readonly name: string }
  readonly body: object
}

export interface KustomizePatch extends TargetedPatch {
  /** The pod spec of the target, for the positions of its containers. */
  readonly podSpec: unknown
}

export const toPattern = (name: string): string => name.replaceAll('.', '\\.')

export const withTarget = ({ workload, body }: Patch, name = toPattern(workload.name)): KustomizePatch => ({
  target: { kind: workload.kind, name },
  body,
  podSpec: workload.spec,
})

export const MOVED_CONTAINER_ADVICE =
  'If a "test" operation fails, its container has moved. Put the new position, counted from 0, in its "path" and in the next "path".'

/** A temporary field of the workload. */
const COPY = '/original'

const NAMES = {
  initContainers: [{ name: String }],
  containers: [{ name: String }],
  volumes: [{ name: String }],
}

/**
 * kustomize moves the containers that a strategic merge patch names to the front of their list, and merges list items that
 * look alike (https://github.com/kubernetes-sigs/kustomize/issues/3912). These JSON patches save the pod spec before
 * the merge, and restore all but the patched variables and volumes after it. They can address a container only by its
 * position, so the build fails if that changes.
 */
function confineMerge({ target, body, podSpec }: KustomizePatch) {
  const podPath = [...templatePathOf(target.kind), 'spec']
  const pod = `/${podPath.join('/')}`
  const patched = read(NAMES, at(body, ...podPath))
  const original = read(NAMES, podSpec)
  const variables = (['initContainers', 'containers'] as const).flatMap((list) =>
    patched[list].flatMap(({ name }, index) => {
      const position = original[list].findIndex((each) => each.name === name)
      const container = `${COPY}/${list}/${position < 0 ? index : position}`
      return [
        { op: 'test', path: `${container}/name`, value: name },
        { op: 'move', path: `${container}/env`, from: `${pod}/${list}/${index}/env` },
      ]
    }),
  )
  const volumes =
    patched.volumes.length > 0 ? [{ op: 'move', path: `${COPY}/volumes`, from: `${pod}/volumes` }] : []
  return {
    save: [{ op: 'copy', path: COPY, from: pod }],
    restore: [...variables, ...volumes, { op: 'move', path: pod, from: COPY }],
  }
}

function toEntries(patch: KustomizePatch): readonly string[] {
  const { save, restore } = confineMerge(patch)
  const toLines = (operations: readonly object[]) => operations.map((operation) => `- ${flow(operation)}`)
  return [toLines(save), block(patch.body), toLines(restore)].flatMap((lines) =>
    item([...fields({ target: patch.target }), 'patch: |', ...lines.map((line) => `  ${line}`)]),
  )
}

export const listPatches = (patches: readonly KustomizePatch[]): readonly string[] => [
  comment(
    'Each change has three patches. The first and the last keep kustomize from reordering the containers.',
  ),
  comment(MOVED_CONTAINER_ADVICE),
  ...under('patches', patches.flatMap(toEntries)),
]

export const componentFolderOf = (namespace: string): string => `components/${namespace}`

export const COMPONENT_ADVICE =
  'kustomize applies a component before the namePrefix, nameSuffix and patches of the same kustomization, and ignores a target that matches nothing. If those rename or change the workloads, create a second kustomization that lists yours under "resources" and the component under "components", and deploy that one.'

/** `patches` are those of one namespace. */
export const writeComponent = (patches: readonly Patch[]): string =>
  textOf([
    comment('List this folder under "components" in the kustomization that deploys these workloads.'),
    ...fields({ apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' }),
    ...listPatches(patches.map((patch) => withTarget(patch))),
  ])
