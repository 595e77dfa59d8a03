/**
 * Resolves the name of a Credential to the `Account` to write, for mint and revoke requests and for password expiry. A
 * platform, a team or the Secret itself may declare the account. A revocation can also fall back on the *record*, the
 * Secret's annotations that describe its last write, so that it works when the declaration is broken or gone.
 */
import { own } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { Account, Target } from '../account.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../naming.ts'
import { lastWrite } from '../secret/origin.ts'
import { TEMPLATE } from '../secret/ownership.ts'
import type { Member } from '../team/member.ts'
import { readPerson } from '../team/secrets.ts'
import { declaredByRecord } from './declared-by-record.ts'
import { declaredBySecret } from './declared-by-secret.ts'
import { declaredByTeam, rejectMintByOwnName } from './declared-by-team.ts'

/**
 * Looks up an account that is declared outside its Secret, as on a platform. The first call makes all reads, in
 * parallel. The function that it returns decides whether the source declares the account, and may call webhooks.
 */
export type AccountSource = (
  target: Target,
  options: KubeCallOptions,
) => Promise<(secret: StoredSecret | undefined, isRevoke: boolean) => Promise<Decided | LeftToSecret>>

interface Decided {
  /** The account, or why the request fails. */
  readonly account: Result<Account>
  /** Whether the source is sure that the name is one of its own. The Secret's label alone then proves nothing. */
  readonly isClaimed: boolean
  /**
   * The Login that the CredentialTemplate names. It also applies when the template is invalid and revocation uses the
   * record.
   */
  readonly templateConsent?: string | undefined
}

/** The answer of a source that does not declare the account. The Secret may still declare it. */
interface LeftToSecret {
  /** Why the source has no such account, for the message of a 404. */
  readonly whyNot?: string
}

interface ReadServices {
  readonly kube: Pick<Kube, 'getSecret'>
  readonly platformAccounts: AccountSource
}

interface Request extends KubeCallOptions {
  readonly isRevoke?: boolean
  /** Finds the caller's account if the Secret is a team's. Without it, a team name does not resolve to an account. */
  readonly resolveTeam?: (secret: StoredSecret | undefined) => Promise<Result<Member | undefined>>
}

/**
 * Reads everything that can declare an account, in one round trip. Call the returned function only after the access
 * review has allowed the request: it may call webhooks, and its failures describe the cluster.
 *
 * The platform takes precedence over the Secret, so creating a Secret never gives access to an account of the platform.
 * If neither declares the account, revocation uses the record in the Secret.
 */
export async function readAccount(
  { kube, platformAccounts }: ReadServices,
  target: Target,
  { isRevoke = false, resolveTeam, ...options }: Request,
): Promise<() => Promise<Result<Account>>> {
  const { namespace, name } = target
  const [askPlatform, read] = await Promise.all([
    platformAccounts(target, options),
    kube.getSecret(namespace, `${name}${SECRET_SUFFIX}`, options),
  ])
  return async () => {
    if (!read.ok) return read
    const secret = read.value
    const answer = await askPlatform(secret, isRevoke)
    const mayBeTeam = resolveTeam !== undefined && !('account' in answer)
    const member = mayBeTeam ? await resolveTeam(secret) : ok(undefined)
    if (!member.ok) return member
    return member.value
      ? declaredByTeam(member.value, isRevoke)
      : chooseAccount(name, secret, answer, isRevoke)
  }
}

function chooseAccount(
  name: string,
  secret: StoredSecret | undefined,
  answer: Decided | LeftToSecret,
  isRevoke: boolean,
): Result<Account> {
  const personal = secret && readPerson(secret)
  if (personal && !isRevoke) return rejectMintByOwnName(name, personal.team)

  const isDecided = 'account' in answer
  const declared = isDecided ? answer.account : declaredBySecret(name, secret, answer.whyNot, isRevoke)
  const chosen =
    isRevoke && secret ? chooseForRevoke(declared, secret, isDecided && answer.isClaimed) : declared
  const templateConsent = isDecided ? answer.templateConsent : undefined
  return chosen.ok && templateConsent ? ok({ ...chosen.value, templateConsent }) : chosen
}

/**
 * Chooses the account to revoke: the declared one if writing it invalidates the stored password, and otherwise the one
 * in the record.
 */
function chooseForRevoke(
  declared: Result<Account>,
  secret: StoredSecret,
  isClaimed: boolean,
): Result<Account> {
  const recorded = declaredByRecord(secret, isClaimed)
  if (!recorded) {
    const wouldBreakFile = declared.ok && hasLostTemplate(declared.value, secret)
    return wouldBreakFile ? rejectBareValue(secret) : declared
  }
  const isUsable =
    declared.ok && declared.value.existing.is !== 'foreign' && reachesEngine(declared.value, recorded, secret)
  return isUsable ? declared : ok(recorded)
}

/**
 * Whether a write to the declared location would reach the engine. False if the declaration names a new key that no
 * engine reads yet, or would replace a file with a bare value.
 */
function reachesEngine(declared: Account, recorded: Account, secret: StoredSecret): boolean {
  if (declared.key !== recorded.key) return own(secret.data, declared.key) !== undefined
  const losesHtpasswd = recorded.isHtpasswd && !declared.isHtpasswd
  const losesTemplate = recorded.isTemplated && !declared.isTemplated
  return !losesHtpasswd && !losesTemplate
}

function hasLostTemplate({ key, isTemplated, isHtpasswd }: Account, secret: StoredSecret): boolean {
  const last = lastWrite(secret)
  return last?.isTemplated === true && last.key === key && !isTemplated && !isHtpasswd
}

/**
 * Rejects a revocation that would replace a templated file with only the value. A server would reject that file and
 * keep its old password.
 */
function rejectBareValue({ metadata }: StoredSecret): Result<never> {
  const message = `the key was last written with the annotation ${TEMPLATE}: add it again, or mint to write only the value`
  const name = credentialNamedBy(metadata.name) ?? metadata.name
  return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueRequired', message }] })
}
