/** The latencies and the idle CPU use of one AccountSet, against the last release. Needs Linux. */
import { setTimeout as sleep } from 'node:timers/promises'
import { LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { startBothBuilds } from '../cluster/builds.ts'
import { compareIdling, watchIdle } from '../cluster/idle.ts'
import { compareLatency, LATENCIES } from '../cluster/latencies.ts'
import type { Row } from '../measure.ts'

const GOAL = 1.1
const MINT = { ...LATENCIES.mint, goal: GOAL, rounds: 101, pauseMs: 50 }
const REVOKE = { ...LATENCIES.revoke, goal: GOAL, rounds: 61, pauseMs: 0 }
/** Whole minutes, because the operator reconnects once a minute. */
const IDLE_MS = 120_000
/** Node collects garbage a few seconds after a burst of work, which would distort such a small total. */
const PAUSE_MS = 15_000

export const single: Row = async (bench) => {
  const { ours, released, listProblems } = await startBothBuilds(bench, 1, LAST_RELEASE)
  const mint = await compareLatency(bench, MINT, ours, released)
  const revoke = await compareLatency(bench, REVOKE, ours, released)
  bench.doing('idling')
  if (!bench.isQuick) await sleep(PAUSE_MS)
  const idleMs = bench.isQuick ? 2000 : IDLE_MS
  const idling = await Promise.all([watchIdle(ours, idleMs), watchIdle(released, idleMs)])
  return [mint, revoke, ...compareIdling(...idling, { goal: GOAL }), ...listProblems()]
}
