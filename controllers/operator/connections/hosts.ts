/**
 * Tracks the hosts that AccountSets connect to, and which server each one leads to. Hostnames share the limits of the pool
 * once logins have shown that they lead to the same server.
 */
import type { Outage } from '../../databases/errors.ts'
import type { Setbacks } from '../converge/waits.ts'

/** The server that a login has reached, and the credentials that it used. */
interface Destination {
  /** The id that the server reports for its process, after the role `primary` or `replica`. */
  readonly instanceId: string
  readonly address: string
  /** A digest of the admin username, password and TLS key. */
  readonly credentials: string
}

/**
 * Whether two logins have reached the same server. The `instanceId` alone is not enough: a tenant's own server could report
 * that of another server, and use up its limits. A tenant has neither that server's address nor its admin credentials.
 */
const isSameServer = (a: Destination, b: Destination): boolean =>
  a.instanceId === b.instanceId && (a.address === b.address || a.credentials === b.credentials)

/**
 * The state that all AccountSets with this host share, so that they do not each repeat a wait that has timed out. `Setbacks`
 * records when revocations began to wait for a replica or a connection.
 */
export interface SharedHost extends Setbacks {
  /** Identifies the server that the last login has reached. All hosts of that server have the same value. */
  server: string
  lastLogin?: Destination
  /** For a replica: the outage with which an AccountSet gave up waiting for it. Cleared when the replica answers again. */
  silence?: Outage | undefined
}

export function createHosts() {
  const entries = new Map<string, { readonly host: SharedHost; readonly holders: Set<symbol> }>()

  /** Returns the shared state for a host. The state is dropped once every caller has called `leave`. */
  function join(key: string) {
    const holder = Symbol()
    const entry = entries.getOrInsertComputed(key, () => ({ host: { server: key }, holders: new Set() }))
    entry.holders.add(holder)
    function leave(): void {
      if (entry.holders.delete(holder) && entry.holders.size === 0) entries.delete(key)
    }
    return { shared: entry.host, leave }
  }

  /** Updates `host.server` if the login has reached a different server, reusing the value of any host that leads there. */
  function recordLogin(host: SharedHost, login: Destination): void {
    if (host.lastLogin?.instanceId !== login.instanceId) {
      const hosts = [...entries.values()].map((entry) => entry.host)
      const alias = hosts.find(({ lastLogin }) => lastLogin && isSameServer(lastLogin, login))
      host.server = alias?.server ?? `${login.instanceId} ${login.address}`
    }
    host.lastLogin = login
  }

  return { join, recordLogin }
}
