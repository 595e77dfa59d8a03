/** Checks an AccountSet against the other objects in the input, and a Login against the AccountSets. */

import { warnOfDatabaseName } from '../../controllers/databases/access.ts'
import { warnOfBroadRole } from '../../controllers/databases/broad-roles.ts'
import { roleNameOf } from '../../controllers/databases/level-role-names.ts'
import { collect, type Finding, finding, type Maybe, withReason } from '../../src/core/finding.ts'
import { at } from '../../src/core/json.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { hasTwoUsers } from '../../src/k8s/crds/account-set.ts'
import { mayEqual } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { warnOfAccessScope } from './access-scope.ts'
import { type AccountSetManifest, type DeclaredUser, holdsAdoptedPassword } from './account-set-manifest.ts'
import { warnOfAdminRotation } from './admin-rotation.ts'
import { warnOfOverwrittenToken, warnOfTokenWithReplicas } from './admin-token.ts'
import { warnOfBalancedEndpoints } from './aurora.ts'
import type { Input } from './input.ts'
import { fullName, isNamedBy, type LoginManifest } from './login-manifest.ts'
import { warnOfManagedAdminUser } from './managed-admin-user.ts'
import { mayBeSame } from './namespaces.ts'
import { failed, type Outcome } from './outcome.ts'
import { warnOfPooler } from './pooler.ts'
import { findSharedUsernames } from './shared-usernames.ts'
import { warnOfTunnel } from './tunnel.ts'

export function checkAccountSet(set: AccountSetManifest, input: Input): Outcome {
  if (set.problems.length > 0) return failed(set.problems)
  const { server, accounts, teams } = set.spec
  const shared = findSharedUsernames(set, input)
  const problems = collect([
    server.adminSecret.endsWith(SECRET_SUFFIX) &&
      finding(
        'UnusableAdminSecret',
        'spec.server.adminSecret names an account Secret, whose verifier cannot log in',
        "name a Login's Secret",
      ),
    ...[...set.users, ...set.teams].map((each) => findSecretManifest(each, input)),
    ...shared.problems,
  ])
  if (problems.length > 0) return failed(problems)

  const withoutRole = accounts.filter(
    (account) =>
      server.engine === 'postgresql' && hasTwoUsers(account) && ownsItsTables(account, server.database),
  )
  return {
    problems: [],
    summary: summarize(set),
    warnings: collect([
      ...withoutRole.map(({ name }) =>
        finding(
          'NoSharedRole',
          `account ${name} has two users and no role, so PostgreSQL denies each the tables that the other creates`,
          'set role to the owner of the tables, or use access',
        ),
      ),
      ...shared.warnings,
      ...accounts.map(warnOfAdoptedPair),
      ...teams.map(warnOfNoPrivileges),
      ...(server.engine === 'postgresql'
        ? accounts.flatMap((each) => warnOfBroadRoles('account', each))
        : []),
      ...(server.engine === 'postgresql' ? teams.flatMap((each) => warnOfBroadRoles('team', each)) : []),
      // In a cluster, such a user may have been granted its privileges manually.
      ...(input.isLive ? [] : accounts.map(warnOfAccountWithoutPrivileges)),
      withReason('DatabasePattern', warnOfDatabaseName(server.database, 'spec.server.database')),
      ...server.additionalDatabases.map((name) =>
        withReason('DatabasePattern', warnOfDatabaseName(name, 'spec.server.additionalDatabases')),
      ),
      ...warnOfAccessScope(set),
      ...warnOfPooler(set),
      ...warnOfBalancedEndpoints(set),
      warnOfManagedAdminUser(set, input),
      warnOfRotatedAdminSecret(set, input),
      ...warnOfAdminRotation(set, input),
      warnOfOverwrittenToken(set, input),
      warnOfTokenWithReplicas(set),
      warnOfTunnel(set, input),
      ...set.users.map((user) => findUnlisted(user, input)),
    ]),
  }
}

function summarize({ spec, credentials, teams }: AccountSetManifest): string {
  const all = [...credentials, ...teams.map(({ credential }) => `${credential} (team)`)]
  return `${spec.server.engine}, credentials ${all.join(', ') || 'none'}`
}

/**
 * Whether the account's users may create tables that they own themselves. With `role` or `access`, a user acts as
 * another role or may not create tables. The roles of `read` and `write` don't allow creating tables either.
 */
function ownsItsTables({ role, access, memberOf }: DeclaredUser['account'], database: string): boolean {
  const levelRoles = [roleNameOf(database, 'read'), roleNameOf(database, 'write')]
  const hasOnlyLevelRoles = memberOf.length > 0 && memberOf.every((name) => levelRoles.includes(name))
  return role === '' && access === '' && !hasOnlyLevelRoles
}

type Team = AccountSetManifest['spec']['teams'][number]

const hasPrivileges = ({ access, role, memberOf, privileges }: Team | DeclaredUser['account']): boolean =>
  [access, role, memberOf, privileges].some(({ length }) => length > 0)

const warnOfNoPrivileges = (team: Team): Maybe<Finding> =>
  !hasPrivileges(team) &&
  finding(
    'NoPrivileges',
    `team ${team.name} has no privileges, so its members cannot read any table`,
    'set access, such as access: read',
  )

