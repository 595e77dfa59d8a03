import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getRequestListener } from '@hono/node-server'
import { openExample } from '../../../cli/local-server/example.ts'

/** A token of the example tenant whose holder may mint. */
export const ADMIN_TOKEN = 'tenant-admin'
export const EXAMPLE_MINT =
  '/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/postgres-orders.web/mint'

/** The example tenant on loopback, with no credentials asked: `delayMs` says how long the call of a path takes. */
export async function startExampleApiServer(delayMs: (path: string) => number = () => 0) {
  const { kube } = await openExample({
    deps: { now: () => Date.now(), randomBytes: (length) => new Uint8Array(randomBytes(length)) },
    rolesFolder: new URL('../../../deploy/base/rbac/', import.meta.url),
    audiences: ['mintonce'],
  })
  const answered: string[] = []
  const server = createServer(
    getRequestListener(
      async (request) => {
        const { pathname } = new URL(request.url)
        await new Promise((resolve) => setTimeout(resolve, delayMs(pathname)))
        const answer = await kube(request)
        answered.push(`${request.method} ${pathname}`)
        return answer
      },
      { overrideGlobalObjects: false },
    ),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-example.'))
  const tokenFile = join(folder, 'token')
  await writeFile(tokenFile, 'of-the-function')
  return {
    url,
    tokenFile,
    forProcess: async () => ({ url, tokenFile }),
    /** The calls that were answered, such as `POST /apis/…`. */
    answered: () => answered,
    stop: () => {
      server.close().closeAllConnections()
      return rm(folder, { recursive: true })
    },
  }
}
