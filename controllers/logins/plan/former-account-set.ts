/** Waits for a revocation in an AccountSet that the Login has left. A renamed AccountSet never reports again. */
import { type LoginAccount, listedAccounts } from '../accounts.ts'
import { type LoginStep, type ObservedState, stopWith } from './step.ts'
import { awaitReport } from './waits.ts'

/** Whether the old account has left the spec and belongs to a different AccountSet than the active one. */
export function isOfFormerAccountSet(old: LoginAccount, active: LoginAccount): boolean {
  const isSameSet = old.accountSet === active.accountSet && old.namespace === active.namespace
  return !old.isListed && old.accountSet !== undefined && !isSameSet
}

/** Waits until the revocation is applied, either by its own AccountSet or by one that has adopted the user. */
export function awaitFormerAccountSet(observed: ObservedState, old: LoginAccount): LoginStep | undefined {
  const step = awaitReport(old)
  if (step?.do !== 'stop' || isReplacedByAdopter(observed, old)) return undefined
  const { reason, message, ...more } = step.state
  const remedy = `If you have deleted AccountSet ${old.accountSet}, make sure that the old password of the user ${JSON.stringify(old.username)} no longer works, then run: kubectl -n ${old.namespace} delete secret ${old.name}.account`
  return stopWith(reason, `${message}. ${remedy}`, more)
}

/**
 * Whether an AccountSet in the spec has adopted the old account's user (the same username and address) and applied its
 * own value. With `dualPassword`, either of two accounts may hold the password, so both must have done so.
 */
function isReplacedByAdopter({ login, accounts }: ObservedState, old: LoginAccount): boolean {
  if (old.address === undefined) return false
  const adopters = listedAccounts(login, accounts).filter(
    ({ accountSet, username, address }) =>
      accountSet !== undefined && username === old.username && address === old.address,
  )
  return adopters.length > 0 && adopters.every(hasAppliedOwnValue)
}

const hasAppliedOwnValue = ({ origin, applied }: LoginAccount): boolean =>
  (origin === 'Minted' || origin === 'Revoked') && applied.status === 'True'
