/** The plan for a user with `dualPassword`: it holds the password of each of its accounts, and has room for two. */
import { valueId } from '../../credentials/secret/value-location.ts'
import type { AccountResult, DualAccount } from '../database.ts'
import { type Change, type FoundUser, type Note, UNKEEPABLE } from '../servers/connection.ts'
import { SERVERS } from '../servers/index.ts'
import type { Plan, Situation, Step } from './plan.ts'

const PLACES = 2

/** A password, and the Credential that it belongs to. */
interface Held {
  readonly credential: string
  readonly verifier: string
}

export interface DualUser extends Pick<Situation, 'server' | 'hasSessions'> {
  readonly accounts: readonly DualAccount[]
  readonly found: FoundUser
  readonly note: Note
}

const verifierOf = ({ password }: DualAccount) => (password.is === 'live' ? password.verifier : undefined)
const isUnissued = ({ password }: DualAccount): boolean => password.is === 'notIssued'
const isOf = (account: DualAccount) => (held: Pick<Held, 'credential'>) =>
  held.credential === account.credential

/** Says for each password on the server whose it is. One that belongs to no account is left out. */
function findHeld(user: DualUser): readonly Held[] {
  const known = findKnown(user)
  // A session can replace a minted password. The replacement must not stay.
  if (hasLostMintedPassword(user) || user.found.isLocked) return known
  return [...known, ...assignUnknown(user, known)]
}

/** The passwords that an account's Secret has, or that the note lists for an account. */
function findKnown({ accounts, found, note }: DualUser): readonly Held[] {
  return (found.verifiers ?? []).flatMap((verifier) => {
    const entry = note.passwords?.find(({ id }) => id === valueId(verifier))
    const bySecret = accounts.find((account) => verifierOf(account) === verifier)
    const byNote = accounts.find(({ credential }) => credential === entry?.credential)
    const account = bySecret ?? byNote
    return account ? { credential: account.credential, verifier } : []
  })
}

/** Whether the note lists a password that the server no longer has, for an account that has had a mint or a revoke. */
function hasLostMintedPassword({ accounts, found, note }: DualUser): boolean {
  const onServer = (found.verifiers ?? []).map((verifier) => valueId(verifier))
  const lost = (note.passwords ?? []).filter(({ id }) => !onServer.includes(id))
  return accounts.some((account) => !isUnissued(account) && lost.some(isOf(account)))
}

/** Gives each other password, such as one from before an adoption, to an account that has none. */
function assignUnknown({ accounts, found, note }: DualUser, known: readonly Held[]): readonly Held[] {
  const unknown = (found.verifiers ?? []).filter((verifier) => !verifiersOf(known).includes(verifier))
  // Until now the user had one account, which has left the list. Its password ends with that account.
  const earlier = note.passwords === undefined ? accounts.filter(({ isRemoved }) => isRemoved) : []
  const candidates = new Set([...earlier, ...accounts.filter(isUnissued)])
  const free = [...candidates].filter((account) => !known.some(isOf(account)))
  return unknown.flatMap((verifier, index) => {
    const account = free[index]
    return account ? { credential: account.credential, verifier } : []
  })
}

/** The passwords on the server that must go on working. */
function findKept({ accounts }: DualUser, held: readonly Held[]): readonly Held[] {
  return held.filter((password) =>
    accounts.some(
      (account) =>
        isOf(account)(password) && (isUnissued(account) || verifierOf(account) === password.verifier),
    ),
  )
}

/** The note lists a password before the server gets it, and until it is gone. So a crash never loses track of one. */
const withPasswords = (note: Note, passwords: readonly Held[]): Note => ({
  ...note,
  passwordId: undefined,
  expiresAt: undefined,
  passwords: passwords.map(({ credential, verifier }) => ({ credential, id: valueId(verifier) })),
})

const verifiersOf = (passwords: readonly Held[]) => passwords.map(({ verifier }) => verifier)
const isKeepable = (passwords: readonly Held[]) => !verifiersOf(passwords).includes(UNKEEPABLE)
const revokeIdsOf = (accounts: readonly DualAccount[]) => accounts.flatMap((each) => each.fullRevokeId ?? [])

/** A revoke that ends every session, and that the note does not name as finished. */
export function findNewRevoke(accounts: readonly DualAccount[], found: FoundUser): string | undefined {
  const finished = [found.note?.revokeId, ...(found.note?.revokeIds ?? [])]
  // The server gets a password only after the revokes before it have finished.
  const isFollowedByMint = (account: DualAccount) => found.verifiers?.includes(verifierOf(account) ?? '')
  const open = accounts.filter((account) => !isFollowedByMint(account))
  return revokeIdsOf(open).find((id) => !finished.includes(id))
}

/**
 * A session does not show which password it came with, so a revoke ends all of them. The user is locked meanwhile:
 * otherwise a session could set another password, and log in with it before it ends.
 */
