/** One event at a time happens to a running application, and the checker compares the status with the truth. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { IS_USUAL_RUN } from '../../../sizes.ts'
import { sized } from '../../../support/soak.ts'
import { ENGINES } from '../mistakes.ts'
import type { Rule } from './checker/checker.ts'
import { type Cluster, type Stops, startCluster, stopAll } from './cluster.ts'
import { CORE_EVENTS } from './events/core-events.ts'
import type { TeamEvent, Variant } from './events/event.ts'
import { MORE_EVENTS, SLOW_EVENTS } from './events/more-events.ts'
import { describeOutcome, play, SCENARIO_TIMEOUT_MS } from './scenario.ts'
import { DEFAULT_SHAPE, type Shape } from './shape.ts'

vi.setConfig({ testTimeout: SCENARIO_TIMEOUT_MS, maxConcurrency: 20 })

/**
 * The rule that each of these events is known to violate, because mintonce cannot see that the logins fail. Users read
 * about them under "What the status guarantees" in docs/reference/rotation.md.
 */
const EXCEPTIONS: ReadonlyMap<string, Rule> = new Map([
  ['unreadable-hba-rule', 2],
  ['leak-with-saved-password', 2],
  ['leak-with-copied-secret', 2],
])

let cluster: Cluster
const stops: Stops = []
beforeAll(async () => {
  cluster = await startCluster(stops)
})
afterAll(() => stopAll(stops))

const VARIANTS: Readonly<Record<Variant, Partial<Shape>>> = {
  http: { probe: 'http' },
  database: { probe: 'database' },
  mariadb: { engine: 'mariadb' },
}

function listShapes(event: TeamEvent): readonly Shape[] {
  const { shape, causesOutage, onMariadb, variant = causesOutage ? 'http' : 'database' } = event
  const variants = sized<readonly Variant[]>({
    usual: onMariadb === 'in full runs' && !IS_USUAL_RUN ? [variant, 'mariadb'] : [variant],
    soak: [variant, 'http', 'database', ...(onMariadb ? (['mariadb'] as const) : [])],
  })
  const shapes = variants.map((name) => ({ ...DEFAULT_SHAPE, ...VARIANTS[name], ...shape }))
  return [...new Map(shapes.map((each) => [`${each.engine} ${each.probe}`, each])).values()]
}

const EVENTS = IS_USUAL_RUN ? CORE_EVENTS : [...CORE_EVENTS, ...MORE_EVENTS]
const CASES = EVENTS.flatMap((event) => listShapes(event).map((shape) => ({ event, shape })))

test('every exception is tested, and none is a core event', () => {
  expect(MORE_EVENTS.map(({ id }) => id)).toEqual(expect.arrayContaining([...EXCEPTIONS.keys()]))
})

async function checkEvent(event: TeamEvent, shape: Shape): Promise<void> {
  const outcome = await play(cluster, shape, [event])
  const { violations, hadOutage, message, reasons, warning } = outcome
  const description = describeOutcome(outcome)

  const exception = EXCEPTIONS.get(event.id)
  expect(
    violations.map(({ rule }) => rule),
    description,
  ).toEqual(exception ? [exception] : [])
  expect(hadOutage, description).toBe(event.causesOutage === true || event.causesOutage === shape.probe)
  if (event.cause) expect(message).toMatch(event.cause)
  if (event.reasons) expect(reasons, description).toEqual(event.reasons)
  if (event.warning) expect(warning).toBe(event.warning)
}

test.concurrent.for(CASES.map((each) => [each.event.id, each.shape.engine, each.shape.probe, each] as const))(
  '%s (%s, %s probe)',
  ([, , , { event, shape }]) => checkEvent(event, shape),
)

describe.skipIf(IS_USUAL_RUN).for(SLOW_EVENTS)('$id', (event) => {
  test.concurrent.for(ENGINES)('on %s', (engine) =>
    checkEvent(event, { ...DEFAULT_SHAPE, engine, ...event.shape }),
  )
})
