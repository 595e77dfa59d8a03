/**
 * Plans revocations and passwords for a user with `dualPassword`. Such a user holds one password for each of its accounts,
 * and at most two. In this file, the *held* passwords are those on the server that belong to an account, and the *kept*
 * ones are the held passwords that must keep working.
 */
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import type { Change } from '../../databases/change.ts'
import type { DualAccount } from '../../databases/desired-user.ts'
import { type FoundUser, UNRETAINABLE } from '../../databases/found-user.ts'
import { SERVERS } from '../../databases/index.ts'
import { type OwnershipMarker, passwordIdsOf } from '../../databases/ownership-marker.ts'
import type { AccountResult } from '../../databases/results.ts'
import type { Finish, Plan, PlanInput, UserStep } from './plan-types.ts'
import { withRetired } from './retired-passwords.ts'

const MAX_PASSWORDS = 2

/** A password, and the Credential that it belongs to. */
interface OwnedPassword {
  readonly credential: string
  readonly verifier: string
}

export interface DualUser extends Pick<PlanInput, 'server' | 'hasSessions'> {
  readonly accounts: readonly DualAccount[]
  readonly found: FoundUser
  readonly marker: OwnershipMarker
}

const verifierOf = ({ password }: DualAccount) => (password.is === 'live' ? password.verifier : undefined)
const isUnissued = ({ password }: DualAccount): boolean => password.is === 'notIssued'
const isOf = (account: DualAccount) => (held: Pick<OwnedPassword, 'credential'>) =>
  held.credential === account.credential

/** Maps each password on the server to its account. A password without an account is omitted. */
function findHeld(user: DualUser): readonly OwnedPassword[] {
  const known = findRecorded(user)
  // A session can replace a minted password. The replacement is not assigned to an account, so that it gets removed.
  if (hasLostMintedPassword(user) || user.found.isLocked) return known
  return [...known, ...assignUnknown(user, known)]
}

/** The passwords that an account's Secret holds, or that the ownership marker lists for an account. */
function findRecorded({ accounts, found, marker }: DualUser): readonly OwnedPassword[] {
  return (found.verifiers ?? []).flatMap((verifier) => {
    const entry = marker.passwords?.find(({ id }) => id === valueId(verifier))
    const bySecret = accounts.find((account) => verifierOf(account) === verifier)
    const byMarker = accounts.find(({ credential }) => credential === entry?.credential)
    const account = bySecret ?? byMarker
    return account ? { credential: account.credential, verifier } : []
  })
}

/** Whether the marker lists a password that the server no longer has, for an account that was minted or revoked. */
function hasLostMintedPassword({ accounts, found, marker }: DualUser): boolean {
  const onServer = (found.verifiers ?? []).map((verifier) => valueId(verifier))
  const lost = (marker.passwords ?? []).filter(({ id }) => !onServer.includes(id))
  return accounts.some((account) => !isUnissued(account) && lost.some(isOf(account)))
}

/**
 * Assigns each unrecorded password, such as one from before an adoption, to a removed or never minted account that has
 * none.
 */
function assignUnknown(
  { accounts, found, marker }: DualUser,
  known: readonly OwnedPassword[],
): readonly OwnedPassword[] {
  const unknown = (found.verifiers ?? []).filter((verifier) => !verifiersOf(known).includes(verifier))
  // Without `marker.passwords`, the user had a single account before. If that has been removed, its password is assigned to
  // it first, and is therefore revoked with it.
  const earlier = marker.passwords === undefined ? accounts.filter(({ isRemoved }) => isRemoved) : []
  const candidates = new Set([...earlier, ...accounts.filter(isUnissued)])
  const free = [...candidates].filter((account) => !known.some(isOf(account)))
  return unknown.flatMap((verifier, index) => {
    const account = free[index]
    return account ? { credential: account.credential, verifier } : []
  })
}

/** The passwords on the server that must keep working. */
function findKept({ accounts }: DualUser, held: readonly OwnedPassword[]): readonly OwnedPassword[] {
  return held.filter((password) =>
    accounts.some(
      (account) =>
        isOf(account)(password) && (isUnissued(account) || verifierOf(account) === password.verifier),
    ),
  )
}

/**
 * Returns the marker with these passwords listed. A password is listed from before it is set until it is removed, so that
 * a crash never loses track of one.
 */
const withPasswords = (marker: OwnershipMarker, passwords: readonly OwnedPassword[]): OwnershipMarker => ({
  ...marker,
  passwordId: undefined,
  expiresAt: undefined,
  passwords: passwords.map(({ credential, verifier }) => ({ credential, id: valueId(verifier) })),
})

