/** The Login controller's view of the Credentials that a Login uses. */

import type { Condition, Credential, Preconditions } from '../../src/client/client.ts'
import { type ClientTls, toClientTls } from '../../src/core/client-tls.ts'
import { toSentence } from '../../src/core/finding.ts'
import { accountNames, fullName, isSameName, type Login, type Name } from '../../src/k8s/crds/login.ts'
import { findAddressProblem } from './secret/placeholders.ts'
import type { PasswordRef } from './secret/secret.ts'
import { type State, state } from './status.ts'

/** An account as one Login sees it. Most fields are copied from the Credential, and documented in `client/api.ts`. */
export interface LoginAccount extends PasswordRef {
  readonly username: string
  /** Undefined on a platform. */
  readonly format?: string | undefined
  readonly inFile?: boolean | undefined
  readonly address?: string | undefined
  readonly tls?: ClientTls | undefined
  readonly accountSet?: string | undefined
  readonly sessions?: Credential['status']['sessions']
  readonly unequalUsers?: string | undefined
  readonly exclusiveAccess?: string | undefined
  readonly hasRetiredPassword?: boolean | undefined
  readonly blockingCode?: string | undefined
  /** The account Secret was restored, and the database user still has a newer password that pods may be using. */
  readonly hasNewerPassword?: boolean
  readonly hasUncheckedReplicas?: boolean
  /**
   * The operator reports that the user remains locked. With `dualPassword`, two accounts share one user, and an unfinished
   * revocation of either keeps it locked.
   */
  readonly staysLocked?: boolean
  /** `NotIssued`, `Migrated` (set outside mintonce), `Minted` or `Revoked`. `Unknown` in the result of `outOfReach`. */
  readonly origin: string
  readonly history: Credential['status']['history']
  /** The condition `Applied`: whether the engine has applied the stored value. `Unknown` if there is no report. */
  readonly applied: Omit<Condition, 'type'>
  /** Sent as preconditions when minting or revoking, so the request fails if the account has changed since the plan. */
  readonly preconditions: Preconditions
  /** The `NAMESPACE/NAME` of the Login that the account Secret names. Empty if there is none. */
  readonly deliverTo: string
  /** Whether this Login may receive the account's password. See `ConsentProof`. */
  readonly consents: boolean
  /** Whether `spec.credentials` lists the account. False for a former account that only the record or the status names. */
  readonly isListed: boolean
}

/** The accounts of a Login, by `NAMESPACE/NAME`. One that is missing or does not consent is left out, or is `outOfReach`. */
export type Accounts = ReadonlyMap<string, LoginAccount>

/**
 * What permits a Login to receive an account's password. With `annotation`, the account Secret must name the Login. With
 * `rbac`, the controller's own permissions also suffice, provided that the account names no Login.
 */
export type ConsentProof = 'annotation' | 'rbac'

const NOT_REPORTED = {
  status: 'Unknown',
  reason: 'NotReported',
  message: 'mintonce does not report it',
} as const

export function toAccount(
  { metadata, spec, status }: Credential,
  login: Login,
  consent: ConsentProof,
): LoginAccount {
  const { namespace, name, uid, resourceVersion } = metadata
  const { deliverTo = '', user: username, format, inFile, address, accountSet } = spec
  const namesThisLogin = deliverTo === fullName(login.metadata)
  const isLeftToRbac = deliverTo === '' && consent === 'rbac'
  const { origin, setElsewhere = false } = status.password
  return {
    namespace,
    name,
    id: status.password.id ?? '',
    username,
    format,
    inFile,
    address,
    tls: toClientTls(spec.tls),
    accountSet,
    sessions: status.sessions,
    unequalUsers: status.unequalUsers,
    exclusiveAccess: status.exclusiveAccess,
    hasRetiredPassword: status.hasRetiredPassword,
    blockingCode: status.blockingCode,
    // `setElsewhere`: the operator has found that the user can log in, although the account Secret is unissued or stale. If
    // it is unissued, an AccountSet has adopted a user that is in use, like one whose password was set manually.
    origin: setElsewhere && origin === 'NotIssued' ? 'Migrated' : origin,
    hasNewerPassword: setElsewhere && origin !== 'NotIssued',
    hasUncheckedReplicas: status.uncheckedReplicas !== undefined,
    staysLocked: status.staysLocked === true,
    history: status.history,
    applied: status.conditions?.find(({ type }) => type === 'Applied') ?? NOT_REPORTED,
    preconditions: { uid, resourceVersion },
    deliverTo,
    consents: namesThisLogin || isLeftToRbac,
    isListed: isListed(login, metadata),
  }
}

