/** Narrows the accounts of other namespaces to those whose passwords the Logins of the reviewed namespace hold. */
import { type AccountSet, listCredentials } from '../../src/k8s/crds/account-set.ts'
import { fullName, type Name } from '../../src/k8s/crds/login.ts'
import { listEntries } from './entries.ts'
import { type Accounts, parseDeliverTo } from './targets.ts'

export function narrowToNamespace({ credentials, sets, logins }: Accounts, namespace: string): Accounts {
  const consents = new Map(credentials.map(({ metadata, spec }) => [fullName(metadata), spec.deliverTo]))
  const used = new Set(
    logins
      .filter((login) => login.namespace === namespace)
      .flatMap((login) =>
        login.accounts
          .map(fullName)
          .filter((name) => [undefined, fullName(login)].includes(consents.get(name))),
      ),
  )
  return {
    credentials: credentials.filter(
      ({ metadata }) => metadata.namespace === namespace || used.has(fullName(metadata)),
    ),
    sets: sets.flatMap((set) => (set.metadata.namespace === namespace ? set : narrowSet(set, used))),
    logins,
  }
}

/** Keeps the entries and status rows of the used accounts. The teams and the other users belong to another review. */
function narrowSet({ spec, status, ...set }: AccountSet, used: ReadonlySet<string>): readonly AccountSet[] {
  const { namespace, name } = set.metadata
  const isUsed = ({ credential }: { readonly credential: string }) => used.has(`${namespace}/${credential}`)
  const accounts = (spec.accounts ?? []).filter((entry) => listCredentials(name, entry).some(isUsed))
  const users = (status?.users ?? []).filter(isUsed)
  if (accounts.length + users.length === 0) return []
  const rest = { users, teams: [], strayUsers: [], otherUsers: { count: 0 } }
  return [
    {
      ...set,
      spec: { server: spec.server, accounts },
      status: { observedGeneration: -1, ...status, ...rest },
    },
  ]
}

/** The namespaces in which a permission can lead to the password of one of these accounts. */
export function listNamespaces({ credentials, sets, logins }: Accounts): readonly string[] {
  const consenting = [...listEntries(sets), ...credentials].flatMap(({ spec }) =>
    parseDeliverTo(spec.deliverTo),
  )
  const objects: readonly Name[] = [...logins, ...logins.flatMap(({ accounts }) => accounts), ...consenting]
  return objects.map(({ namespace }) => namespace)
}
