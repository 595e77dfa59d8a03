import type { Cause } from '../core/failure.ts'
import { textAt } from '../core/json.ts'
import { parseTimestamp } from '../core/text.ts'
import {
  declaredByIn,
  type Holder,
  holderOf,
  isAdopted,
  storedValueIn,
  undeclaredSince,
} from '../credentials/account-secret.ts'
import { applicationOf } from '../credentials/application.ts'
import type { CredentialName } from '../credentials/naming.ts'
import { mayBeKnown, readRecord } from '../credentials/record.ts'
import { type NamedAccount, nameAccounts } from '../credentials/release-accounts.ts'
import { entriesOf } from '../credentials/written.ts'
import type { Declarations } from '../definitions/resolve.ts'
import type { CredentialRules } from '../definitions/rules.ts'
import type { HelmRelease, StoredSecret } from '../k8s/objects.ts'
import { isAbandonedSeed } from './abandoned.ts'
import { isNewSince, takesUnreadValues, wasDeployed } from './release-state.ts'
import { undeclaredSteps } from './removed-accounts.ts'
import { referencesTo, valuesFromOf, wired } from './values-from.ts'

type Held<Is extends Holder['is']> = Extract<Holder, { readonly is: Is }>

/** One action or warning for a release. */
export type Step =
  /** The Secret is missing: create it with a password that nobody knows. */
  | { readonly do: 'seed'; readonly account: NamedAccount }
  /** Replace a leftover whose password nobody knows. */
  | { readonly do: 'replace'; readonly account: NamedAccount; readonly holder: Held<'leftover'> }
  /** Its value is empty, which some engines take for "no password". */
  | { readonly do: 'refill'; readonly account: NamedAccount; readonly holder: Held<'ours'> }
  /** Complete the owner and annotations, and remove the undeclared mark. */
  | { readonly do: 'adopt'; readonly account: NamedAccount; readonly holder: Held<'ours'> }
  /** The account is no longer declared: start the grace period. */
  | { readonly do: 'mark'; readonly name: CredentialName; readonly secret: StoredSecret }
  /** The grace period is over. */
  | { readonly do: 'delete'; readonly name: CredentialName; readonly secret: StoredSecret }
  | { readonly do: 'warn'; readonly about: Warning }

export type Warning =
  | { readonly is: 'missing'; readonly account: NamedAccount }
  | { readonly is: 'leftover'; readonly account: NamedAccount }
  | { readonly is: 'foreign'; readonly account: NamedAccount; readonly why: string }
  | { readonly is: 'unsound'; readonly account: NamedAccount }
  /** The account is undeclared, but perhaps not because somebody removed it. */
  | { readonly is: 'kept'; readonly secretName: string; readonly why: string }
  /** The chart does not get the stored values: `spec.valuesFrom` lacks them, and only admission writes that. */
  | { readonly is: 'unwired' }
  | { readonly is: 'refused'; readonly message: string }

export interface PlanInput {
  readonly release: HelmRelease
  readonly rules: CredentialRules
  readonly declared: Declarations
  /** The Secrets that have an account Secret's name, by name. */
  readonly secrets: ReadonlyMap<string, StoredSecret>
  /** By the API server's clock. */
  readonly now: number
  /** How long an undeclared account keeps its Secret, in milliseconds. */
  readonly graceMs: number
  /** An administrator asked to seed the release, however old it is. */
  readonly seedsDeployed?: boolean
}

/**
 * Decides what a sync must do for a release. It makes no calls, so a sweep can plan thousands of releases from
 * lists. A plan never changes a password that somebody may know, and deletes nothing if a source has failed.
 */
export function planOf(input: PlanInput): readonly Step[] {
  const { release, declared } = input
  if (release.metadata.deletionTimestamp !== undefined) return []
  if (declared.causes.length > 0) {
    return declared.causes.map(refused)
  }
  const named = nameAccounts(declared, release.metadata.name)
  return [
    ...named.problems.map(({ cause }) => refused(cause)),
    ...named.accounts.flatMap((account) => stepsFor(account, input)),
    ...undeclaredSteps(input),
  ]
}

/** The plan, plus a warning if the chart does not receive the stored values. */
export async function stepsOf(input: PlanInput): Promise<readonly Step[]> {
  return [...planOf(input), ...(await wiringSteps(input))]
}

