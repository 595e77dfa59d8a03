/** API paths. Without a name, a path refers to the collection. Without a namespace, it covers the cluster. */
import { ACCOUNT_SET_API_VERSION, ACCOUNT_SETS } from '../../src/k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, LOGINS } from '../../src/k8s/crds/login.ts'
import { joinPath, toScopeSegments } from '../../src/k8s/names.ts'

/**
 * Returns a function that builds the paths of `resource`, which is [GROUP/]VERSION/PLURAL. A name may be followed by a
 * subresource.
 */
export function pathsOf(resource: string) {
  const [plural = '', version = '', group] = resource.split('/').reverse()
  const root = group ? ['apis', group] : ['api']
  return (namespace: string | undefined, ...name: readonly string[]): string => {
    const collection = joinPath(...root, version, ...toScopeSegments(namespace), plural)
    return [collection, ...name.map(encodeURIComponent)].join('/')
  }
}

export const secretsPath = pathsOf('v1/secrets')
export const eventsPath = pathsOf('events.k8s.io/v1/events')
export const loginsPath = pathsOf(`${LOGIN_API_VERSION}/${LOGINS.plural}`)
export const accountSetsPath = pathsOf(`${ACCOUNT_SET_API_VERSION}/${ACCOUNT_SETS.plural}`)
