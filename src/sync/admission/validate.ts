import { inTurns } from '../../core/in-turns.ts'
import { ok, type Result } from '../../core/result.ts'
import { nameAccounts } from '../../credentials/release-accounts.ts'
import { resolveDeclared } from '../../definitions/resolve.ts'
import type { CallOptions } from '../../k8s/kube.ts'
import { readHolders } from '../holders.ts'
import { admitCreate } from './create.ts'
import { admitDelete } from './delete.ts'
import { judge } from './judge.ts'
import { logDone } from './seeding.ts'
import { type AdmissionServices, servedBy } from './served.ts'
import { admitUpdate } from './update.ts'
import type { Review, Verdict } from './verdict.ts'

/** The validating webhook. It never deletes or replaces a Secret, and a dry run stores nothing. */
export async function validate(
  services: AdmissionServices,
  review: Review,
  options: CallOptions,
): Promise<Verdict> {
  const { dryRun, by } = review
  const verdict = await answerOf(services, review, { ...options, dryRun, by })
  return verdict.is === 'allowed' ? { ...verdict, adopts: verdict.adopts && !dryRun } : verdict
}

function answerOf(
  services: AdmissionServices,
  review: Review,
  options: CallOptions & { readonly dryRun: boolean; readonly by: string },
): Promise<Verdict> {
  switch (review.operation) {
    case 'CREATE':
      return admitCreate(services, review, options)
    case 'UPDATE':
      return admitUpdate(services, review, options)
    case 'DELETE':
      return admitDelete(services, review, options)
  }
}

const AT_ONCE = 4

/**
 * Adopts the account Secrets of a stored release. Reads everything again instead of trusting the review. A
 * write that loses a race is left for next time.
 */
export async function adoptOf(
  services: AdmissionServices,
  { namespace, name, by }: Pick<Review, 'namespace' | 'name' | 'by'>,
  options: CallOptions,
): Promise<Result<undefined>> {
  const stored = await services.kube.getHelmRelease(namespace, name, options)
  if (!stored.ok) return stored
  const served = await servedBy(services, stored.value, options)
  if (!served.ok) return served
  if (served.value === undefined) return ok(undefined)
  const { rules, release } = served.value
  const declared = await resolveDeclared(rules, release)
  if (declared.causes.length > 0) return ok(undefined)
  const seeding = { ...served.value, isStored: true }
  const { accounts } = nameAccounts(declared, release.metadata.name)
  const held = await readHolders(services, seeding, accounts, options)
  await inTurns([...held], AT_ONCE, async ([account, holder]) => {
    if (!holder.ok) return
    const judged = judge(holder.value, account, seeding)
    if (judged.do !== 'adopt') return
    const written = await services.kube.updateSecret(judged.secret, options)
    if (written.ok) logDone(services, release, account, 'adopted', by)
  })
  return ok(undefined)
}
