/**
 * Gets, creates, updates and deletes single objects in the sandbox, with the preconditions, finalizers and quotas of
 * Kubernetes. Unlike in a cluster, garbage collection finishes within the request that deletes an object.
 */
import { at, isSameJson, textAt } from '../../src/core/json.ts'
import type { OwnerReference } from '../../src/k8s/objects.ts'
import {
  groupOf,
  type KubeObject,
  NAMESPACES,
  QUOTAS,
  RESOURCE_TYPES,
  type RequestPath,
  type ResourceType,
  WORKLOADS,
  withMetadata,
} from './objects.ts'
import { alreadyExists, badRequest, conflict, forbidden, invalid, notFound, StatusError } from './status.ts'
import type { Store } from './store.ts'
import { decode, validateObject } from './validation.ts'

interface Write extends RequestPath {
  /** Run all checks without storing anything. */
  readonly dryRun?: boolean
  /** Write the status subresource. */
  readonly isStatus?: boolean
}

export function getObject(store: Store, target: RequestPath): KubeObject {
  const found = store.find(target.type, target.namespace, target.name)
  if (found === undefined) throw notFound(target)
  return found
}

/** Creates an object. The checks run in the order of kube-apiserver: namespace, validation, quota, storage. */
export function create(store: Store, write: Write, body: unknown): KubeObject {
  const { type, namespace, dryRun } = write
  const sent = decode(write, body)
  const { generateName, resourceVersion } = sent.metadata
  const name = sent.metadata.name || (generateName ? generateName + store.newSuffix() : '')
  const target = { type, namespace, name }
  if (!type.isClusterScoped) checkNamespace(store, target)
  const object = withMetadata(
    { ...sent, status: type.initialStatus },
    { name, uid: store.newUid(), creationTimestamp: store.timestamp(), generation: type.isCustom && 1 },
  )
  validateObject(type, object)
  checkQuota(store, target)
  if (resourceVersion)
    throw new StatusError(500, '', 'resourceVersion should not be set on objects to be created')
  if (store.find(type, namespace, name)) throw alreadyExists(target)
  return dryRun ? object : store.put(type, object)
}

function checkNamespace(store: Store, target: RequestPath): void {
  const { metadata } = getObject(store, { type: NAMESPACES, namespace: '', name: target.namespace })
  if (metadata.deletionTimestamp === undefined) return
  const why = `unable to create new content in namespace ${metadata.name} because it is being terminated`
  throw forbidden(target, why, [{ reason: 'NamespaceTerminating' }])
}

/** Throws a 403 if one more object would exceed a ResourceQuota. Only object counts are supported, as plain numbers. */
function checkQuota(store: Store, target: RequestPath): void {
  const { type, namespace } = target
  for (const { spec, metadata } of store.list(QUOTAS, namespace)) {
    const limit = at(spec, 'hard', type.plural) ?? at(spec, 'hard', `count/${type.plural}`)
    if (limit !== undefined && store.list(type, namespace).length >= Number(limit))
      throw forbidden(target, `exceeded quota: ${metadata.name}, requested: ${type.plural}=1`)
  }
}

/** Updates an object or its status. Returns the updated object, even if removing its last finalizer deleted it. */
export function update(store: Store, write: Write, body: unknown): KubeObject {
  const { type, name, isStatus, dryRun } = write
  const sent = decode(write, body)
  if (sent.metadata.name !== name) throw badRequest('the object has another name than the request')
  const old = getUnchanged(store, write, sent.metadata)
  if (type.isCustom && !sent.metadata.resourceVersion)
    throw invalid(type.kind, name, 'metadata.resourceVersion', 'must be specified for an update')

  const object = isStatus ? { ...old, status: sent.status } : replaced(old, sent)
  validateObject(type, object, old)
  if (dryRun || isSameJson(object, old)) return object
  if (object.metadata.deletionTimestamp === undefined || mustWait(object)) return store.put(type, object)
  store.remove(type, object)
  collectGarbage(store)
  return object
}

