/** The sentences that explain a plan. The screen and the folder's README share them. */

import { shellWord } from '../../../src/core/text.ts'
import { titleOf } from '../cluster/workloads.ts'
import { SIDECAR_ADVICE, type Suspect } from '../evidence/clients.ts'
import { UNKNOWN_HOST } from '../evidence/copies.ts'
import { selectorOf } from '../names.ts'
import { type Application, titlesOf } from '../plan.ts'
import type { Proposal } from '../proposal.ts'
import { listOf } from '../wording.ts'

export const QUERY_CANCELLATION =
  'With two users, pg_cancel_backend and pg_terminate_backend need SET ROLE NONE first, and reach only the sessions of the same user.'

function describeStrategy(application: Application, { entries }: Proposal): string {
  const { username, strategy, reason, remedy, name } = application
  const who = listOf(titlesOf(application))
  const because = reason === undefined ? '' : `, because ${reason}`
  switch (strategy) {
    case 'alternate': {
      const warning = reason === undefined ? '' : ` Without --strategy it would keep its user${because}.`
      return `${who}: the users ${name}-a and ${name}-b replace ${username}, and rotate with zero downtime.${warning}`
    }
    case 'keep': {
      const advice = remedy === undefined ? '' : ` You can avoid that. ${remedy} into an empty folder.`
      return `${who}: keeps the user ${username}${because}. Each rotation rejects new connections until the pods have restarted.${advice}`
    }
    case 'dual-password':
      return `${who}: keeps the user ${username}, which gets a second password and rotates with zero downtime.`
    case 'replace': {
      const successor = entries.find(({ account }) => account.name === name)?.account.username ?? name
      return `${who}: the user ${successor} replaces ${username}${because}. It rotates with zero downtime.`
    }
  }
}

const describeGeneratedName = (application: Application): string =>
  `The name ${application.name} is permanent. To choose another, import again with --app-name ${shellWord(`${selectorOf(application)}=NAME`)}.`

export function describeStrategies(proposal: Proposal): readonly string[] {
  const { applications } = proposal
  const alternates = applications.some(({ strategy }) => strategy === 'alternate')
  const cancellation = `${QUERY_CANCELLATION} If the application calls them, import again with --strategy keep.`
  return [
    ...applications.map((application) => describeStrategy(application, proposal)),
    ...applications.filter(({ hasGeneratedName }) => hasGeneratedName).map(describeGeneratedName),
    ...(alternates ? [cancellation] : []),
  ]
}

function adviseOn({ kind, reason, username }: Suspect, { poolerAuth }: Proposal['server']): string {
  if (kind === 'pooler' && poolerAuth && username !== poolerAuth.user)
    return ' Configure its auth_query before you switch any client: see "Unmanaged users and imports" in docs/databases/pgbouncer.md.'
  return reason.includes(UNKNOWN_HOST)
    ? ' If that is a replica or a pooler, import again with --replicas or --client-host.'
    : ''
}

export function describeLeftOut({ exclusions, suspects, retirements, server }: Proposal): readonly string[] {
  const isRetired = (username: string) => retirements.some((each) => each.username === username)
  return [
    ...exclusions.map((exclusion) => `${listOf(titlesOf(exclusion))}: ${exclusion.reason}`),
    ...suspects.map((suspect) => {
      const { workload, username, kind, reason } = suspect
      const stops = kind !== 'wrong-password' && isRetired(username)
      const advice = adviseOn(suspect, server)
      const action = kind === 'sidecar' ? SIDECAR_ADVICE : 'If it logs in as that user, move it manually.'
      return `${titleOf(workload)} may use ${username}, but ${reason}.${advice}${stops ? ` "import finish" will stop for it. ${action}` : ''}`
    }),
  ]
}
