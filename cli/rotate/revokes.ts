/** `--leaked`: revokes the accounts of a Login and determines the outcome of each revocation. */

import { within } from '../../controllers/logins/reconcile/services.ts'
import { reasonOf } from '../../src/client/applied.ts'
import { judgeAccess, judgeKeptSessions } from '../../src/client/verdict.ts'
import { adviseOnPooler } from '../../src/core/pooler.ts'
import { describeUnchecked, UNLISTED_REPLICAS } from '../../src/core/unchecked-replicas.ts'
import { accountNames, fullName, type Login, type Name } from '../../src/k8s/crds/login.ts'
import { EXIT as PLUGIN_EXIT } from '../kubectl/exit-codes.ts'
import { describeLock, isLocked } from '../kubectl/locked.ts'
import { findNoEffect, judgeApplied } from '../kubectl/wait.ts'
import { findOwnership, recordedIds, recordedPasswords } from './ownership.ts'
import type { RotateServices } from './services.ts'

export interface Revoke {
  readonly account: Name
  /** The ID of the value that was revoked. */
  readonly oldId: string | undefined
}

export interface Revokes {
  readonly stored: readonly Revoke[]
  /** The accounts whose passwords may still work. */
  readonly failed: readonly Name[]
}

/**
 * Revokes each account that belongs to the Login, even one that shows no password. The engine may know one, and a Login
 * controller may be minting one. Revoking changes the resource version, which makes that mint request fail. A
 * controller that already holds a password finds it revoked.
 */
export async function revokeAccounts(
  services: RotateServices,
  login: Login,
  reason: string | undefined,
): Promise<Revokes> {
  const stored: Revoke[] = []
  const failed: Name[] = []
  for (const account of findAccounts(login)) {
    const result = await revokeAccount(services, login, account, reason)
    if (result === 'failed') failed.push(account)
    else if (result !== 'skipped') stored.push(result)
  }
  return { stored, failed }
}

/**
 * Lists the accounts in the Login's status and spec, the active one first. The status can name accounts that have left
 * the spec.
 */
export function findAccounts(login: Login): readonly Name[] {
  const all = [...recordedPasswords(login), ...accountNames(login)]
  const distinct = new Map(
    all.map(({ namespace, name }) => [fullName({ namespace, name }), { namespace, name }]),
  )
  return [...distinct.values()]
}

async function revokeAccount(
  services: RotateServices,
  login: Login,
  account: Name,
  reason: string | undefined,
): Promise<Revoke | 'skipped' | 'failed'> {
  const { mintonce, print, printError } = services
  const name = fullName(account)
  const [deliveredId] = recordedIds(login, account)
  const read = await within((signal) => mintonce.get(account, { signal }))
  if (!read.ok) {
    const isMissing = read.failure.kind === 'status' && read.failure.failureCode === 'CredentialNotFound'
    if (isMissing && deliveredId === undefined) {
      printError(`warning: ${name} does not exist. Check spec.credentials of the Login`)
      return 'skipped'
    }
    const isUnserved = read.failure.kind === 'foreign' && read.failure.code === 404
    const why = isUnserved ? 'the cluster does not serve the API of mintonce' : read.failure.message
    printError(`could not read ${name}, so it was not revoked: ${why}`)
    return 'failed'
  }
  const ownership = await findOwnership(services, login, read.value)
  if (ownership === 'foreign') {
    printError(
      `warning: ${name} was not revoked, because it does not belong to this Login: it does not name the Login in deliverTo, and has no password that the Login delivered`,
    )
    return 'skipped'
  }
  if (ownership === 'disputed') {
    printError(
      `${name} was not revoked, because Login ${read.value.spec.deliverTo} may be using its password. Check that Login before you revoke the account with kubectl revoke`,
    )
    return 'failed'
  }
  if (ownership === 'revoked') {
    print(`${name} is already revoked`)
    return { account, oldId: deliveredId }
  }

  // Omit `deliverTo`. With it, the revocation would count as the end of a rotation, which keeps the sessions of a user
  // with two passwords.
  const answer = await within((signal) => mintonce.revoke(account, { signal, reason }))
  // Drop the notice about the Login, because it recommends the rotation that this command requests next.
  const warnings = answer.warnings.filter(
    (warning) => !answer.ok || reasonOf(warning, answer.value) !== 'LoginLockout',
  )
  for (const warning of warnings) printError(`warning: ${name}: ${warning}`)
  if (!answer.ok) {
    printError(`could not revoke ${name}: ${answer.failure.message}`)
    return 'failed'
  }
  const noEffect = findNoEffect(answer.value)
  if (noEffect) {
    printError(`the revocation of ${name} is stored, but ${noEffect.but}`)
    return 'failed'
  }
  print(`${name} revoked`)
  return { account, oldId: read.value.status.password.id }
}

export interface Verdict {
  /**
   * The state of the revocation. `unconfirmed`: the engine does not report. `unchecked`: only a replica is left.
   * `survivors`: it is applied, but the operator cannot terminate all sessions. `failed`: it requires manual intervention.
   */
  readonly is: 'applied' | 'pending' | 'unchecked' | 'survivors' | 'unconfirmed' | 'failed'
  readonly text: string
}

const OPEN_SESSIONS =
  'Its open sessions stay, and can set a password: follow "Open sessions" in docs/operations/leaked-passwords.md'

export async function judgeRevoke({ mintonce }: RotateServices, revoke: Revoke): Promise<Verdict> {
  const read = await within((signal) => mintonce.get(revoke.account, { signal }))
  if (!read.ok) return { is: 'pending', text: `cannot be read: ${read.failure.message}` }
  const { spec, status } = read.value
  if (revoke.oldId !== undefined && status.password.id === revoke.oldId)
    return { is: 'failed', text: 'something has restored the old password' }

  // The passwords of a Login never expire, so the time does not matter.
  const verdict = judgeAccess(read.value, { now: 0 })
  if (isLocked(verdict)) return { is: 'applied', text: describeLock(verdict) }
  if (status.uncheckedReplicas)
    return {
      is: 'unchecked',
      text: `the revocation is applied on the primary. ${describeUnchecked(status.uncheckedReplicas)}`,
    }

  // The Login controller may have minted the account since. Without an unchecked replica, an applied password proves that
  // the preceding revocation is complete.
  const result = judgeApplied(read.value, spec.accountSet)
  if (typeof result === 'string')
    return { is: 'pending', text: `the revocation has not been applied yet: ${result}` }
  if (result.code === PLUGIN_EXIT.notReported)
    return { is: 'unconfirmed', text: `the revocation is stored, but ${result.but}. ${OPEN_SESSIONS}` }
  if (result.code !== PLUGIN_EXIT.done)
    return { is: 'failed', text: `the revocation is stored, but ${result.but}` }

  // This ignores the sessions of a retired dual password, because revoking the other one has terminated them.
  const kept = judgeKeptSessions(status)
  if (kept?.reason === 'UnlistedReplicas')
    return { is: 'survivors', text: `the old password is revoked. ${UNLISTED_REPLICAS}` }
  if (kept || spec.accountSet === undefined)
    return { is: kept ? 'survivors' : 'applied', text: `the old password is revoked. ${OPEN_SESSIONS}` }
  if (status.clientHost) {
    const ended = 'the old password is revoked and its sessions on the server are terminated'
    return { is: 'applied', text: `${ended}. ${adviseOnPooler(status.clientHost)}` }
  }
  return { is: 'applied', text: 'the old password is revoked and its sessions are terminated' }
}
