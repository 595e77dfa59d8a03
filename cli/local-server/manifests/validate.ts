/** Runs the checks of `mintonce check` on the manifests of `-f`, and adds those that an API server would make. */
import { finding, toSentence } from '../../../src/core/finding.ts'
import { textAt } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { checkDefinition, indexForCheck, type WebhookPolicy } from '../../check/definition.ts'
import { asFinished } from '../../check/draft/draft.ts'
import { toEntry } from '../../check/entry.ts'
import { indexInput } from '../../check/input.ts'
import { findTypeProblem } from '../../check/misspelled-type.ts'
import { failed, invalid, invalidField, type Outcome } from '../../check/outcome.ts'
import {
  checkRelease,
  findReleaseNameProblem,
  rulesOfRelease,
  templatesOfRelease,
  whyUnserved,
} from '../../check/release.ts'
import { checkSecret } from '../../check/secret.ts'
import { checkTemplate, whyUnsupported } from '../../check/template.ts'
import { DEFINITIONS, HELM_RELEASES, SECRETS, TEMPLATES } from '../../sandbox/objects.ts'
import { findMetadataProblems } from '../../shared/manifests/crd/metadata.ts'
import type { Found } from '../../shared/manifests/files.ts'
import { createApplicationChecks } from './applications.ts'
import { keyOf, type Manifest, splitBuiltIn } from './manifest.ts'

/** Discards the summary of a check, because the banner lists the accounts instead. */
const skipSummary = () => undefined

/** Returns the functions that judge one of the manifests. A release can also use a built-in definition. */
export function createManifestChecks(manifests: readonly Manifest[], webhooks: WebhookPolicy) {
  const byKey = Map.groupBy(manifests, keyOf)
  const firstOf = (manifest: Manifest) => byKey.get(keyOf(manifest))?.[0] ?? manifest
  const unique = manifests.filter((manifest) => firstOf(manifest) === manifest)
  const all = [...unique, ...splitBuiltIn(unique).kept]
  const allDefinitions = all.filter(({ type }) => type === DEFINITIONS).map(({ object }) => object)
  const definitions = indexForCheck(allDefinitions, webhooks)
  const { mayHaveAccounts, warnIfUnused, findShadowing, explainRelease } = createApplicationChecks(
    all,
    definitions,
  )
  const entries = unique.map(({ object }) => toEntry(object, asFinished(object)))
  const input = indexInput(entries, { isLive: false, hasWorkloads: false })

  const ownDefinitions = new Set(unique.filter(({ type }) => type === DEFINITIONS).map(({ name }) => name))

  /**
   * Whether a release has templates, and no rules from a loaded definition. The chart of such a release declares its
   * accounts, so the rules of a built-in definition do not apply to it.
   */
  function usesOnlyTemplates({ object }: Manifest): boolean {
    const rules = rulesOfRelease(object, definitions)
    return templatesOfRelease(object, input).length > 0 && !(rules && ownDefinitions.has(rules.definition))
  }

  /**
   * Returns the reason to skip a template or a release, if there is one. An export from a cluster has valid objects for
   * which the mint service has no accounts.
   */
  function whySkipped(manifest: Manifest): string | undefined {
    const { type, object } = manifest
    const isOfDefinition = type === HELM_RELEASES && !usesOnlyTemplates(manifest)
    const why =
      type === TEMPLATES ? whyUnsupported(object) : isOfDefinition && whyUnserved(object, definitions)
    return why ? toSentence(why) : undefined
  }

  async function check(manifest: Manifest): Promise<Outcome> {
    const { type, object } = manifest
    const first = firstOf(manifest)
    const basic = failed([
      object.apiVersion !== type.apiVersion && invalidField('apiVersion', `must be ${type.apiVersion}`),
      ...invalid(findMetadataProblems(read(Object, object.metadata))),
      first !== manifest &&
        finding('DuplicateObject', `is already declared in ${first.file}`, 'rename or remove one of them'),
    ])
    if (basic.problems.length > 0) return basic
    if (type === TEMPLATES) return checkTemplate(object)
    if (type === HELM_RELEASES && usesOnlyTemplates(manifest)) return basic
    if (type === DEFINITIONS) {
      const { problems, warnings } = await checkDefinition(object, definitions, skipSummary)
      return { problems, warnings: problems.length > 0 ? [] : [...warnings, ...warnIfUnused(manifest)] }
    }
    // `check` only warns about the name of a release, but the sandbox must be able to list its accounts.
    const nameProblem = type === SECRETS ? findShadowing(manifest) : findReleaseNameProblem(object)
    if (nameProblem) return failed([nameProblem])
    if (type === SECRETS) return checkSecret(object, input)
    return explainRelease(manifest, await checkRelease(object, definitions, input, skipSummary))
  }

  return { whySkipped, check, mayHaveAccounts }
}

/**
 * Checks the type of an object that the sandbox would ignore. It must not be ignored merely because its kind is missing
 * or misspelled.
 */
export function checkIgnored({ object }: Found): Outcome {
  const lacksKind = !textAt(object, 'kind') && object.metadata !== undefined
  return failed([
    lacksKind
      ? invalidField('kind', 'required, such as ApplicationDefinition, HelmRelease or Secret')
      : findTypeProblem(object),
  ])
}
