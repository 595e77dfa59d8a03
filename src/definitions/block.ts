/**
 * Finds the credentials block of an ApplicationDefinition, the cluster-scoped object with which a platform defines a
 * kind of application. The block is `spec.credentials`, which declares the accounts of that kind. `parse.ts` validates
 * it.
 */
import { isObject, isSameJson, type Json, own, parseJson, textAt } from '../core/json.ts'
import { type Failed, ok, type Result } from '../core/result.ts'
import { duplicateFields } from '../core/strict-json.ts'
import type { ApplicationDefinition } from '../k8s/objects.ts'

/** The annotation that holds the credentials block as JSON, for a definition whose CRD prunes the field. */
export const DEFINITION_ANNOTATION = 'credentials.cozystack.io/definition'

export const ROOT = 'spec.credentials'

/** Builds a failure that names the definition and the field. */
export type ReportProblem = (field: string, problem: string) => Failed

/**
 * Reads the raw credentials block from the field or the annotation. Undefined if there is neither. Both may
 * be present during a CRD upgrade, but they must be equal.
 */
export function readBlock(
  { metadata, spec }: ApplicationDefinition,
  wrong: ReportProblem,
): Result<Json | undefined> {
  const field = own(spec, 'credentials') ?? undefined
  if (field !== undefined && !isObject(field)) return wrong(ROOT, 'must be an object')
  const annotation = textAt(metadata, 'annotations', DEFINITION_ANNOTATION)
  if (annotation === undefined) return ok(field)

  const where = `metadata.annotations[${DEFINITION_ANNOTATION}]`
  const annotated = parseJson(annotation)
  if (!isObject(annotated)) return wrong(where, 'must be a JSON object')
  const [duplicate] = duplicateFields(annotation)
  if (duplicate !== undefined) return wrong(where, `gives ${duplicate} twice`)
  if (field !== undefined && !isSameJson(field, annotated)) {
    return wrong(where, `differs from ${ROOT}: remove one of them`)
  }
  return ok(annotated)
}