export function planDualRevoke(user: DualUser): readonly Step[] {
  const { accounts, found, note, hasSessions } = user
  const held = findHeld(user)
  const kept = findKept(user, held)

  const hasPassword = kept.length > 0 || accounts.some(verifierOf)
  const isOpen = !found.isLocked || hasSessions || Boolean(found.verifiers?.length)
  const lastRevoked = accounts.map(({ password }) => password).find((password) => password.is === 'revoked')
  const mustClose = !hasPassword && isOpen
  const revokeId =
    findNewRevoke(accounts, found) ?? note.unfinishedRevokeId ?? (mustClose ? lastRevoked?.id : undefined)
  if (revokeId === undefined) return []

  // A locked user's passwords are kept only if the note has them.
  const isNoted = ({ verifier }: Held) => note.passwords?.some(({ id }) => id === valueId(verifier))
  if (!kept.every(isNoted)) return [{ do: 'note', note: withPasswords(note, held) }]

  const begun = { ...withPasswords(note, held), unfinishedRevokeId: revokeId }
  const finished = { ...begun, revokeIds: revokeIdsOf(accounts), unfinishedRevokeId: undefined }
  const removal: Change = isKeepable(kept)
    ? { do: 'setPasswords', verifiers: verifiersOf(kept), isLocked: true, note: begun }
    : { do: 'note', note: begun }
  const finish = { do: 'finishRevoke', removal, finished } as const
  return found.isLocked ? [finish] : [{ do: 'lock' }, finish]
}

/** Call it when no revoke is left to do. */
export function planDualPasswords(user: DualUser): Plan {
  const { accounts, found, note } = user
  const held = findHeld(user)
  const kept = findKept(user, held)
  const { added, refused } = admit(user, held, kept)
  const wanted = [...kept, ...added]
  const results = new Map(
    accounts.map((account) => [account.credential, refused.get(account) ?? describe(user, account, wanted)]),
  )

  const next = { ...withPasswords(note, [...held, ...added]), revokeIds: revokeIdsOf(accounts) }
  const change = findChange(user, wanted, next)
  const isNoted = (field: 'passwords' | 'revokeIds') =>
    JSON.stringify(note[field]) === JSON.stringify(next[field])
  const noteStep = isNoted('passwords') && isNoted('revokeIds') ? [] : [{ do: 'note', note: next } as const]
  const hasDrifted = found.hasLifetime && accounts.some(verifierOf) && !found.isLocked
  const lifetimeStep = hasDrifted ? [{ do: 'removeLifetime' } as const] : []
  return { steps: change ? [change] : [...noteStep, ...lifetimeStep], accounts: results }
}

function findChange({ accounts, found }: DualUser, wanted: readonly Held[], note: Note): Change | undefined {
  // A user that exists already stays as it is until the first mint or revoke.
  if (accounts.every(isUnissued)) return undefined
  if (!isKeepable(wanted)) return found.isLocked ? { do: 'unlock' } : undefined

  const verifiers = verifiersOf(wanted)
  const present = found.verifiers ?? []
  const isLocked = verifiers.length === 0
  const hasVerifiers =
    verifiers.length === present.length && verifiers.every((each) => present.includes(each))
  const lacksSettings = found.lacksPasswordSettings && !isLocked
  if (hasVerifiers && found.isLocked === isLocked && !lacksSettings) return undefined
  return { do: 'setPasswords', verifiers, isLocked, note }
}

/** Gives the free places to the minted passwords that the server does not have yet. */
function admit({ server, accounts, found }: DualUser, held: readonly Held[], kept: readonly Held[]) {
  const { verifier: wellFormed, format } = SERVERS[server.engine]
  const added: Held[] = []
  const refused = new Map<DualAccount, AccountResult>()
  const hadPlace = (account: DualAccount) => held.some(isOf(account))

  for (const account of [...accounts.filter(hadPlace), ...accounts.filter((each) => !hadPlace(each))]) {
    const verifier = verifierOf(account)
    if (verifier === undefined || kept.some(isOf(account))) continue
    const holders = [...kept, ...added].map(({ credential }) => credential).sort()
    if (!wellFormed.test(verifier)) {
      const message = `The Secret does not hold a well-formed ${format} verifier. Mint a new password.`
      refused.set(account, { state: 'Failed', message })
    } else if (!isKeepable(kept)) {
      const advice = `Or end that password first: revoke ${holders.join(', ')}.`
      refused.set(account, { state: 'Failed', message: `${found.whyUnkeepable} ${advice}` })
    } else if (holders.length >= PLACES) {
      const message = `The user has room for two passwords, and holds those of ${holders.join(' and ')}. Revoke one of them.`
      refused.set(account, { state: 'Pending', message })
    } else {
      added.push({ credential: account.credential, verifier })
    }
  }
  return { added, refused }
}

const OTHER_PASSWORD =
  'The user can log in with a password that no Secret has. A mint or a revoke of this account ends that password.'

function describe({ found }: DualUser, account: DualAccount, wanted: readonly Held[]): AccountResult {
  const { password, fullRevokeId } = account
  if (password.is === 'notIssued' && wanted.some(isOf(account)) && !found.isLocked) {
    const warnings = isKeepable(wanted) ? [OTHER_PASSWORD] : [OTHER_PASSWORD, found.whyUnkeepable ?? '']
    return { hasOtherPassword: true, warnings }
  }
  if (password.is !== 'revoked' || wanted.length === 0) return {}
  return { afterRevoke: password.id === fullRevokeId ? 'SessionsEnded' : 'SessionsKept' }
}