/** Warns about an account without privileges, unless it adopts a user, which keeps the privileges that it has. */
const warnOfAccountWithoutPrivileges = (account: DeclaredUser['account']): Maybe<Finding> =>
  !account.adopt &&
  !hasPrivileges(account) &&
  finding(
    'NoPrivileges',
    `account ${account.name} has no privileges, so it cannot read any table until you grant them manually`,
    'set access, such as access: read',
  )

/**
 * Warns if a Login rotates the admin Secret on a schedule, and nothing in the input applies the new password. The Login
 * controller protects only an admin password that it has not delivered, so nothing would stop this rotation.
 */
function warnOfRotatedAdminSecret({ spec, namespace }: AccountSetManifest, input: Input): Maybe<Finding> {
  const [login] = input.loginsBySecret(spec.server.adminSecret, namespace, 1)
  if (!login?.spec.rotation.schedule) return undefined
  const hasApplier = login.accounts.some(
    (name) => input.references(name + SECRET_SUFFIX, login.accountNamespace, 1).length > 0,
  )
  return (
    !hasApplier &&
    finding(
      'RotatedAdminSecret',
      `Login ${quote(login.name)} rotates the admin Secret on a schedule, which locks the operator out unless the server applies each new password`,
      'see "If a Login delivers the admin Secret" in docs/operations/leaked-passwords.md',
    )
  )
}

function warnOfAdoptedPair(account: DeclaredUser['account']): Maybe<Finding> {
  const user = account.username || account.name
  return (
    account.adopt &&
    hasTwoUsers(account) &&
    finding(
      'AdoptedPair',
      `account ${account.name} adopts the users ${user}-a and ${user}-b, and not ${user}`,
      'see docs/databases/importing-an-existing-database.md#clients-that-import-cannot-move',
    )
  )
}

function warnOfBroadRoles(
  kind: 'account' | 'team',
  { name, role, memberOf }: Pick<DeclaredUser['account'], 'name' | 'role' | 'memberOf'>,
): readonly Maybe<Finding>[] {
  return [role, ...memberOf].map((each) => {
    const warning = warnOfBroadRole(each)
    return warning && finding('BroadRole', `${kind} ${name}: ${warning}`)
  })
}

function findSecretManifest(
  { credential, namespace }: Pick<DeclaredUser, 'credential' | 'namespace'>,
  input: Input,
): Maybe<Finding> {
  const name = credential + SECRET_SUFFIX
  // A Secret with a UID was read from a cluster.
  const hasManifest = input.secrets(name, namespace).some(({ object }) => !at(object, 'metadata', 'uid'))
  return (
    hasManifest &&
    finding(
      'SecretInManifests',
      `the input has a manifest of Secret "${name}", which the operator must create itself`,
      'remove that manifest, or choose another account name',
    )
  )
}

/**
 * Warns if the Login in `deliverTo` does not list this Credential, or looks for it in another namespace. This is not an
 * error, because while an account is added or renamed, its Login does not list it yet.
 */
function findUnlisted({ credential, namespace, account }: DeclaredUser, input: Input): Maybe<Finding> {
  if (holdsAdoptedPassword({ credential, account })) return undefined
  const [loginNamespace, name = ''] = account.deliverTo.split('/')
  const [login] = input.loginsByName(name, loginNamespace, 1)
  if (!login) return undefined
  const where = `account ${account.name} names Login "${account.deliverTo}"`
  if (!login.accounts.some((listed) => mayEqual(listed, credential)))
    return finding(
      'NotListed',
      `${where}, which does not list ${credential}`,
      'add it to spec.credentials.names',
    )
  return (
    !mayBeSame(namespace, login.accountNamespace ?? loginNamespace) &&
    finding(
      'NotListed',
      `${where}, which looks in another namespace`,
      `set its spec.credentials.namespace to ${namespace}`,
    )
  )
}

/** The problem of one of a Login's accounts, if an AccountSet in the input should have it. */
export function findDeclarationProblem(
  login: LoginManifest,
  credential: string,
  input: Input,
): Maybe<Finding> {
  const namespace = login.accountNamespace
  // If the account Secret is in the input, `findConsentProblem` checks which Login it names.
  if (input.secrets(credential + SECRET_SUFFIX, namespace, 1).length > 0) return undefined
  const users = input.declaredUsers(credential, namespace)
  const [user] = users
  if (!user) {
    const [first] = input.declaredUsers(`${credential}-a`, namespace, 1)
    return (
      first &&
      finding(
        'WrongCredentialName',
        `account ${first.account.name} of AccountSet ${quote(first.accountSet)} has two ${first.account.dualPassword ? 'passwords' : 'users'}`,
        `use ${credential}-a and ${credential}-b in spec.credentials.names`,
      )
    )
  }
  return (
    !users.some(({ account }) => isNamedBy(login, account.deliverTo)) &&
    finding(
      'NoConsent',
      `account ${user.account.name} of AccountSet ${quote(user.accountSet)} does not name this Login`,
      `set its deliverTo to ${fullName(login, 'NAMESPACE')}`,
    )
  )
}
