/**
 * Checks that the chart and the engine will find a Secret. Used by minting, admission, conversion and
 * `mintonce check`.
 */

import type { Cause } from '../../core/failure.ts'
import { toSentence } from '../../core/finding.ts'
import { filledAt, isObject, own } from '../../core/json.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import { rejectedByEngine } from '../../engines/index.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import type { NameProblem } from './release-accounts.ts'

/**
 * The longest release name that Flux keeps as it is. Flux replaces the end of a longer name with a hash
 * (helm-controller, `ShortenName`).
 */
const MAX_RELEASE_NAME = 53

/** Matches the two non-ASCII characters that Helm's `lower` turns into ASCII letters, but `toAccountName` into dashes. */
const LOWERS_TO_ASCII = /[\u0130\u212a]/

const UNLESS = "if the chart does find them, set chartNamesSecrets in the definition's spec.credentials"

/**
 * Returns the reasons why passwords of these accounts might not reach the engine. A problem without usernames affects
 * all of them. The accounts stay declared, so they keep their Secrets and their `valuesFrom` entries.
 */
export function findChartNameProblems(
  rules: CredentialRules,
  release: HelmRelease,
  accounts: readonly { readonly username: string }[],
): readonly NameProblem[] {
  if (accounts.length === 0) return []
  const usernames = new Set(accounts.map(({ username }) => username))
  // With `valuesPath`, Flux reads the Secret next to the HelmRelease, and the chart never needs its name.
  const usesReleaseName = rules.valuesPath === undefined && !rules.chartNamesSecrets
  const byName = usesReleaseName ? [...findPlacementProblems(release), ...misspelled(usernames)] : []
  const doubts = [...byName, ...repeated(rules, release, usernames)]
  const rejected = [...usernames].flatMap((username) => {
    const problem = rejectedByEngine(username, rules.format, rules.secretLabels)
    return problem ? { usernames: [username], cause: invalid('spec.values', toSentence(problem)) } : []
  })
  return [...dotted(release), ...rejected, ...doubts.map((doubt) => ({ ...doubt, dependsOnChart: true }))]
}

/**
 * Finds the fields that make Flux install the release under another name, or in another namespace or cluster. Most
 * charts look for `<.Release.Name>.<account>.account` where they are installed, but the Secret is named after the
 * HelmRelease and stored in its namespace.
 */
export function findPlacementProblems({
  metadata: { name, namespace },
  spec,
}: HelmRelease): readonly NameProblem[] {
  const releaseName = filledAt(spec, 'releaseName')
  const target = filledAt(spec, 'targetNamespace')
  const problems: NameProblem[] = []
  const add = (field: string, why: string, advice: string) =>
    problems.push({
      usernames: [],
      cause: invalid(field, `${why}, so the chart may not find its account Secrets: ${advice}; ${UNLESS}`),
    })

  if (isObject(own(spec, 'kubeConfig'))) {
    add('spec.kubeConfig', 'installs the release in another cluster', 'remove it')
  }
  if (target !== undefined && target !== (namespace ?? target)) {
    add('spec.targetNamespace', 'installs the release in another namespace', 'create the HelmRelease there')
  } else if (target !== undefined && releaseName === undefined) {
    add('spec.targetNamespace', 'makes Flux add a prefix to the release name', 'remove it')
  }
  if (releaseName !== undefined && releaseName !== name) {
    add('spec.releaseName', "differs from the HelmRelease's name", 'use the same name for both')
  } else if (name.length > MAX_RELEASE_NAME) {
    add(
      'metadata.name',
      `Flux shortens a release name of more than ${MAX_RELEASE_NAME} characters`,
      'use a shorter name',
    )
  }
  return problems
}

function dotted({ metadata }: HelmRelease): readonly NameProblem[] {
  const message = 'must not contain a dot: credential names are split at the first dot'
  return metadata.name.includes('.') ? [{ usernames: [], cause: invalid('metadata.name', message) }] : []
}

const misspelled = (usernames: ReadonlySet<string>): readonly NameProblem[] =>
  [...usernames]
    .filter((username) => LOWERS_TO_ASCII.test(username))
    .map((username) => ({
      usernames: [username],
      cause: invalid(
        'spec.values',
        `the username ${JSON.stringify(username)} contains U+0130 or U+212A, so the chart may not find its account Secrets: use a plain I or K; ${UNLESS}`,
      ),
    }))

/**
 * Finds the usernames that an account source lists twice. Most charts render one user for each list entry, and two of
 * the same name conflict.
 */
function repeated(
  { sources, schema }: CredentialRules,
  { spec }: HelmRelease,
  usernames: ReadonlySet<string>,
): readonly NameProblem[] {
  const values = own(spec, 'values')
  if (!isObject(values)) return []
  return sources.flatMap((source) => {
    const entries =
      source.entries?.({ values, schema }).filter(({ username }) => usernames.has(username)) ?? []
    return [...Map.groupBy(entries, ({ username }) => username)].flatMap(([username, [, second]]) => {
      if (second === undefined) return []
      const field = `spec.values.${second.within}[${second.key}]`
      const message = `the username ${JSON.stringify(username)} is listed twice: remove one entry`
      return { usernames: [username], cause: { reason: 'FieldValueDuplicate', field, message } }
    })
  })
}

const invalid = (field: string, message: string): Cause => ({ reason: 'FieldValueInvalid', field, message })
