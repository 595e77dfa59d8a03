/** Each runtime reads the API server's clock from its responses. Here that clock is hours ahead of this machine's. */
import { expect, onTestFinished, test } from 'vitest'
import type { Fetch } from '../../src/core/deps.ts'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { declare, KEY } from '../contract/suite/self-declared.ts'
import { createTenant } from '../contract/tenant.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { PATIENT } from '../support/backends/settings.ts'
import { workerd } from '../support/backends/workerd.ts'
import { startApiProxy } from '../support/network/api-proxy.ts'
import { command } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'

const HOUR_MS = 3_600_000

test("workerd, the server and mintonce expire follow the API server's clock", async () => {
  let aheadMs = HOUR_MS
  const withClock =
    (fetch: Fetch): Fetch =>
    async (request) => {
      const { body, status } = await fetch(request)
      return new Response(body, { status, headers: { Date: new Date(Date.now() + aheadMs).toUTCString() } })
    }
  const api = await startSandboxApiServer()
  const worker = await workerd({ ...api, asFunction: withClock(api.asFunction) })
  onTestFinished(worker.stop)
  const { url, tokenFile } = await api.forProcess()
  const proxy = await startApiProxy(withClock(createHttpsClient(url).fetch))
  onTestFinished(proxy.stop)
  const tenant = await createTenant(worker)
  await declare(tenant, 'web')
  const origin = async () => (await tenant.secret('web')).metadata.annotations[`${KEY}origin`]

  /** Mints for half an hour, and moves the API server's clock past the deadline. */
  async function mintAndPass() {
    const { body } = await tenant.mint('web', { body: { spec: { expirationSeconds: 1800 } } })
    expect(Date.parse(body.status.expiresAt)).toBeGreaterThan(Date.now() + aheadMs)
    aheadMs += HOUR_MS
  }

  await mintAndPass()
  expect([await worker.cron(), await origin()]).toEqual(['ok', 'Revoked'])

  await mintAndPass()
  const settings = { ...PATIENT, MINTONCE_KUBE_URL: proxy.url, MINTONCE_KUBE_TOKEN_FILE: tokenFile }
  const variables = Object.entries(settings).map((pair) => pair.join('='))
  expect(await command('env', [...variables, process.execPath, 'cli/cli.ts', 'expire'])).toMatchObject({
    code: 0,
    stdout: '{"expired":1,"failures":0}\n',
  })

  await mintAndPass()
  const entry = await startEntry(
    { forProcess: async () => ({ url: proxy.url, tokenFile }) },
    { MINTONCE_EXPIRY: 'timer' },
  )
  onTestFinished(entry.stop)
  await expect.poll(origin, { timeout: 60_000 }).toBe('Revoked')
})
