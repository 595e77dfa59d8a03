/** An in-process client of the mint service, with which a sandbox's accounts are listed and given their history. */
import { createApp } from '../../src/app.ts'
import { type Credential, type CredentialList, createClient } from '../../src/client/client.ts'
import { ok } from '../../src/core/result.ts'
import { API_VERSION } from '../../src/handlers/services.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import type { User } from '../sandbox/access.ts'

/** A client that calls a mint service in this process as the given user, without a token. RBAC still applies. */
export function directClient(services: Parameters<typeof createApp>[0], { username, groups }: User) {
  const caller = { username, groups, uid: undefined, extra: {} }
  const app = createApp({ ...services, authenticate: async () => ok(caller) })
  const { group } = services
  return {
    ...createClient({ baseUrl: KUBE_ORIGIN, group, fetch: async (request) => app.fetch(request) }),
    /** Lists the Credentials of all namespaces, which `mintonce/client` cannot do. */
    async listAllNamespaces(): Promise<readonly Credential[]> {
      const response = await app.request(`/apis/${group}/${API_VERSION}/credentials`)
      if (!response.ok) throw new Error(`the sandbox cannot list its accounts (code ${response.status})`)
      return ((await response.json()) as CredentialList).items
    },
  }
}
