/** Lists the objects that lead to a password, and the actions on them that do. */
import type { Credential } from '../../client/client.ts'
import type { Access } from '../../core/failure.ts'
import { SECRET_SUFFIX } from '../../credentials/naming.ts'
import { ACCOUNT_SETS, type AccountSet } from '../../k8s/crds/account-set.ts'
import type { Name } from '../../k8s/crds/login.ts'
import { entryOf, listEntries } from './entries.ts'
import type { Permission } from './report.ts'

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

const onSecrets = (...verbs: readonly string[]) =>
  verbs.map((verb) => ({ verb, group: '', resource: 'secrets' }))

/** Any one of its actions is enough for a permission. A list or a watch can name one object in a field selector. */
export const actionsFor = (group: string): Readonly<Record<Permission, readonly Action[]>> => ({
  Mint: [{ verb: 'create', group, resource: 'credentials', subresource: 'mint' }],
  ReadLoginSecret: onSecrets('get', 'list', 'watch'),
  ReadAdminSecret: onSecrets('get', 'list', 'watch'),
  // Creating a Secret is enough to add a team member.
  WriteAccountSecret: [
    ...onSecrets('update', 'patch'),
    { verb: 'create', group: '', resource: 'secrets', isNameless: true },
  ],
  EditAccountSet: ['update', 'patch'].map((verb) => ({
    verb,
    group: ACCOUNT_SETS.group,
    resource: ACCOUNT_SETS.plural,
  })),
})

/** The names of a permission's objects in a namespace, or in any namespace. Undefined if there are none. */
export type FindTargets = (
  permission: Permission,
  namespace: string | undefined,
) => ReadonlySet<string> | undefined

export function indexTargets(
  { credentials, sets, logins }: Accounts,
  entries: readonly Name[] = listEntries(sets),
): FindTargets {
  const toSecret = ({ namespace, name }: Name) => ({ namespace, name: `${name}${SECRET_SUFFIX}` })
  const index: Readonly<Record<Permission, ReturnType<typeof byNamespace>>> = {
    Mint: byNamespace([...entries, ...credentials.map(entryOf)]),
    ReadLoginSecret: byNamespace(logins.map(({ namespace, secret }) => ({ namespace, name: secret }))),
    ReadAdminSecret: byNamespace(
      sets.map(({ metadata, spec }) => ({ namespace: metadata.namespace, name: spec.server.adminSecret })),
    ),
    WriteAccountSecret: byNamespace(
      [...entries, ...credentials.map(({ metadata }) => metadata)].map(toSecret),
    ),
    EditAccountSet: byNamespace(sets.map(({ metadata }) => metadata)),
  }
  return (permission, namespace) => index[permission].get(namespace)
}

/** The key `undefined` has the names from all namespaces. */
function byNamespace(objects: readonly Name[]): ReadonlyMap<string | undefined, ReadonlySet<string>> {
  const names = new Map<string | undefined, Set<string>>()
  for (const { namespace, name } of objects)
    for (const key of [namespace, undefined]) names.set(key, (names.get(key) ?? new Set<string>()).add(name))
  return names
}