export const isListed = (login: Login, name: Name): boolean =>
  accountNames(login).some((listed) => isSameName(listed, name))

/**
 * Returns a placeholder for an account that the record names, but that is gone, unreadable or does not consent. Its
 * password counts as live, because it may still work. The placeholder reveals nothing about the real account, because a
 * forged record could name somebody else's.
 */
export const outOfReach = (password: PasswordRef): LoginAccount => ({
  namespace: password.namespace,
  name: password.name,
  id: password.id,
  username: '',
  origin: 'Unknown',
  history: [],
  applied: NOT_REPORTED,
  preconditions: {},
  deliverTo: '',
  consents: false,
  isListed: false,
})

export const toPasswordRef = ({ namespace, name, id }: LoginAccount): PasswordRef => ({ namespace, name, id })

/** Whether the account has a password that somebody may know. */
export const hasLivePassword = ({ origin }: LoginAccount): boolean =>
  origin !== 'NotIssued' && origin !== 'Revoked'

/** Whether the user of an AccountSet has a password of which its Secret knows nothing, because it was adopted or deleted. */
export const hasUnrecordedPassword = ({ accountSet, origin, id, history }: LoginAccount): boolean =>
  accountSet !== undefined && origin === 'Migrated' && id === '' && history.length === 0

/** Whether the engine reports an error for the value that the account Secret stores. */
export const isRejectedByEngine = ({ applied }: LoginAccount): boolean => applied.reason === 'Failed'

/** Whether the account was revoked after its stored password was minted. The engine will never apply that password. */
export const isStale = ({ applied }: LoginAccount): boolean => applied.reason === 'Stale'

/** Whether the account Secret still has this password. An `outOfReach` account counts as having the recorded one. */
export const holds = (account: LoginAccount | undefined, password: PasswordRef): account is LoginAccount =>
  account !== undefined &&
  hasLivePassword(account) &&
  isSameName(account, password) &&
  account.id === password.id

/**
 * Returns the state `WaitingForAccount` if an account in the spec is missing, does not consent or lacks a required address.
 * The first two cases get the same message, because the author of the Login may not be permitted to know which applies.
 */
export function findAccountProblem(login: Login, accounts: Accounts): State | undefined {
  const wrong = accountNames(login).find((name) => !accounts.get(fullName(name))?.consents)
  if (!wrong) return findMissingAddress(login, accounts)
  const annotation = `credentials.cozystack.io/deliver-to: ${fullName(login.metadata)}`
  const message = `Credential ${fullName(wrong)} does not exist, or does not name this Login: check the names and the namespace in spec.credentials. The Secret ${wrong.name}.account must declare an account, and have the annotation "${annotation}". In an AccountSet, list the account with deliverTo. If a CredentialTemplate declares the account, annotate the template`
  return state('WaitingForAccount', message, { waitingFor: `credential/${wrong.name}` })
}

/** Returns a waiting state if `spec.secret.data` needs an address that an account lacks. An AccountSet may add it later. */
function findMissingAddress(login: Login, accounts: Accounts): State | undefined {
  for (const account of listedAccounts(login, accounts)) {
    const problem = findAddressProblem(login.spec.secret?.data ?? {}, fullName(account), account.address)
    if (problem)
      return state('WaitingForAccount', toSentence(problem), { waitingFor: `credential/${account.name}` })
  }
  return undefined
}

/** The accounts in the spec that exist and consent to this Login, in the order of the spec. */
export const listedAccounts = (login: Login, accounts: Accounts): readonly LoginAccount[] =>
  accountNames(login).flatMap((name) => {
    const account = accounts.get(fullName(name))
    return account?.consents ? account : []
  })
