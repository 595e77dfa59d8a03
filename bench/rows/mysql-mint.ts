/** From a mint request to the first query on MySQL and MariaDB, beside the last release. Needs Linux. */
import { join } from 'node:path'
import {
  type AccountSetPlace,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { PAUSE_MS, query } from '../confirmed/work.ts'
import type { Figure } from '../figures.ts'
import { type Bench, inPairs, numbered, type Row, timed } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { ENGINES } from './mysql.ts'
import { startMintService } from './release.ts'
import { clientOf } from './team.ts'

const ACCOUNTS = numbered('user', 10)

export const mysqlMint: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const figures: Figure[] = []
  for (const engine of ENGINES) {
    const start = (side: string, folder: string) =>
      startSide(bench, place, engine, { namespace: `${side}-${engine.name.toLowerCase()}`, folder })
    const ours = await start('ours', await workFolder(bench))
    const baseline = await start('last', await buildRelease(LAST_RELEASE))
    figures.push({
      what: `from a mint request to the first query on ${engine.name}`,
      against: `release ${LAST_RELEASE}`,
      goal: 1.1,
      ...(await inPairs(
        bench,
        { rounds: 30, warmUp: ACCOUNTS.length, pauseMs: PAUSE_MS },
        { ours, baseline },
      )),
    })
  }
  return figures
}

/** Starts a build with a server of its own. Returns the function that times a mint. */
async function startSide(
  bench: Bench,
  place: AccountSetPlace,
  engine: (typeof ENGINES)[number],
  side: Parameters<typeof startMintService>[2],
) {
  const { namespace, folder } = side
  const server = await engine.start()
  bench.atEnd(server.stop)
  await place.createNamespace(namespace, server.endpoint)
  const flags = [`--kubeconfig=${place.kubeconfig}`, `--namespace=${namespace}`]
  const operator = await startProgram([process.execPath, join(folder, 'dist/cli.js'), 'operator', ...flags], {
    ready: /"started"/,
  })
  bench.atEnd(operator.stop)
  const client = clientOf(place, 'caller', (await startMintService(bench, place, side)).group)
  const accounts = ACCOUNTS.map((name) => ({ name, privileges: ['SELECT'] }))
  await place.createSet(namespace, 'shop', accounts, { engine: server.endpoint.engine })
  const wait = ['wait', '--for=condition=Ready', '--timeout=2m', '-n', namespace, 'accountset/shop']
  const { code, stderr } = await place.plane.kubectl(wait)
  if (code !== 0) throw new Error(stderr)

  let turn = 0
  return () =>
    timed(async () => {
      const name = `shop.${ACCOUNTS[turn++ % ACCOUNTS.length]}`
      const minted = await client.mint({ namespace, name }, { waitSeconds: 30 })
      if (!minted.ok) throw new Error(minted.failure.message)
      await query(server, minted.value.status)
    })
}
