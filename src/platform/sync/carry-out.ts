/**
 * Performs the writes to account Secrets that `plan.ts` has planned for the sync of one HelmRelease. Admission and
 * `mintonce seed` also use `seed` directly.
 */
import type { Deps } from '../../core/deps.ts'
import type { Failure } from '../../core/failure.ts'
import { isSameJson } from '../../core/json.ts'
import { fail, type Result } from '../../core/result.ts'
import { toTimestamp } from '../../core/text.ts'
import { type CredentialName, toCredentialName } from '../../credentials/naming.ts'
import { generatePassword } from '../../credentials/password.ts'
import { addEntry, describeWrite, type HistoryEntry, type Written } from '../../credentials/secret/record.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import { deriveStored } from '../../formats/derive.ts'
import type { Kube, KubeCallOptions, WriteOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { NamedAccount } from '../accounts/release-accounts.ts'
import {
  type AccountInRelease,
  adoptedSecret,
  changedSecret,
  newSecret,
  newSeed,
  undeclaredSecret,
} from '../accounts/release-secret.ts'
import type { SyncStep } from './plan.ts'
import { hasLanded } from './release-state.ts'
import type { ServedRelease } from './served.ts'

export interface Done {
  readonly what: 'created' | 'adopted' | 'marked' | 'deleted'
  readonly credential: string
}

/** How each write is logged and counted. */
const REPORTED_AS = {
  seed: 'created',
  replace: 'created',
  refill: 'created',
  adopt: 'adopted',
  mark: 'marked',
  delete: 'deleted',
} as const

interface CarryOutServices {
  readonly kube: Pick<Kube, 'createSecret' | 'updateSecret' | 'deleteSecret' | 'getHelmRelease' | 'serverNow'>
  readonly deps: Pick<Deps, 'randomBytes' | 'log'>
}

export interface Plan extends ServedRelease {
  readonly steps: readonly SyncStep[]
}

export interface AuthoredOptions extends WriteOptions {
  /** The user to record in the history. */
  readonly by: string
  readonly impersonator?: string
}

/**
 * Runs a plan's steps in order, with conditional writes. A failure that concerns one object does not stop the rest: a
 * later delete may make room under a quota. Any other failure aborts the run.
 */
export async function carryOut(services: CarryOutServices, plan: Plan, options: AuthoredOptions) {
  const done: Done[] = []
  const failures: Failure[] = []
  for (const step of plan.steps.filter((step) => step.do !== 'warn')) {
    const written = await write(services, plan, step, options)
    if (written.ok) {
      const { name } = 'account' in step ? step.account : step
      done.push(logWrite(services.deps, plan, REPORTED_AS[step.do], name, options.by))
    } else {
      failures.push(written.failure)
      if (!isRace(written.failure) && !ABOUT_ONE_OBJECT.has(written.failure.reason)) break
    }
  }
  return { done, failures }
}

export function logWrite(
  deps: Pick<Deps, 'log'>,
  { release }: ServedRelease,
  what: Done['what'],
  name: CredentialName,
  by: string,
): Done {
  const done = { what, credential: toCredentialName(name) }
  deps.log('info', 'account_secret', { ...done, namespace: release.metadata.namespace ?? '', by })
  return done
}

/** Whether a write failed because the object was changed, created or deleted after it was read. */
export const isRace = ({ reason }: Failure): boolean =>
  reason === 'kube_conflict' || reason === 'kube_exists' || reason === 'kube_absent'

const ABOUT_ONE_OBJECT: ReadonlySet<Failure['reason']> = new Set([
  'kube_quota_exceeded',
  'kube_invalid',
  'kube_immutable',
  'value_not_canonical',
])

async function write(
  services: CarryOutServices,
  served: ServedRelease,
  step: Exclude<SyncStep, { do: 'warn' }>,
  options: AuthoredOptions,
): Promise<Result<unknown>> {
  const { kube, deps } = services
  const { release, rules } = served
  switch (step.do) {
    case 'seed':
      return seed(services, served, step.account, options)
    case 'replace': {
      const deleted = await deleteIfUnchanged(kube, step.existing.secret, options)
      return deleted.ok ? seed(services, served, step.account, options) : deleted
    }
    case 'refill': {
      const { account, existing } = step
      const stored = await seedValue(rules, account.username, deps)
      if (!stored.ok) return stored
      const record = seedRecord(
        existing.record.history,
        describeSeed(served, account, stored.value),
        kube.serverNow(),
        options,
      )
      const refilled = changedSecret(accountSecretOf(served, account), existing.secret, stored.value, record)
      return kube.updateSecret(refilled, options)
    }
    case 'adopt':
      return kube.updateSecret(adoptedSecret(step.existing.secret, release, rules.declaredBy), options)
    case 'mark':
      return kube.updateSecret(undeclaredSecret(step.secret, toTimestamp(kube.serverNow())), options)
    case 'delete': {
      // The release may have declared the account again, or changed its kind, since the plan was made.
      const { namespace = '', name, uid, generation, labels } = release.metadata
      const current = await kube.getHelmRelease(namespace, name, options)
      if (!current.ok) return current
      const isSame =
        current.value?.metadata.uid === uid &&
        current.value.metadata.generation === generation &&
        isSameJson(current.value.metadata.labels, labels)
      if (!isSame || !hasLanded(current.value)) return fail({ reason: 'kube_conflict' })
      return deleteIfUnchanged(kube, step.secret, options)
    }
  }
}

export function deleteIfUnchanged(
  kube: CarryOutServices['kube'],
  secret: StoredSecret,
  options: KubeCallOptions,
) {
  const { namespace = '', name, uid, resourceVersion } = secret.metadata
  return kube.deleteSecret(namespace, name, { uid, resourceVersion }, options)
}

/** The stored value of a random, discarded password. The user can exist, but nobody can log in. */
export async function seedValue(
  { format, valuesPath }: Pick<CredentialRules, 'format' | 'valuesPath'>,
  username: string,
  deps: Pick<Deps, 'randomBytes'>,
): Promise<Result<string>> {
  return deriveStored(format, { username, password: generatePassword(deps) }, deps, { valuesPath })
}

const describeSeed = ({ rules }: ServedRelease, { username }: NamedAccount, stored: string): Written =>
  describeWrite({ key: 'password', username }, rules.format, stored)

function seedRecord(
  history: readonly HistoryEntry[],
  wrote: Written,
  now: number,
  { by, impersonator }: AuthoredOptions,
) {
  const author = impersonator === undefined ? { by } : { by, impersonator }
  const entry: HistoryEntry = { operation: 'Create', at: toTimestamp(now), ...author, wrote }
  return { origin: 'NotIssued', history: addEntry(history, entry) } as const
}

/**
 * Creates an account Secret for a password that nobody knows. If the release is not stored yet, the Secret gets no
 * owner, because the garbage collector would delete it.
 */
export async function seed(
  {
    kube,
    deps,
  }: Pick<CarryOutServices, 'deps'> & { readonly kube: Pick<Kube, 'createSecret' | 'serverNow'> },
  { isStored = true, ...served }: ServedRelease & { readonly isStored?: boolean },
  account: NamedAccount,
  options: AuthoredOptions,
) {
  const stored = await seedValue(served.rules, account.username, deps)
  if (!stored.ok) return stored
  const build = isStored ? newSecret : newSeed
  const record = seedRecord([], describeSeed(served, account, stored.value), kube.serverNow(), options)
  return kube.createSecret(build(accountSecretOf(served, account), stored.value, record), options)
}

export const accountSecretOf = (
  { release, application, rules }: ServedRelease,
  { username, secretName }: NamedAccount,
): AccountInRelease => ({
  name: secretName,
  namespace: release.metadata.namespace ?? '',
  username,
  application,
  release,
  secretLabels: rules.secretLabels,
  declaredBy: rules.declaredBy,
})
