/** Relaxes a schema for a patch, which has only some fields. The others may be in the manifest that it changes. */
import { isObject } from '../../../../src/core/json.ts'
import { listNamedFields } from './rules.ts'
import type { Schema } from './schema.ts'

/** The schema without its demands for fields, and without each rule that names a field that the patch lacks. */
export function relaxForPatch(schema: Schema, patch: unknown): Schema {
  const present = listKeys(patch)
  function relax({ required: _, minItems: __, properties, items, ...rest }: Schema): Schema {
    const rules = rest['x-kubernetes-validations'] ?? []
    const fields = Object.entries(properties ?? {}).map(([name, field]) => [name, relax(field)])
    return {
      ...rest,
      ...(properties && { properties: Object.fromEntries(fields) }),
      ...(items && { items: relax(items) }),
      'x-kubernetes-validations': rules.filter(({ rule }) =>
        listNamedFields(rule).every((name) => present.has(name)),
      ),
    }
  }
  return relax(schema)
}

/** Collects the keys of a value, at any depth. */
function listKeys(value: unknown): ReadonlySet<string> {
  const keys = new Set<string>()
  const parts = new Set([value])
  for (const part of parts) {
    if (!isObject(part) && !Array.isArray(part)) continue
    for (const [key, inner] of Object.entries(part)) {
      keys.add(key)
      parts.add(inner)
    }
  }
  return keys
}
