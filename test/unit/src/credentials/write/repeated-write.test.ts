/** A proxy repeats the write of the Secret, so the mint service sees only the conflict of the second copy. */
import { expect, test } from 'vitest'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { statusBody, withFaults } from '../../../../support/in-memory/faults.ts'
import { syncCluster, TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../../support/in-memory/team-secret.ts'

const TEAM = 'credentials/orders.analysts'
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`

type Afterwards = 'nothing' | 'the read fails' | 'another mint'

async function mintThroughProxy(isFirst: boolean, afterwards: Afterwards) {
  const cluster = await syncCluster()
  await declareTeam(cluster)
  if (!isFirst) await callOver(cluster, 'POST', `${TEAM}/mint`)
  const way = withFaults(cluster.way.fetch)
  async function fetch(request: Request): Promise<Response> {
    if (request.method === 'GET' || !request.url.includes(SECRETS)) return way.fetch(request)
    await way.fetch(request.clone())
    const second = await way.fetch(request)
    if (afterwards === 'another mint') await callOver(cluster, 'POST', `${TEAM}/mint`)
    if (afterwards === 'the read fails')
      way.add({ when: () => true, fault: { answer: 500, body: statusBody(500, 'InternalError', 'etcd') } })
    return second
  }
  const { status, body } = await callOver({ ...cluster, way: { fetch } }, 'POST', `${TEAM}/mint`)
  return [status, body.details?.causes[0].reason]
}

test.each([
  ['nothing', [201, undefined]],
  ['the read fails', [500, 'OutcomeUnknown']],
  ['another mint', [500, 'OutcomeUnknown']],
] as const)(
  'a write that was stored is never reported as a conflict; afterwards: %s',
  async (afterwards, expected) => {
    expect(await mintThroughProxy(true, afterwards)).toEqual(expected)
    expect(await mintThroughProxy(false, afterwards)).toEqual(expected)
  },
)
