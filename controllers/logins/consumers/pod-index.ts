/**
 * Indexes the pods of every workload in a namespace, whichever Secrets they reference. When a pod template switches to
 * another Secret, the earlier pods are connected to the new Secret only through their workload.
 */
import { type Json, textAt } from '../../../src/core/json.ts'
import { findController } from '../../k8s/pod-owners.ts'
import type { WorkloadPod } from './consumers.ts'

/** The estimated size of an entry, excluding the names of the pod and its controller. */
const ENTRY_BYTES = 50

const sizeOf = (name: string, controller: string): number => name.length + controller.length + ENTRY_BYTES
const nameOf = (pod: Json): string => textAt(pod, 'metadata', 'name') ?? ''

export function createPodIndex() {
  const controllerByPod = new Map<string, string>()
  const podsByController = new Map<string, Map<string, WorkloadPod>>()
  let bytes = 0
  let isDropped = false

  function remove(pod: Json): void {
    const name = nameOf(pod)
    const controller = controllerByPod.get(name)
    if (controller === undefined) return
    controllerByPod.delete(name)
    const pods = podsByController.get(controller)
    pods?.delete(name)
    if (pods?.size === 0) podsByController.delete(controller)
    bytes -= sizeOf(name, controller)
  }

  function put(pod: Json): void {
    remove(pod)
    const controller = findController(pod)
    if (controller === undefined || isDropped) return
    const name = nameOf(pod)
    const createdAt = Date.parse(textAt(pod, 'metadata', 'creationTimestamp') ?? '') || 0
    const isTerminating = Boolean(textAt(pod, 'metadata', 'deletionTimestamp'))
    const pods = podsByController.get(controller) ?? new Map<string, WorkloadPod>()
    podsByController.set(controller, pods.set(name, { name, createdAt, isTerminating }))
    controllerByPod.set(name, controller)
    bytes += sizeOf(name, controller)
  }

  /** Empties the index to free memory. The index ignores all pods from then on. */
  function drop(): void {
    controllerByPod.clear()
    podsByController.clear()
    bytes = 0
    isDropped = true
  }

  return {
    put,
    remove,
    drop,
    bytes: () => bytes,
    isDropped: () => isDropped,
    podsOf: (workload: string): readonly WorkloadPod[] => [
      ...(podsByController.get(workload)?.values() ?? []),
    ],
  }
}
