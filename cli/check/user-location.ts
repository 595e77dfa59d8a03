/** Identifies a database user across manifests, by its server and its username. */
import { parseServiceHost } from '../../src/core/service-host.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import type { DeclaredUser } from './account-set-manifest.ts'

interface Location {
  readonly key: string
  /** False if the server is relative to a namespace that the manifest omits. */
  readonly isCertain: boolean
}

/** Undefined if a placeholder hides the server or the username. */
export function locateUser({ namespace, username, server, serverSpec }: DeclaredUser): Location | undefined {
  const { host, adminSecret, clusterName } = serverSpec
  const port = String(serverSpec.port || server?.defaultPort)
  const locate = (address: readonly (string | undefined)[], isCertain: boolean) =>
    [username, ...address].some(hasPlaceholder)
      ? undefined
      : { key: keyOf(username, port, ...address), isCertain }

  if (host === '') return locate(['Secret', clusterName, namespace, adminSecret], namespace !== undefined)
  const service = parseServiceHost(host)
  if (service === undefined) return hasPlaceholder(host) ? undefined : locate([host.toLowerCase()], true)
  const ofService = service.namespace ?? namespace
  return locate(['Service', clusterName, ofService, service.name, service.pod], ofService !== undefined)
}