const verifiersOf = (passwords: readonly OwnedPassword[]) => passwords.map(({ verifier }) => verifier)
/** False if one of the passwords uses an authentication method that the server cannot keep beside a minted password. */
const isRetainable = (passwords: readonly OwnedPassword[]) => !verifiersOf(passwords).includes(UNRETAINABLE)
/** Each account's newest revocation that must terminate sessions. A retirement by a Login does not count. */
const revokeIdsOf = (accounts: readonly DualAccount[]) => accounts.flatMap((each) => each.fullRevokeId ?? [])

/** Returns the id of a revocation that must terminate every session and that the marker does not record as finished. */
export function findNewRevoke(accounts: readonly DualAccount[], found: FoundUser): string | undefined {
  const finished = [found.marker?.revokeId, ...(found.marker?.revokeIds ?? [])]
  // The server gets a password only after all earlier revocations have finished, except on unchecked replicas.
  const isFollowedByMint = (account: DualAccount) => found.verifiers?.includes(verifierOf(account) ?? '')
  const open = accounts.filter((account) => !account.isStale && !isFollowedByMint(account))
  return revokeIdsOf(open).find((id) => !finished.includes(id))
}

/**
 * Returns the steps of a revocation that is due, starting from the marker `recorded`. All sessions are terminated, because
 * a session does not show which password it used. The user is locked meanwhile. Otherwise a session could set another
 * password and log in with it before being terminated. Retiring one of two passwords is left to `planDualPasswords`.
 */
export function planDualRevoke(user: DualUser, recorded: OwnershipMarker): readonly UserStep[] {
  const { accounts, found, marker, hasSessions } = user
  const held = findHeld(user)
  const kept = findKept(user, held)

  const hasPassword = kept.length > 0 || accounts.some(verifierOf)
  const isOpen = !found.isLocked || hasSessions || Boolean(found.verifiers?.length)
  const lastRevoked = accounts.map(({ password }) => password).find((password) => password.is === 'revoked')
  // If no account has a password, repeat a finished revocation when the user is unlocked or has sessions or verifiers.
  const mustClose = !hasPassword && isOpen
  const revokeId =
    findNewRevoke(accounts, found) ?? marker.unfinishedRevokeId ?? (mustClose ? lastRevoked?.id : undefined)
  if (revokeId === undefined) return []

  // List the passwords in the marker before locking, because `findHeld` assigns no unrecorded password of a locked user.
  const isRecorded = ({ verifier }: OwnedPassword) =>
    marker.passwords?.some(({ id }) => id === valueId(verifier))
  if (!kept.every(isRecorded)) return [{ do: 'writeMarker', marker: withPasswords(marker, held) }]

  const begun = { ...withPasswords(recorded, held), unfinishedRevokeId: revokeId }
  const finished = { ...begun, revokeIds: revokeIdsOf(accounts), unfinishedRevokeId: undefined }
  const removal: Finish['removal'] = isRetainable(kept)
    ? { do: 'setPasswords', verifiers: verifiersOf(kept), isLocked: true, marker: begun }
    : { do: 'writeMarker', marker: begun }
  const finish = { do: 'finishRevoke', removal, finished } as const
  return found.isLocked ? [finish] : [{ do: 'lock' }, finish]
}

/** Adds and removes passwords without terminating sessions. Call it only when `planDualRevoke` returns no steps. */
export function planDualPasswords(user: DualUser): Plan {
  const { accounts, found, marker } = user
  const held = findHeld(user)
  const kept = findKept(user, held)
  const { added, rejected } = admit(user, held, kept)
  const desired = [...kept, ...added]
  const results = new Map(
    accounts.map((account) => [
      account.credential,
      rejected.get(account) ?? describe(user, account, desired),
    ]),
  )

  const expiresAt = findLastExpiry(user, desired)
  const next = { ...withPasswords(marker, [...held, ...added]), revokeIds: revokeIdsOf(accounts), expiresAt }
  const removed = held.filter((password) => !kept.includes(password)).map(({ verifier }) => valueId(verifier))
  const change = findChange(user, desired, withRetired(next, removed))
  const isRecorded = (field: 'passwords' | 'revokeIds' | 'expiresAt') =>
    JSON.stringify(marker[field]) === JSON.stringify(next[field])
  const markerStep =
    isRecorded('passwords') && isRecorded('revokeIds') && isRecorded('expiresAt')
      ? []
      : [{ do: 'writeMarker', marker: next } as const]
  const hasDrifted = found.hasLifetime && accounts.some(verifierOf) && !found.isLocked
  const lifetimeStep = hasDrifted ? [{ do: 'removeLifetime' } as const] : []
  return { steps: change ? [change] : [...markerStep, ...lifetimeStep], accounts: results }
}

