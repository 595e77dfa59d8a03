/**
 * Matches renamed database users to the revocations in progress. A renamed user keeps its password and its ownership
 * marker, so a revocation must lock it under its new name too. `strays.ts` does the locking.
 */
import { SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { readRecord } from '../../../src/credentials/secret/record.ts'
import { type Identity, indexByUser, lastRevokeOf } from '../../databases/desired-user.ts'
import type { Converged, OpenUser, UserResult } from '../../databases/results.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import { isEnding, type Served, type StatusByCredential } from './desired-state.ts'

/** An account or a team member whose revocation is not applied yet. */
export interface Revoking {
  readonly username: string
  readonly identity?: Identity
  /**
   * Whether `user` has one of the account's revoked passwords. For a team member, whether its marker names the same
   * member.
   */
  readonly hasHeld: (user: OpenUser) => Promise<boolean>
}

/**
 * Returns the removed accounts that no Login uses, and those accounts whose Secret has a revocation and is not applied yet.
 * Applied Secrets are left out, so that an upgrade does not lock the renamed users that an earlier version of mintonce left
 * open. Those get only a warning.
 */
export function findRevokingAccounts(
  cluster: OperatorCluster,
  served: readonly Served[],
  lastStatus: StatusByCredential,
): readonly Revoking[] {
  return served.flatMap((item) => {
    const { credential, username, secret } = item
    const { password } = secret
    const before = lastStatus.get(credential)
    const isLeaving = isEnding(item, lastStatus)
    // A revocation may have preceded a live password, and the database may not have seen it yet.
    const hasRevoke = lastRevokeOf(password) !== undefined
    const isApplied = before?.state === 'Applied' && before.secretVersion === secret.version
    if (!isLeaving && (isApplied || !hasRevoke)) return []

    // Returns the ids of the account's revoked passwords: all of them for a removal, and otherwise those before the last
    // revocation (the history is newest first). Renamed users are rare, so the history is read on demand.
    async function readRevokedIds(): Promise<readonly (string | undefined)[]> {
      const stored = await cluster.getSecret({
        namespace: secret.namespace,
        name: `${credential}${SECRET_SUFFIX}`,
      })
      const history = readRecord(stored?.metadata.annotations)?.history ?? []
      const lastRevoke = history.findIndex(({ operation }) => operation === 'Revoke')
      const revoked = isLeaving
        ? history
        : history.filter((_, index) => lastRevoke >= 0 && index > lastRevoke)
      return [
        ...revoked.map(({ wrote }) => wrote?.id),
        isLeaving && password.is === 'live' ? password.id : undefined,
      ]
    }
    let ids: ReturnType<typeof readRevokedIds> | undefined
    async function hasHeld(user: OpenUser): Promise<boolean> {
      const held = listPasswordIds(user)
      if (held.length === 0) return false
      ids ??= readRevokedIds()
      return (await ids).some((id) => id !== undefined && held.includes(id))
    }
    return { username, hasHeld }
  })
}

/**
 * Keeps a user `Pending` if the sweep has applied a newer Secret than `findRevokingAccounts` has seen, while some unlisted
 * user has a minted password. That Secret may revoke this password, and once it is reported as applied, no reconciliation
 * would look for a renamed user. Team members wait in any case (see `toMemberResult`).
 */
export function withUnseenSecrets(
  answer: Converged,
  served: readonly Served[],
  isListed: (username: string) => boolean,
): Converged {
  const mayBeRenamed = (user: OpenUser) => !isListed(user.username) && listPasswordIds(user).length > 0
  if (!answer.openUsers?.some(mayBeRenamed)) return answer
  const accountsOf = Map.groupBy(served, ({ username }) => username)
  const results = answer.results.map((result): UserResult => {
    const isUnseen = ({ credential, secret }: Served) =>
      (result.accounts?.get(credential) ?? result).secretVersion !== secret.version
    const mustWait =
      result.state === 'Applied' && !result.identity && accountsOf.get(result.username)?.some(isUnseen)
    return mustWait ? { ...result, state: 'Pending', message: 'Its Secret has just changed.' } : result
  })
  return { ...answer, results }
}

const listPasswordIds = ({ passwordId, passwordIds = [] }: OpenUser): readonly string[] =>
  passwordId === undefined ? passwordIds : [passwordId]

export const toRevokingPerson = (username: string, identity: Identity): Revoking => ({
  username,
  identity,
  hasHeld: async (user) => user.identity?.team === identity.team && user.identity.person === identity.person,
})

/** Finds the account or team member to which `user` belonged before it was renamed. */
export async function findOriginal(
  revoking: readonly Revoking[],
  user: OpenUser,
): Promise<Revoking | undefined> {
  for (const original of revoking) if (await original.hasHeld(user)) return original
  return undefined
}

/** A renamed user that is not locked yet. */
export interface Unfinished extends Pick<UserResult, 'state' | 'message'> {
  readonly original: Revoking
  readonly newName: string
}

/**
 * Downgrades the result of each user whose renamed user is not locked yet. A revocation is not applied while its
 * password works under another name.
 */
export function withRenamedUsers(
  results: readonly UserResult[],
  unfinished: readonly Unfinished[],
): readonly UserResult[] {
  if (unfinished.length === 0) return results
  const findUnfinished = indexByUser(unfinished.map((each) => ({ ...each, ...each.original })))
  return results.map((result) => {
    const renamed = findUnfinished(result)
    if (renamed === undefined || result.state !== 'Applied') return result
    const message = `The user was renamed to ${JSON.stringify(renamed.newName)}. ${renamed.message}`
    return { ...result, state: renamed.state, message }
  })
}
