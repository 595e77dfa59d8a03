import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { leaks } from '../support/passwords/seen.ts'
import { type AggregatedTenant, createAggregatedTenant } from './aggregated-tenant.ts'

const WEB = 'postgres-orders.web'
const CACHE = 'redis-cache.default'

let aggregated: Aggregated
let tenant: AggregatedTenant
const passwords: string[] = []

beforeAll(async () => {
  aggregated = await startAggregated()
  tenant = await createAggregatedTenant(aggregated, 'tenant-acme')
  await tenant.release('Postgres', 'orders', { users: { web: {} } })
  await tenant.release('Redis', 'cache', {})
  passwords.push(await mint(WEB), await mint(WEB, ['--as', 'jane']), await mint(CACHE))
})
afterAll(() => aggregated?.stop())

async function mint(credential: string, as: readonly string[] = []): Promise<string> {
  const kubectl = as.length === 0 ? tenant.jane : aggregated.plane.kubectl
  const { stdout, stderr } = await kubectl(
    ['create', '--raw', tenant.path(credential, 'mint'), '-f', '-', ...as],
    '{}',
  )
  const password = /"password":"(\w{32})"/.exec(stdout)?.[1]
  if (password === undefined) throw new Error(`no password: ${stderr}`)
  return password
}

async function auditOf(subresource: string): Promise<readonly Anything[]> {
  const lines = (await aggregated.plane.auditLog()).trim().split('\n')
  return lines
    .map((line) => JSON.parse(line))
    .filter(({ objectRef }) => objectRef?.apiGroup === GROUP && objectRef.subresource === subresource)
}

test('audit at level RequestResponse records who minted which account, and has no body', async () => {
  await eventually('the audit log is written', async () => (await auditOf('mint')).length === 3)
  const events = await auditOf('mint')
  for (const event of events) {
    expect(event).toMatchObject({ level: 'RequestResponse', stage: 'ResponseComplete', verb: 'create' })
    expect(event).toMatchObject({ responseStatus: { code: 201 } })
    expect(event).not.toHaveProperty('requestObject')
    expect(event).not.toHaveProperty('responseObject')
  }
  const refs = events.map(
    ({ objectRef: { resource, namespace, name } }) => `${resource} ${namespace}/${name}`,
  )
  expect(refs).toEqual([WEB, WEB, CACHE].map((name) => `credentials tenant-acme/${name}`))
  expect(events.map(({ user }) => user.username)).toEqual(['jane', 'admin', 'jane'])
  expect(events.map(({ impersonatedUser }) => impersonatedUser?.username)).toEqual([
    undefined,
    'jane',
    undefined,
  ])
})

test('the mint service logs the ID of the audit event', async () => {
  const ids = (await auditOf('mint')).map(({ auditID }) => auditID)
  const lines = aggregated.entry
    .output()
    .split('\n')
    .filter((line) => line.includes('"operation":"Mint"'))
  expect(lines.map((line) => JSON.parse(line).auditId)).toEqual(ids)
})

test('no password is in the audit log', async () => {
  expect(leaks(await aggregated.plane.auditLog(), passwords)).toEqual([])
})
