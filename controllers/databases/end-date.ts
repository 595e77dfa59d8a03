/**
 * Ends passwords at an end date (`notAfter`). The operator may not write a Secret's history, so it replaces the desired
 * password with a revocation, which the ownership marker then records.
 */
import { shortDigest } from '../../src/credentials/secret/value-location.ts'
import type { DesiredPassword, DesiredUser, DualAccount } from './desired-user.ts'

/** A password that its Secret does not show as revoked. */
export type Unrevoked = Exclude<DesiredPassword, { is: 'revoked' }>

/** The id of the revocation that ends this password. With `notIssued`, that is any password that the user has. */
export const endIdOf = (password: Unrevoked): string =>
  shortDigest('end-date', password.is === 'live' ? password.id : '')

const OVERDUE = 'overdue:'

/**
 * The id of a revocation with which another cluster ends expired passwords. It lists their ids, so that the holder does
 * not set them again. It is a stored format.
 */
export const toOverdueId = (passwordIds: readonly string[]): string => OVERDUE + passwordIds.join()

export const isOverdueId = (id: string | undefined): boolean => id?.startsWith(OVERDUE) === true

/** The ids of the passwords that such a revocation ends. Empty for any other revocation. */
export const listOverdue = (id = ''): readonly string[] =>
  isOverdueId(id) ? id.slice(OVERDUE.length).split(',') : []

/** Returns the revocation that ends a password. It is dated when it is applied, but not before the end date or the mint. */
export function toExpired(
  password: Unrevoked,
  credential: string | undefined,
  notAfter = '',
): DesiredPassword {
  const id = endIdOf(password)
  const at = (password.is === 'live' && password.minted?.at) || ''
  const revocation = {
    credential,
    id,
    at: at > notAfter ? at : notAfter,
    follows: [],
    isUndated: true,
  } as const
  return { is: 'revoked', id, revocation, isExpired: true }
}

/** Changes each unrevoked password of the user, including those that `reread` returns later. */
export function mapUnrevoked(
  user: DesiredUser,
  change: (password: Unrevoked, credential: string | undefined) => DesiredPassword,
): DesiredUser {
  function changeOne(password: DesiredPassword, credential?: string): DesiredPassword {
    if (password.is === 'revoked') return password
    return change(password, password.is === 'live' ? password.minted?.credential : credential)
  }
  function changeAccount(account: DualAccount): DualAccount {
    const password = changeOne(account.password, account.credential)
    // Only a new `fullRevokeId` terminates the sessions of a shared user.
    const isEnded = password.is === 'revoked' && password !== account.password
    return { ...account, password, ...(isEnded && { fullRevokeId: password.id }) }
  }
  const changeAll = ({ password }: Pick<DesiredUser, 'password'>): DesiredUser['password'] =>
    password.is === 'dual'
      ? { ...password, accounts: password.accounts.map(changeAccount) }
      : changeOne(password)
  return {
    ...user,
    password: changeAll(user),
    async reread() {
      const current = await user.reread()
      return current && { ...current, password: changeAll(current) }
    },
  }
}
