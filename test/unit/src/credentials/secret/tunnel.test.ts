import { expect, test } from 'vitest'
import { readTunnel, TUNNEL } from '../../../../../src/credentials/secret/tunnel.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../../support/in-memory/team-secret.ts'

const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`
const TEAM = 'credentials/orders.analysts'

test.each(['', 'relay', 'relay:0', 'relay:65536', 'relay.other:5432', '--help:1', '../pods/x:1', 'a:1\n'])(
  'the annotation %j is ignored, with an explanation',
  (text) => {
    const secret = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'a', annotations: { [TUNNEL]: text } },
    } as const
    expect(readTunnel(secret)).toEqual({
      tunnel: undefined,
      problems: [expect.stringContaining('SERVICE:PORT')],
    })
  },
)

// The admission policy for people would deny a copy in the member's Secret.
test("a member gets the team's tunnel from a dry run, a mint request and a read, and their Secret has no copy", async () => {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  await cluster.admin.change(`${SECRETS}/orders.analysts.account`, ({ metadata }) => {
    metadata.annotations[TUNNEL] = 'relay:5432'
  })
  const tunnel = { service: 'relay', port: 5432 }

  expect((await callOver(cluster, 'POST', `${TEAM}/mint?dryRun=All`)).body.status.tunnel).toEqual(tunnel)
  expect((await callOver(cluster, 'POST', `${TEAM}/mint`)).body.status.tunnel).toEqual(tunnel)
  expect((await callOver(cluster, 'GET', TEAM)).body.spec.tunnel).toEqual(tunnel)
  expect(JSON.stringify(await cluster.admin.get(SECRETS)).match(/relay:5432/g)).toHaveLength(1)
})
