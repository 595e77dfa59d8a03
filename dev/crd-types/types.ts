/** Generates the TypeScript types of the `spec` and `status` in a CRD. */
import { compile, type JSONSchema, type Options } from 'json-schema-to-typescript'
import { childrenOf } from '../reference/fields.ts'
import type { Schema } from '../reference/schemas.ts'
import type { TypedKind } from './kinds.ts'

const OPTIONS: Partial<Options> = {
  // The API server prunes unknown fields.
  additionalProperties: false,
  readonly: true,
  bannerComment: '',
  style: { semi: false, singleQuote: true, printWidth: 110 },
}

export async function generateTypes(kind: TypedKind): Promise<string> {
  const declarations = childrenOf(kind.schema).map(({ path, schema }) =>
    compile(toJsonSchema(kind, schema, path), path, {
      ...OPTIONS,
      undefinedOptionalProperties: path === 'status' && kind.allowsUndefinedInStatus,
    }),
  )
  return (await Promise.all(declarations)).join('\n')
}

/** Omits the limits, because `maxItems` would turn a list into a union of tuples. */
function toJsonSchema(kind: TypedKind, schema: Schema, path: string): JSONSchema {
  const { description, items, properties, additionalProperties } = schema
  const title = kind.names[path]
  const values = kind.values[path] ?? schema.enum
  return {
    type: schema['x-kubernetes-int-or-string'] ? ['string', 'integer'] : (schema.type as JSONSchema['type']),
    ...(title && { title }),
    ...(description && { description: wrapLines(description) }),
    ...(values && { enum: [...values] }),
    ...(items && { items: toJsonSchema(kind, items, `${path}[]`) }),
    ...(properties && convertFields(kind, schema, path)),
    ...(additionalProperties && {
      additionalProperties: toJsonSchema(kind, additionalProperties, `${path}.*`),
    }),
  }
}

function convertFields(
  kind: TypedKind,
  { properties = {}, required = [] }: Schema,
  path: string,
): JSONSchema {
  const fields = Object.entries(properties).map(([name, field]) => [
    name,
    toJsonSchema(kind, field, `${path}.${name}`),
  ])
  const alwaysSet = Object.keys(properties).filter((name) => kind.alwaysSet.includes(`${path}.${name}`))
  return { properties: Object.fromEntries(fields), required: [...required, ...alwaysSet] }
}

/** Prettier does not wrap comments. */
const wrapLines = (text: string): string => text.replace(/(.{1,100})(?: |$)/g, '$1\n').trimEnd()
