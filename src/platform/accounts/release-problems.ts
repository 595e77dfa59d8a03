/**
 * Finds the problems in the accounts that a HelmRelease declares, for the validating webhook.
 * Tenants edit an application object whose `spec` becomes the release's `spec.values`, so problems name the fields of
 * that object: `spec.users` instead of `spec.values.users`.
 */
import type { Cause } from '../../core/failure.ts'
import { isObject, own } from '../../core/json.ts'
import { cutBytes } from '../../core/text.ts'
import type { Declarations } from '../../definitions/resolve.ts'
import type { CredentialRules, Entry } from '../../definitions/rules.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { findChartNameProblems } from './chart-names.ts'
import { type NameProblem, nameAccounts, reservedNames } from './release-accounts.ts'

/**
 * A problem in what a release declares, with the application's field names. It has no usernames if it
 * concerns a whole source.
 */
export type Problem = NameProblem

/** The length at which a field path is truncated, because a map key can be very long. */
const MAX_FIELD_BYTES = 160
const MAX_MESSAGE_BYTES = 400

/** The account entries in a release's values. Values of the wrong shape have none. */
export function listAccountEntries(
  { sources, schema }: CredentialRules,
  { spec }: HelmRelease,
): readonly Entry[] {
  const values = own(spec, 'values') ?? {}
  return isObject(values) ? sources.flatMap((source) => source.entries?.({ values, schema }) ?? []) : []
}

/** An entry's field in the application, whose `spec` becomes the release's `spec.values`. */
export const toFieldPath = ({ within, key }: Entry): string =>
  cutBytes(`spec.${within}[${JSON.stringify(key)}]`, MAX_FIELD_BYTES)

export function findReleaseProblems(
  rules: CredentialRules,
  declared: Declarations,
  release: HelmRelease,
): readonly Problem[] {
  const places = new Map<string, string>()
  for (const entry of listAccountEntries(rules, release)) {
    if (!places.has(entry.username)) places.set(entry.username, toFieldPath(entry))
  }
  const { accounts, problems } = nameAccounts(declared, release.metadata.name)
  return [
    ...declared.causes.map((cause) => ({ usernames: [], cause: asWritten(cause) })),
    ...[...problems, ...reservedNames(declared)].map((each) => {
      const place = each.usernames
        .map((username) => places.get(username))
        .find((field) => field !== undefined)
      return { ...each, cause: asWritten(each.cause, place) }
    }),
    ...findChartNameProblems(rules, release, accounts).map((each) => ({
      ...each,
      cause: asWritten(each.cause),
    })),
  ]
}

/** Rewrites a cause with the application's field path, or with `place` if it is given, and truncates it. */
function asWritten({ reason, message, field = 'spec.values' }: Cause, place?: string): Cause {
  const written = field.startsWith('spec.values') ? `spec${field.slice('spec.values'.length)}` : field
  return {
    reason,
    message: cutBytes(message, MAX_MESSAGE_BYTES),
    field: place ?? cutBytes(written, MAX_FIELD_BYTES),
  }
}

/** Whether `old` already involved all of the problem's usernames, or its field. */
const covers = (old: Problem, problem: Problem): boolean =>
  problem.usernames.length === 0
    ? old.usernames.length === 0 && old.cause.field === problem.cause.field
    : problem.usernames.every((username) => old.usernames.includes(username))

/** Separates the problems that a write introduces from existing ones, which must not block it. */
export function ratchet(
  problems: readonly Problem[],
  before: readonly Problem[],
): { readonly introduced: readonly Problem[]; readonly found: readonly Problem[] } {
  const isOld = (problem: Problem) => before.some((old) => covers(old, problem))
  return {
    introduced: problems.filter((problem) => !isOld(problem)),
    found: problems.filter(isOld),
  }
}

export const describeCause = ({ field, message }: Cause): string =>
  field === undefined ? message : `${field}: ${message}`
