/** The idle CPU use of 100 AccountSets on one PostgreSQL server, against version 0.8.0. Needs Linux. */
import { setTimeout as sleep } from 'node:timers/promises'
import { startBothBuilds } from '../cluster/builds.ts'
import { compareIdling, LOGIN_RESYNC_MS, watchIdle } from '../cluster/idle.ts'
import { describeSize } from '../cluster/layout.ts'
import type { Row } from '../measure.ts'

/** Version 0.8.0. The goal is half of its idle CPU use, so this does not follow the last release. */
const BASELINE = '0e549bdc'

/** The pause keeps the end of the startup out of the window, and gives the resync at its end more time to finish. */
const FULL = { sets: 100, pauseMs: 20_000, idleMs: LOGIN_RESYNC_MS }
const QUICK = { sets: 2, pauseMs: 0, idleMs: 2000 }

export const idle: Row = async (bench) => {
  const { sets, pauseMs, idleMs } = bench.isQuick ? QUICK : FULL
  const { ours, released, listProblems } = await startBothBuilds(bench, sets, BASELINE)
  bench.doing('idling')
  await sleep(pauseMs)
  const idling = await Promise.all([watchIdle(ours, idleMs), watchIdle(released, idleMs)])
  return [
    { what: 'the size', result: `${describeSize(sets)} on one server` },
    ...compareIdling(...idling, { goal: 0.5 }),
    ...listProblems(),
  ]
}
idle.limitMinutes = 40
