/** Finds the workload that controls a pod. */
import { at, textAt } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { WORKLOAD_KINDS } from '../../src/k8s/pods/kinds.ts'

/**
 * The length at which a formatted reference is truncated. Kubernetes does not limit the kind and the name in an owner
 * reference.
 */
const MAX_NAME_LENGTH = 320

const OWNERS = [{ kind: String, name: String, controller: Boolean }]

/** Names an object as kubectl does, such as `deployment/web`. */
export const formatReference = (kind: string, name: string): string =>
  `${kind.toLowerCase()}/${name}`.slice(0, MAX_NAME_LENGTH)

export const findOwner = (object: unknown) =>
  read(OWNERS, at(object, 'metadata', 'ownerReferences')).find(({ controller }) => controller)

/**
 * Returns the workload that controls a pod, such as `deployment/web`. For the pod of a ReplicaSet, this is the workload
 * that the ReplicaSet is named after, if there is one.
 */
export function findController(pod: unknown): string | undefined {
  const owner = findOwner(pod)
  if (owner?.kind === 'ReplicaSet') {
    for (const { kind, hashLabel } of WORKLOAD_KINDS) {
      const suffix = hashLabel && `-${textAt(pod, 'metadata', 'labels', hashLabel)}`
      if (suffix && owner.name.endsWith(suffix))
        return formatReference(kind, owner.name.slice(0, -suffix.length))
    }
  }
  return owner && formatReference(owner.kind, owner.name)
}
