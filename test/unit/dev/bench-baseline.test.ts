import { randomBytes } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import type { BareSend } from '../../../bench/bare-client.ts'
import { createBareEvent, mintBare } from '../../../bench/bare-mint.ts'
import { exampleTenant, exampleUsers, TENANT } from '../../../cli/sandbox/example.ts'
import { createSandbox } from '../../../cli/sandbox/sandbox.ts'
import { createApp } from '../../../src/app.ts'
import { readConfig } from '../../../src/config/config.ts'
import { type Fetch, noMetrics } from '../../../src/core/deps.ts'
import { KUBE_ORIGIN, sendOver } from '../../../src/k8s/send.ts'
import { createServices } from '../../../src/services.ts'
import { shippedRoles } from '../../support/backends/manifests.ts'

const ORDER = { namespace: TENANT, credential: 'postgres-orders.web', token: 'tenant-admin' }
const MINT = `http://mintonce.test/apis/core.cozystack.io/v1alpha1/namespaces/${TENANT}/credentials/${ORDER.credential}/mint`

test('the baseline makes the same Kubernetes calls as the mint service', async () => {
  const clock = { now: () => 0, randomBytes: (length: number) => new Uint8Array(randomBytes(length)) }
  const sandbox = createSandbox({ ...clock, manifests: [...(await shippedRoles()), ...exampleTenant()] })
  for (const { token, ...user } of exampleUsers) sandbox.addToken(token, user)
  sandbox.addToken('root', { username: 'root', groups: ['system:masters'], audiences: ['api'] })

  const calls: string[] = []
  const fetch: Fetch = async (request) => {
    calls.push(`${request.method} ${new URL(request.url).pathname}`)
    request.headers.set('Authorization', 'Bearer root')
    return sandbox.fetch(request)
  }
  /** The Event is the last call, and follows the response. */
  async function callsOf(mint: () => Promise<unknown>): Promise<readonly string[]> {
    await mint()
    await vi.waitFor(() => expect(calls.at(-1)).toMatch(/\/events$/))
    return calls.splice(0).sort()
  }

  const app = createApp(
    createServices(await readConfig({}), {
      deps: { ...clock, log: () => undefined, metrics: noMetrics },
      kube: sendOver(fetch),
      getFor: () => () => Promise.reject(new Error('no issuer is configured')),
      instance: 'test',
    }),
  )
  async function mint(): Promise<void> {
    const response = await app.request(MINT, {
      method: 'POST',
      headers: { Authorization: `Bearer ${ORDER.token}` },
    })
    expect(response.status).toBe(201)
  }
  const send: BareSend = async (method, path, body) => {
    const init = {
      method,
      headers: { 'Content-Type': 'application/json' },
      body: body ? JSON.stringify(body) : null,
    }
    return (await fetch(new Request(`${KUBE_ORIGIN}${path}`, init))).json()
  }

  // The first mint also creates the Secret and lists the definitions.
  await callsOf(mint)
  const ours = await callsOf(mint)
  expect(await callsOf(() => mintBare(send, ORDER).then(() => createBareEvent(send, ORDER)))).toEqual(ours)
})
