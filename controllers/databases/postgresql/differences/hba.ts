/** Checks the rules in pg_hba.conf for the two users of an entry, if the admin user may read them. */

import type { Comparison, Difference } from '../../comparison.ts'
import { identifier } from '../client.ts'
import { includes, isLocal, matchesUser, outcomeOf, type Rule, selectRules, takesPassword } from '../hba.ts'

/**
 * A rule for a group counts for both users if it matches one: the idle user gets its roles with its next password, and any
 * other role is reported as a separate difference.
 */
const isEitherMember = (group: string): string => `EXISTS (SELECT FROM pg_roles WHERE rolname = ${group}
  AND (pg_has_role(holder_id, oid, 'MEMBER') OR pg_has_role(other_id, oid, 'MEMBER')))`

/** A query for the `Rule`s with the compared users, which requires the WITH clause of `comparisonsIn`. */
export const RULES = selectRules(
  `ARRAY(SELECT holder FROM compared WHERE ${matchesUser('holder', isEitherMember)})`,
)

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
      .filter((outcome) => outcome !== own)
    // A rule that keeps its user out gives the access to the partner. One rule can favor each user for some connections.
    const favorsPartner = new Set(others.map((outcome) => own === 'rejects' || outcome === 'accepts'))
    const line = `line ${rule.line} of pg_hba.conf`
    const shared = { isAccess: true, statements: [] }
    return [...favorsPartner].map((isPartners) => {
      if (isPartners) {
        const what = `the access that ${line} denies to ${identifier(holder)}`
        const manualStep = `Remove ${identifier(holder)} from ${line}, and reload the server.`
        return { ...shared, holder: other, what, manualStep }
      }
      const manualStep = `Add ${identifier(other)} to ${line}, and reload the server.`
      return { ...shared, holder, what: `the rule in ${line}`, manualStep }
    })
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
 * machine, so such a rule counts only if the clients may be there: behind a `clientHost`, or like the operator. Its socket
 * and its loopback address are separate ways in, and the operator uses the socket only through a pooler.
 */
export function admitsNeither(
  { rules, adminAddress }: { readonly rules: readonly Rule[]; readonly adminAddress: string | null },
  { holder, other, hasClientHost }: Comparison,
  database: string | undefined,
): boolean {
  const mayBeUsed = (address: string | null) =>
    !isLocal(address) || hasClientHost || (address === null ? adminAddress === null : isLocal(adminAddress))
  const isAdmitted = (username: string) =>
    rules
      .filter(({ users, address }) => users.includes(username) && mayBeUsed(address))
      .flatMap((rule) => narrowTo(database, rule))
      .some((rule) => takesPassword(decidingRule(username, rule, rules)))
  // Every server has a rule for the admin user, so no rules mean that they could not be read.
  return rules.length > 0 && !isAdmitted(holder) && !isAdmitted(other)
}

/** The rule's connections to this database, one rule for each name. A keyword or a pattern is assumed to match. */
function narrowTo(database: string | undefined, rule: Rule): readonly Rule[] {
  const mayMatch = (name: string) =>
    name === (database ?? name) || /^(\/|(all|sameuser|samerole|samegroup)$)/.test(name)
  return rule.databases
    .filter((name) => name !== 'replication' && mayMatch(name))
    .map((name) => ({ ...rule, databases: [name === 'all' ? (database ?? name) : name] }))
}
