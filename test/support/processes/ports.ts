import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Server } from 'node:net'

/**
 * Below the ports that the system gives to outgoing connections, and below Kubernetes' node ports. Otherwise a
 * connection of another test could take the port while a slow server is still starting.
 */
const PORTS = { from: 12_000, below: 30_000 }

async function listenAnywhere(): Promise<Server> {
  const server = createServer().listen(randomInt(PORTS.from, PORTS.below), '127.0.0.1')
  try {
    await once(server, 'listening')
    return server
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return listenAnywhere()
    throw error
  }
}

/** Finds free loopback ports. Binds them all at once, so that they differ. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = await Promise.all(Array.from({ length: count }, listenAnywhere))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}
