import { nameAccounts } from '../../credentials/release-accounts.ts'
import { type Problem, problemsOf, ratchet } from '../../credentials/written.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { WriteOptions } from '../../k8s/kube.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { refusedSeeding, seedAccounts } from './seeding.ts'
import { type AdmissionServices, applicationServed, type Served, servedBy } from './served.ts'
import { ALLOWED, allowed, type Refusal, type Review, refused, type Verdict } from './verdict.ts'

type Options = WriteOptions & { readonly by: string }

export const READING = 'the accounts of the application could not be checked'

/**
 * Validates a new release and seeds its account Secrets, so that the chart finds them. The API server also
 * sends a create for an existing name, with a new UID, before it refuses it. Nothing is written in that case.
 */
export async function admitCreate(
  services: AdmissionServices,
  review: Review,
  options: Options,
): Promise<Verdict> {
  if (applicationServed(review.object) === undefined) return ALLOWED
  const { kube } = services
  const [served, namespace, stored] = await Promise.all([
    servedBy(services, review.object, options),
    kube.getNamespace(review.namespace, options),
    kube.getHelmRelease(review.namespace, review.name, options),
  ])
  if (!served.ok) return refused({ is: 'failed', what: READING, failure: served.failure })
  if (served.value === undefined) return ALLOWED
  if (!namespace.ok) return refused({ is: 'failed', what: READING, failure: namespace.failure })
  if (!stored.ok) return refused({ is: 'failed', what: READING, failure: stored.failure })
  if (namespace.value === undefined) {
    return refused({
      is: 'forbidden',
      messages: [`namespace ${JSON.stringify(review.namespace)} does not exist`],
    })
  }
  return stored.value === undefined
    ? createNew(services, served.value, options)
    : createAgain(served.value, stored.value)
}

async function createNew(
  services: AdmissionServices,
  { release, application, rules }: Served,
  options: Options,
): Promise<Verdict> {
  const declared = await resolveDeclared(rules, release)
  if (declared.failure !== undefined) {
    return refused({ is: 'failed', what: READING, failure: declared.failure })
  }
  const problems = problemsOf(rules, declared, release)
  if (problems.length > 0) return refused(invalid({ release, application, rules }, problems))
  const { accounts } = nameAccounts(declared, release.metadata.name)
  if (accounts.length === 0) return ALLOWED
  // Mutating webhooks run before the UID is assigned, and the Secret needs it to identify its release.
  if (release.metadata.uid === '') return refused({ is: 'forbidden', messages: [WITHOUT_UID] })
  const seeding = { release, application, rules, isStored: false }
  const seeded = await seedAccounts(services, seeding, accounts, options)
  if (!seeded.ok) return refusedSeeding(seeded.failure)
  const { refusals, warnings } = seeded.value
  return refusals.length > 0 ? refused({ is: 'forbidden', messages: refusals }) : allowed({ warnings })
}

/** Ignores problems that the stored release already has, so that the client gets `AlreadyExists`. */
async function createAgain(served: Served, stored: HelmRelease): Promise<Verdict> {
  const { rules, release } = served
  const after = problemsOf(rules, await resolveDeclared(rules, release), release)
  const before = problemsOf(rules, await resolveDeclared(rules, stored), stored)
  const { introduced } = ratchet(after, before)
  return introduced.length > 0 ? refused(invalid(served, introduced)) : ALLOWED
}

export const invalid = ({ application }: Served, problems: readonly Problem[]): Refusal => ({
  is: 'invalid',
  application,
  causes: problems.map(({ cause }) => cause),
})

const WITHOUT_UID =
  'the object has no uid yet: register this endpoint as a validating webhook, not a mutating one'
