import type { Result } from '../../core/result.ts'
import { placementProblems } from '../../credentials/delivery.ts'
import { credentialNameOf } from '../../credentials/naming.ts'
import { mayBeKnown } from '../../credentials/record.ts'
import { type NamedAccount, nameAccounts } from '../../credentials/release-accounts.ts'
import { problemsOf, ratchet, said } from '../../credentials/written.ts'
import { type Declarations, resolveDeclared } from '../../definitions/resolve.ts'
import { MAX_ACCOUNTS } from '../../definitions/rules.ts'
import type { CallOptions, WriteOptions } from '../../k8s/kube.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { type ReadSecrets, readHolders } from '../holders.ts'
import { invalid, READING } from './create.ts'
import { judge, type Seeding } from './judge.ts'
import { readAhead } from './read-ahead.ts'
import { refusedSeeding, seedAccounts } from './seeding.ts'
import {
  type AdmissionServices,
  applicationServed,
  changesValues,
  definitionWarning,
  type Served,
  servedBy,
} from './served.ts'
import { ALLOWED, allowed, type Review, refused, type Verdict } from './verdict.ts'

type Options = WriteOptions & { readonly by: string }

/**
 * Validates an update. Refuses only what the write introduces: invalid names, or accounts whose Secrets
 * cannot be created. Existing problems become warnings.
 */
export async function admitUpdate(
  services: AdmissionServices,
  review: Review,
  options: Options,
): Promise<Verdict> {
  if (!changesValues(review) && !movesAway(review)) return admitOther(services, review, options)
  if (applicationServed(review.object) === undefined) return ALLOWED
  // In parallel, because the API server is waiting.
  const [served, stored, ahead] = await Promise.all([
    servedBy(services, review.object, options),
    services.kube.getHelmRelease(review.namespace, review.name, options),
    readAhead(services, review, () => true, options),
  ])
  if (!served.ok) return refused({ is: 'failed', what: READING, failure: served.failure })
  if (served.value === undefined) return ALLOWED
  const { rules, release } = served.value
  const before = review.oldObject ?? EMPTY
  const [declared, declaredBefore] = await Promise.all([
    resolveDeclared(rules, release),
    resolveDeclared(rules, before),
  ])
  if (declared.failure !== undefined) {
    return refused({ is: 'failed', what: READING, failure: declared.failure })
  }
  const { introduced, found } = ratchet(problemsOf(rules, declared, release), [
    ...problemsOf(rules, declaredBefore, before),
    ...placementProblems(before),
  ])
  if (introduced.length > 0) return refused(invalid(served.value, introduced))
  const warnings = [
    ...(await removalWarnings(services, release, { declared, declaredBefore }, options)),
    ...found.map(({ cause }) => said(cause)),
  ]
  // Seed nothing: the failed source might have reserved some of the names.
  if (declared.causes.length > 0) return allowed({ warnings })
  return admitAccounts(
    services,
    { served: served.value, declared, declaredBefore, warnings, stored, ahead },
    options,
  )
}

/** Many operators only stop managing a removed user, so its password keeps working. */
async function removalWarnings(
  services: AdmissionServices,
  release: HelmRelease,
  { declared, declaredBefore }: Pick<Changed, 'declared' | 'declaredBefore'>,
  options: CallOptions,
): Promise<readonly string[]> {
  if (declared.causes.length > 0) return []
  const staying = usernamesOf(declared)
  const { accounts } = nameAccounts(declaredBefore, release.metadata.name)
  // The old object may be forged, so the number of reads needs a bound.
  const removed = accounts.filter(({ username }) => !staying.has(username)).slice(0, MAX_ACCOUNTS)
  const held = await readHolders(services, { release }, removed, options)
  return removed.flatMap((account) => {
    const holder = held.get(account)
    if (holder?.ok && (holder.value.is !== 'ours' || !mayBeKnown(holder.value.record.origin))) return []
    return `the password of a removed user may still work: run "kubectl revoke ${credentialNameOf(account.name)}"; if the engine no longer manages the user, add it back, revoke, then remove it`
  })
}

