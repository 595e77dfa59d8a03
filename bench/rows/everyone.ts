/** `kubectl revoke TEAM --everyone` for a large team, whose PostgreSQL server is a short distance away. Needs Linux. */
import { EXIT } from '../../src/kubectl/exit-codes.ts'
import { DEFAULT_WAIT } from '../../src/kubectl/flags.ts'
import { LAST_RELEASE, type Version } from '../../test/support/tools/releases.ts'
import { createNamespace } from '../cluster/exemplar.ts'
import { NAMESPACE, startSite } from '../confirmed/site.ts'
import type { Line } from '../figures.ts'
import type { Bench, Row } from '../measure.ts'
import { startProxy } from '../neighbors/proxy.ts'
import { createTeam } from './team.ts'

const ROUND_TRIP_MS = 2

/** The members that have a password or can log in. */
const OPEN_USERS = `
  SELECT FROM pg_authid user_ JOIN pg_auth_members ON member = user_.oid AND roleid = 'app'::regrole
  WHERE rolname <> 'mintonce' AND (rolcanlogin OR rolpassword IS NOT NULL)`

export const everyone: Row = (bench) => measureBuild(bench, 'today')

export const everyoneOfRelease: Row = (bench) => measureBuild(bench, LAST_RELEASE)

async function measureBuild(bench: Bench, version: Version): Promise<readonly Line[]> {
  const size = bench.isQuick ? 2 : 1000
  const { cluster, server, runPlugin } = await startSite(bench, version)
  const proxy = await startProxy(server.endpoint.port)
  bench.atEnd(proxy.stop)
  await createNamespace(cluster, NAMESPACE, proxy.port)
  await createTeam(bench, cluster, NAMESPACE, size)
  const countOpenUsers = async () => (await server.asAdmin(OPEN_USERS)).length
  if ((await countOpenUsers()) !== size) throw new Error('not every member has a password')

  bench.doing('revoking')
  using _ = proxy.addLatency(ROUND_TRIP_MS)
  const start = performance.now()
  const { code, stderr } = await runPlugin('revoke', `of-${size}.analysts`, '--everyone')
  const seconds = (performance.now() - start) / 1000
  const open = await countOpenUsers()
  const hasTimedOut = code === EXIT.notApplied
  if (!hasTimedOut && (code !== EXIT.done || open > 0))
    throw new Error(
      `kubectl revoke ended with ${code}, and ${open} users are not locked: ${stderr.slice(-2000)}`,
    )
  return [
    {
      what: `\`kubectl revoke --everyone\` for ${size} members, at ${ROUND_TRIP_MS} ms round trips`,
      result: `${seconds.toFixed(1)} s${hasTimedOut ? `, timed out with ${open} users not locked` : ''}`,
      goal: { limit: DEFAULT_WAIT, isMet: !hasTimedOut && seconds <= Number.parseInt(DEFAULT_WAIT, 10) },
    },
  ]
}
