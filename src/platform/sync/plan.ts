/**
 * Plans the sync of one HelmRelease: compares the accounts that it declares with its account Secrets, and returns the
 * steps that `carry-out.ts` performs. The Secret of an account that is no longer declared is first "marked" with the
 * current time, and deleted once the grace period has passed.
 */
import type { Cause } from '../../core/failure.ts'
import { textAt } from '../../core/json.ts'
import { parseTimestamp } from '../../core/text.ts'
import {
  type CredentialName,
  credentialOfSecret,
  toAccountName,
  toSecretName,
} from '../../credentials/naming.ts'
import type { ExistingSecret } from '../../credentials/secret/account-secret.ts'
import { KIND_LABEL, NAME_LABEL } from '../../credentials/secret/application.ts'
import { mayBeKnown } from '../../credentials/secret/origin.ts'
import { readRecord } from '../../credentials/secret/record.ts'
import type { Declarations } from '../../definitions/resolve.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import {
  administratorCause,
  type NamedAccount,
  nameAccounts,
  namesAdministrator,
  ownUsername,
} from '../accounts/release-accounts.ts'
import { listAccountEntries } from '../accounts/release-problems.ts'
import {
  classifySecret,
  readDeclaredBy,
  readStoredValue,
  undeclaredSince,
} from '../accounts/release-secret.ts'
import { referencesTo, valuesFromOf, withValuesReferences } from '../accounts/values-from.ts'
import { isAbandonedSeed, isTerminating, needsAdoption } from './existing-secrets.ts'
import {
  allowsSeeding,
  hasLanded,
  isNewSince,
  takesUnreadValues,
  takesValuesFrom,
  wasDeployed,
} from './release-state.ts'
import type { ServedRelease } from './served.ts'

type Existing<Is extends ExistingSecret['is']> = Extract<ExistingSecret, { readonly is: Is }>

/** One action or warning for a release. */
export type SyncStep =
  /** The Secret is missing: create it with a password that nobody knows. */
  | { readonly do: 'seed'; readonly account: NamedAccount }
  /** Replace a leftover whose password nobody knows. */
  | { readonly do: 'replace'; readonly account: NamedAccount; readonly existing: Existing<'leftover'> }
  /** Seed a Secret whose value is empty, which some engines take for "no password". */
  | { readonly do: 'refill'; readonly account: NamedAccount; readonly existing: Existing<'ours'> }
  /** Complete the owner and annotations, and remove the undeclared mark. */
  | { readonly do: 'adopt'; readonly account: NamedAccount; readonly existing: Existing<'ours' | 'leftover'> }
  /** The account is no longer declared: start the grace period. */
  | { readonly do: 'mark'; readonly name: CredentialName; readonly secret: StoredSecret }
  /** Delete the Secret of an undeclared account, because its grace period is over. */
  | { readonly do: 'delete'; readonly name: CredentialName; readonly secret: StoredSecret }
  | { readonly do: 'warn'; readonly about: Warning }

export type Warning =
  | { readonly is: 'missing' | 'leftover' | 'unsound'; readonly account: NamedAccount }
  | { readonly is: 'foreign'; readonly account: NamedAccount; readonly why: string }
  /** The account is undeclared, but it may not have been removed deliberately. */
  | { readonly is: 'kept'; readonly secretName: string; readonly why: string }
  /** The chart does not get the stored values: `spec.valuesFrom` lacks them, and only admission writes that. */
  | { readonly is: 'unwired' }
  | { readonly is: 'rejected'; readonly message: string }

export interface PlanInput extends ServedRelease {
  readonly declared: Declarations
  /** The Secrets that have an account Secret's name, by name. */
  readonly secrets: ReadonlyMap<string, StoredSecret>
  /** The current time in epoch milliseconds, by the API server's clock. */
  readonly now: number
  /** How long an undeclared account keeps its Secret, in milliseconds. */
  readonly graceMs: number
  /** An administrator asked to seed the release, however old it is. */
  readonly seedsDeployed?: boolean
}

/**
 * Decides what a sync must do for a release. It makes no calls, so a full sync can plan thousands of releases from lists. A
 * plan never changes a password that may be known to someone, and deletes nothing if a source has failed.
 */
export function planOf(input: PlanInput): readonly SyncStep[] {
  const { release, declared } = input
  if (isTerminating(release)) return []
  if (declared.causes.length > 0) return declared.causes.map(rejected)
  const { accounts, problems } = nameAccounts(declared, release.metadata.name)
  return [
    ...problems.map(({ cause }) => rejected(cause)),
    ...accounts.flatMap((account) => stepsFor(account, input)),
    ...undeclaredSteps(input),
    ...wiringSteps(accounts, input),
  ]
}

export const warn = (about: Warning): SyncStep => ({ do: 'warn', about })

const rejected = ({ field = 'spec.values', message }: Cause): SyncStep =>
  warn({ is: 'rejected', message: `${field}: ${message}` })

/**
 * Warns if the entries for account Secrets in `valuesFrom` are missing or wrong. A sync cannot correct them: the mint
 * service is not permitted to update HelmReleases, and only admission sets `valuesFrom`.
 */
