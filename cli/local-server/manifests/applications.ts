/** Checks that the definitions, releases and Secrets of `-f` fit together, so that each yields the intended accounts. */
import { type Finding, finding } from '../../../src/core/finding.ts'
import { type Json, listAt, own } from '../../../src/core/json.ts'
import { shortList } from '../../../src/core/lists.ts'
import { fail } from '../../../src/core/result.ts'
import { credentialOfSecret } from '../../../src/credentials/naming.ts'
import { readApplication } from '../../../src/credentials/secret/application.ts'
import { readBlock } from '../../../src/definitions/block.ts'
import type { Definitions } from '../../../src/definitions/lookup.ts'
import { resolveDeclared } from '../../../src/definitions/resolve.ts'
import { type CredentialRules, countTenants } from '../../../src/definitions/rules.ts'
import type { Outcome } from '../../check/outcome.ts'
import { describeLabels, toRelease, warnOfNullUsers } from '../../check/release.ts'
import { DEFINITIONS, HELM_RELEASES, TEMPLATES } from '../../sandbox/objects.ts'
import { definitionOf } from '../../shared/manifests/files.ts'
import { quote } from '../../shared/manifests/sentences.ts'
import { applicationKindOf, keyOf, type Manifest } from './manifest.ts'

const kindOfRelease = ({ object }: Manifest): string => readApplication(toRelease(object))?.kind ?? ''

/**
 * Returns the checks that relate one manifest to the others. `all` has the loaded objects, and the built-in ones that
 * they do not replace.
 */
export function createApplicationChecks(all: readonly Manifest[], { rulesFor }: Definitions) {
  const releases = all.filter(({ type }) => type === HELM_RELEASES)
  const kindsByRelease = new Map(releases.map((release) => [keyOf(release), kindOfRelease(release)]))
  const usedKinds = new Set(kindsByRelease.values())
  const definitionsByKind = new Map(all.map(({ object }) => [applicationKindOf(object), object]))
  const hasTemplates = all.some(({ type }) => type === TEMPLATES)
  function rulesOf(kind = ''): CredentialRules | undefined {
    const rules = rulesFor(kind)
    return rules.ok ? rules.value : undefined
  }

  return {
    /**
     * Whether a loaded object may yield accounts. A release whose values have no users counts too, and gets a warning.
     */
    mayHaveAccounts(manifest: Manifest): boolean {
      const { type, object } = manifest
      if (type !== DEFINITIONS && type !== HELM_RELEASES) return true
      const kind = type === DEFINITIONS ? (applicationKindOf(object) ?? '') : kindOfRelease(manifest)
      return rulesOf(kind) !== undefined && usedKinds.has(kind)
    },

    /** Returns a warning if a valid definition yields no accounts, because it declares none or has no release. */
    warnIfUnused({ object }: Manifest): readonly Finding[] {
      const kind = applicationKindOf(object) ?? ''
      // On a platform with templates, definitions are not meant to declare accounts.
      if (!rulesOf(kind))
        return hasTemplates ? [] : [finding('NoAccounts', 'has no accounts', 'add spec.credentials')]
      return usedKinds.has(kind)
        ? []
        : [
            finding(
              'NoAccounts',
              'has no accounts',
              `add a HelmRelease with the labels ${describeLabels(kind)}`,
            ),
          ]
    },

    /**
     * Returns a problem if the name of a Secret belongs to a release whose definition declares accounts. A definition
     * takes precedence over a Secret, whose account would be listed but could not be minted.
     */
    findShadowing({ namespace, name }: Manifest): Finding | undefined {
      const release = credentialOfSecret(name)?.release ?? ''
      if (!rulesOf(kindsByRelease.get(keyOf({ type: HELM_RELEASES, namespace, name: release }))))
        return undefined
      return finding(
        'ShadowedSecret',
        `metadata.name: names that start with "${release}." belong to the HelmRelease ${quote(release)}`,
        'rename the Secret, or declare the user in the values of that release instead',
      )
    },

    /**
     * Adds advice on the account sources to the outcome of a release, and warnings about missing users. The mint
     * service blames the values, because a tenant cannot edit the definition. Here, either may be wrong.
     */
    async explainRelease(release: Manifest, { problems, warnings }: Outcome): Promise<Outcome> {
      const kind = kindOfRelease(release)
      const [rules, definition] = [rulesOf(kind), definitionsByKind.get(kind)]
      if (!rules || !definition) return { problems, warnings }
      const advice = adviseOnSources(definition)
      if (problems.length === 0)
        return {
          problems,
          warnings: [...warnings, ...(await warnOfMissingUsers(release.object, rules, advice))],
        }
      const isAboutAccounts = problems.some(({ subject = '' }) => /^spec\.(values|credentials)/.test(subject))
      return {
        problems: isAboutAccounts ? [...problems, finding('InvalidAccounts', advice)] : problems,
        warnings,
      }
    },
  }
}

async function warnOfMissingUsers(
  release: Json,
  rules: CredentialRules,
  advice: string,
): Promise<readonly Finding[]> {
  // `checkRelease` has already given a more precise warning.
  if (warnOfNullUsers(release, rules).length > 0) return []
  // The checks do not call webhooks.
  if (rules.sources.some(({ kind }) => kind === 'Webhook')) return []
  const { accounts } = await resolveDeclared(rules, toRelease(release))
  return countTenants(accounts) > 0 ? [] : [finding('NoAccounts', 'has no accounts', advice)]
}

function adviseOnSources(object: Json): string {
  const definition = definitionOf(object)
  const { name } = definition.metadata
  const block = readBlock(definition, (field, problem) =>
    fail({ reason: 'definition_wrong', definition: name, field, problem }),
  )
  const sources = block.ok ? listAt(block.value, 'accounts') : []
  const shown = sources.map((source) =>
    own(source, 'kind') === 'Webhook' ? 'a webhook' : JSON.stringify(source),
  )
  return `change spec.values, or the account sources of the definition ${quote(name)}, which are ${shortList(shown)}. See docs/mint-service/declaring-accounts.md#account-sources`
}
