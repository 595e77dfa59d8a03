/** The operator, as its manifest starts it, with a team of ten people and one of 1,000 on a real PostgreSQL server. */
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient } from '../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet } from '../../src/operator/account-set.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import type { DatabaseServer } from '../../test/support/databases/server.ts'
import type { Figure } from '../figures.ts'
import { type Bench, forEach, inPairs, numbered, type Row, timed, until } from '../measure.ts'
import { startLimitedHelper } from './logins-helper.ts'

const NAMESPACE = 'teams'

export const teams: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  await place.createNamespace(NAMESPACE, server.endpoint)
  const program = await startLimitedHelper(bench, place.kubeconfig, 'operator')

  async function measureAll(): Promise<readonly Figure[]> {
    const [few, many] = bench.isQuick ? [1, 2] : [10, 1000]
    const small = await createTeam(bench, place, few)
    const large = await createTeam(bench, place, many)
    const logins = await inPairs(
      bench,
      { rounds: 27, warmUp: 3, pauseMs: 300 },
      { ours: () => timeLaterMint(large, server), baseline: () => timeLaterMint(small, server) },
    )
    const what = `from a later mint to the login, among ${many} people`
    return [{ what, against: `${few} people`, goal: 1.5, ...logins }, await program.measureMemory()]
  }
  return Promise.race([measureAll(), program.death])
}

/** Makes an AccountSet with one team, whose people have each minted once. Returns a mint by the next of them. */
async function createTeam(bench: Bench, place: AccountSetPlace, size: number) {
  bench.doing(`creating a team of ${size}`)
  const set = `of-${size}`
  await place.admin.create(setsIn(NAMESPACE), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: set },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', tls: { caSecret: 'ca' } },
      teams: [{ name: 'analysts', role: 'app', maxTTL: '8h' }],
    },
  })
  async function readTeam() {
    const { status }: AccountSet = await place.admin.get(`${setsIn(NAMESPACE)}/${set}`)
    return status?.teams?.[0]
  }
  await until('the team is applied', async () => (await readTeam())?.state === 'Applied')

  const mintAs = (person: string) => mintInTeam(place, `${set}.analysts`, person)
  await forEach(numbered('person', size), mintAs)
  await until(
    'all people are applied',
    async () => (await readTeam())?.appliedVersions?.split(' ').length === size,
  )
  let turn = 0
  return () => {
    turn += 1
    return mintAs(`person${turn % size}`)
  }
}

async function mintInTeam({ plane }: AccountSetPlace, name: string, person: string) {
  const fetch = (request: Request) => {
    request.headers.set('Impersonate-User', person)
    request.headers.set('Impersonate-Group', 'system:masters')
    return plane.adminFetch(request)
  }
  const client = createClient({ baseUrl: KUBE_ORIGIN, fetch, group: GROUP })
  const minted = await client.mint({ namespace: NAMESPACE, name })
  if (!minted.ok) throw new Error(minted.failure.message)
  return minted.value.status
}

/** A refused login costs the server as much as a good one, so this asks the catalog until a verifier has been written. */
async function timeLaterMint(mint: Awaited<ReturnType<typeof createTeam>>, server: DatabaseServer) {
  const [before] = await server.asAdmin('SELECT txid_current() AS id')
  return timed(async () => {
    const { username = '', password } = await mint()
    const changed = `SELECT FROM pg_authid WHERE rolname = '${username}' AND xmin::text::bigint > ${before?.id}`
    while ((await server.asAdmin(changed)).length === 0) await sleep(2)
    const session = await server.connect(username, password)
    session.close()
  })
}
