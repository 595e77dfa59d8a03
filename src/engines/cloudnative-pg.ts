/** CloudNativePG 1.30, and the `password` block of a DatabaseRole that has one. */
import { type Maybe, type Remark, remark } from '../core/finding.ts'
import { own, parseJson, textsOf } from '../core/json.ts'
import { NAMED, read } from '../core/shape.ts'
import {
  type CnpgCluster,
  clusterSources,
  databaseRoleSource,
  FORMAT,
  indexRoles,
  type Placed,
  readCluster,
  type Source,
} from './cloudnative-pg-roles.ts'
import {
  applied,
  type Context,
  client,
  clientWithFixedUsername,
  type Engine,
  type EngineVerdict,
  judgeSpec,
  pending,
  type Reference,
  reportsFailure,
  type Sentence,
  type Stored,
  unknown,
} from './engine.ts'

const apiVersion = 'postgresql.cnpg.io/v1'
const CLUSTERS = { apiVersion, kind: 'Cluster', plural: 'clusters' }
const ROLES = { apiVersion, kind: 'DatabaseRole', plural: 'databaseroles' }
const LABEL = 'cnpg.io/reload'
const POOLER = { spec: { pgbouncer: { authQuerySecret: NAMED } } }

export const cloudNativePg: Engine = {
  name: 'cloudnative-pg',
  groups: /^postgresql\.cnpg\.io$/,
  kinds: ['Cluster', 'DatabaseRole', 'Pooler'],
  watches: { operator: 'CloudNativePG', label: LABEL, format: FORMAT },

  // The names come from PostgreSQL's `RoleId` and `IsReservedName`, and CloudNativePG's `IsRoleReserved`. The last also
  // lists `postgres`, but a Cluster can read that password through `superuserSecret`.
  reservedBy(username, format, hasLabel) {
    if ((hasLabel || format === FORMAT) && /^(pg_|public$|none$)/.test(username)) return 'PostgreSQL'
    return hasLabel && /^(cnpg_|streaming_replica$)/.test(username) && 'CloudNativePG'
  },

  hints: ({ secret, format, username }) => [
    format === FORMAT &&
      (secret.type !== 'kubernetes.io/basic-auth' || !own(secret.data, 'username')) &&
      remark('CloudNativePG expects the type kubernetes.io/basic-auth and the key username'),
    own(secret.metadata.labels, LABEL) !== undefined &&
      ['postgres', 'app'].includes(username) &&
      remark(
        `by default, CloudNativePG manages the password of "${username}" itself`,
        `name this Secret in ${username === 'app' ? 'bootstrap.initdb.secret' : 'superuserSecret'}`,
      ),
  ],

  references(object) {
    if (object.kind === 'Pooler')
      return [
        client('pgbouncer.authQuerySecret', {
          ...read(POOLER, object).spec.pgbouncer.authQuerySecret,
          key: 'password',
        }),
      ]
    if (object.kind === 'DatabaseRole') return [toReference(databaseRoleSource(object))]
    const { externalClusters, postgresql } = readCluster(object).spec
    return [
      ...clusterSources(object).map(toReference),
      ...externalClusters.map(({ password }) =>
        clientWithFixedUsername('externalClusters.password', password),
      ),
      clientWithFixedUsername(
        'postgresql.ldap.bindSearchAuth.bindPassword',
        postgresql.ldap.bindSearchAuth.bindPassword,
      ),
    ]
  },

  async judge(stored, { list, now }) {
    const [clusters, roles] = await Promise.all([list(CLUSTERS), list(ROLES)])
    const sources = indexRoles(clusters, roles)
      .findReaders(stored.secretName)
      // If the owner is also a role with this Secret, the role's report counts for both.
      .filter(
        ({ report, name, others }) => report || !others.some((other) => other.report && other.name === name),
      )
    // A replica or a dropped role matters only if nothing else reads the Secret.
    const active = sources.filter(({ cluster, role }) => !isReplica(cluster) && role?.ensure !== 'absent')
    return (active.length > 0 ? active : sources).map((source) => judgeSource(source, stored, now?.() ?? 0))
  },
}

const toReference = (source: Source): Reference => ({
  ...source,
  examine: (context) => checkSource(source, context),
})

function checkSource(source: Source, { account, list, now }: Context): readonly Reference[] {
  const { field, name, username, role } = source
  const isDropped = role?.ensure === 'absent'
  if (username !== account.username) return isDropped ? [] : [source]
  const roles = indexRoles(list('Cluster'), list('DatabaseRole'))
  const placed = roles.place(source)
  const restriction = findRestriction(placed, now)
  if (isDropped || isReplica(placed.cluster)) return [{ field, name, warning: restriction }]

  const rival = placed.others.find((other) => other.name && other.name !== name)
  const twin = role && placed.others.find((other) => other.role)
  const problem =
    source.problem ||
    findMissingSwitch(placed) ||
    (!own(account.secret.data, 'username') && remark('needs the key username in the Secret'))
  const warning =
    restriction ||
    (twin &&
      remark(`is for a role that ${twin.who} declares too, and the operator applies only one of them`)) ||
    (rival &&
      remark(
        `is one of two Secrets that set this password, so "${rival.name}" can undo minting or revoking it`,
        `name the account Secret in ${rival.field} of ${rival.who} too`,
      ))
  const loginRole = roles.findLoginRoleAbove(source)
  return [
    { ...source, problem, warning },
    ...(loginRole ? [{ field, name, warning: describeMembership(loginRole) }] : []),
  ]
}

