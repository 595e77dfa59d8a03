/** What the status reports about one user. It reads fields and names, and does not depend on the wording of a message. */
import type { AccountSetStatus } from '../../../../src/k8s/crds/account-set.ts'
import { type Cluster, DATABASE, TEAM } from './cluster.ts'
import { type Holder, isPerson } from './history.ts'

interface Report {
  /** The database has the present version of the holder's Secret, and the privileges of its entry. */
  readonly isApplied?: boolean
  /** The user is `Failed` or a stray user, so the status promises nothing about it. */
  readonly isUnresolved?: boolean
  /** Its password is from before a revocation. */
  readonly isStale?: boolean
  /** A revoked password may still work on the replica. */
  readonly isUnchecked?: boolean
  /** The status has nothing about this holder. */
  readonly isAbsent?: boolean
  /** Its team is `Failed`. That concerns the privileges of all members, and nobody's password. */
  readonly isLevelUnresolved?: boolean
  /** The user may log in with a password that its Secret does not have. */
  readonly warnsOfPassword?: boolean
  /** The user may have more privileges than its entry gives. */
  readonly warnsOfPrivileges?: boolean
}

/** MariaDB: the username exists at another host. */
const NAMES_HOST = /\bhosts?\b|'127\.%'/
/** A role or privilege that `Administrator.needs` can detect. */
const NAMES_PRIVILEGE = new RegExp(`${DATABASE}_(write|owner)|\\b(DELETE|ALTER) on ${DATABASE}`, 'i')

export function readStatus(cluster: Cluster, holder: Holder, username: string): Report {
  const status = cluster.status()
  const names = cluster.namesOf(holder)
  if (status?.strayUsers?.some((stray) => stray.username === username)) return { isUnresolved: true }
  if (!status) return {}
  if (username !== names.username) return readRenamed(status, names.credential)
  return (isPerson(holder) ? readPerson : readAccount)(status, names.credential, cluster.versionOf(holder))
}

/** A member's renamed user is reported under the same Credential, as a user without a Secret. */
function readRenamed({ teams = [] }: AccountSetStatus, credential: string): Report {
  const rows = teams.flatMap(({ unapplied = [] }) => unapplied)
  return { isUnresolved: rows.some((row) => row.credential === credential && !row.secretVersion) }
}

function readAccount({ users }: AccountSetStatus, credential: string, version: string | undefined): Report {
  const row = users?.find((user) => user.credential === credential)
  if (!row) return { isAbsent: true }
  if (row.state !== 'Applied') return { isUnresolved: true, isStale: row.hasStalePassword === true }
  const { secretVersion, hasOtherPassword = false, warnings = [] } = row
  return {
    isApplied: secretVersion === version,
    isUnchecked: row.uncheckedReplicas !== undefined,
    warnsOfPassword: hasOtherPassword || warnings.some((warning) => NAMES_HOST.test(warning)),
    warnsOfPrivileges: warnings.some((warning) => NAMES_PRIVILEGE.test(warning)),
  }
}

function readPerson({ teams }: AccountSetStatus, credential: string, version: string | undefined): Report {
  const team = teams?.find(({ name }) => name === TEAM)
  if (!team) return { isAbsent: true }
  const hasVersion = (list = '') => version !== undefined && list.split(' ').includes(version)
  if (team.unapplied?.some((row) => row.credential === credential))
    return { isUnresolved: true, isStale: hasVersion(team.staleVersions) }
  if (team.state !== 'Applied') return { isLevelUnresolved: true }

  // One warning stands for all members. It quotes a single problem and counts the other members, so it may hide anything.
  const { warnings = [] } = team
  const isWarned = warnings.some(
    (warning) => warning.startsWith(credential) || /^\S+ \(and \d+ more\)/.test(warning),
  )
  return {
    isApplied: hasVersion(team.appliedVersions),
    isUnchecked: hasVersion(team.uncheckedVersions),
    isAbsent: version === undefined,
    warnsOfPassword: isWarned,
    warnsOfPrivileges: isWarned,
  }
}
