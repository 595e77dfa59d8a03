/** Mint requests in a team of 1,000 people: a parallel one against an ordinary one, and that against the last release. */
import type { IssueOptions } from '../../src/client/client.ts'
import { startAccountSetPlace } from '../../test/support/control-plane/account-set-place.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { startLimitedController } from './logins-controller.ts'
import { startMintService } from './release.ts'
import { clientOf, createTeam } from './team.ts'

const NAMESPACE = 'slots'
/** Parallel mints share a read of the AccountSet for one second. After this pause, each pays for its own. */
const UNSHARED_MS = 1100

export const slots: Row = async (bench) => {
  const size = bench.isQuick ? 2 : 1000
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  await place.createNamespace(NAMESPACE, server.endpoint)
  const operator = await startLimitedController(bench, place.kubeconfig, 'operator')
  const { group: ours } = await startMintService(bench, place, {
    namespace: 'ours',
    folder: await workFolder(bench),
  })
  const { group: last } = await startMintService(bench, place, {
    namespace: 'last',
    folder: await buildRelease(LAST_RELEASE),
  })

  /** Times a mint until its response. It then revokes the password, so that the next parallel mint reuses the slot. */
  const timeMint = (group: string, options?: IssueOptions) => async () => {
    const client = clientOf(place, 'pipeline', group)
    const team = { namespace: NAMESPACE, name: `of-${size}.analysts` }
    const start = performance.now()
    const minted = await client.mint(team, options)
    const milliseconds = performance.now() - start
    if (!minted.ok) throw new Error(minted.failure.message)
    if (!options?.parallel) return milliseconds
    const revoked = await client.revoke(team, { preconditions: { id: minted.value.status.id ?? '' } })
    if (!revoked.ok) throw new Error(revoked.failure.message)
    return milliseconds
  }

  async function measureAll(): Promise<readonly Figure[]> {
    await createTeam(bench, place, NAMESPACE, size)
    // First, while both services are equally warm.
    const ordinary = await inPairs(
      bench,
      { rounds: 201, warmUp: 20, pauseMs: 200 },
      { ours: timeMint(ours), baseline: timeMint(last) },
    )
    const parallel = await inPairs(
      bench,
      { rounds: 61, warmUp: 5, pauseMs: UNSHARED_MS },
      { ours: timeMint(ours, { parallel: true }), baseline: timeMint(ours) },
    )
    return [
      {
        what: `an ordinary mint, among ${size} people`,
        against: `release ${LAST_RELEASE}`,
        goal: 1.05,
        ...ordinary,
      },
      { what: `a parallel mint, among ${size} people`, against: 'an ordinary mint', goal: 1.5, ...parallel },
    ]
  }
  return Promise.race([measureAll(), operator.death])
}
