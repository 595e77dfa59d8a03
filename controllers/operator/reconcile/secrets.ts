/** Writes the account Secrets. A write that fails does not block the other accounts. `removal.ts` deletes them. */

import { ACCOUNT_SET_LABEL } from '../../../src/core/labels.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { CallError } from '../../k8s/call-error.ts'
import {
  emptySecret,
  fitsDeclaration,
  summarizeSecret,
  withDeclaration,
} from '../kubernetes/account-secret.ts'
import { fitsExceptForMove, withoutMove } from '../kubernetes/address.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import { declareAccess } from './access-notes.ts'
import { type Item, type Listed, toRejected } from './match.ts'

/** Creates and updates the Secrets of the listed accounts. A changed address or CA follows later: see `moves.ts`. */
export async function writeSecrets(cluster: OperatorCluster, set: AccountSet, planned: readonly Item[]) {
  const items: Item[] = []
  const failures: CallError[] = []
  for (const item of planned) {
    try {
      const needsWrite = item.is === 'listed' && !fitsExceptForMove(item)
      items.push(needsWrite ? await writeSecret(cluster, set, markNewSecret(item)) : item)
    } catch (error) {
      if (!(error instanceof CallError)) throw error
      failures.push(error)
      // A revocation must reach the database even if the Secret's annotations cannot be updated.
      items.push(item.secret ? item : toRejected(item, 'Pending', error.message))
    }
  }
  return { items, failures }
}

const markNewSecret = (item: Listed): Listed => (item.secret ? item : { ...item, hasNewSecret: true })

async function writeSecret(cluster: OperatorCluster, set: AccountSet, item: Listed): Promise<Item> {
  const empty = withDeclaration(emptySecret(set, item.credential), declareAccess(item.username, item.account))
  const { name } = empty.metadata
  const stored = await cluster.getSecret({ namespace: set.metadata.namespace, name })
  const found = stored && summarizeSecret(stored)
  if (found && found.set !== set.metadata.name) {
    // If another object owns the Secret, its controller would recreate a deleted Secret or remove the operator's label.
    const advice = stored.metadata.ownerReferences?.length
      ? 'another object owns it, so rename the account'
      : `rename the account, delete the Secret, or hand it over with the label ${ACCOUNT_SET_LABEL}=${set.metadata.name}`
    const message = `Secret "${name}" exists, and this AccountSet did not create it: ${advice}`
    return toRejected({ ...item, secret: undefined }, 'Failed', message)
  }
  if (found?.team !== undefined) {
    const message = `Secret "${name}" belongs to the team ${found.team}: this account starts when that Secret is gone`
    return toRejected({ ...item, secret: undefined }, 'Pending', message)
  }
  if (found?.username !== undefined && found.username !== item.username)
    throw new CallError(`Secret "${name}" has just changed`, 409)
  const declaration = withoutMove({ ...item, secret: found })
  if (found && fitsDeclaration(found, declaration)) return { ...item, secret: found }
  const written = await cluster.writeSecret(withDeclaration(stored ?? empty, declaration))
  return { ...item, secret: summarizeSecret(written) }
}
