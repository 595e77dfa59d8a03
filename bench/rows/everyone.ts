/** Ends every password of a large team, whose PostgreSQL server is a short distance away, beside the last release. Needs Linux. */
import { setsIn } from '../../test/support/control-plane/account-set-place.ts'
import { LAST_RELEASE, type Version } from '../../test/support/tools/releases.ts'
import { createNamespace } from '../cluster/exemplar.ts'
import { describeCpu, subtract } from '../cluster/setup.ts'
import { NAMESPACE, startSite } from '../confirmed/site.ts'
import type { Line } from '../figures.ts'
import { type Bench, field, inPairs, inRounds, type Row, say, timed, until } from '../measure.ts'
import { startProxy } from '../neighbors/proxy.ts'
import { createTeam } from './team.ts'

const ROUND_TRIP_MS = 2
const PLAN = { rounds: 5, warmUp: 0 }
const PAST = '2020-01-01T00:00:00Z'

const COUNT_MEMBERS = `
  SELECT count(*) FILTER (WHERE rolcanlogin)::int AS unlocked, count(rolpassword)::int AS passwords
  FROM pg_authid user_ JOIN pg_auth_members ON member = user_.oid AND roleid = 'app'::regrole
  WHERE rolname <> 'mintonce'`

export const everyone: Row = Object.assign(compareWithRelease, { limitMinutes: 45 })

async function compareWithRelease(bench: Bench): Promise<readonly Line[]> {
  const size = bench.isQuick ? 2 : 1000
  const [today, released] = [await prepare(bench, 'today', size), await prepare(bench, LAST_RELEASE, size)]
  const commands = await inRounds(bench, PLAN, {
    everyone: () => today.timeCommand('--everyone', today.team),
    accountSet: () => today.timeCommand('--account-set', today.set),
    baseline: () => released.timeCommand('--everyone', released.team),
  })
  const dates = await inPairs(bench, PLAN, { ours: today.timeEndDate, baseline: released.timeEndDate })
  const { baseline } = commands
  const shared = { against: `release ${LAST_RELEASE}`, unit: 's' } as const
  return [
    { ...shared, what: `\`--everyone\` for ${size} members`, ours: commands.everyone, baseline, goal: 0.5 },
    {
      ...shared,
      what: '`--account-set`, beside `--everyone`',
      ours: commands.accountSet,
      baseline,
      goal: 0.5,
    },
    { ...shared, what: 'a past `notAfter`, until all are locked', ...field(dates, 'locked'), goal: 0.35 },
    { ...shared, what: 'the same, until the status reports all', ...field(dates, 'reported'), goal: 1.1 },
  ]
}

async function prepare(bench: Bench, version: Version, size: number) {
  const { cluster, server, runPlugin } = await startSite(bench, version)
  const proxy = await startProxy(server.endpoint.port)
  bench.atEnd(proxy.stop)
  await createNamespace(cluster, NAMESPACE, proxy.port)
  const { set, readTeam, mintAll } = await createTeam(bench, cluster, NAMESPACE, size)
  const count = async () => (await server.asAdmin(COUNT_MEMBERS))[0]
  const setEndDate = (notAfter: string | undefined) =>
    cluster.admin.change(`${setsIn(NAMESPACE)}/${set}`, ({ spec }) =>
      Object.assign(spec.teams[0], { notAfter }),
    )

  /** Gives every member a password, runs `work`, and checks that no password is left. */
  async function measure<Sample>(work: () => Promise<Sample>): Promise<Sample> {
    if ((await count())?.unlocked !== size) await mintAll()
    await until('every member can log in', async () => (await count())?.unlocked === size)
    await until(
      'all are applied',
      async () => (await readTeam())?.appliedVersions?.split(' ').length === size,
    )
    using _ = proxy.addLatency(ROUND_TRIP_MS)
    const before = cluster.readCpuMs()
    const sample = await work()
    say(`${version}: ${describeCpu(subtract(cluster.readCpuMs(), before))}`)
    const left = await count()
    if (left?.unlocked !== 0 || left.passwords !== 0)
      throw new Error(`members are left: ${JSON.stringify(left)}`)
    return sample
  }

  const timeCommand = (...args: string[]) =>
    measure(async () => {
      const start = performance.now()
      const { code, stderr } = await runPlugin('revoke', ...args, '--wait=2m')
      if (code !== 0) throw new Error(`kubectl revoke ended with ${code}: ${stderr.slice(-2000)}`)
      return (performance.now() - start) / 1000
    })

  async function timeEndDate() {
    const sample = await measure(async () => {
      await setEndDate(PAST)
      const locked = await timed(() => until('all are locked', async () => (await count())?.unlocked === 0))
      const countExpired = async () =>
        (await readTeam())?.expired?.flatMap(({ versions }) => versions.split(' ')).length
      const rest = await timed(() => until('all have expired', async () => (await countExpired()) === size))
      return { locked: locked / 1000, reported: (locked + rest) / 1000 }
    })
    const before = (await readTeam())?.secretVersion
    await setEndDate(undefined)
    await until('the date is removed', async () => {
      const team = await readTeam()
      return team?.state === 'Applied' && team.secretVersion !== before
    })
    return sample
  }

  return { set, team: `${set}.analysts`, timeCommand, timeEndDate }
}
