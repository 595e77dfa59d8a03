/**
 * The route, as stored in the URL. It uses only the query string, because an authenticating proxy drops the fragment
 * during sign-in.
 */
import { isName } from '../client/address.ts'

export type Section = 'accounts' | 'logins' | 'account-sets'

export interface Route {
  readonly section: Section
  /** The namespace to show. Empty means all namespaces. */
  readonly namespace: string
  /** The object to show. Without a name, the route is a list. */
  readonly name?: string | undefined
}

/** The parameter that names one object of each section. */
const NAME_PARAMETERS = { accounts: 'account', logins: 'login', 'account-sets': 'accountSet' } as const
const SECTIONS = Object.keys(NAME_PARAMETERS) as readonly Section[]

export function parseRoute(search: string, firstNamespace = ''): Route {
  const query = new URLSearchParams(search)
  const namespace = query.get('namespace') ?? firstNamespace
  const named = SECTIONS.find((section) => query.has(NAME_PARAMETERS[section]))
  if (named) return { section: named, namespace, name: query.get(NAME_PARAMETERS[named]) ?? '' }
  return { section: SECTIONS.find((section) => section === query.get('list')) ?? 'accounts', namespace }
}

export function formatRoute({ section, namespace, name }: Route): string {
  const query = new URLSearchParams({ namespace })
  if (name !== undefined) query.set(NAME_PARAMETERS[section], name)
  else if (section !== 'accounts') query.set('list', section)
  return `?${query}`
}

/**
 * Whether the route's names are valid. They become part of a request's path, so a link must not be able to point them
 * elsewhere.
 */
export function isValidRoute({ namespace, name }: Route): boolean {
  if (name === undefined) return namespace === '' || isName(namespace)
  return isName(namespace) && isName(name)
}

/** Returns the route to a Login that is given as `NAMESPACE/NAME`, as in `deliverTo`. */
export function routeToLogin(fullName: string): Route {
  const [namespace = '', name = ''] = fullName.split('/')
  return { section: 'logins', namespace, name }
}
