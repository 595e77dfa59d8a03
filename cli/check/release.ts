/** Checks a HelmRelease against the definition of its kind. */

import type { Cause } from '../../src/core/failure.ts'
import { collect, type Finding, finding } from '../../src/core/finding.ts'
import { at, isObject, type Json, textAt } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { toCredentialName } from '../../src/credentials/naming.ts'
import {
  APPLICATION_GROUP,
  GROUP_LABEL,
  KIND_LABEL,
  NAME_LABEL,
  readApplication,
} from '../../src/credentials/secret/application.ts'
import type { Definitions } from '../../src/definitions/lookup.ts'
import { resolveDeclared } from '../../src/definitions/resolve.ts'
import type { CredentialRules } from '../../src/definitions/rules.ts'
import { isDnsLabel, isDnsSubdomain } from '../../src/k8s/names.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import { findChartNameProblems } from '../../src/platform/accounts/chart-names.ts'
import { nameAccounts, reservedNames } from '../../src/platform/accounts/release-accounts.ts'
import { describeCause } from '../../src/platform/accounts/release-problems.ts'
import { findLegacyPasswords, findMissingWiring } from '../../src/platform/accounts/unused-accounts.ts'
import { formatColumns } from '../shared/columns.ts'
import { metadataOf } from '../shared/manifests/files.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { readDraft } from './draft/draft.ts'
import type { Entry } from './entry.ts'
import type { Input } from './input.ts'
import { findLegacyCandidates } from './legacy-secrets.ts'
import { readNamespace } from './namespaces.ts'
import { failed, invalidField, type Outcome } from './outcome.ts'
import { toSecret } from './secret-manifest.ts'
import { compareWhenWithValues } from './when.ts'

export const BAD_NAME = invalidField('metadata.name', 'required, in lower-case letters, digits, "-" and "."')
export const NOT_ASKED = 'this check does not call webhooks'

export const toRelease = ({ metadata, spec }: Json): HelmRelease => ({
  metadata: { ...metadataOf(metadata), uid: '' },
  spec: isObject(spec) ? spec : {},
})

/** The labels that make a HelmRelease an application. */
export const describeLabels = (kind = 'KIND'): string =>
  `"${GROUP_LABEL}: ${APPLICATION_GROUP}", "${KIND_LABEL}: ${kind}" and "${NAME_LABEL}: NAME"`

/**
 * Finds a release name with which its accounts are not served or not listed. The Cozystack API names a release
 * correctly, but a manually written one may be wrong.
 */
export function findReleaseNameProblem(object: Json): Finding | undefined {
  const { metadata } = toRelease(object)
  const application = readApplication({ metadata })
  if (!isDnsLabel(metadata.name))
    return finding(
      'ReleaseName',
      'metadata.name: must have at most 63 characters and no ".", or its accounts are not served',
    )
  if (application === undefined || metadata.name.endsWith(application.name)) return undefined
  return finding(
    'ReleaseName',
    `metadata.name: must end with the value of the label ${NAME_LABEL} (${quote(application.name)}), or its accounts are not listed`,
    'change one of them',
  )
}

/** Why no definition declares accounts for a release. Undefined if one does, or if the definition is wrong. */
export function whyUnserved(object: Json, { kinds, rulesFor }: Definitions): Finding | undefined {
  const application = readApplication(toRelease(object))
  if (application === undefined)
    return finding(
      'NotServed',
      'lacks the application labels',
      `metadata.labels must have ${describeLabels()}`,
    )
  if (!kinds.includes(application.kind))
    return finding(
      'NotServed',
      `no definition of its kind ${application.kind} was given`,
      `add the ApplicationDefinition, or set the label ${KIND_LABEL} to the spec.application.kind of an existing one`,
    )
  const rules = rulesFor(application.kind)
  return rules.ok && rules.value === undefined
    ? finding(
        'NotServed',
        `its kind ${application.kind} has no minted credentials`,
        'add spec.credentials to its ApplicationDefinition, or add its CredentialTemplates',
      )
    : undefined
}

/** The credential rules of the release's kind. Undefined unless a valid definition declares accounts for it. */
export function rulesOfRelease(object: Json, { rulesFor }: Definitions): CredentialRules | undefined {
  const application = readApplication(toRelease(object))
  const rules = application && rulesFor(application.kind)
  return rules?.ok ? rules.value : undefined
}

export const templatesOfRelease = (object: Json, input: Input): readonly Entry[] =>
  input.templates(toRelease(object).metadata.name, readNamespace(object))

const HEADINGS = ['CREDENTIAL', 'USERNAME', 'OWNER']

