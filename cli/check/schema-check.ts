/**
 * Compares account sources with the application schema. The mint service skips this check, because a failure would stop
 * it from serving the kind.
 */
import { at, isObject, type Json, listAt, own, textAt } from '../../src/core/json.ts'
import { fail } from '../../src/core/result.ts'
import { ROOT, readBlock } from '../../src/definitions/block.ts'
import { requiresPassword } from '../../src/definitions/values.ts'
import type { ApplicationDefinition } from '../../src/k8s/objects.ts'

export interface FieldProblem {
  readonly field: string
  readonly problem: string
}

/** Returns the first contradiction between the account sources and the schema. The credentials block must be valid. */
export function schemaProblem(
  definition: ApplicationDefinition,
  schema: Json | undefined,
): FieldProblem | undefined {
  if (schema === undefined && at(definition.spec, 'application', 'openAPISchema')) {
    return {
      field: 'spec.application.openAPISchema',
      problem: 'must be a string that contains a JSON object',
    }
  }
  const block = readBlock(definition, (field, problem) =>
    fail({ reason: 'definition_wrong', definition: definition.metadata.name, field, problem }),
  )
  const sources = block.ok ? listAt(block.value, 'accounts') : []
  for (const [index, source] of sources.entries()) {
    const wrong = sourceProblem(source, schema)
    if (wrong) return { ...wrong, field: `${ROOT}.accounts[${index}].${wrong.field}` }
  }
  return undefined
}

/** For each kind of source: the field that holds a path, the type there, and the schema keyword for one entry. */
const READS: Readonly<Record<string, { field: string; type: string; entry?: string }>> = {
  ValuesMap: { field: 'path', type: 'object', entry: 'additionalProperties' },
  ValuesList: { field: 'path', type: 'array', entry: 'items' },
  Static: { field: 'when', type: 'boolean' },
}

function sourceProblem(source: unknown, schema: unknown): FieldProblem | undefined {
  const reads = READS[textAt(source, 'kind') ?? '']
  const path = reads && textAt(source, reads.field)
  if (reads === undefined || path === undefined) return undefined
  if (path.startsWith('spec.') && at(schema, 'properties', 'spec') === undefined) {
    return {
      field: reads.field,
      problem: `paths start inside the values: write ${path.replace(/^spec\.(values\.)?/, '')}`,
    }
  }
  let node = schema
  for (const name of path.split('.')) {
    const unknown = unknownField(node, name)
    if (unknown !== undefined) return { field: reads.field, problem: unknown }
    node = at(node, 'properties', name)
  }
  const type = textAt(node, 'type') ?? reads.type
  if (type !== reads.type)
    return {
      field: reads.field,
      problem: `must point to the type ${reads.type}, but openAPISchema says ${JSON.stringify(type)}`,
    }
  return reads.entry
    ? entryProblem(source, own(node, reads.entry), schemaPathOf(path, reads.entry))
    : undefined
}

/** Where the schema describes one entry, such as `properties.users.additionalProperties`. */
const schemaPathOf = (path: string, keyword: string): string =>
  [...path.split('.').map((name) => `properties.${name}`), keyword].join('.')

function entryProblem(source: unknown, entry: unknown, where: string): FieldProblem | undefined {
  if (own(source, 'owner') !== 'platform' && requiresPassword(entry)) {
    return {
      field: 'path',
      problem: `openAPISchema requires a password for each user, but passwords are minted: remove "password" from ${where}.required, there and in the chart's values.schema.json`,
    }
  }
  const nameField = textAt(source, 'nameField')
  const unknown = nameField && unknownField(entry, nameField)
  return unknown ? { field: 'nameField', problem: unknown } : undefined
}

/**
 * Returns a problem if the schema rules out a field of this name. A schema that lists no fields, or allows others,
 * rules nothing out. Names that start with `_` are accepted, because the platform sets them.
 */
function unknownField(node: unknown, name: string): string | undefined {
  const properties = own(node, 'properties')
  const known = isObject(properties) ? Object.keys(properties) : []
  const isOpen = own(node, 'additionalProperties') || own(node, 'x-kubernetes-preserve-unknown-fields')
  if (isOpen || known.length === 0 || known.includes(name) || name.startsWith('_')) return undefined
  return `openAPISchema has no field ${JSON.stringify(name)}, only ${known.map((each) => JSON.stringify(each)).join(', ')}`
}
