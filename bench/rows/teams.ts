/** The operator, as its manifest starts it, with a team of ten people and one of 1,000 on a real PostgreSQL server. */
import { setTimeout as sleep } from 'node:timers/promises'
import { startAccountSetPlace } from '../../test/support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import type { DatabaseServer } from '../../test/support/databases/server.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row, timed } from '../measure.ts'
import { startLimitedController } from './logins-controller.ts'
import { createTeam } from './team.ts'

const NAMESPACE = 'teams'

export const teams: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  await place.createNamespace(NAMESPACE, server.endpoint)
  const program = await startLimitedController(bench, place.kubeconfig, 'operator')

  async function measureAll(): Promise<readonly Figure[]> {
    const [few, many] = bench.isQuick ? [1, 2] : [10, 1000]
    const { mintNext: small } = await createTeam(bench, place, NAMESPACE, few)
    const { mintNext: large } = await createTeam(bench, place, NAMESPACE, many)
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

/** A refused login costs the server as much as a good one, so this asks the catalog until a verifier has been written. */
async function timeLaterMint(
  mint: Awaited<ReturnType<typeof createTeam>>['mintNext'],
  server: DatabaseServer,
) {
  const [before] = await server.asAdmin('SELECT txid_current() AS id')
  return timed(async () => {
    const { username = '', password = '' } = await mint()
    const changed = `SELECT FROM pg_authid WHERE rolname = '${username}' AND xmin::text::bigint > ${before?.id}`
    while ((await server.asAdmin(changed)).length === 0) await sleep(2)
    const session = await server.connect(username, password)
    session.close()
  })
}