const EMPTY: HelmRelease = { metadata: { name: '', uid: '' }, spec: {} }

/** Whether an update moves the chart away from its account Secrets. */
const movesAway = ({ object = EMPTY, oldObject = EMPTY }: Review): boolean =>
  ratchet(placementProblems(object), placementProblems(oldObject)).introduced.length > 0

/** An update that leaves the values alone needs only cached definitions. */
async function admitOther(
  { definitions }: AdmissionServices,
  { object }: Review,
  options: Options,
): Promise<Verdict> {
  const application = applicationServed(object)
  if (application === undefined) return ALLOWED
  const known = await definitions.load(options)
  const rules = known.ok ? known.value.rulesFor(application.kind) : known
  if (!rules.ok) return allowed({ warnings: [definitionWarning(rules.failure)] })
  return rules.value === undefined ? ALLOWED : allowed({ adopts: true })
}

interface Changed {
  readonly served: Served
  readonly declared: Declarations
  readonly declaredBefore: Declarations
  readonly warnings: readonly string[]
  /** The release as it is stored. */
  readonly stored: Result<HelmRelease | undefined>
  readonly ahead: ReadSecrets
}

async function admitAccounts(
  services: AdmissionServices,
  { served, declared, declaredBefore, warnings, stored, ahead }: Changed,
  options: Options,
): Promise<Verdict> {
  const { release, rules } = served
  const { accounts } = nameAccounts(declared, release.metadata.name)
  const known = usernamesOf(declaredBefore)
  if (!stored.ok) {
    return accounts.every(({ username }) => known.has(username))
      ? allowed({ warnings })
      : refused({ is: 'failed', what: READING, failure: stored.failure }, warnings)
  }
  // The review is forged or the release is gone. Write nothing, and let the API server decide.
  if (stored.value === undefined || stored.value.metadata.uid !== release.metadata.uid) {
    return allowed({ warnings })
  }
  // A review may be forged or late, so an account is new only if the stored release lacks it too.
  const knownNow = usernamesOf(await resolveDeclared(rules, stored.value))
  const isAdded = ({ username }: NamedAccount) => !known.has(username) && !knownNow.has(username)
  const seeding: Seeding = { ...served, release: stored.value, isStored: true }
  const seeded = await seedAccounts(services, seeding, accounts.filter(isAdded), options)
  if (!seeded.ok) return refusedSeeding(seeded.failure, warnings)
  const { refusals } = seeded.value
  if (refusals.length > 0) return refused({ is: 'forbidden', messages: refusals }, warnings)
  const kept = accounts.filter((account) => !isAdded(account))
  const looked = await lookAt(services, seeding, kept, { ...options, known: ahead })
  return allowed({
    warnings: [...warnings, ...seeded.value.warnings, ...looked.warnings],
    adopts: looked.adopts,
  })
}

/** Includes malformed entries, which still name an intended user. */
const usernamesOf = ({ accounts, malformed }: Declarations): ReadonlySet<string> =>
  new Set([...accounts, ...malformed].flatMap(({ username }) => username ?? []))

/** Checks the existing accounts. Their problems are warnings, and never block the write. */
async function lookAt(
  services: AdmissionServices,
  seeding: Seeding,
  accounts: readonly NamedAccount[],
  options: CallOptions & { readonly known: ReadSecrets },
): Promise<{ readonly warnings: readonly string[]; readonly adopts: boolean }> {
  const held = await readHolders(services, seeding, accounts, options)
  const judged = [...held].flatMap(([account, holder]) =>
    holder.ok ? [judge(holder.value, account, seeding)] : [],
  )
  return {
    warnings: judged.flatMap((each) => (each.do === 'refuse' ? [each.why] : [])),
    adopts: judged.some((each) => each.do === 'adopt'),
  }
}
