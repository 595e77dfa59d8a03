/** A second event happens while the causes and the damage of the first are still there. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { pick, seeded } from '../../../support/fuzz/http.ts'
import { sized } from '../../../support/soak.ts'
import { type Cluster, type Stops, startCluster, stopAll } from './cluster.ts'
import { CORE_EVENTS } from './events/core-events.ts'
import type { TeamEvent } from './events/event.ts'
import { MORE_EVENTS } from './events/more-events.ts'
import { describeOutcome, play, SCENARIO_TIMEOUT_MS } from './scenario.ts'
import { DEFAULT_SHAPE, type Shape } from './shape.ts'

vi.setConfig({ testTimeout: SCENARIO_TIMEOUT_MS, maxConcurrency: 16 })

const SEEDS =
  process.env.MINTONCE_FUZZ_SEED?.split(',').map(Number) ??
  Array.from({ length: sized({ usual: 16, soak: 100 }) }, (_, index) => index + 1)
const EVENTS = [...CORE_EVENTS, ...MORE_EVENTS].filter(({ isSingle }) => !isSingle) as [
  TeamEvent,
  ...TeamEvent[],
]

let cluster: Cluster
const stops: Stops = []
beforeAll(async () => {
  cluster = await startCluster(stops)
})
afterAll(() => stopAll(stops))

const fitsShape = ({ shape = {} }: TeamEvent, whole: Shape): boolean =>
  Object.entries(shape).every(([key, value]) => whole[key as keyof Shape] === value)

function drawPair(seed: number) {
  const random = seeded(seed)
  for (;;) {
    const [first, second] = [pick(random, EVENTS), pick(random, EVENTS)]
    const probe = pick(random, ['http', 'database'] as const)
    const engine = pick(random, ['postgresql', 'postgresql', 'postgresql', 'mariadb'] as const)
    const init = pick(random, ['none', 'none', 'beside'] as const)
    const shape = { ...DEFAULT_SHAPE, probe, engine, init, ...first.shape, ...second.shape }
    if (first !== second && fitsShape(first, shape)) {
      const connections = pick(random, ['pool', 'pool', 'per-request'] as const)
      const title = `seed ${seed}: ${first.id}, then ${second.id} (${shape.engine}, ${shape.probe} probe, ${connections})`
      return [title, { seed, shape: { ...shape, connections }, events: [first, second] }] as const
    }
  }
}

test.concurrent.for(SEEDS.map(drawPair))('%s', async ([, { seed, shape, events }]) => {
  const replay = `Replay it: MINTONCE_FUZZ_SEED=${seed} npm run test:control-plane -- outcomes/pairs`
  const outcome = await play(cluster, shape, events).catch((cause) => {
    throw new Error(`${replay}\n${cause.message}`, { cause })
  })
  expect(
    outcome.violations.map(({ rule }) => rule),
    `${replay}\n${describeOutcome(outcome)}`,
  ).toEqual([])
})
