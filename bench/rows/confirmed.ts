/** The time until the database has applied a change, beside Vault on the same work. Needs Linux. */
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
import { workFolder } from '../servers.ts'

const PLAN = { rounds: 31, warmUp: 5, pauseMs: PAUSE_MS }

async function compareWithStored(
  bench: Bench,
  set: Awaited<ReturnType<typeof prepareMintonce>>,
): Promise<Figure> {
  const sides = { ours: () => timeMint(set.server, set.mint), baseline: set.timeStoredMint }
  const what = `a confirmed mint, among ${set.size} accounts`
  return { what, against: 'a stored mint', goal: 2, ...(await inPairs(bench, PLAN, sides)) }
}

export const confirmed: Row = async (bench) => {
  const size = bench.isQuick ? 3 : 100
  const site = await startSite(bench, { folder: await workFolder(bench) })
  await createNamespace(site.cluster, NAMESPACE)
  const small = await prepareMintonce(bench, site, 2)
  const large = await prepareMintonce(bench, site, size)
  const vault = await prepareVault(bench, site)
  // Both systems have then served the same requests.
  await (await vault.mintMany(size)).revokeAll()

  const compare = <Sample>(plan: typeof PLAN, time: (system: System) => Promise<Sample>) =>
    inPairs(bench, plan, { ours: () => time(large), baseline: () => time(vault) })
  const queries = await compare(PLAN, timeFirstQuery)
  const stored = [await compareWithStored(bench, small), await compareWithStored(bench, large)]
  const commands = await compare({ ...PLAN, rounds: 21, warmUp: 2 }, (each) =>
    timeMint(each.server, each.mintWithCommand),
  )
  const sessions = await compare(PLAN, timeEndOfSession)
  const batches = await compare({ ...PLAN, rounds: 8, warmUp: 0 }, (each) => timeBatch(each, size))
  const against = 'Vault'
  return [
    { what: 'from a ServiceAccount token to the first query', against, goal: 1.8, ...queries },
    { what: 'from a token and a revocation to the end of the session', against, goal: 2.5, ...sessions },
    {
      what: "from a token to a working password, with each system's command",
      against,
      goal: 0.6,
      ...commands,
    },
    {
      what: `${size} working passwords for ${CALLERS} callers`,
      against,
      goal: 1.6,
      ...field(batches, 'mint'),
    },
    { what: `revoking those ${size}`, against: 'Vault, with one call', goal: 8, ...field(batches, 'revoke') },
    ...stored,
  ]
}
