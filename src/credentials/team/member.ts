/** Resolves a team name to the calling member's own account. */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../core/labels.ts'
import { toStoredPerson } from '../../core/person-names.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { utf8 } from '../../core/text.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { SECRET_SUFFIX } from '../naming.ts'
import { MAX_PERSON_BYTES, namePerson, type Team, teamCredential } from './names.ts'
import { readPerson, readTeam } from './secrets.ts'

/** A person who makes a request by the name of a team. */
export interface Holder {
  readonly team: Team
  readonly teamSecret: StoredSecret
  /** The full Kubernetes username. */
  readonly person: string
}

/** One of the caller's accounts in a team. */
export interface Member extends Holder {
  /** The number of the slot, or undefined for the ordinary account. */
  readonly slot: number | undefined
  readonly username: string
  /** The name of the account's Secret. */
  readonly secretName: string
  /** The account's Secret. Undefined until a password is first minted for the account. */
  readonly secret: StoredSecret | undefined
}

/** Pairs the person with the team of the Secret. Undefined unless `teamSecret` is a team's. */
export function findHolder(teamSecret: StoredSecret | undefined, person: string): Holder | undefined {
  const team = teamSecret && readTeam(teamSecret)
  return team && { team, teamSecret, person }
}

/**
 * Reads the person's ordinary account. Returns undefined, and reads nothing, unless `teamSecret` is a team's. Call it only
 * after the access review has allowed the team's name.
 */
export async function findMember(
  kube: Pick<Kube, 'getSecret'>,
  teamSecret: StoredSecret | undefined,
  person: string,
  options: KubeCallOptions,
): Promise<Result<Member | undefined>> {
  const holder = findHolder(teamSecret, person)
  return holder ? readMember(kube, holder, undefined, options) : ok(undefined)
}

/** Reads the Secret of a slot, or without one that of the ordinary account. */
export async function readMember(
  kube: Pick<Kube, 'getSecret'>,
  holder: Holder,
  slot: number | undefined,
  options: KubeCallOptions,
): Promise<Result<Member>> {
  const fits = checkNameLength(holder, slot)
  if (!fits.ok) return fits
  const member = nameMember(holder, slot)
  const read = await kube.getSecret(holder.teamSecret.metadata.namespace ?? '', member.secretName, options)
  if (!read.ok) return read

  const secret = read.value
  if (secret && !isSecretOf(member, secret)) {
    const why = 'it has the name that yours would get, but it is not yours, and two people never share a user'
    const advice = 'ask an administrator to investigate'
    const name = teamCredential(holder.team)
    return fail({ reason: 'secret_foreign', name, secret: member.secretName, why, advice })
  }
  return ok({ ...member, secret })
}

/** Counts the accounts of a team's members, including slots, that have a Secret. */
export async function countMembers(
  kube: Pick<Kube, 'listSecrets'>,
  { metadata: { namespace = '', labels } }: StoredSecret,
  options: KubeCallOptions,
): Promise<Result<number>> {
  const labelSelector = [ACCOUNT_SET_LABEL, TEAM_LABEL].map((key) => `${key}=${textAt(labels, key)}`).join()
  const page = await kube.listSecrets(namespace, { ...options, labelSelector })
  return page.ok ? ok(page.value.items.filter(readPerson).length) : page
}

/** The account as it is before its first password. */
export function nameMember({ team, teamSecret, person }: Holder, slot: number | undefined): Member {
  const { credential, username } = namePerson(team, toStoredPerson(person, slot))
  const secretName = `${credential}${SECRET_SUFFIX}`
  return { team, teamSecret, person, slot, username, secretName, secret: undefined }
}

export function isSecretOf({ team, person, slot, secretName }: Member, secret: StoredSecret): boolean {
  const stored = readPerson(secret)
  const isSamePerson = stored?.person === person && stored.slot === slot
  return isSamePerson && stored.team === teamCredential(team) && secret.metadata.name === secretName
}

/**
 * Checks that the person's username is short enough to be stored, together with the number of the slot. The operator
 * ignores a Secret whose stored name is too long.
 */
export function checkNameLength({ team, person }: Holder, slot: number | undefined): Result<undefined> {
  const maxBytes = MAX_PERSON_BYTES - toStoredPerson('', slot).length
  if (utf8(person).length <= maxBytes) return ok(undefined)
  const message = `your username is longer than ${maxBytes} bytes, so a team cannot record it: ask for an account instead`
  const causes = [{ reason: 'FieldValueTooLong', message }]
  return fail({ reason: 'account_invalid', name: teamCredential(team), causes })
}