function wiringSteps(accounts: readonly NamedAccount[], { release, rules }: ServedRelease) {
  const current = valuesFromOf(release)
  if (rules.valuesPath === undefined || current === undefined) return []
  const wanted = referencesTo(accounts, rules.valuesPath)
  return withValuesReferences(current, wanted, release.metadata.name) === current
    ? []
    : [warn({ is: 'unwired' })]
}

function stepsFor(account: NamedAccount, input: PlanInput): readonly SyncStep[] {
  const { release, secrets } = input
  const existing = classifySecret(secrets.get(account.secretName), account.username, release.metadata.uid)
  const isAdministrator = namesAdministrator(input.declared, account.username)
  switch (existing.is) {
    case 'absent':
      if (isAdministrator) return [rejected(administratorCause(account.username))]
      return [maySeed(account, input) ? { do: 'seed', account } : warn({ is: 'missing', account })]
    case 'foreign':
      return [warn({ is: 'foreign', account, why: existing.why })]
    case 'leftover':
      if (isTerminating(existing.secret)) return [warn({ is: 'leftover', account })]
      // Keep the seed of another create with this name: the chart may already have rendered its value.
      if (isAbandonedSeed(existing, account, input)) return [{ do: 'adopt', account, existing }]
      if (mayBeKnown(existing.secret) || wasDeployed(release) || isAdministrator)
        return [warn({ is: 'leftover', account })]
      return [{ do: 'replace', account, existing }]
    case 'ours':
      return stepsForOurs(account, existing, input)
  }
}

/**
 * Whether a missing Secret may be seeded. In a deployed release, a seed could replace a password that works. The sync
 * checks the legacy Secret later, because that takes a read.
 */
function maySeed({ username }: NamedAccount, input: PlanInput): boolean {
  const { release, rules, seedsDeployed } = input
  if (!wasDeployed(release)) return true
  const seedsByItself = (allowsSeeding(release) || isNew(input)) && !takesUnreadValues(release)
  if (!seedsDeployed && !seedsByItself) return false
  // Without the schema, a password that the schema requires counts too.
  const entries = listAccountEntries({ ...rules, schema: undefined }, release)
  return !entries.some((entry) => entry.username === username && entry.hasPassword)
}

/**
 * Whether the release was created and first installed within the grace period, and none of its Secrets has an older
 * history entry, which would reveal a restore. Without admission, Flux deploys a new release before the first sync.
 */
function isNew({ release, secrets, now, graceMs }: PlanInput): boolean {
  const since = now - graceMs
  if (!isNewSince(release, since)) return false
  return [...secrets.values()]
    .flatMap(({ metadata }) => readRecord(metadata.annotations)?.history ?? [])
    .every(({ at }) => (parseTimestamp(at) ?? since) > since)
}

function stepsForOurs(
  account: NamedAccount,
  existing: Existing<'ours'>,
  served: ServedRelease,
): readonly SyncStep[] {
  const { secret } = existing
  if (isTerminating(secret)) return []
  // A value that is not UTF-8 still counts, and must not be replaced.
  const isEmpty = !textAt(secret.data, 'password')
  if (isEmpty && secret.immutable !== true) return [{ do: 'refill', account, existing }]
  const steps: readonly SyncStep[] = needsAdoption(secret, served) ? [{ do: 'adopt', account, existing }] : []
  const isSound = served.rules.format.canonical.test(readStoredValue(secret) ?? '')
  return isSound ? steps : [...steps, warn({ is: 'unsound', account })]
}

/** Handles the Secrets of removed accounts, once Flux has applied the release without them. */
function undeclaredSteps(input: PlanInput): readonly SyncStep[] {
  const { release, declared, secrets, now, graceMs } = input
  if (!declared.complete || !hasLanded(release)) return []
  const declaredNames = new Set(
    declared.accounts.map(({ username }) =>
      toSecretName({ release: release.metadata.name, account: toAccountName(username) }),
    ),
  )
  return [...secrets.values()].flatMap((secret): readonly SyncStep[] => {
    if (declaredNames.has(secret.metadata.name)) return []
    const name = credentialOfSecret(secret.metadata.name)
    if (name === undefined || ownUsername(secret, name, release) === undefined) return []
    if (secret.metadata.deletionTimestamp || takesValuesFrom(release, secret.metadata.name)) return []
    const why = whyKept(secret, input)
    if (why) return [{ do: 'warn', about: { is: 'kept', secretName: secret.metadata.name, why } }]
    const since = parseTimestamp(undeclaredSince(secret) ?? '')
    // An invalid or future mark restarts the grace period.
    if (since === undefined || since > now) return [{ do: 'mark', name, secret }]
    return now - since >= graceMs ? [{ do: 'delete', name, secret }] : []
  })
}

/** Why an account may be in use although it is not declared; undefined when the release itself has dropped it. */
function whyKept(secret: StoredSecret, { release, application, rules }: PlanInput): string | undefined {
  const { labels } = secret.metadata
  if (textAt(labels, KIND_LABEL) !== application.kind || textAt(labels, NAME_LABEL) !== application.name) {
    return 'it was made for an application of another kind or name'
  }
  if (takesUnreadValues(release)) return 'the release takes values from references, which are not read'
  return rules.declaredBy !== undefined && readDeclaredBy(secret) === rules.declaredBy
    ? undefined
    : `the account sources of ApplicationDefinition ${rules.definition} have changed since it was declared`
}