/**
 * When the last of these passwords expires. Undefined if one of them has no expiry time. For one that no Secret has, the
 * time in the marker applies.
 */
function findLastExpiry(
  { accounts, marker }: DualUser,
  passwords: readonly OwnedPassword[],
): string | undefined {
  const times = passwords.map(({ verifier }) => {
    const password = accounts.find((account) => verifierOf(account) === verifier)?.password
    if (password?.is === 'live') return password.expiresAt
    return passwordIdsOf(marker).includes(valueId(verifier)) ? marker.expiresAt : undefined
  })
  return times.includes(undefined) ? undefined : times.sort().at(-1)
}

/** Returns the change that leaves the user with exactly the `desired` passwords, or undefined if none is needed. */
function findChange(
  { accounts, found }: DualUser,
  desired: readonly OwnedPassword[],
  marker: OwnershipMarker,
): Change | undefined {
  // An existing user is left unchanged until a password is first minted or revoked.
  if (accounts.every(isUnissued)) return undefined
  if (!isRetainable(desired)) return found.isLocked ? { do: 'unlock' } : undefined

  const verifiers = verifiersOf(desired)
  const present = found.verifiers ?? []
  const isLocked = verifiers.length === 0
  const hasVerifiers =
    verifiers.length === present.length && verifiers.every((each) => present.includes(each))
  // The server has marked the password as expired, or a setting that accompanies a minted password is missing.
  const lacksSettings = found.lacksPasswordSettings && !isLocked
  if (hasVerifiers && found.isLocked === isLocked && !lacksSettings) return undefined
  return { do: 'setPasswords', verifiers, isLocked, marker }
}

/**
 * Decides which minted passwords to add to the server, and why the others are rejected. The user has room for two, and
 * accounts that already hold a password have priority.
 */
function admit(
  { server, accounts, found }: DualUser,
  held: readonly OwnedPassword[],
  kept: readonly OwnedPassword[],
) {
  const { verifier: wellFormed, format } = SERVERS[server.engine]
  const added: OwnedPassword[] = []
  const rejected = new Map<DualAccount, AccountResult>()
  const hadSlot = (account: DualAccount) => held.some(isOf(account))

  for (const account of [...accounts.filter(hadSlot), ...accounts.filter((each) => !hadSlot(each))]) {
    const verifier = verifierOf(account)
    if (verifier === undefined || kept.some(isOf(account))) continue
    const holders = [...kept, ...added].map(({ credential }) => credential).sort()
    if (!wellFormed.test(verifier)) {
      const message = `The Secret does not hold a well-formed ${format} verifier. Mint a new password.`
      rejected.set(account, { state: 'Failed', message })
    } else if (!isRetainable(kept)) {
      const advice = `Alternatively, remove that password first: revoke ${holders.join(', ')}.`
      rejected.set(account, { state: 'Failed', message: `${found.whyUnretainable} ${advice}` })
    } else if (holders.length >= MAX_PASSWORDS) {
      const message = `The user has room for two passwords, and holds those of ${holders.join(' and ')}. Revoke one of them.`
      rejected.set(account, { state: 'Pending', message })
    } else {
      added.push({ credential: account.credential, verifier })
    }
  }
  return { added, rejected }
}

const OTHER_PASSWORD =
  'The user can log in with a password that no Secret has. Mint or revoke this account to invalidate that password.'

/**
 * Returns the result for an account that was not rejected. If it is revoked while another password still works,
 * `afterRevoke` reports whether its revocation has terminated the user's sessions, which a retirement does not.
 */
function describe(
  { found }: DualUser,
  account: DualAccount,
  desired: readonly OwnedPassword[],
): AccountResult {
  const { password, fullRevokeId } = account
  if (password.is === 'notIssued' && desired.some(isOf(account)) && !found.isLocked) {
    const warnings = isRetainable(desired) ? [OTHER_PASSWORD] : [OTHER_PASSWORD, found.whyUnretainable ?? '']
    return { hasOtherPassword: true, warnings }
  }
  if (password.is !== 'revoked' || desired.length === 0) return {}
  return { afterRevoke: password.id === fullRevokeId ? 'SessionsEnded' : 'SessionsKept' }
}