/** mintonce may not update HelmReleases. Only admission sets `valuesFrom`, so a sync can only warn. */
async function wiringSteps({
  release,
  rules: { valuesPath },
  declared,
}: PlanInput): Promise<readonly Step[]> {
  const current = valuesFromOf(release)
  if (valuesPath === undefined || current === undefined || release.metadata.deletionTimestamp !== undefined)
    return []
  // The expected entries are unknown unless all accounts are known.
  if (declared.causes.length > 0) return []
  const { accounts } = nameAccounts(declared, release.metadata.name)
  const wanted = await referencesTo(accounts, valuesPath)
  return wired(current, wanted, release.metadata.name) === current
    ? []
    : [{ do: 'warn', about: { is: 'unwired' } }]
}

const refused = ({ field = 'spec.values', message }: Cause): Step => ({
  do: 'warn',
  about: { is: 'refused', message: `${field}: ${message}` },
})

function stepsFor(account: NamedAccount, input: PlanInput): readonly Step[] {
  const { release, secrets } = input
  const holder = holderOf(secrets.get(account.secretName), account.username, release.metadata.uid)
  switch (holder.is) {
    case 'absent':
      return [
        maySeed(account, input) ? { do: 'seed', account } : { do: 'warn', about: { is: 'missing', account } },
      ]
    case 'foreign':
      return [{ do: 'warn', about: { is: 'foreign', account, why: holder.why } }]
    case 'leftover':
      if (isAbandoned(account, holder, input))
        return [{ do: 'adopt', account, holder: { ...holder, is: 'ours' } }]
      return mayBeKnown(holder.record.origin) || wasDeployed(release) || isTerminating(holder.secret)
        ? [{ do: 'warn', about: { is: 'leftover', account } }]
        : [{ do: 'replace', account, holder }]
    case 'ours':
      return stepsForOurs(account, holder, input)
  }
}

/** A seed would replace a password that works. The sync checks the legacy Secret later, because that takes a read. */
function maySeed({ username }: NamedAccount, input: PlanInput): boolean {
  const { release, rules, seedsDeployed } = input
  if (!wasDeployed(release)) return true
  if (!seedsDeployed && !isNew(input)) return false
  // Without the schema, a password that the schema requires counts too.
  const entries = entriesOf({ ...rules, schema: undefined }, release)
  return !entries.some((entry) => entry.username === username && entry.hasPassword)
}

/** Without admission, Flux deploys before the first sync. An older record in another Secret reveals a restore. */
function isNew({ release, secrets, now, graceMs }: PlanInput): boolean {
  const since = now - graceMs
  if (!isNewSince(release, since) || takesUnreadValues(release)) return false
  return [...secrets.values()]
    .flatMap(({ metadata }) => readRecord(metadata.annotations)?.history ?? [])
    .every(({ at }) => (parseTimestamp(at) ?? since) > since)
}

/** Keep the seed of another create with this name: the chart may already have rendered its value. */
function isAbandoned(
  { username }: NamedAccount,
  holder: Held<'leftover'>,
  { release, rules }: PlanInput,
): boolean {
  const application = applicationOf(release)
  return (
    application !== undefined &&
    !isTerminating(holder.secret) &&
    isAbandonedSeed(holder, { username, application, rules })
  )
}

/** Leave a Secret alone while it is being deleted. */
const isTerminating = ({ metadata }: StoredSecret): boolean => metadata.deletionTimestamp !== undefined

function stepsForOurs(
  account: NamedAccount,
  holder: Held<'ours'>,
  { release, rules }: PlanInput,
): readonly Step[] {
  const { secret } = holder
  if (isTerminating(secret)) return []
  const stored = storedValueIn(secret) ?? ''
  // A value that is not UTF-8 still counts, and must not be replaced.
  const isEmpty = !textAt(secret.data, 'password')
  if (isEmpty && secret.immutable !== true) return [{ do: 'refill', account, holder }]
  const isSettled =
    isAdopted(secret, release.metadata.uid) &&
    undeclaredSince(secret) === undefined &&
    declaredByIn(secret) === rules.declaredBy
  return [
    ...(isSettled ? [] : [{ do: 'adopt', account, holder } as const]),
    ...(rules.format.canonical.test(stored)
      ? []
      : [{ do: 'warn', about: { is: 'unsound', account } } as const]),
  ]
}