/** Prints the accounts of a release, and returns what is wrong with it. */
export async function checkRelease(
  object: Json,
  definitions: Definitions,
  input: Input,
  print: (text: string) => void,
): Promise<Outcome> {
  const release = toRelease(object)
  const unserved = whyUnserved(object, definitions)
  if (unserved) {
    const rows = templatesOfRelease(object, input).map(toTemplateRow)
    if (rows.length === 0) return failed([unserved])
    print(formatColumns([HEADINGS, ...rows]))
    return failed([])
  }
  if (!isDnsSubdomain(release.metadata.name)) return failed([BAD_NAME])
  const rules = rulesOfRelease(object, definitions)
  if (!rules)
    return failed([
      finding(
        'NotServed',
        `its kind ${readApplication(release)?.kind} is not served while its definition is wrong`,
      ),
    ])

  const offline = rules.sources.filter(({ kind }) => kind !== 'Webhook')
  const declared = await resolveDeclared({ ...rules, sources: offline }, release)
  const { accounts, problems } = nameAccounts(declared, release.metadata.name)
  const platform = declared.accounts.filter(({ owner }) => owner === 'platform')
  print(
    formatColumns([
      HEADINGS,
      ...accounts.map(({ name, username }) => [toCredentialName(name), username, 'tenant']),
      ...platform.map(({ username }) => ['-', username, 'platform']),
    ]),
  )
  if (declared.valuesFrom.length > 0) {
    print(`values that it takes from references (${declared.valuesFrom.join(', ')}) are not read`)
  }
  if (offline.length < rules.sources.length)
    print(`${NOT_ASKED}: the accounts that a Webhook source would return are not shown`)
  const found = [
    ...problems.map(({ cause }) => toFinding('InvalidAccounts', cause)),
    ...reservedNames(declared).map(({ cause }) => toFinding('ReservedUsername', cause)),
    ...findChartNameProblems(rules, release, accounts).map(({ cause }) =>
      toFinding('InvalidAccounts', cause),
    ),
    ...declared.causes.map((cause) => toFinding('InvalidAccounts', cause)),
  ]

  const served = { release, rules }
  const legacy = findLegacyCandidates(input, served, readNamespace(object)).map((each) =>
    toSecret(each.object),
  )
  // Admission adds the entries of `valuesFrom`, so only a release that was read from a cluster can lack them.
  const isFromCluster = textAt(object, 'metadata', 'uid') !== undefined
  const unused = [
    ...findLegacyPasswords(served, accounts, legacy),
    ...(isFromCluster ? findMissingWiring(served, accounts) : []),
  ]
  return {
    problems: found,
    warnings: collect([
      ...unused,
      ...warnOfNullUsers(object, rules),
      ...compareWhenWithValues(rules, release.spec.values),
      findReleaseNameProblem(object),
    ]),
  }
}

const toFinding = (reason: string, cause: Cause): Finding => ({
  reason,
  message: describeCause(cause),
  subject: cause.field,
})

/** Warns about each user whose value is null, as in `app_rw:` with nothing after the colon. It gets no account. */
export function warnOfNullUsers(release: Json, { sources, schema }: CredentialRules): readonly Finding[] {
  const values = read(Object, at(release, 'spec', 'values'))
  return sources
    .flatMap((source) => source.entries?.({ values, schema }) ?? [])
    .filter(({ within, username }) => at(values, ...within.split('.'), username) === null)
    .map(({ within, username }) =>
      finding(
        'NullUser',
        `spec.values.${within}[${quote(username)}]: is null, which Helm reads as a removed user`,
        'write {} after the colon',
      ),
    )
}

const toTemplateRow = ({ name, object }: Entry): readonly string[] => [
  name,
  textAt(object, 'spec', 'username') ?? '-',
  'tenant',
]

/**
 * Checks a release that another tool may still change. A placeholder or a patch can cause any problem except a reserved
 * username, so the other problems become warnings.
 */
export async function checkReleaseDraft(
  object: Json,
  definitions: Definitions,
  input: Input,
): Promise<Outcome> {
  const rules = rulesOfRelease(object, definitions)
  if (!rules) return failed([])
  const { problems, warnings } = await checkRelease(object, definitions, input, () => undefined)
  const { placeholders, isPatch } = readDraft(object)
  if (problems.length === 0)
    return { problems, warnings, summary: `accounts from the definition ${quote(rules.definition)}` }
  if (placeholders.length === 0 && !isPatch) return { problems, warnings }
  const isCertain = ({ reason }: Finding) => reason === 'ReservedUsername'
  const uncertain = problems
    .filter((problem) => !isCertain(problem))
    .map(({ message }) =>
      finding(
        'Placeholder',
        `${message}. This may be due to a placeholder or a patch`,
        'check the rendered or decrypted manifest too',
      ),
    )
  return { problems: problems.filter(isCertain), warnings: [...uncertain, ...warnings] }
}
