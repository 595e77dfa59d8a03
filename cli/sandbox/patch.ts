/** Applies the body of a PATCH in the sandbox. Strategic merge patches and server-side apply are not supported. */
import { getIn, immutableJSONPatch, type JSONPatchOperation, parsePath } from 'immutable-json-patch'
import { isObject, isSameJson } from '../../src/core/json.ts'
import { badRequest, StatusError, unsupportedMediaType } from './status.ts'

export function applyPatch(target: unknown, patch: unknown, mediaType: string): unknown {
  if (mediaType === 'application/merge-patch+json') return mergePatch(target, patch)
  if (mediaType === 'application/json-patch+json') return jsonPatch(target, patch)
  throw unsupportedMediaType(mediaType)
}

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
function jsonPatch(target: unknown, patch: unknown): unknown {
  if (!Array.isArray(patch)) throw badRequest('a JSON patch must be a list')
  try {
    return patch.reduce(applyOne, target)
  } catch {
    // kube-apiserver reports neither the path nor the cause.
    throw new StatusError(422, 'Invalid', 'the patch does not apply', { details: {} })
  }
}

/**
 * Applies one JSON Patch operation. Paths are checked as kube-apiserver checks them: `replace` adds a missing key, and
 * a missing key tests equal to null.
 */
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
