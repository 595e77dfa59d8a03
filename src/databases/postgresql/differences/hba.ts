/** Checks the rules in pg_hba.conf for the two users of an entry, if the admin user may read them. */

import { BlockList, isIP } from 'node:net'
import { isLoopback } from '../../../core/loopback.ts'
import type { Comparison, Difference } from '../../comparison.ts'
import { identifier } from '../client.ts'

export interface Rule {
  readonly line: number
  readonly type: string
  readonly databases: readonly string[]
  /** An IP address, a hostname or a keyword. Null for a local rule. */
  readonly address: string | null
  readonly netmask: string | null
  readonly method: string
  /** The compared users that the rule matches. */
  readonly users: readonly string[]
}

/**
 * A query for `Rule`s, which requires the WITH clause of `comparisonsIn`. It omits their options, which may hold secrets.
 * A rule for a group counts for both users if it matches one: the idle user gets its roles with its next password, and
 * any other role is reported as a separate difference.
 */
export const RULES = `
  SELECT line_number AS line, type, database AS databases, address, netmask, auth_method AS method,
    ARRAY(SELECT holder FROM compared, unnest(user_name) listed WHERE CASE
      WHEN starts_with(listed, '+') THEN EXISTS (SELECT FROM pg_roles WHERE rolname = substr(listed, 2)
        AND (pg_has_role(holder_id, oid, 'MEMBER') OR pg_has_role(other_id, oid, 'MEMBER')))
      WHEN starts_with(listed, '/') AND current_setting('server_version_num')::int >= 160000 THEN holder ~ substr(listed, 2)
      ELSE listed IN ('all', holder) END) AS users
  FROM pg_hba_file_rules WHERE error IS NULL`

/**
 * Finds the rules that match the user `holder` but not its partner, `other`, and give the two different outcomes. `rules`
 * must be in file order.
 */
export function compareRules(rules: readonly Rule[], { holder, other }: Comparison): readonly Difference[] {
  const ofHolder = rules.filter(({ users }) => users.includes(holder) && !users.includes(other))
  const ofOther = rules.filter(({ users }) => users.includes(other))
  return ofHolder.flatMap((rule): readonly Difference[] => {
    const own = outcomeOf(rule)
    // The rules of the other user may admit only a part of the connections that this one matches.
    const others = [rule, ...ofOther.map((each) => narrowBy(each, rule))]
      .filter((connections) => decidingRule(holder, connections, rules) === rule)
      .map((connections) => outcomeOf(decidingRule(other, connections, rules)))
      .find((outcome) => outcome !== own)
    if (others === undefined) return []
    const line = `line ${rule.line} of pg_hba.conf`
    const shared = { isAccess: true, statements: [] }
    // A rule that keeps its user out gives the access to the partner.
    if (own === 'reject' || others === 'password') {
      const what = `the access that ${line} denies to ${identifier(holder)}`
      const manualStep = `Remove ${identifier(holder)} from ${line}, and reload the server.`
      return [{ ...shared, holder: other, what, manualStep }]
    }
    const manualStep = `Add ${identifier(other)} to ${line}, and reload the server.`
    return [{ ...shared, holder, what: `the rule in ${line}`, manualStep }]
  })
}

const decidingRule = (username: string, connections: Rule, rules: readonly Rule[]): Rule | undefined =>
  rules.find((rule) => rule.users.includes(username) && includes(rule, connections))

/** The connections of `rule`, with the type, the databases and the address of `other` where those are narrower. */
function narrowBy(other: Rule, rule: Rule): Rule {
  const { type, databases, address, netmask } = other
  const parts = [{ type }, { databases }, { address, netmask }]
  return Object.assign({ ...rule }, ...parts.filter((part) => includes(rule, { ...rule, ...part })))
}

/**
 * Whether the rules leave neither user a way to log in to `database` with a password. Almost every server admits its own
 * machine, so such a rule counts only if the clients may be there: behind a `clientHost`, or like the operator.
 */
export function admitsNeither(
  { rules, adminAddress }: { readonly rules: readonly Rule[]; readonly adminAddress: string | null },
  { holder, other, hasClientHost }: Comparison,
  database: string | undefined,
): boolean {
  const mayBeLocal = hasClientHost || isLocal(adminAddress)
  const isAdmitted = (username: string) =>
    rules
      .filter(({ users, address }) => users.includes(username) && (mayBeLocal || !isLocal(address)))
      .flatMap((rule) => narrowTo(database, rule))
      .some((rule) => outcomeOf(decidingRule(username, rule, rules)) === 'password')
  // Every server has a rule for the admin user, so no rules mean that they could not be read.
  return rules.length > 0 && !isAdmitted(holder) && !isAdmitted(other)
}

/** Whether an address in pg_hba.conf, or that of a client, is on the server's own machine. Null stands for a socket. */
export const isLocal = (address: string | null): boolean =>
  address === null || address === 'samehost' || isLoopback(address)

/** The rule's connections to this database, one rule for each name. A keyword or a pattern is assumed to match. */
function narrowTo(database: string | undefined, rule: Rule): readonly Rule[] {
  const mayMatch = (name: string) =>
    name === (database ?? name) || /^(\/|(all|sameuser|samerole|samegroup)$)/.test(name)
  return rule.databases
    .filter((name) => name !== 'replication' && mayMatch(name))
    .map((name) => ({ ...rule, databases: [name === 'all' ? (database ?? name) : name] }))
}

/** The authentication methods with which a minted password works. */
const PASSWORD_METHODS = ['scram-sha-256', 'md5', 'password', 'trust']

/**
 * The outcome of a login under this rule, with all password methods counted as one. Without a rule, the server rejects
 * it.
 */
function outcomeOf(rule: Rule | undefined): string {
  const method = rule?.method ?? 'reject'
  return PASSWORD_METHODS.includes(method) ? 'password' : method
}

/** Whether `wide` matches every connection that `narrow` does, apart from the user. */
function includes(wide: Rule, narrow: Rule): boolean {
  const hasType = wide.type === narrow.type || (wide.type === 'host' && narrow.type !== 'local')
  const hasDatabase = (name: string) =>
    wide.databases.includes(name) || (wide.databases.includes('all') && name !== 'replication')
  return hasType && narrow.databases.every(hasDatabase) && includesAddress(wide, narrow)
}

function includesAddress(wide: Rule, narrow: Rule): boolean {
  if (wide.address === 'all') return true
  if (wide.address === narrow.address && wide.netmask === narrow.netmask) return true
  const [outer, inner] = [toNetwork(wide), toNetwork(narrow)]
  if (!outer || !inner || outer.family !== inner.family || outer.prefix > inner.prefix) return false
  const network = new BlockList()
  network.addSubnet(outer.address, outer.prefix, outer.family)
  return network.check(inner.address, inner.family)
}

/** Returns the IP network of the rule. Undefined for a hostname or a keyword. */
function toNetwork({ address, netmask }: Rule) {
  if (address === null || netmask === null || isIP(address) === 0) return undefined
  const isIpv4 = isIP(address) === 4
  const groups = netmask.split(/[.:]/).map((group) => Number.parseInt(group || '0', isIpv4 ? 10 : 16))
  const bits = groups.map((group) => group.toString(2)).join('')
  return { address, prefix: bits.replaceAll('0', '').length, family: isIpv4 ? 'ipv4' : 'ipv6' } as const
}
