/**
 * Accounts for the *lost* members of teams, whose Secret was deleted. No Credential shows their password, so nothing can
 * revoke it by name, and it works until the operator has locked their user.
 */
import type { Credential } from '../../../src/client/client.ts'
import { judgeKeptSessions } from '../../../src/client/verdict.ts'
import { EXIT } from '../exit-codes.ts'
import { isTeam } from '../mintable/describe.ts'
import { judgeSurvivors } from '../outcome.ts'
import type { Subject } from '../selection.ts'
import { ASK_DOCTOR, isUnapplied } from '../wait.ts'
import type { Confirmation } from './confirm.ts'
import { type Context, listWhile } from './context.ts'
import { fullName } from './messages.ts'

interface Team {
  readonly credential: Credential
  /** The number of member accounts that still have a Secret. */
  readonly members: number
  /** Whether `--everyone` or `--account-set` selects this team. */
  readonly isNamed: boolean
}

/**
 * Waits for the operator to lock the lost members, and reports those that are left. `until` is the end of the wait.
 * Without it, they only cause a warning.
 */
export async function checkLostMembers(
  first: readonly Credential[],
  until: number | undefined,
  context: Context,
): Promise<Pick<Confirmation, 'exits' | 'hasWarned'>> {
  const { search, say } = context
  const teamsIn = (listed: readonly Credential[]) => findTeams(listed, search.subject)
  const teams = teamsIn(
    await listWhile((listed) => teamsIn(listed).some(mayHaveLostMember), first, until, context),
  )
  const doubts = teams.flatMap((team) => {
    if (mayHaveLostMember(team)) return describeLostMember(team, until !== undefined)
    // The revocation of any member would report the same.
    const { credential, members, isNamed } = team
    return (
      (until &&
        isNamed &&
        members === 0 &&
        judgeSurvivors(judgeKeptSessions(credential.status), `${fullName(credential)}: `)) ||
      []
    )
  })
  for (const line of doubts.flatMap(({ lines }) => lines)) say(line)
  return { exits: until ? doubts.map(({ code }) => code) : [], hasWarned: doubts.length > 0 }
}

/** Returns the teams that the subject may have a lost member in. Nothing names that member, so for a person, all count. */
function findTeams(listed: readonly Credential[], subject: Subject): Team[] {
  const byTeam = Map.groupBy(
    listed.filter((each) => !isTeam(each)),
    ({ metadata, spec }) => `${metadata.namespace}/${spec.team}`,
  )
  const isNamed = !('person' in subject)
  const isSelected = ({ spec }: Credential) =>
    'person' in subject ||
    ('team' in subject ? spec.team === subject.team : spec.accountSet === subject.accountSet)
  return listed
    .filter((each) => isTeam(each) && isSelected(each))
    .map((credential) => ({ credential, members: byTeam.get(fullName(credential))?.length ?? 0, isNamed }))
}

function mayHaveLostMember({ credential, members, isNamed }: Team): boolean {
  const { reportedMembers, mayHaveLostMembers = false, lockedAt } = credential.status
  if (reportedMembers !== undefined) return mayHaveLostMembers || reportedMembers > members
  // Without a report on the team, as after its AccountSet was deleted, an empty list proves nothing. A lock does.
  return isNamed && members === 0 && isUnapplied(credential) && lockedAt === undefined
}

const describeLostMember = ({ credential }: Team, isError: boolean) => ({
  code: EXIT.notApplied,
  lines: [
    `${isError ? 'error' : 'warning'}: a password in the team ${fullName(credential)} may still work. A member's Secret may have been deleted, and the operator has not confirmed that their user is locked`,
    ASK_DOCTOR,
  ],
})
