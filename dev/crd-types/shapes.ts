/** Generates the shapes with which `src/core/shape.ts` reads an object that nothing has validated. */
import { childrenOf } from '../reference/fields.ts'
import type { Schema } from '../reference/schemas.ts'
import type { TypedKind } from './kinds.ts'

const LEAVES: Readonly<Record<string, string>> = {
  string: 'String',
  boolean: 'Boolean',
  integer: 'Number',
  number: 'Number',
  object: 'Object',
}

/** Declares a constant for each named type, such as SERVER_SPEC for ServerSpec. */
export function generateShapes(kind: TypedKind): string {
  const declarations: string[] = []

  /** Returns an expression. A named shape is declared before the shapes that refer to it. */
  function visit(schema: Schema, path: string): string {
    const expression = toExpression(schema, path)
    const constant = kind.names[path]?.replace(/\B[A-Z]/g, '_$&').toUpperCase()
    if (constant) declarations.push(`export const ${constant} = ${expression}\n`)
    return constant ?? expression
  }

  function toExpression({ type = '', items, properties }: Schema, path: string): string {
    if (items) return `[${visit(items, `${path}[]`)}]`
    if (properties) {
      const fields = Object.entries(properties)
        // A shape has no unions. Reading such a field as either type would silently lose the other.
        .filter(([, field]) => !field['x-kubernetes-int-or-string'])
        .map(([name, field]) => `${name}: ${visit(field, `${path}.${name}`)},`)
      return `{\n${indent(fields.join('\n'))}\n}`
    }
    const leaf = LEAVES[type]
    if (!leaf) throw new Error(`${kind.source}: ${path} has no valid type. Set its "type" to an OpenAPI type`)
    return leaf
  }

  for (const { schema, path } of childrenOf(kind.schema)) visit(schema, path)
  return declarations.join('\n')
}

const indent = (text: string): string => text.replace(/^/gm, '  ')
