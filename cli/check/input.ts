/**
 * The input of `check` or `doctor`, indexed once. A check asks it by name and never scans it, so the time grows in
 * proportion to the input.
 */
import { type Json, textAt } from '../../src/core/json.ts'
import { parseCredentialName } from '../../src/credentials/naming.ts'
import type { EngineOperator } from '../../src/engines/engine.ts'
import { indexBy, keyOf } from '../../src/engines/lookup.ts'
import { findTargets } from '../../src/k8s/secret-writers.ts'
import type { Entry } from './entry.ts'
import { ANY, SELF } from './role-statements.ts'
import { isTemplate } from './template.ts'
import { locateUser } from './user-location.ts'

/**
 * The most results to take from a lookup that many objects can match. Without it, the messages would grow with the
 * square of the input.
 */
export const FEW = 4

export type Input = ReturnType<typeof indexInput>

interface Origin {
  /** The objects come from a cluster, not from manifests. */
  readonly isLive: boolean
  /** The application's workloads would be among the objects, if it had any. */
  readonly hasWorkloads: boolean
}

export function indexInput(entries: readonly Entry[], origin: Origin) {
  const secrets = indexBy(entries, ({ kind, name }) => (kind === 'Secret' ? [name] : []))
  const references = entries.flatMap((entry) => entry.references)
  const ofServers = references.filter(({ client, isUnused }) => !client && !isUnused)
  const dangling = ofServers.filter(({ name, namespace }) => secrets(name, namespace, 1).length === 0)
  const logins = entries.flatMap(({ login }) => (login?.problems.length === 0 ? login : []))
  const listings = logins.map((login) => ({ login, namespace: login.accountNamespace }))
  const declaredUsers = entries.flatMap(({ accountSet }) => accountSet?.users ?? [])
  const declaredTeams = entries.flatMap(({ accountSet }) => accountSet?.teams ?? [])
  const rotations = entries.flatMap(({ adminRotation }) => adminRotation ?? [])
  const byOperator = Map.groupBy(entries, ({ operator }) => operator)
  const lists = new Map([...byOperator].map(([operator, own]) => [operator, groupByKind(own)]))

  return {
    ...origin,
    /** The Secrets, by name. */
    secrets,
    /** All objects, by kind. */
    ofKind: indexBy(entries, ({ kind }) => [kind]),
    configMaps: indexBy(entries, ({ kind, name }) => (kind === 'ConfigMap' ? [name] : [])),
    /** The objects of the operators, by `keyOf(kind, name)`. */
    objects: indexBy(entries, ({ operator, kind, name }) => (operator ? [keyOf(kind, name)] : [])),
    list: (operator: EngineOperator, kind: string): readonly Json[] => lists.get(operator)?.get(kind) ?? [],

    // The next five are indexed by the name of a Secret.
    references: indexBy(references, ({ name }) => [name]),
    workloads: indexBy(entries, ({ consumers }) => consumers.keys()),
    unknownReaders: indexBy(entries, ({ mentions }) => mentions),
    writers: indexBy(entries, ({ object }) => findTargets(object).map(({ name }) => name)),
    pushSecrets: indexBy(entries, ({ kind, object }) =>
      kind === 'PushSecret' ? [textAt(object, 'spec', 'selector', 'secret', 'name') ?? ''] : [],
    ),

    /** The references of servers to a Secret that is missing, by `keyOf(name, username)`. */
    dangling: indexBy(dangling, ({ name, username }) => [keyOf(name, username)]),
    /** The references of servers, by `keyOf(username, best format)`. */
    users: indexBy(ofServers, ({ username, takes }) => [keyOf(username, takes?.[0])]),
    /** The objects that have ALTER ROLE … SET role, by the role's name. */
    roleScripts: indexBy(entries, findScriptedRoles),

    /** The users of AccountSets, by the name of their Credential. */
    declaredUsers: indexBy(declaredUsers, ({ credential }) => [credential]),
    /** The same users, by the key of `locateUser`. */
    usersByLocation: indexBy(declaredUsers, (user) =>
      [locateUser(user)?.key].filter((key) => key !== undefined),
    ),
    /** The teams of AccountSets, by the name of their Credential. */
    declaredTeams: indexBy(declaredTeams, ({ credential }) => [credential]),

    /** The CredentialTemplates, by the name of their HelmRelease. */
    templates: indexBy(entries, findTemplateRelease),
    templatesByName: indexBy(entries, ({ object, name }) => (isTemplate(object) ? [name] : [])),

    /** The CronJobs that run `mintonce rotate-admin`, by the name of their AccountSet. */
    adminRotations: indexBy(rotations, ({ accountSet }) => [accountSet]),

    // The next three contain only valid Logins.
    loginsByName: indexBy(logins, ({ name }) => [name]),
    loginsBySecret: indexBy(logins, ({ secretName }) => [secretName]),
    loginsByAccount: indexBy(listings, ({ login }) => login.accounts),
  }
}

/**
 * Returns the release of a CredentialTemplate, from the start of its name. Only a template from a cluster has Helm's
 * annotation.
 */
function findTemplateRelease({ object, name }: Entry): readonly string[] {
  const release = isTemplate(object) ? parseCredentialName(name)?.release : undefined
  return release === undefined ? [] : [release]
}

/**
 * Returns the roles that a workload or a script alters. An operator's object has none, because it applies only to its
 * own roles. A script outside a workload, such as in a ConfigMap, may run as any account.
 */
function findScriptedRoles({ operator, isWorkload, alteredRoles }: Entry): Iterable<string> {
  if (isWorkload) return alteredRoles
  return operator ? [] : [...alteredRoles].map((role) => (role === SELF ? ANY : role))
}

function groupByKind(entries: readonly Entry[]): ReadonlyMap<string, readonly Json[]> {
  const groups = [...Map.groupBy(entries, ({ kind }) => kind)]
  return new Map(groups.map(([kind, group]) => [kind, group.map(({ object }) => object)]))
}