/** Returns the object that an update results in. It keeps the old status and the metadata that the server controls. */
function replaced(old: KubeObject, sent: KubeObject): KubeObject {
  const { labels, annotations, ownerReferences, finalizers } = sent.metadata
  const generation = isSameJson(sent.spec, old.spec) ? old.metadata.generation : nextGeneration(old)
  const metadata = { ...old.metadata, labels, annotations, ownerReferences, finalizers, generation }
  return { ...sent, metadata, status: old.status }
}

const nextGeneration = ({ metadata: { generation } }: KubeObject) => generation && generation + 1

/** Returns the stored object. Throws a 409 if it lacks the uid or resourceVersion that the request expects. */
function getUnchanged(store: Store, target: RequestPath, preconditions: unknown): KubeObject {
  const old = getObject(store, target)
  for (const field of ['uid', 'resourceVersion'] as const) {
    const expected = textAt(preconditions, field)
    if (expected !== undefined && expected !== old.metadata[field]) throw conflict(target)
  }
  return old
}

/** Deletes an object. Returns the object if its deletion is still pending, and otherwise a Status. */
export function remove(store: Store, write: Write, preconditions: unknown): object {
  const old = getUnchanged(store, write, preconditions)
  const left = write.dryRun ? undefined : startDeleting(store, write.type, old)
  collectGarbage(store)
  return left ?? { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success' }
}

/** Whether deletion is deferred: a namespace waits for its content, and any object for its finalizers. */
const mustWait = ({ kind, metadata }: KubeObject): boolean =>
  kind === 'Namespace' || metadata.finalizers !== undefined

/** Deletes an object. If it must wait, marks it instead and returns it. */
function startDeleting(store: Store, type: ResourceType, old: KubeObject): KubeObject | undefined {
  if (!mustWait(old)) return void store.remove(type, old)
  if (old.metadata.deletionTimestamp) return old
  const marked = withMetadata(old, { deletionTimestamp: store.timestamp(), generation: nextGeneration(old) })
  return store.put(type, type === NAMESPACES ? { ...marked, status: { phase: 'Terminating' } } : marked)
}

/** Does the work of the namespace controller and the garbage collector, until nothing changes. */
export function collectGarbage(store: Store): void {
  const version = store.version()
  for (const namespace of store.list(NAMESPACES)) {
    if (namespace.metadata.deletionTimestamp) emptyNamespace(store, namespace)
  }
  for (const type of RESOURCE_TYPES) {
    for (const object of store.list(type)) {
      const { ownerReferences, namespace = '' } = object.metadata
      const living = ownerReferences?.filter((owner) => exists(store, owner, namespace))
      if (living?.length === ownerReferences?.length) continue
      if (living?.length === 0) startDeleting(store, type, object)
      else store.put(type, withMetadata(object, { ownerReferences: living }))
    }
  }
  if (store.version() > version) collectGarbage(store)
}

function emptyNamespace(store: Store, namespace: KubeObject): void {
  const { name, finalizers } = namespace.metadata
  const left = RESOURCE_TYPES.flatMap((type) =>
    store.list(type, name).flatMap((object) => startDeleting(store, type, object) ?? []),
  )
  if (left.length === 0 && finalizers === undefined) store.remove(NAMESPACES, namespace)
}

/**
 * Whether the owner exists. An owner counts as present if the sandbox does not serve its kind, or if it is a workload,
 * which the sandbox does not run.
 */
function exists(store: Store, { apiVersion, kind, name, uid }: OwnerReference, namespace: string): boolean {
  const type = RESOURCE_TYPES.find((each) => each.kind === kind && each.group === groupOf(apiVersion))
  if (type === undefined || WORKLOADS.includes(type)) return true
  return store.find(type, namespace, name)?.metadata.uid === uid
}
