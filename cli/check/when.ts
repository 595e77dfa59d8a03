/**
 * Finds a misspelled `when` of a Static source. An absent setting counts as true, so the account would always exist. A
 * schema that forbids the field is already a problem of the definition.
 */
import { collect, type Finding, finding } from '../../src/core/finding.ts'
import { at, type Json, own } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { ROOT } from '../../src/definitions/block.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import { schemaAt } from '../../src/definitions/values.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { isSimilar } from './misspelled-type.ts'

const CONSEQUENCE = 'An absent setting counts as true, so the account exists'

/** The settings that the schema does not describe. The platform sets those that start with `_`. */
const findUndescribed = ({ sources, schema }: CredentialRules) =>
  sources.flatMap(({ when }, index) =>
    when === undefined || when.startsWith('_') || schemaAt(schema, when) !== undefined
      ? []
      : { when, field: `${ROOT}.accounts[${index}].when` },
  )

const propertiesOf = (schema: unknown): Json => read(Object, own(schema, 'properties'))

/** The path with its typos corrected. Undefined if nothing below `root` resembles it. */
function findIntended(path: string, root: unknown, fieldsOf: (node: unknown) => Json): string | undefined {
  const intended: string[] = []
  let node = root
  for (const written of path.split('.')) {
    const fields = fieldsOf(node)
    const name = Object.hasOwn(fields, written)
      ? written
      : Object.keys(fields).find((each) => isSimilar(each, written))
    if (name === undefined) return undefined
    intended.push(name)
    node = fields[name]
  }
  return intended.join('.')
}

export function compareWhenWithSchema(rules: CredentialRules): readonly Finding[] {
  if (Object.keys(propertiesOf(rules.schema)).length === 0) return []
  return findUndescribed(rules).map(({ when, field }) => {
    const intended = findIntended(when, rules.schema, propertiesOf)
    const remedy = intended ? `did you mean ${intended}?` : 'correct the name, or add the field to the schema'
    return finding(
      'MisspelledWhen',
      `${field}: openAPISchema has no field ${quote(when)}. ${CONSEQUENCE}`,
      remedy,
    )
  })
}

/**
 * Finds a misspelled `when` by comparing it with the values of a release. Without a schema, only they can reveal the
 * typo.
 */
export const compareWhenWithValues = (rules: CredentialRules, values: unknown): readonly Finding[] =>
  collect(
    findUndescribed(rules).map(({ when, field }) => {
      const intended = findIntended(when, values, (node) => read(Object, node)) ?? when
      return (
        intended !== when &&
        typeof at(values, ...intended.split('.')) === 'boolean' &&
        finding(
          'MisspelledWhen',
          `spec.values has ${quote(intended)}, but ${field} of the definition ${quote(rules.definition)} is ${quote(when)}. ${CONSEQUENCE}`,
          'correct one of the names',
        )
      )
    }),
  )
