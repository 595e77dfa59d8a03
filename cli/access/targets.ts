/** Lists the objects that lead to a password, and the actions on them that do. */
import type { Credential } from '../../src/client/client.ts'
import { isPlaintext } from '../../src/client/password-state.ts'
import type { Access } from '../../src/core/failure.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { isLoginName } from '../../src/credentials/secret/consent.ts'
import { ACCOUNT_SETS, type AccountSet } from '../../src/k8s/crds/account-set.ts'
import { fullName, LOGINS, type Name } from '../../src/k8s/crds/login.ts'
import { listAsAdmin, listDatabases, mergeDatabases } from './databases.ts'
import { type Entry, entryOf, hasEnded, indexEntries, listEntries } from './entries.ts'
import type { Database, Permission } from './report.ts'

export interface ListedLogin extends Name {
  readonly secret: string
  readonly accounts: readonly Name[]
}

export interface Accounts {
  readonly credentials: readonly Credential[]
  readonly sets: readonly AccountSet[]
  readonly logins: readonly ListedLogin[]
}

export interface Action extends Partial<Access> {
  /** Set if the request carries no name, so that a rule with `resourceNames` does not allow it. */
  readonly isNameless?: true
}

const SECRETS = { group: '', plural: 'secrets' }

const on = ({ group, plural }: typeof SECRETS, ...verbs: readonly string[]): readonly Action[] =>
  verbs.map((verb) => ({ verb, group, resource: plural, ...(verb === 'create' && { isNameless: true }) }))

/** A list or a watch can name one object in a field selector. */
const READ_SECRETS = on(SECRETS, 'get', 'list', 'watch')

/** Any one of its actions is enough for a permission. */
export const actionsFor = (group: string): Readonly<Record<Permission, readonly Action[]>> => ({
  Mint: [{ verb: 'create', group, resource: 'credentials', subresource: 'mint' }],
  ReadLoginSecret: READ_SECRETS,
  ReadAdminSecret: READ_SECRETS,
  // Creating a Secret is enough to add a team member.
  WriteAccountSecret: on(SECRETS, 'update', 'patch', 'create'),
  EditAccountSet: on(ACCOUNT_SETS, 'update', 'patch'),
  ReadPlaintextSecret: READ_SECRETS,
  // The author of a Login chooses the Secret that gets the password.
  WriteLogin: on(LOGINS, 'update', 'patch', 'create'),
})

/** The Login that a `deliverTo` names, whether or not it exists. */
export function parseDeliverTo(deliverTo: string | undefined): readonly Name[] {
  if (!deliverTo || !isLoginName(deliverTo)) return []
  const [namespace = '', name = ''] = deliverTo.split('/')
  return [{ namespace, name }]
}

interface Target extends Name {
  readonly databases: readonly Database[]
}

/** A permission's objects in a namespace, or in any namespace. */
interface Targets {
  readonly findNamed: (name: string) => readonly Target[] | undefined
  /** What all of them lead to. */
  readonly databases: readonly Database[]
}

/** Returns undefined if the permission has no object there. */
export type FindTargets = (permission: Permission, namespace: string | undefined) => Targets | undefined

/** An account whose end date has passed is no target, because none of its passwords works. */
export function indexTargets(
  { credentials, sets, logins }: Accounts,
  now: number,
  entries: readonly Entry[] = listEntries(sets),
): FindTargets {
  const declared = indexEntries(entries)
  const shown = Map.groupBy(credentials, (credential) => fullName(entryOf(credential)))
  const setsByName = new Map(sets.map((set) => [fullName(set.metadata), set]))
  const accounts = [...new Set([...declared.keys(), ...shown.keys()])].flatMap((key) => {
    const [namespace = '', name = ''] = key.split('/')
    const [entry, own = []] = [declared.get(key), shown.get(key)]
    const [credential] = own
    const spec = entry?.spec ?? credential?.spec
    // The mint service learns of a new end date only from the operator.
    if (entry?.isSeen !== false && hasEnded(spec, now)) return []
    const set = setsByName.get(`${namespace}/${entry?.set ?? credential?.spec.accountSet}`)
    return {
      namespace,
      name,
      own,
      deliverTo: spec?.deliverTo,
      databases: listDatabases({ set, entry, credential }),
    }
  })
  const databasesOf = new Map(accounts.map((account) => [fullName(account), account.databases]))
  const anyOfSet = new Map(
    accounts.flatMap(({ namespace, own: [first] }) =>
      first ? [[`${namespace}/${first.spec.accountSet}`, first]] : [],
    ),
  )
  const servers = sets.map((set) => ({
    ...set.metadata,
    adminSecret: set.spec.server.adminSecret,
    databases: listAsAdmin(set, anyOfSet.get(fullName(set.metadata))),
  }))
  const toSecret = ({ namespace, name }: Name, databases: Target['databases']): Target => ({
    namespace,
    name: `${name}${SECRET_SUFFIX}`,
    databases,
  })
  const index: Readonly<Record<Permission, ReturnType<typeof byNamespace>>> = {
    Mint: byNamespace(accounts),
    ReadLoginSecret: byNamespace(
      logins.map(({ namespace, secret, accounts: used }) => ({
        namespace,
        name: secret,
        databases: used.flatMap((account) => databasesOf.get(fullName(account)) ?? []),
      })),
    ),
    ReadAdminSecret: byNamespace(servers.map((server) => ({ ...server, name: server.adminSecret }))),
    WriteAccountSecret: byNamespace(
      accounts.flatMap((account) =>
        [account, ...account.own.map(({ metadata }) => metadata)].map((each) =>
          toSecret(each, account.databases),
        ),
      ),
    ),
    EditAccountSet: byNamespace(servers),
    ReadPlaintextSecret: byNamespace(
      accounts
        .filter(({ own }) => own.some(isPlaintext))
        .map((account) => toSecret(account, account.databases)),
    ),
    WriteLogin: byNamespace(
      accounts.flatMap(({ deliverTo, databases }) =>
        parseDeliverTo(deliverTo).map((login) => ({ ...login, databases })),
      ),
    ),
  }
  return (permission, namespace) => index[permission].get(namespace)
}

/** The key `undefined` has the objects of all namespaces. */
function byNamespace(targets: readonly Target[]): ReadonlyMap<string | undefined, Targets> {
  const groups = Map.groupBy<string | undefined, Target>(targets, ({ namespace }) => namespace)
  if (targets.length > 0) groups.set(undefined, [...targets])
  return new Map(
    groups.entries().map(([namespace, some]) => {
      // The members of a team share one list.
      const lists = new Set(some.map(({ databases }) => databases))
      // Few roles name an object, so most of these indexes are never needed.
      let byName: ReadonlyMap<string, readonly Target[]> | undefined
      function findNamed(name: string) {
        byName ??= Map.groupBy(some, (target) => target.name)
        return byName.get(name)
      }
      return [namespace, { findNamed, databases: mergeDatabases([...lists].flat()) }]
    }),
  )
}
