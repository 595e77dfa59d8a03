/** PostgreSQL: warns about scheduled jobs that run as a role that cannot log in, or as a user that is or will be locked. */
import { countOf } from '../../../src/core/text.ts'
import { type DesiredTeam, type DesiredUser, isRevoked } from '../../databases/desired-user.ts'
import type { FoundRole } from '../../databases/found-user.ts'
import type { ScheduledJobs } from '../../databases/survey.ts'
import { rolesOf } from './privileges.ts'

type Entry = DesiredUser | DesiredTeam

const REMEDY = 'Run such jobs as a separate role: see examples/restore/README.md.'

/**
 * Whether the entry is a user that is or will be locked: one of two partners, a team member or a revoked user. Rotating a
 * single user never locks it, which is why `mintonce import` keeps a user that has jobs.
 */
const getsLocked = (entry: Entry): entry is DesiredUser =>
  'username' in entry && (entry.partner !== undefined || entry.identity !== undefined || isRevoked(entry))

const isRemoved = (entry: Entry): boolean => 'isRemoved' in entry && entry.isRemoved === true

/** Whether any job could cause a warning for this entry. */
export const needsJobs = (entry: Entry): boolean =>
  !isRemoved(entry) && (getsLocked(entry) || rolesOf(entry).length > 0)

export function warnOfJobs(
  all: readonly ScheduledJobs[],
  roles: readonly FoundRole[],
  entry: Entry,
): readonly string[] {
  if (!needsJobs(entry)) return []
  return all.flatMap((jobs) => {
    const { role, scheduler } = jobs
    const name = JSON.stringify(role)
    if (getsLocked(entry) && role === entry.username)
      return `The user ${name} has ${describe(jobs)}. ${scheduler} cannot run a job while a rotation, an expiry or a revocation has locked its user. ${REMEDY}`
    const cannotLogIn = roles.some((found) => found.name === role && !found.canLogIn)
    if (cannotLogIn && rolesOf(entry).includes(role))
      return `The role ${name} has ${describe(jobs)}. Every run fails, because that role cannot log in. It must stay that way, because its members can set its password. ${REMEDY}`
    return []
  })
}

/** Warns that locking the role would stop its jobs. This belongs before any advice to do that. */
export function warnBeforeLocking(all: readonly ScheduledJobs[], role: string): readonly string[] {
  const jobs = all.filter((each) => each.role === role).map(describe)
  if (jobs.length === 0) return []
  return [
    `It has ${jobs.join(', and ')}, which would stop if the role could not log in. Replace its jobs first: see examples/restore/README.md.`,
  ]
}

/** Describes the jobs, for example `2 pg_cron jobs in the database "postgres", such as job 7`. */
const describe = ({ scheduler, database, count, firstId }: ScheduledJobs): string =>
  `${countOf(count, `${scheduler} job`)} in the database ${JSON.stringify(database)}, ${count > 1 ? 'such as ' : ''}job ${firstId}`
