import { getIn, immutableJSONPatch, type JSONPatchOperation, parsePath } from 'immutable-json-patch'
import { isObject, isSameJson } from '../core/json.ts'
import { ok } from '../core/result.ts'
import { badRequest, type Outcome, unapplied } from './status.ts'

/** JSON merge patch (RFC 7396). */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch
  const result = new Map(Object.entries(isObject(target) ? target : {}))
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) result.delete(key)
    else result.set(key, mergePatch(result.get(key), value))
  }
  return Object.fromEntries(result)
}

/** JSON Patch (RFC 6902). */
export function jsonPatch(target: unknown, patch: unknown): Outcome<unknown> {
  if (!Array.isArray(patch) || !patch.every(isObject)) {
    return badRequest('json: cannot unmarshal object into Go value of type jsonpatch.Patch')
  }
  try {
    return ok((patch as unknown as JSONPatchOperation[]).reduce(applyOne, target))
  } catch {
    return unapplied()
  }
}

/** Paths are checked as kube-apiserver checks them: `replace` adds a missing key, and a missing key tests equal to null. */
function applyOne(document: unknown, operation: JSONPatchOperation): unknown {
  const path = parsePath(document, 'from' in operation ? operation.from : operation.path)
  const [parent, value] = [getIn(document, path.slice(0, -1)), getIn(document, path)]
  if (Array.isArray(parent) ? Number(path.at(-1)) <= parent.length : isObject(parent)) {
    if (operation.op === 'test' && isSameJson(value ?? null, operation.value)) return document
    if (operation.op === 'replace' && isObject(parent))
      return immutableJSONPatch(document, [{ ...operation, op: 'add' }])
    if (operation.op === 'add' || value !== undefined) return immutableJSONPatch(document, [operation])
  }
  throw new Error('the path does not exist')
}
