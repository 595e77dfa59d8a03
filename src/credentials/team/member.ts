/** Resolves a team name to the calling member's own account. */
import { fail, ok, type Result } from '../../core/result.ts'
import { utf8 } from '../../core/text.ts'
import type { Kube, KubeCallOptions } from '../../k8s/kube.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { SECRET_SUFFIX } from '../naming.ts'
import { MAX_PERSON_BYTES, namePerson, type Team, teamCredential } from './names.ts'
import { readPerson, readTeam } from './secrets.ts'

/** The caller of a team's name. */
export interface Member {
  readonly team: Team
  readonly teamSecret: StoredSecret
  /** The full Kubernetes username. */
  readonly person: string
  readonly username: string
  /** The name of the person's Secret. */
  readonly secretName: string
  /** Undefined until the member first mints a password. */
  readonly secret: StoredSecret | undefined
}

/**
 * Reads the person's Secret. Returns undefined, and reads nothing, unless `teamSecret` is a team's. Call it only after the
 * access review has allowed the team's name.
 */
export async function findMember(
  kube: Pick<Kube, 'getSecret'>,
  teamSecret: StoredSecret | undefined,
  person: string,
  options: KubeCallOptions,
): Promise<Result<Member | undefined>> {
  const team = teamSecret && readTeam(teamSecret)
  if (!team) return ok(undefined)
  const name = teamCredential(team)
  if (utf8(person).length > MAX_PERSON_BYTES) {
    const message = `your username is longer than ${MAX_PERSON_BYTES} bytes, so a team cannot record it: ask for an account instead`
    return fail({ reason: 'account_invalid', name, causes: [{ reason: 'FieldValueTooLong', message }] })
  }
  const { credential, username } = namePerson(team, person)
  const secretName = `${credential}${SECRET_SUFFIX}`
  const read = await kube.getSecret(teamSecret.metadata.namespace ?? '', secretName, options)
  if (!read.ok) return read

  const secret = read.value
  const holder = secret && readPerson(secret)
  const isSomebodyElses = secret !== undefined && (holder?.person !== person || holder.team !== name)
  if (isSomebodyElses) {
    const why = 'it has the name that yours would get, but it is not yours, and two people never share a user'
    const advice = 'ask an administrator to investigate'
    return fail({ reason: 'secret_foreign', name, secret: secretName, why, advice })
  }
  return ok({ team, teamSecret, person, username, secretName, secret })
}
