/** Validates the parts of the client's request URLs: the base URL, and the names in the path. */
import { isObject } from '../core/json.ts'

/** Normalises the base URL and removes trailing slashes. Errors never quote the URL, which may contain a password. */
export function baseOf(baseUrl: string | undefined): string {
  const page = pageAddress()
  if (baseUrl === undefined && page === undefined) {
    throw new TypeError('baseUrl is missing: it is required outside a browser')
  }
  const given = baseUrl ?? '/'
  if (!URL.canParse(given, page)) throw new TypeError('baseUrl is not a valid URL: https://host:port')
  const { protocol, origin, pathname, username, password } = new URL(given, page)
  if (!/^https?:$/.test(protocol)) throw new TypeError('baseUrl: neither https nor http')
  // fetch rejects URLs with credentials. Those in the page's own URL are dropped.
  if (baseUrl !== undefined && (username !== '' || password !== '')) {
    throw new TypeError('baseUrl has a user in it: use the "token" option instead')
  }
  return `${origin}${pathname.replace(/\/+$/, '')}`
}

/** The URL of the page or web worker. Undefined in Node and workerd. */
function pageAddress(): string | undefined {
  const location: unknown = Reflect.get(globalThis, 'location')
  const href: unknown = isObject(location) ? Reflect.get(location, 'href') : undefined
  return typeof href === 'string' ? href : undefined
}

const NAME = /^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/

/** Whether this can be the name of a namespace, a release, a credential or an API group. */
export const isName = (name: unknown): name is string => typeof name === 'string' && NAME.test(name)

/**
 * Joins names into a URL path. Throws a TypeError for an invalid name, which could otherwise address a different
 * resource.
 */
export function joinNames(...names: readonly unknown[]): string {
  const wrong = names.findIndex((name) => !isName(name))
  if (wrong === -1) return names.join('/')
  throw new TypeError(`not the name of a namespace or a credential: ${JSON.stringify(names[wrong])}`)
}
