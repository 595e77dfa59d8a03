/** The connection pool of one process. AccountSets with the same identity (see `identity.ts`) share their clients. */
import type { Driver } from '../../databases/driver.ts'
import { SERVERS } from '../../databases/index.ts'
import { Clients } from './clients.ts'
import { createHosts } from './hosts.ts'
import { createDatabaseLimit } from './inside-databases.ts'
import { Logins } from './logins.ts'
import { Queue } from './queue.ts'

const connectWithDriver: Driver['connect'] = (endpoint, host) =>
  SERVERS[endpoint.engine].connect(endpoint, host)

export type Pool = ReturnType<typeof createPool>

export function createPool(connect = connectWithDriver) {
  const [clients, logins] = [new Clients(), new Logins()]
  const queue = new Queue(clients, logins)
  return { connect, clients, logins, queue, hosts: createHosts(), insideDatabase: createDatabaseLimit() }
}
