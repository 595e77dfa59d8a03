/** `--leaked`: revokes the accounts of a Login, and judges what has become of each revoke. */
import type { Credential } from '../../client/client.ts'
import { EXIT as PLUGIN_EXIT } from '../../kubectl/exit-codes.ts'
import { judgeApplied } from '../../kubectl/wait.ts'
import { isListed } from '../../logins/accounts.ts'
import { accountNames, fullName, type Login, type Name } from '../../logins/login.ts'
import { within } from '../../logins/pass/services.ts'
import type { RotateServices } from './services.ts'

export interface Revoke {
  readonly account: Name
  /** The id of the value that the revoke has replaced. */
  readonly oldId: string | undefined
}

export interface Revokes {
  readonly stored: readonly Revoke[]
  /** The accounts whose passwords may still work. */
  readonly failed: readonly Name[]
}

/**
 * Revokes even an account that shows no password. The engine may know one, and a helper may be minting one. The revoke
 * changes the account's version, so that mint fails. A helper that already holds a password finds it revoked.
 */
export async function revokeAccounts(services: RotateServices, login: Login): Promise<Revokes> {
  const stored: Revoke[] = []
  const failed: Name[] = []
  for (const account of findAccounts(login)) {
    const result = await revokeAccount(services, login, account)
    if (result === 'failed') failed.push(account)
    else if (result !== 'skipped') stored.push(result)
  }
  return { stored, failed }
}

const recordedPasswords = ({ status }: Login) =>
  [status?.active ?? [], status?.retiring ?? [], status?.delivering ?? []].flat()

/** The status can name accounts that have left the spec. The active one comes first. */
function findAccounts(login: Login): readonly Name[] {
  const all = [...recordedPasswords(login), ...accountNames(login)]
  const distinct = new Map(
    all.map(({ namespace, name }) => [fullName({ namespace, name }), { namespace, name }]),
  )
  return [...distinct.values()]
}

async function revokeAccount(
  { mintonce, print, complain }: RotateServices,
  login: Login,
  account: Name,
): Promise<Revoke | 'skipped' | 'failed'> {
  const name = fullName(account)
  const read = await within((signal) => mintonce.get(account, { signal }))
  if (!read.ok) {
    const isMissing = read.failure.kind === 'status' && read.failure.failureCode === 'CredentialNotFound'
    const wasDelivered = recordedPasswords(login).some((password) => fullName(password) === name)
    if (isMissing && !wasDelivered) {
      complain(`warning: ${name} does not exist. Check spec.credentials of the Login`)
      return 'skipped'
    }
    complain(`could not read ${name}, so it was not revoked: ${read.failure.message}`)
    return 'failed'
  }
  if (!belongsTo(login, read.value)) {
    complain(`warning: ${name} was not revoked, because it does not belong to this Login`)
    return 'skipped'
  }

  // With `deliverTo`, it would count as the end of a rotation, which keeps the sessions of a user with two passwords.
  const answer = await within((signal) => mintonce.revoke(account, { signal }))
  for (const warning of answer.warnings) complain(`warning: ${name}: ${warning}`)
  if (!answer.ok) {
    complain(`could not revoke ${name}: ${answer.failure.message}`)
    return 'failed'
  }
  print(`${name} revoked`)
  return { account, oldId: read.value.status.password.id }
}

/** A Login can list any name, so this keeps the command from locking out another application. */
function belongsTo(login: Login, { metadata, spec, status }: Credential): boolean {
  if (spec.deliverTo === fullName(login.metadata)) return true
  const hasDeliveredPassword = recordedPasswords(login).some(
    (password) => fullName(password) === fullName(metadata) && password.id === status.password.id,
  )
  // With `mintonce deliver --consent rbac`, accounts name no Login.
  return hasDeliveredPassword || (spec.deliverTo === undefined && isListed(login, metadata))
}

export interface Verdict {
  /** `unconfirmed`: the engine does not report. `failed` needs a person. */
  readonly is: 'applied' | 'pending' | 'unconfirmed' | 'failed'
  readonly text: string
}

const OPEN_SESSIONS = 'Its open sessions stay, and can set a password: follow "Open sessions" in docs/leak.md'

export async function judgeRevoke({ mintonce }: RotateServices, revoke: Revoke): Promise<Verdict> {
  const read = await within((signal) => mintonce.get(revoke.account, { signal }))
  if (!read.ok) return { is: 'pending', text: `cannot be read: ${read.failure.message}` }
  const { spec, status } = read.value
  if (revoke.oldId !== undefined && status.password.id === revoke.oldId)
    return { is: 'failed', text: 'something has restored the old password' }

  // The helper may have minted the account since. An AccountSet sets a password only after the revoke before it.
  const result = judgeApplied(read.value, spec.accountSet)
  if (typeof result === 'string') return { is: 'pending', text: `the revoke is not applied yet: ${result}` }
  if (result.code === PLUGIN_EXIT.notReported)
    return { is: 'unconfirmed', text: `the revoke is stored, but ${result.but}. ${OPEN_SESSIONS}` }
  if (result.code !== PLUGIN_EXIT.done)
    return { is: 'failed', text: `the revoke is stored, but ${result.but}` }

  if (spec.accountSet === undefined || result.keepsSessions)
    return { is: 'applied', text: `the old password has ended. ${OPEN_SESSIONS}` }
  return { is: 'applied', text: 'the old password and its sessions have ended' }
}
