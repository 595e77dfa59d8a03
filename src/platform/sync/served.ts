/**
 * Determines whether mintonce "serves" a HelmRelease, that is, manages its accounts. The release must have the labels
 * of a platform application, and the ApplicationDefinition of its kind must have `spec.credentials` (the "rules").
 */
import { ok, type Result } from '../../core/result.ts'
import { type Application, readApplication } from '../../credentials/secret/application.ts'
import type { Definitions } from '../../definitions/lookup.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import type { ReleaseWithRules } from '../accounts/legacy.ts'

/** A release of a kind that has minted credentials. */
export interface ServedRelease extends ReleaseWithRules {
  readonly application: Application
}

export interface Unserved {
  readonly is: 'unserved'
  readonly why: string
}

/** Finds the rules of a release. Fails if it is an application and its definition is invalid or unreadable. */
export function findRules(
  release: HelmRelease,
  definitions: Result<Definitions>,
): Result<ServedRelease | Unserved> {
  const application = readApplication(release)
  if (application === undefined) return ok({ is: 'unserved', why: 'it is not an application' })
  const rules = definitions.ok ? definitions.value.rulesFor(application.kind) : definitions
  if (!rules.ok) return rules
  if (rules.value !== undefined) return ok({ release, application, rules: rules.value })
  return ok({ is: 'unserved', why: `applications of kind ${application.kind} have no minted credentials` })
}
