import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { Agent, request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import type { KeyPair } from '../support/certificates.ts'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { registerApiService } from '../support/control-plane/api-service.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { type ApiProxy, startApiProxy } from '../support/network/api-proxy.ts'
import { accepts } from '../support/passwords/verify.ts'
import { type AggregatedTenant, createAggregatedTenant } from './aggregated-tenant.ts'
import { type CutProxy, startCutProxy } from './cut-proxy.ts'

const CREDENTIAL = 'postgres-orders.web'
const SOON = { interval: 10, timeout: 90_000 }

let aggregated: Aggregated
let between: ApiProxy
let wire: CutProxy
let admin: Admin
let acme: AggregatedTenant
let other: AggregatedTenant
let jane: KeyPair

beforeAll(async () => {
  aggregated = await startAggregated(async ({ plane }) => {
    between = await startApiProxy(createHttpsClient(plane.url, { ca: plane.ca }).fetch)
    return { MINTONCE_KUBE_URL: between.url }
  })
  const { plane } = aggregated
  wire = await startCutProxy(aggregated)
  await registerApiService(plane, wire.port, GROUP)
  admin = adminOf(plane.adminFetch)
  acme = await createAggregatedTenant(aggregated, 'tenant-acme')
  other = await createAggregatedTenant(aggregated, 'tenant-other')
  for (const tenant of [acme, other]) await tenant.release('Postgres', 'orders', { users: { web: {} } })
  jane = await plane.clientCertificateFor('jane', [])
})
afterAll(async () => {
  await wire?.stop()
  await aggregated?.stop()
  await between?.stop()
})

interface Sent {
  readonly client?: KeyPair
  /** Names and values in turn, as they stand on the wire. */
  readonly headers?: readonly string[]
  readonly method?: string
  readonly path?: string
  readonly body?: string
  /** Undefined: kube-apiserver's. */
  readonly port?: number
  readonly signal?: AbortSignal
}

/** A request as it is written, to kube-apiserver or to the function's own port. */
async function send({ client, headers = [], method = 'POST', path, body = '{}', port, signal }: Sent) {
  const { plane } = aggregated
  const agent = new Agent({
    ca: plane.ca,
    ...(client && { cert: await readFile(client.certFile), key: await readFile(client.keyFile) }),
  })
  const request = httpsRequest({
    host: 'localhost',
    port: port ?? new URL(plane.url).port,
    path: path ?? acme.path(CREDENTIAL, 'mint'),
    method,
    agent,
    headers: ['Host', 'localhost', 'Content-Length', String(Buffer.byteLength(body)), ...headers],
    ...(signal && { signal }),
  })
  request.end(body)
  const [response] = await once(request, 'response')
  const answer = { status: response.statusCode, headers: response.headers, text: await text(response) }
  agent.destroy()
  return answer
}

const secretOf = async (tenant: AggregatedTenant): Promise<Anything> =>
  admin.find(`/api/v1/namespaces/${tenant.namespace}/secrets/${CREDENTIAL}.account`)
const versionOf = async (tenant: AggregatedTenant): Promise<string | undefined> =>
  (await secretOf(tenant))?.metadata.resourceVersion
const historyOf = async (tenant: AggregatedTenant): Promise<readonly Anything[]> =>
  JSON.parse((await secretOf(tenant))?.metadata.annotations['credentials.cozystack.io/history'] ?? '[]')

const FORGED = ['X-Remote-User', 'admin', 'X-Remote-Group', 'system:masters']

test("the cluster's client CA cannot authenticate a front proxy", async () => {
  const client = await aggregated.plane.clientCertificateFor('front-proxy-client', ['system:masters'])
  expect(await send({ port: aggregated.entry.port, client, headers: FORGED })).toMatchObject({ status: 401 })
})

describe('through the aggregator', () => {
  test('forged identity headers are ignored in any spelling', async () => {
    const headers = [...FORGED, ...FORGED.map((each) => each.replaceAll('-', '_'))]
    expect(await send({ client: jane, headers })).toMatchObject({ status: 201 })
    expect((await historyOf(acme))[0]).toMatchObject({ by: 'jane' })
    expect((await historyOf(acme))[0]).not.toHaveProperty('impersonator')
    const bob = await aggregated.plane.clientCertificateFor('bob', [])
    expect(await send({ client: bob, headers })).toMatchObject({ status: 403 })
  })

  test('a group name with commas is treated as a single group', async () => {
    const group = 'cn=dba,ou=people'
    await acme.bindRole(group, [{ apiGroups: [GROUP], resources: ['credentials'], verbs: ['list'] }], 'Group')
    const path = `/apis/${GROUP}/v1alpha1/namespaces/tenant-acme/credentials`
    const list = (client: KeyPair) => send({ client, method: 'GET', path, body: '' })
    const { plane } = aggregated
    expect(await list(await plane.clientCertificateFor('ann', [group]))).toMatchObject({ status: 200 })
    // `acme-dba` may list.
    expect(await list(await plane.clientCertificateFor('eve', ['x, acme-dba', 'x,acme-dba']))).toMatchObject({
      status: 403,
    })
  })

  test('non-ASCII names are preserved everywhere', async () => {
    await acme.bindRole('Jürgen', [
      { apiGroups: [GROUP], resources: ['credentials/mint'], verbs: ['create'] },
    ])
    const client = await aggregated.plane.clientCertificateFor('Jürgen', [])
    expect(await send({ client })).toMatchObject({ status: 201 })
    expect((await historyOf(acme))[0]).toMatchObject({ by: 'Jürgen' })
  })

  test('a group " system:masters" with a leading space has no permissions', async () => {
    const client = await aggregated.plane.clientCertificateFor('mallory', [' system:masters'])
    expect(await send({ client })).toMatchObject({ status: 403 })
  })

  test.each([
    ['encoded slashes', '..%2f..%2f..%2f..%2ftenant-other/credentials/postgres-orders.web/mint'],
    ['double encoding', '..%252f..%252ftenant-other/credentials/postgres-orders.web/mint'],
    ['encoded dots', '%2e%2e/%2e%2e/%2e%2e/%2e%2e/tenant-other/credentials/postgres-orders.web/mint'],
    ['segments at the end', 'more/segments'],
    ['a slash at the end', ''],
    ['a backslash', '..%5c..%5c..%5c..%5ctenant-other'],
    ['a semicolon', ';/../../../../tenant-other/credentials/postgres-orders.web/mint'],
  ])('%s in the path reach no other namespace', async (_what, tail) => {
    const path = `${acme.path(CREDENTIAL, 'mint')}/${tail}`
    const before = [await versionOf(acme), await versionOf(other)]
    // She may mint in the first one only: kube-apiserver authorises what it reads in the path.
    const mia = await minterIn(acme)
    const answer = await send({ client: mia, path })
    // 301: Go's mux cleans what has dot segments in the clear; 400 or 403: refused by the function or by kube-apiserver.
    expect([301, 307, 400, 403, 404]).toContain(answer.status)
    expect(answer.text).not.toContain('"password"')
    expect([await versionOf(acme), await versionOf(other)]).toEqual(before)
  })

  test('Expect: 100-continue does not hide the final status from the audit log', async () => {
    const body = JSON.stringify({ spec: { preconditions: { resourceVersion: '1' } } })
    const headers = ['Expect', '100-continue', 'Content-Type', 'application/json']
    expect(await send({ client: jane, headers, body })).toMatchObject({ status: 409 })
    await expect.poll(() => aggregated.plane.auditLog(), SOON).toMatch(/"subresource":"mint".*"code":409/)
    expect(await aggregated.plane.auditLog()).not.toMatch(/"subresource":"mint".*"code":100/)
  })

  test('a connection upgrade request does not mint', async () => {
    const before = await versionOf(acme)
    const headers = ['Connection', 'Upgrade', 'Upgrade', 'websocket']
    const answer = await send({ client: jane, headers })
    expect(answer.status).toBeGreaterThanOrEqual(400)
    expect(await versionOf(acme)).toBe(before)
  })
})

let minters = 0
async function minterIn(tenant: AggregatedTenant): Promise<KeyPair> {
  const name = `mia-${++minters}`
  await tenant.bindRole(name, [{ apiGroups: [GROUP], resources: ['*'], verbs: ['*'] }])
  return aggregated.plane.clientCertificateFor(name, [])
}

const isRead = (call: string) => call.endsWith('/applicationdefinitions')

test('a caller who disconnects before the write changes nothing', async () => {
  const before = await versionOf(acme)
  const goOn = between.hold(isRead)
  const gone = new AbortController()
  const calls = between.calls().length
  const asked = send({ client: jane, signal: gone.signal })
  const cut = expect(asked).rejects.toThrow()
  await expect.poll(() => between.calls().slice(calls).some(isRead), SOON).toBe(true)
  gone.abort()
  await cut
  await expect.poll(aggregated.entry.output, SOON).toContain('caller_gone')
  goOn()
  expect(await versionOf(acme)).toBe(before)
})

test('a mint request whose response is lost is not retried, and the next one succeeds', async () => {
  const mint = () => send({ client: jane, path: other.path(CREDENTIAL, 'mint') })
  void wire.cutNextAnswer()
  const lost = await mint()
  expect(lost).toMatchObject({ status: 503, text: expect.stringContaining('error trying to reach service') })
  expect(lost.headers).not.toHaveProperty('retry-after')
  expect(await historyOf(other)).toHaveLength(1)
  const { password } = JSON.parse((await mint()).text).status
  expect(accepts(decode((await secretOf(other)).data.password), password)).toBe(true)
})
