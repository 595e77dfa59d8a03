import { once } from 'node:events'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { ETL, withClickHouse } from '../contract/suite/applied.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import type { ApiServer } from '../support/backends/api-server.ts'
import { backendOf } from '../support/backends/node-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'

let api: ApiServer
let entry: RunningEntry

beforeAll(async () => {
  api = await startSandboxApiServer()
  entry = await startEntry(api)
})
afterAll(() => entry.stop().finally(api.stop))

const tenant = async () => withClickHouse(await createTenant(backendOf(api, entry)))
const urlOf = (acme: Tenant) => `http://127.0.0.1:${entry.port}${acme.path('')}?watch=1`
const as = (token: string) => ({ headers: { Authorization: `Bearer ${token}` } })
const watch = (acme: Tenant, query = '') => fetch(urlOf(acme) + query, as(acme.tokens.viewer))

test('a WebSocket gets one text message for each event, and is denied to an unauthorized user', async () => {
  const acme = await tenant()
  await expect(once(new WebSocket(urlOf(acme), as(acme.tokens.stranger)), 'open')).rejects.toThrow('403')
  const socket = new WebSocket(urlOf(acme), 'base64.binary.k8s.io', as(acme.tokens.viewer))
  const [[data, isBinary]] = await Promise.all([once(socket, 'message'), acme.mint(ETL)])
  expect([JSON.parse(data), isBinary]).toMatchObject([
    { type: 'ADDED', object: { metadata: { name: ETL } } },
    false,
  ])
  socket.close()
  await once(socket, 'close')
})

test('a watch tells a proxy not to reuse its connection, which a shutdown closes together with the watch', async () => {
  const { headers, body } = await watch(await tenant())
  await body?.cancel()
  expect(headers.get('Connection')).toBe('close')
})

test('a version that is too old ends the watch with 410', async () => {
  expect(await (await watch(await tenant(), '&resourceVersion=1')).json()).toMatchObject({
    type: 'ERROR',
    object: { code: 410, reason: 'Expired' },
  })
})

test('a user with 200 watches gets 429 until one closes, without affecting other users or minting', async () => {
  const acme = await tenant()
  const open: Response[] = []
  while (open.length < 201) open.push(await watch(acme))
  expect(open.map(({ status }) => status)).toEqual([...Array(200).fill(200), 429])
  expect((await acme.mint(ETL)).status).toBe(201)
  open.push(await fetch(urlOf(acme), as(acme.tokens.admin)))
  expect(open.at(-1)?.status).toBe(200)
  await Promise.all(open.map(({ body }) => body?.cancel()))
  await expect.poll(async () => (await watch(acme, '&timeoutSeconds=5')).status).toBe(200)
})

test('a waiting mint request is logged when it writes, and SIGTERM returns its password and closes watches cleanly', async () => {
  const acme = await tenant()
  const socket = new WebSocket(urlOf(acme), as(acme.tokens.viewer))
  await once(socket, 'open')
  const ends = Promise.all([
    (await watch(acme)).text(),
    once(socket, 'close'),
    acme.mint(ETL, { body: { spec: { waitSeconds: 30 } } }),
  ])
  // A kill could come at any time, so the evidence must be there during the wait.
  const lines = () =>
    entry
      .output()
      .split('\n')
      .filter((line) => line.includes(acme.namespace))
  await expect.poll(lines).toEqual([expect.stringMatching(/"Mint".*"code":201/)])
  await expect.poll(acme.events).toMatchObject([{ reason: 'CredentialIssued' }])
  await entry.stop()
  const [, [code], { body }] = await ends
  expect([code, body.status]).toMatchObject([1000, { applied: false, password: expect.any(String) }])
  expect(lines()).toHaveLength(1)
})
