/** Warns if `owners` or `additionalDatabases`, which define the scope of an `access`, cover less than they appear to. */
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'

export function warnOfAccessScope(set: AccountSetManifest): readonly Maybe<Finding>[] {
  const { server, accounts, teams } = set.spec
  const hasAccess = [...accounts, ...teams].some(({ access }) => access !== '')
  return [
    !hasAccess && warnOfUnusedOwners(set),
    !hasAccess && warnOfUnusedDatabases(set),
    ...server.owners.map(warnOfPredefinedOwner),
  ]
}

const warnOfUnusedOwners = ({ spec }: AccountSetManifest): Maybe<Finding> =>
  spec.server.owners.length > 0 &&
  finding(
    'UnusedOwners',
    'spec.server.owners grants no privileges, because no account or team has access',
    'set access, or remove the list',
  )

function warnOfUnusedDatabases({ spec, mayCreateDatabase }: AccountSetManifest): Maybe<Finding> {
  if (spec.server.additionalDatabases.length === 0) return undefined
  const hasPrivileges = [...spec.accounts, ...spec.teams].some(({ privileges }) => privileges.length > 0)
  if (hasPrivileges)
    return finding(
      'UnusedDatabases',
      'privileges hold only in spec.server.database, and not in spec.server.additionalDatabases',
      'use access, or remove the list',
    )
  return (
    !mayCreateDatabase &&
    finding(
      'UnusedDatabases',
      'spec.server.additionalDatabases grants no privileges, because no account or team has access',
      'set access, or remove the list',
    )
  )
}

/**
 * Warns about a predefined role in `owners`. psql shows pg_database_owner as the owner of the schema public, so people
 * mistake it for the owner of the tables.
 */
const warnOfPredefinedOwner = (role: string): Maybe<Finding> =>
  role.startsWith('pg_') &&
  finding(
    'PredefinedOwner',
    `spec.server.owners has ${quote(role)}, but names that start with pg_ are PostgreSQL's predefined roles`,
    'name the role that owns the tables, which psql shows with \\dt',
  )
