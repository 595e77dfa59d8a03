// The queue-proxy has fixed ports, so only one test may start it.
import { dirname } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { startApiProxy } from '../support/network/api-proxy.ts'
import { ADMIN_TOKEN, EXAMPLE_MINT, startExampleApiServer } from '../support/network/example-api-server.ts'
import { startEntry } from '../support/processes/entry.ts'
import { goTools } from '../support/tools/go.ts'
import { startQueueProxy } from './queue-proxy.ts'

const isReview = (call: string) => call.endsWith('/subjectaccessreviews')
const isWrite = (call: string) => /^(POST|PUT) .*\/secrets/.test(call)

beforeAll(async () => void (await goTools('knative')))

test("behind Knative's queue-proxy, a mint request whose caller disconnects writes nothing", async () => {
  const api = await startExampleApiServer()
  onTestFinished(api.stop)
  const kube = await startApiProxy(createHttpsClient(api.url).fetch)
  onTestFinished(kube.stop)
  const entry = await startEntry(api, { MINTONCE_KUBE_URL: kube.url })
  onTestFinished(entry.stop)
  const queue = await startQueueProxy(entry.port, dirname(api.tokenFile))
  onTestFinished(queue.stop)
  const headers = { Authorization: `Bearer ${ADMIN_TOKEN}` }
  const mint = (signal: AbortSignal | null) =>
    fetch(`${queue.origin}${EXAMPLE_MINT}`, { method: 'POST', headers, signal })

  const release = kube.hold(isReview)
  const hangUp = new AbortController()
  const abandoned = mint(hangUp.signal)
  await expect.poll(() => kube.calls().some(isReview)).toBe(true)
  hangUp.abort()
  await expect(abandoned).rejects.toThrow()
  await expect.poll(entry.output).toContain('caller_gone')
  release()

  expect((await mint(null)).status).toBe(201)
  expect(kube.calls().filter(isWrite)).toHaveLength(1)
})
