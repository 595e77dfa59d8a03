/** Checks an ApplicationDefinition with the code of the mint service. */
import { finding } from '../../src/core/finding.ts'
import { isObject, type Json, own, textAt } from '../../src/core/json.ts'
import { DEFINITION_ANNOTATION } from '../../src/definitions/block.ts'
import { type Definitions, indexDefinitions } from '../../src/definitions/lookup.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import type { Webhooks } from '../../src/definitions/webhook.ts'
import { toStatus } from '../../src/handlers/status.ts'
import { isDnsSubdomain } from '../../src/k8s/names.ts'
import { definitionOf } from '../shared/manifests/files.ts'
import { failed, invalidField, type Outcome } from './outcome.ts'
import { BAD_NAME, NOT_ASKED } from './release.ts'
import { type FieldProblem, schemaProblem } from './schema-check.ts'
import { compareWhenWithSchema } from './when.ts'

/** Which webhooks a definition may declare. */
export type WebhookPolicy = Omit<Webhooks, 'ask'>

/** Indexes the definitions for an offline check, in which they never call their webhooks. */
export const indexForCheck = (objects: readonly Json[], policy: WebhookPolicy): Definitions =>
  indexDefinitions(objects.map(definitionOf), { ...policy, ask: async () => ({ ok: false, why: NOT_ASKED }) })

/** Returns the first problem of a definition, or else prints a summary and returns the warnings. */
export async function checkDefinition(
  object: Json,
  { rulesFor }: Definitions,
  print: (text: string) => void,
): Promise<Outcome> {
  const definition = definitionOf(object)
  const kind = textAt(object, 'spec', 'application', 'kind')
  if (!isDnsSubdomain(definition.metadata.name)) return failed([BAD_NAME])
  if (!kind) return failed([invalidField('spec.application.kind', 'required')])
  const rules = rulesFor(kind)
  if (!rules.ok) {
    const { failure } = rules
    if (failure.reason === 'definition_wrong') return failed([invalidField(failure.field, failure.problem)])
    return failed([finding('Invalid', toStatus(failure, '').message)])
  }
  for (const source of rules.value?.sources ?? []) {
    const wrong = await source.check?.()
    if (wrong !== undefined) return failed([invalidField(wrong.field, wrong.problem)])
  }
  const wrong = rules.value ? schemaProblem(definition, rules.value.schema) : ignoredBlock(object)
  if (wrong !== undefined) return failed([invalidField(wrong.field, wrong.problem)])
  print(rules.value ? summaryOf(kind, rules.value) : `${kind} has no spec.credentials, and is not served`)
  return { problems: [], warnings: rules.value ? compareWhenWithSchema(rules.value) : [] }
}

/** Finds a misplaced or empty block, which the server would silently ignore. */
function ignoredBlock({ metadata, spec }: Json): FieldProblem | undefined {
  if (isObject(spec) && Object.hasOwn(spec, 'credentials'))
    return { field: 'spec.credentials', problem: 'is empty' }
  const similar = Object.keys(isObject(spec) ? spec : {}).find((key) => /^cred/i.test(key))
  if (similar !== undefined)
    return { field: `spec[${JSON.stringify(similar)}]`, problem: 'unknown field; did you mean credentials?' }
  const annotations = own(metadata, 'annotations')
  if (own(annotations, DEFINITION_ANNOTATION) === undefined) return undefined
  return {
    field: `metadata.annotations[${DEFINITION_ANNOTATION}]`,
    problem: 'must be a string that contains JSON',
  }
}

function summaryOf(kind: string, { format, sources, valuesPath }: CredentialRules): string {
  const values = valuesPath === undefined ? '' : `, values at ${valuesPath}`
  return `ok: ${kind}, format ${format.name}, accounts from ${sources.map((source) => source.kind).join(', ')}${values}`
}
