import { expect, test } from 'vitest'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../../support/in-memory/team-secret.ts'
import { type Anything, decode } from '../../../../support/kube.ts'
import { accepts } from '../../../../support/passwords/verify.ts'

const KEY = 'credentials.cozystack.io/'
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`
const MINT = 'credentials/orders.analysts/mint'

const writesSecret = ({ method, path }: { method: string; path: string }) =>
  method !== 'GET' && path.startsWith(SECRETS)

async function withTeam() {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  const people = async (): Promise<Anything[]> =>
    (await cluster.admin.get(SECRETS)).items.filter(
      ({ metadata }: Anything) => metadata.annotations[`${KEY}person`],
    )
  /** Calls `action` just before the next write of a Secret reaches the API. */
  const racing = (action: () => Promise<unknown>) => {
    const fetch = async (request: Request) => {
      if (writesSecret({ method: request.method, path: new URL(request.url).pathname })) await action()
      return cluster.way.fetch(request)
    }
    return { ...cluster, way: { ...cluster.way, fetch } }
  }
  return { cluster, people, racing }
}

test('both the first and later mint requests write once', async () => {
  const { cluster } = await withTeam()
  await callOver(cluster, 'POST', MINT)
  await callOver(cluster, 'POST', MINT)
  expect(cluster.way.calls().filter(writesSecret)).toMatchObject([{ method: 'POST' }, { method: 'PUT' }])
})

test('one of two concurrent first mint requests succeeds, and the other gets 409', async () => {
  const { cluster, people, racing } = await withTeam()
  let winner: Anything
  const loser = await callOver(
    racing(async () => {
      winner = await callOver(cluster, 'POST', MINT)
    }),
    'POST',
    MINT,
  )
  expect([winner.status, loser.status, loser.body.details.causes[0].reason]).toEqual([
    201,
    409,
    'CredentialChanged',
  ])
  const stored = (await people()).map(({ data }) => decode(data.password))
  expect(stored.map((verifier) => accepts(verifier, winner.body.status.password))).toEqual([true])
})

test('a first mint request returns no password if the team was removed in the meantime', async () => {
  const { cluster, racing } = await withTeam()
  const removeTeam = () => cluster.admin.remove(`${SECRETS}/orders.analysts.account`)
  const { status, body } = await callOver(racing(removeTeam), 'POST', MINT)
  expect([status, body.message]).toEqual([409, expect.stringContaining('was deleted during this request')])
})

test('a first mint request without permission to create the Secret names the manifests that grant it', async () => {
  const { cluster } = await withTeam()
  const body = { kind: 'Status', code: 403, reason: 'Forbidden', message: 'secrets is forbidden' }
  cluster.way.add({ when: writesSecret, fault: { answer: 403, body } })
  const refused = await callOver(cluster, 'POST', MINT)
  expect([refused.status, refused.body.message]).toEqual([
    500,
    expect.stringContaining('ClusterRole mintonce:people from deploy/operator'),
  ])
})

const ROLE = 'arn:aws:sts::111122223333:assumed-role/analysts'

test.each([
  [`${ROLE}/EKSGetTokenAuth`, /share one database user.*docs\/people\/teams\.md/],
  ['analysts:EKSGetTokenAuth', /share one database user/],
  [`${ROLE}/botocore-session-1767000000`, /name changes.*role_session_name/],
  ['masterclient', /local account of AKS/],
  [`${ROLE}/maria-example.org`, /^$/],
  ['masterclient@example.org', /^$/],
])('minting for %s succeeds, and warns if the name is shared or changes', async (caller, says) => {
  const { cluster } = await withTeam()
  const { status, warning } = await callOver({ ...cluster, caller }, 'POST', MINT)
  expect([status, warning ?? '']).toEqual([201, expect.stringMatching(says)])
})
