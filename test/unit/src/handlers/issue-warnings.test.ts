import { expect, test } from 'vitest'
import { checkRevoke } from '../../../../src/handlers/issue-warnings.ts'
import { declare } from '../../../contract/suite/self-declared.ts'
import { callOver } from '../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../support/kube.ts'

const TEAM = 'credentials/orders.analysts'
const DELIVERY = 'delivery.credentials.cozystack.io/v1alpha1'
const SETS = `/apis/${DELIVERY}/namespaces/${TENANT}/accountsets`

async function withTeam() {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  await callOver(cluster, 'POST', `${TEAM}/mint`)
  return cluster
}

test('revoking warns once the AccountSet is deleted, and not before', async () => {
  const cluster = await withTeam()
  await cluster.admin.create(SETS, { apiVersion: DELIVERY, kind: 'AccountSet', metadata: { name: 'orders' } })
  const status = { teams: [{ credential: 'orders.analysts', state: 'Applied' }] }
  await cluster.admin.change(`${SETS}/orders/status`, (set: Anything) => {
    set.status = status
  })
  expect((await callOver(cluster, 'POST', `${TEAM}/revoke`)).warning).not.toContain('may still work')

  await cluster.admin.remove(`${SETS}/orders`)
  expect(await callOver(cluster, 'POST', `${TEAM}/revoke`)).toMatchObject({
    status: 201,
    warning: expect.stringMatching(/may still work: AccountSet tenant-acme\/orders does not exist/),
  })
})

test('minting never reads the AccountSet, and revoking reads it only after the write', async () => {
  const cluster = await withTeam()
  const readsSets = ({ path }: { path: string }) => path.startsWith(SETS)
  expect(cluster.way.calls().filter(readsSets)).toEqual([])
  await callOver(cluster, 'POST', `${TEAM}/revoke`)
  const calls = cluster.way.calls().filter((call) => readsSets(call) || call.method === 'PUT')
  // The second read confirms that the AccountSet is missing.
  expect(calls.map(({ method }) => method)).toEqual(['PUT', 'GET', 'GET'])
})

test('a read of the AccountSet that hangs results in a warning', async () => {
  const { admin } = await withTeam()
  const secret = await admin.get(`/api/v1/namespaces/${TENANT}/secrets/orders.analysts.account`)
  const deadline = new AbortController()
  const checking = checkRevoke({ check: () => new Promise(() => undefined) }, secret, deadline.signal)
  deadline.abort()
  expect((await checking).warnings).toEqual([expect.stringContaining('could not be read in time')])
})

test.each([
  ['plaintext', /new password that is valid. Anyone who can read Secret tenant-acme\/web\.account/],
  ['scram-sha-256', /^$/],
])('only revoking warns of the format, and only if it is plaintext: %s', async (format, says) => {
  const cluster = await syncCluster()
  await declare({ admin: cluster.admin, namespace: TENANT } as Anything, 'web', {
    labels: { 'credentials.cozystack.io/account': 'true', 'cnpg.io/reload': 'true' },
    says: { format },
  })
  expect((await callOver(cluster, 'POST', 'credentials/web/mint')).warning).toBeNull()
  const { status, warning } = await callOver(cluster, 'POST', 'credentials/web/revoke')
  expect([status, warning ?? '']).toEqual([201, expect.stringMatching(says)])
})