/**
 * Returns the warning for a member of a role that can log in. A member can run SET ROLE, and every role can change its
 * own password.
 */
function describeMembership(loginRole: string): Remark {
  const role = JSON.stringify(loginRole)
  const advice =
    loginRole === 'postgres'
      ? 'remove that membership'
      : `give ${role} an entry with "login: false" in managed.roles once nothing logs in as it, or remove the membership`
  return remark(
    `is for a member of the role ${role}, which can log in, so the account can set that role's password and keep it after revocation`,
    `${advice} (docs/databases/using-cloudnativepg.md)`,
  )
}

/**
 * Matches the errors about a missing Secret or password. The Secret has a password by now, so they date from before it
 * was first minted.
 */
const OUTDATED = /password key doesn't exist|secret.* not found/i

function judgeSource(source: Placed, stored: Stored, now: number): EngineVerdict {
  const { who, field, cluster, role, report } = source
  const home = `Cluster ${source.clusterName}`
  if (isReplica(cluster))
    return unknown('NotReported', `${home} is a replica: mint and revoke where its primary is`)
  const lockout = !stored.isRevoked && (findRestriction(source, now) || findMissingSwitch(source))
  const failure = judgeSpec(who, { ...source, problem: source.problem || lockout }, stored)
  if (failure) return failure
  if (role?.ensure === 'absent')
    return unknown('NotReported', `${who} drops the role, and does not read its Secret`)

  const isApplied = report?.version === stored.resourceVersion
  const stop = findStop(cluster)
  // Check the version before the error, because the error can also be about a membership.
  if (isApplied && (!stop || stored.isRevoked)) return applied(who)
  if (stop) return pending(home, stop)
  if (!report) {
    const advice =
      field === 'superuserSecret'
        ? ''
        : ': to be told, also list the owner in managed.roles, with this Secret'
    return unknown('NotReported', `${who} does not report when it has applied ${field}${advice}`)
  }
  return report.error === '' || OUTDATED.test(report.error)
    ? pending(who)
    : reportsFailure(who, report.error, stored)
}

const isReplica = ({ metadata, spec: { replica } }: CnpgCluster): boolean =>
  replica.enabled ?? (replica.primary !== '' && replica.primary !== (replica.self || metadata.name))

function findStop({ metadata: { annotations }, status }: CnpgCluster): Sentence {
  if (annotations['cnpg.io/hibernation'] === 'on') return 'is hibernated (annotation cnpg.io/hibernation)'
  const fenced = textsOf(parseJson(annotations['cnpg.io/fencedInstances'] || '[]'))
  return (
    (fenced.includes('*') || fenced.includes(status.currentPrimary)) &&
    'is fenced (annotation cnpg.io/fencedInstances)'
  )
}

const LOCKED_OUT = 'is for a role that cannot log in'

/** Reports a role that cannot log in because `enableSuperuserAccess` or `login` is not set. Both are off by default. */
function findMissingSwitch({ field, role, cluster }: Placed): Maybe<Remark> {
  if (field === 'superuserSecret')
    return !cluster.spec.enableSuperuserAccess && remark(LOCKED_OUT, 'set enableSuperuserAccess: true')
  return role && !role.login && remark(LOCKED_OUT, 'set login: true')
}

/**
 * Reports a setting that prevents the role from logging in. Such settings are intentional, so `mintonce check` only
 * warns about them.
 */
function findRestriction({ role, cluster, username }: Placed, now: number): Maybe<Remark> {
  if (role?.ensure === 'absent') return remark(`${LOCKED_OUT}: it has ensure: absent`)
  // biome-ignore lint/style/noRestrictedGlobals: parses a given time, reads no clock
  if (role && Date.parse(role.validUntil) <= now) return remark(`${LOCKED_OUT}: its validUntil has passed`)
  if (role?.connectionLimit === 0 && !role.superuser) return remark(`${LOCKED_OUT}: its connectionLimit is 0`)
  const field = findPasswordBan(cluster, username)
  return field && remark(`${LOCKED_OUT}: postgresql.${field} prevents logging in with this password`)
}

/**
 * Returns the field, `pg_hba` or `ldap`, that prevents the user from logging in with a password. The first matching
 * rule decides. The client and its database are unknown, so only a rule for all of them counts as a ban.
 */
function findPasswordBan({ spec: { postgresql } }: CnpgCluster, username: string): Sentence {
  for (const rule of postgresql.pg_hba) {
    const [type = '', database, users = '', address = '', ...rest] = rule
      .replace(/#.*/, '')
      .trim()
      .replace(/,\s+/g, ',')
      .split(/\s+/)
    if (['', 'local'].includes(type)) continue
    const isNamed = users.split(',').some((user) => user === 'all' || user === username)
    // Groups, patterns, quotes and included files may stand for any user.
    const mayMatch = isNamed || !/^[\w,.-]+$/.test(users)
    const rejects = rest.some((word) => /^(reject|cert|ldap|radius|gss|pam|ident|oauth)$/.test(word))
    if (mayMatch && !rejects) return undefined
    if (isNamed && type === 'host' && database === 'all' && ['all', '0.0.0.0/0'].includes(address))
      return 'pg_hba'
  }
  return postgresql.ldap.server && 'ldap'
}
