/** The team Secret, which tells the mint service that the team exists and how to mint passwords for its members. */

import { TEAM_LABEL } from '../../../../src/core/labels.ts'
import { withoutDays } from '../../../../src/core/text.ts'
import { SECRET_SUFFIX } from '../../../../src/credentials/naming.ts'
import { endDateOf, NOT_AFTER } from '../../../../src/credentials/secret/end-date.ts'
import { MAX_TTL } from '../../../../src/credentials/secret/expiry-time.ts'
import { LOCKED_AT } from '../../../../src/credentials/secret/locked-at.ts'
import { FORMAT } from '../../../../src/credentials/secret/ownership.ts'
import { REQUIRE_REASON } from '../../../../src/credentials/secret/reason.ts'
import { teamCredential } from '../../../../src/credentials/team/names.ts'
import { TEAM_FORMAT, TEAM_OWNER } from '../../../../src/credentials/team/secrets.ts'
import type { AccountSet, TeamSpec, TeamStatus } from '../../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import { SERVERS } from '../../../databases/index.ts'
import { CallError } from '../../../k8s/call-error.ts'
import {
  type AccountSecret,
  type Declaration,
  declareForClients,
  emptySecret,
  type ForClients,
  fitsDeclaration,
  listSharedCas,
  summarizeSecret,
  withDeclaration,
} from '../../kubernetes/account-secret.ts'
import { fitsExceptForMove, isMoving, publishAddress, withoutMove } from '../../kubernetes/address.ts'
import type { OperatorCluster } from '../../kubernetes/cluster.ts'
import { declareAccess } from '../access-notes.ts'
import { ownerOf } from '../desired-state.ts'
import { findMissingDatabase } from '../moves.ts'
import type { Answer } from '../status.ts'

/** A team that the AccountSet lists. */
export interface ListedTeam {
  readonly spec: TeamSpec
  readonly credential: string
  readonly declaration: Declaration
  /** Undefined until the operator has created the team Secret. */
  readonly secret: AccountSecret | undefined
  /** Why the operator could not create or update the team Secret. */
  readonly problem?: Required<Pick<TeamStatus, 'state' | 'message'>>
}

export const isTeamSecret = ({ set = '', team, credential }: AccountSecret): boolean =>
  team !== undefined && credential === teamCredential({ set, name: team })

/**
 * The username in a team Secret, which every server rejects as too long. Do not reword it: `fitsDeclaration` compares it, so
 * two operators with different texts would keep overwriting each other during an upgrade.
 */
const placeholderUsername = (team: string): string =>
  `(The team ${team} has no user, because each of its people has their own. This text is too long to be the name of a user on any server.)`

const declareTeam = (set: AccountSet, team: TeamSpec, forClients: ForClients): Declaration => ({
  username: placeholderUsername(team.name),
  annotations: {
    // The format has its own annotation, so that the team Secret does not declare an account.
    [FORMAT]: undefined,
    [TEAM_FORMAT]: SERVERS[set.spec.server.engine].format,
    [TEAM_OWNER]: ownerOf(set),
    [LOCKED_AT]: undefined,
    [MAX_TTL]: withoutDays(team.maxTTL),
    [NOT_AFTER]: endDateOf(team),
    [REQUIRE_REASON]: team.requireReason ? 'true' : undefined,
    ...declareForClients(set, forClients),
  },
  sharedCas: listSharedCas(set.spec.server, forClients),
})

export function listTeams(
  set: AccountSet,
  secrets: readonly AccountSecret[],
  forClients: ForClients,
): readonly ListedTeam[] {
  const ofTeams = secrets.filter(isTeamSecret)
  return (set.spec.teams ?? []).map((spec) => ({
    spec,
    credential: teamCredential({ set: set.metadata.name, name: spec.name }),
    declaration: declareTeam(set, spec, forClients),
    secret: ofTeams.find(({ team }) => team === spec.name),
  }))
}

/** Whether the team Secret exists and is up to date. */
export const hasItsSecret = ({ secret, declaration }: ListedTeam): boolean =>
  secret !== undefined && fitsDeclaration(secret, declaration)

/**
 * Creates or updates the team Secret, except for a new address or CA (see `moveTeam`). A failed call becomes the team's
 * `problem`.
 */
export async function writeTeamSecret(
  cluster: OperatorCluster,
  set: AccountSet,
  team: ListedTeam,
): Promise<ListedTeam> {
  if (fitsExceptForMove(team)) return team
  const empty = emptyTeamSecret(set, team)
  const { name } = empty.metadata
  try {
    const stored = await cluster.getSecret({ namespace: set.metadata.namespace, name })
    const found = stored && summarizeSecret(stored)
    const problem = found && findProblem(set, found)
    if (problem) return { ...team, secret: undefined, problem }
    const declaration = withoutMove({ ...team, secret: found })
    if (found && fitsDeclaration(found, declaration)) return { ...team, secret: found }
    const noted = withDeclaration(stored ?? empty, declareTeamAccess(team))
    const written = await cluster.writeSecret(withDeclaration(noted, declaration))
    return { ...team, secret: summarizeSecret(written) }
  } catch (error) {
    return withFailedCall(team, error)
  }
}

/**
 * Writes a new address or CA to the team Secret as soon as the operator has found the database there. Unlike an
 * account, a team has no password that must be applied first.
 */
export async function moveTeam(
  cluster: OperatorCluster,
  team: ListedTeam,
  answer: Answer,
): Promise<ListedTeam> {
  if (!team.secret || !isMoving(team) || 'problem' in answer || findMissingDatabase(team, answer)) return team
  try {
    return { ...team, secret: await publishAddress(cluster, team.secret, team.declaration) }
  } catch (error) {
    return withFailedCall(team, error)
  }
}

/** The note is no part of the team's declaration, so that a change of its privileges never waits for a write or a reread. */
export const declareTeamAccess = ({ spec, declaration }: ListedTeam): Declaration =>
  declareAccess(declaration.username, spec)

function withFailedCall(team: ListedTeam, error: unknown): ListedTeam {
  if (!(error instanceof CallError)) throw error
  return { ...team, problem: { state: 'Pending', message: error.message } }
}

function emptyTeamSecret(set: AccountSet, { spec, credential }: ListedTeam): Secret {
  const { metadata, ...secret } = emptySecret(set, credential)
  const labels = { ...metadata.labels, [TEAM_LABEL]: spec.name }
  return { ...secret, type: 'Opaque', metadata: { ...metadata, labels } }
}

/** Returns why an existing Secret with the team's name cannot be used as the team Secret, if it cannot. */
function findProblem(set: AccountSet, found: AccountSecret): ListedTeam['problem'] {
  const name = `Secret "${found.credential}${SECRET_SUFFIX}"`
  if (found.set !== set.metadata.name) {
    const message = `${name} exists, and this AccountSet did not create it: rename the team, or delete the Secret`
    return { state: 'Failed', message }
  }
  if (isTeamSecret(found)) return undefined
  const message = `${name} belongs to an account that has left the list: this team starts when that one is revoked`
  return { state: 'Pending', message }
}
