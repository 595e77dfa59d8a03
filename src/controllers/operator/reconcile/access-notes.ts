/**
 * Notes on the Secret of an entry what its user is granted, for the log of the mint service. This follows the sweep, so that
 * the note is true, and so that a change of privileges is not taken for a new password.
 */
import { ACCESS } from '../../../credentials/secret/access.ts'
import { describeAccess } from '../../../k8s/crds/account-set.ts'
import { type Declaration, fitsAnnotations } from '../kubernetes/account-secret.ts'
import { publishAddress } from '../kubernetes/address.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import type { StatusByCredential } from './desired-state.ts'
import { type LoginWork, skip } from './login-notes.ts'
import type { Listed } from './match.ts'

export const declareAccess = ({ username, account }: Listed): Declaration => ({
  username,
  annotations: { [ACCESS]: describeAccess(account) },
})

/** Updates the notes of the applied entries. Returns the statuses with the new Secret versions. */
export async function noteAccess(
  cluster: OperatorCluster,
  { served, statuses: before, mustHurry }: LoginWork,
): Promise<StatusByCredential> {
  const statuses = new Map(before)
  for (const item of served) {
    const { credential, secret } = item
    const status = before.get(credential)
    if (item.is !== 'listed' || status?.state !== 'Applied' || status.secretVersion !== secret.version)
      continue
    const declaration = declareAccess(item)
    if (fitsAnnotations(secret, declaration, [ACCESS]) || mustHurry()) continue
    const written = await publishAddress(cluster, secret, declaration).catch(skip)
    if (written) statuses.set(credential, { ...status, secretVersion: written.version })
  }
  return statuses
}
