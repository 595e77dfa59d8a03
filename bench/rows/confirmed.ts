/** The time until the database has applied a change, beside Vault or the last release on the same work. Needs Linux. */
import { LAST_RELEASE, type Version } from '../../test/support/tools/releases.ts'
import { createNamespace } from '../cluster/exemplar.ts'
import { prepareMintonce } from '../confirmed/mintonce.ts'
import { NAMESPACE, startSite } from '../confirmed/site.ts'
import { prepareVault } from '../confirmed/vault.ts'
import {
  CALLERS,
  PAUSE_MS,
  type System,
  timeBatch,
  timeEndOfSession,
  timeFirstQuery,
  timeMint,
} from '../confirmed/work.ts'
import type { Figure } from '../figures.ts'
import { type Bench, field, inPairs, type Row } from '../measure.ts'

const PLAN = { rounds: 31, warmUp: 5, pauseMs: PAUSE_MS }

async function compareWithStored(
  bench: Bench,
  set: Awaited<ReturnType<typeof prepareMintonce>>,
): Promise<Figure> {
  const sides = { ours: () => timeMint(set.server, set.mint), baseline: set.timeStoredMint }
  const what = `a confirmed mint, among ${set.size} accounts`
  return { what, against: 'a stored mint', goal: 2, ...(await inPairs(bench, PLAN, sides)) }
}

const ORDINARY_SIZE = 5
const sizeOf = (bench: Bench) => (bench.isQuick ? 3 : 100)

/** Times each kind of work on both systems. */
async function compareSystems(bench: Bench, ours: System, baseline: System) {
  const size = sizeOf(bench)
  const compare = <Sample>(plan: typeof PLAN, time: (system: System) => Promise<Sample>) =>
    inPairs(bench, plan, { ours: () => time(ours), baseline: () => time(baseline) })
  const queries = await compare(PLAN, timeFirstQuery)
  const commands = await compare({ ...PLAN, rounds: 21, warmUp: 2 }, (each) =>
    timeMint(each.server, each.mintWithCommand),
  )
  const sessions = await compare(PLAN, timeEndOfSession)
  const batches = await compare({ ...PLAN, rounds: 8, warmUp: 0 }, (each) => timeBatch(each, size))
  return {
    queries: { what: 'from a ServiceAccount token to the first query', ...queries },
    sessions: { what: 'from a token and a revocation to the end of the session', ...sessions },
    commands: { what: "from a token to a working password, with each system's command", ...commands },
    mints: { what: `${size} working passwords for ${CALLERS} callers`, ...field(batches, 'mint') },
    revocations: { what: `revoking those ${size}`, ...field(batches, 'revoke') },
  }
}

export const confirmed: Row = async (bench) => {
  const size = sizeOf(bench)
  const site = await startSite(bench, 'today')
  await createNamespace(site.cluster, NAMESPACE)
  const small = await prepareMintonce(bench, site, ORDINARY_SIZE)
  const large = await prepareMintonce(bench, site, size)
  const vault = await prepareVault(bench, site)
  // Both systems have then served the same requests.
  await (await vault.mintMany(size)).revokeAll()

  const { queries, sessions, commands, mints, revocations } = await compareSystems(bench, large, vault)
  const ofOrdinarySet = (time: (system: System) => Promise<number>) =>
    inPairs(bench, PLAN, { ours: () => time(small), baseline: () => time(vault) })
  const [smallQueries, smallSessions] = [
    await ofOrdinarySet(timeFirstQuery),
    await ofOrdinarySet(timeEndOfSession),
  ]
  await small.mintMany(ORDINARY_SIZE)
  // The last round has revoked every password.
  await large.mintMany(size)
  const stored = [await compareWithStored(bench, small), await compareWithStored(bench, large)]
  const against = 'Vault'
  const what = `the same, among ${ORDINARY_SIZE} accounts instead of ${size}`
  return [
    { ...queries, against, goal: 1.8 },
    { ...smallQueries, what, against, goal: 1.8 },
    { ...sessions, against, goal: 2.5 },
    { ...smallSessions, what, against, goal: 2.5 },
    { ...commands, against, goal: 0.6 },
    { ...mints, against, goal: 1.6 },
    { ...revocations, against: 'Vault, with one call', goal: 8 },
    ...stored,
  ]
}

export const confirmedAgainstRelease: Row = async (bench) => {
  async function prepare(version: Version): Promise<System> {
    const site = await startSite(bench, version)
    await createNamespace(site.cluster, NAMESPACE)
    return prepareMintonce(bench, site, sizeOf(bench))
  }
  const figures = await compareSystems(bench, await prepare('today'), await prepare(LAST_RELEASE))
  return Object.values(figures).map((each) => ({ ...each, against: `release ${LAST_RELEASE}`, goal: 1.1 }))
}
