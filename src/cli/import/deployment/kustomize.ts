/** Patches in the formats that kustomize, a Helm post-renderer and Flux accept. */
import { block, comment, fields, item, textOf, under } from '../output/yaml.ts'
import type { Patch } from './patches.ts'

export interface TargetedPatch {
  /** The name is a regular expression. There is no namespace, because a kustomization may set that after its patches. */
  readonly target: { readonly kind: string; readonly name: string }
  readonly body: object
}

export const toPattern = (name: string): string => name.replaceAll('.', '\\.')

export const withTarget = ({ workload, body }: Patch, name = toPattern(workload.name)): TargetedPatch => ({
  target: { kind: workload.kind, name },
  body,
})

export const listPatches = (patches: readonly TargetedPatch[]): readonly string[] =>
  under(
    'patches',
    patches.flatMap(({ target, body }) =>
      item([...fields({ target }), 'patch: |', ...block(body).map((line) => `  ${line}`)]),
    ),
  )

export const componentFolderOf = (namespace: string): string => `components/${namespace}`

/** `patches` are those of one namespace. */
export const writeComponent = (patches: readonly Patch[]): string =>
  textOf([
    comment('List this folder under "components" in the kustomization that deploys these workloads.'),
    ...fields({ apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' }),
    ...listPatches(patches.map((patch) => withTarget(patch))),
  ])
