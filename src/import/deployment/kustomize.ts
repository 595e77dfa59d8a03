/** Patches in the form that kustomize, a Helm post-renderer and Flux take. */
import { block, comment, fields, item, textOf, under } from '../output/yaml.ts'
import type { Patch } from './patches.ts'

/** Each has a target without a namespace. A kustomization often sets that only after its patches have run. */
export const listPatches = (patches: readonly Patch[]): readonly string[] =>
  under(
    'patches',
    patches.flatMap(({ workload: { kind, name }, body }) =>
      // The name of a target is a regular expression.
      item([
        ...fields({ target: { kind, name: name.replaceAll('.', '\\.') } }),
        'patch: |',
        ...block(body).map((line) => `  ${line}`),
      ]),
    ),
  )

export const componentFolderOf = (namespace: string): string => `components/${namespace}`

/** `patches` are those of one namespace. */
export const writeComponent = (patches: readonly Patch[]): string =>
  textOf([
    comment('List this folder under "components" in the kustomization that deploys these workloads.'),
    ...fields({ apiVersion: 'kustomize.config.k8s.io/v1alpha1', kind: 'Component' }),
    ...listPatches(patches),
  ])
