/** Answers "who has a password now?" from the Credentials. */
import { findApplied } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { isPlaintext, mayHaveAccess } from '../../client/password-state.ts'
import { fullName } from '../../k8s/crds/login.ts'
import { describeAccess, entryOf, indexEntries, listEntries } from './entries.ts'
import type { Password } from './report.ts'
import type { Accounts } from './targets.ts'

type Verdict = Pick<Password, 'state' | 'message'>

const mayWork = (message: string | undefined): Verdict => ({ state: 'MayWork', message })

/** Returns whether the operator has reported that the password has ended, although its Credential still has it. */
function findEnded({ credentials, sets }: Accounts): (credential: Credential) => boolean {
  const locked = new Set(
    credentials.flatMap(({ metadata, status }) => (status.lockedAt ? fullName(metadata) : [])),
  )
  const endedMembers = new Set(
    sets
      .flatMap(({ status }) => status?.teams ?? [])
      .flatMap((team) => team.endedByDeletionVersions?.split(' ') ?? []),
  )
  return (credential) => {
    const { metadata, spec, status } = credential
    if (status.staysLocked || locked.has(fullName(entryOf(credential)))) return true
    if (findApplied(credential)?.reason !== 'Stale' || status.uncheckedReplicas) return false
    // After a restore, the user may have a newer password. That is reported only for an entry.
    return spec.person === undefined
      ? !status.password.setElsewhere
      : endedMembers.has(metadata.resourceVersion)
  }
}

/** Returns undefined if the account has no password. */
function judge(credential: Credential): Verdict | undefined {
  const { password } = credential.status
  const applied = findApplied(credential)
  if (password.origin === 'Revoked' && isPlaintext(credential))
    return mayWork('revoking has stored another plaintext password in the account Secret')
  if (password.setElsewhere)
    return { state: 'Works', message: 'the user has a password that its Secret does not have' }
  // A database keeps its password when somebody removes the value from the Secret.
  if (!mayHaveAccess(credential)) return password.changedOutside ? mayWork(password.message) : undefined
  if (password.overdue) return mayWork(password.message)
  if (applied?.status === 'True') return { state: 'Works', message: password.message }
  return mayWork(
    password.origin === 'Revoked' ? `the revocation is not confirmed: ${applied?.message}` : applied?.message,
  )
}

/** Finds the mint of the current password, or of the one that a revocation has yet to end. */
function findMint({ status: { password, history } }: Credential) {
  const last = history.find(({ operation }) => operation !== 'Revoke')
  return last?.operation === 'Mint' && password.origin !== 'Migrated' && !password.setElsewhere
    ? last
    : undefined
}

export function listPasswords(accounts: Accounts): readonly Password[] {
  const { credentials, sets, logins } = accounts
  const hasEnded = findEnded(accounts)
  const entries = indexEntries(listEntries(sets))
  const users = new Map(
    logins.flatMap((login) => login.accounts.map((each) => [fullName(each), fullName(login)])),
  )
  return credentials.flatMap((credential) => {
    const verdict = !hasEnded(credential) && judge(credential)
    if (!verdict) return []
    const { metadata, spec, status } = credential
    const entry = entries.get(fullName(entryOf(credential)))
    const mint = findMint(credential)
    return {
      namespace: metadata.namespace,
      credential: metadata.name,
      username: spec.user,
      state: verdict.state,
      person: spec.person,
      team: spec.team,
      slot: spec.slot,
      login: spec.deliverTo ?? users.get(fullName(metadata)),
      access: entry && describeAccess(entry.spec),
      mintedBy: mint && (mint.impersonator ? `${mint.impersonator} as ${mint.by}` : mint.by),
      mintedAt: mint?.at,
      expiresAt: status.password.expiresAt ?? mint?.expiresAt,
      reason: mint?.reason,
      message: verdict.message,
    }
  })
}
