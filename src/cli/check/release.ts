/** Checks a HelmRelease against the definition of its kind. */

import { formatColumns } from '../../core/columns.ts'
import { isObject, type Json, textAt } from '../../core/json.ts'
import { toCredentialName } from '../../credentials/naming.ts'
import {
  APPLICATION_GROUP,
  GROUP_LABEL,
  KIND_LABEL,
  NAME_LABEL,
  readApplication,
} from '../../credentials/secret/application.ts'
import type { Definitions } from '../../definitions/lookup.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { findChartNameProblems } from '../../platform/accounts/chart-names.ts'
import { nameAccounts, reservedNames } from '../../platform/accounts/release-accounts.ts'
import { findLegacyPasswords, findMissingWiring } from '../../platform/accounts/unused-accounts.ts'
import { metadataOf } from '../shared/manifests/files.ts'
import { distinct, quote } from '../shared/manifests/sentences.ts'
import type { Input } from './input.ts'
import { findLegacyCandidates } from './legacy-secrets.ts'
import { readNamespace } from './namespaces.ts'
import { failed, type Outcome } from './outcome.ts'
import { toSecret } from './secret-manifest.ts'
import { compareWhenWithValues } from './when.ts'

export const BAD_NAME = 'metadata.name: required, in lower-case letters, digits, "-" and "."'
export const NOT_ASKED = 'this check does not call webhooks'

export const toRelease = ({ metadata, spec }: Json): HelmRelease => ({
  metadata: { ...metadataOf(metadata), uid: '' },
  spec: isObject(spec) ? spec : {},
})

/** The labels that make a HelmRelease an application. */
export const describeLabels = (kind = 'KIND'): string =>
  `"${GROUP_LABEL}: ${APPLICATION_GROUP}", "${KIND_LABEL}: ${kind}" and "${NAME_LABEL}: NAME"`

/** The Cozystack API names a release correctly, but a manually written one can have accounts that are never listed. */
export function findReleaseNameProblem(object: Json): string | undefined {
  const { metadata } = toRelease(object)
  const application = readApplication({ metadata })
  if (!isDnsLabel(metadata.name))
    return 'metadata.name: must have at most 63 characters and no ".", or its accounts are not served'
  if (application === undefined || metadata.name.endsWith(application.name)) return undefined
  return `metadata.name: must end with the value of the label ${NAME_LABEL} (${quote(application.name)}), or its accounts are not listed: change one of them`
}

/** Prints the accounts of a release, and returns what is wrong with it. */
export async function checkRelease(
  object: Json,
  { kinds, rulesFor }: Definitions,
  input: Input,
  print: (text: string) => void,
): Promise<Outcome> {
  const release = toRelease(object)
  const application = readApplication(release)
  if (application === undefined)
    return failed([`lacks the application labels: metadata.labels must have ${describeLabels()}`])
  if (!isDnsSubdomain(release.metadata.name)) return failed([BAD_NAME])
  if (!kinds.includes(application.kind))
    return failed([
      `no definition of its kind ${application.kind} was given: add the ApplicationDefinition, or set the label ${KIND_LABEL} to the spec.application.kind of an existing one`,
    ])
  const rules = rulesFor(application.kind)
  if (!rules.ok) return failed([`its kind ${application.kind} is not served while its definition is wrong`])
  if (rules.value === undefined)
    return failed([
      `its kind ${application.kind} has no minted credentials: add spec.credentials to its ApplicationDefinition`,
    ])

  const declared = await resolveDeclared(rules.value, release)
  const { accounts, problems } = nameAccounts(declared, release.metadata.name)
  const platform = declared.accounts.filter(({ owner }) => owner === 'platform')
  print(
    formatColumns([
      ['CREDENTIAL', 'USERNAME', 'OWNER'],
      ...accounts.map(({ name, username }) => [toCredentialName(name), username, 'tenant']),
      ...platform.map(({ username }) => ['-', username, 'platform']),
    ]),
  )
  if (declared.valuesFrom.length > 0) {
    print(`values that it takes from references (${declared.valuesFrom.join(', ')}) are not read`)
  }
  const hasWebhook = rules.value.sources.some(({ kind }) => kind === 'Webhook')
  if (hasWebhook) print(`${NOT_ASKED}: the accounts that a Webhook source would return are not shown`)
  const all = [
    ...problems,
    ...reservedNames(declared),
    ...findChartNameProblems(rules.value, release, accounts),
  ]
  const messages = [...all.map(({ cause }) => cause), ...declared.causes]
    .filter(({ message }) => !message.endsWith(NOT_ASKED))
    .map(({ field, message }) => (field === undefined ? message : `${field}: ${message}`))

  const served = { release, rules: rules.value }
  const legacy = findLegacyCandidates(input, served, readNamespace(object)).map((each) =>
    toSecret(each.object),
  )
  // Admission adds the entries of `valuesFrom`, so only a release that was read from a cluster can lack them.
  const isFromCluster = textAt(object, 'metadata', 'uid') !== undefined
  const unused = [
    ...findLegacyPasswords(served, accounts, legacy),
    ...(isFromCluster ? await findMissingWiring(served, accounts) : []),
  ]
  const warnings = unused.map(({ problem, remedy }) => `${problem}: ${remedy}`)
  return {
    problems: messages,
    warnings: distinct([
      ...warnings,
      ...compareWhenWithValues(rules.value, release.spec.values),
      findReleaseNameProblem(object),
    ]),
  }
}
