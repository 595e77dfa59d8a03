/** Reads and compares namespaces for the checks. In a manifest, the namespace may be missing or have a placeholder. */
import { filledAt } from '../../src/core/json.ts'
import { mayEqual } from '../shared/manifests/placeholder.ts'

export const readNamespace = (object: unknown) => filledAt(object, 'metadata', 'namespace')

/** Whether two namespaces may be the same. A manifest without a namespace could be applied to any. */
export const mayBeSame = (one: string | undefined, other: string | undefined): boolean =>
  !one || !other || mayEqual(one, other)
