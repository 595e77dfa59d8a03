/**
 * The Login controller stops after each of its calls in turn: for good, or while a second controller takes over. One scenario always
 * runs here, and the others need `SOAK=1`. `test/unit/controllers/logins/interrupted.test.ts` always runs all of them in memory.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { State } from '../../controllers/logins/status.ts'
import {
  createLoginController,
  type Helper,
  MAX_PASSES,
  moveOn,
  openShop,
  type Place,
  runningShop,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { sized, timeFor } from '../support/soak.ts'

const TIMEOUT_MS = timeFor(600_000)

let place: Place
beforeAll(async () => {
  place = await startPlace({ MINTONCE_LOG_LEVEL: 'info' })
})
afterAll(() => place?.stop())

interface Scenario {
  readonly accounts?: readonly string[]
  /** Makes work for the controller of a running application. Without it, this is the first delivery. */
  readonly trigger?: (shop: Shop) => Promise<unknown>
  /** The calls after which to stop. The default is all. */
  readonly counts?: (request: Request, hasDelivered: boolean) => boolean
  /** What the second controller does before the first one goes on. Without it, the first is dead. */
  readonly takeover?: (second: Helper, shop: Shop) => Promise<unknown>
  readonly rotations?: number
}

let requests = 0
const rotate = (shop: Shop) => shop.edit({ rotation: { request: ++requests } })
const isChange = ({ method, url }: Request) => method !== 'GET' && !/dryRun|\/events|\/status/.test(url)

/** Makes passes until `stopped` resolves, and returns the pass that is then under way. Undefined if the controller finishes first. */
async function runUntilStopped(shop: Shop, helper: Helper, stopped: Promise<void>) {
  for (let passes = 0; passes < MAX_PASSES; passes += 1) {
    const pass = helper.pass()
    const state = await Promise.race([pass, stopped])
    if (!state) return { pass }
    if (state.reason === 'Delivered') return undefined
    await moveOn(shop, [state])
  }
  throw new Error(`the controller in ${shop.namespace} never finishes`)
}

/**
 * Both controllers make their passes at the same time, and the clock skips only between two passes. A skip during a pass
 * would freeze that controller once more: the other one would see its grace period end, and rightly take over again.
 */
async function finishTogether(shop: Shop, first: Helper, frozenPass: Promise<State>, second: Helper) {
  const reasons: string[] = []
  while (reasons.length < MAX_PASSES) {
    const states = await Promise.all([reasons.length === 0 ? frozenPass : first.pass(), second.pass()])
    if (states.every(({ reason }) => reason === 'Delivered')) return
    reasons.push(states.map(({ reason }) => reason).join(' and '))
    await moveOn(shop, states)
  }
  throw new Error(`the controllers in ${shop.namespace} never finish:\n${reasons.join('\n')}`)
}

/** Returns false if the controller finished with fewer calls. */
async function interrupt(shop: Shop, scenario: Scenario, calls: number): Promise<boolean> {
  const { accounts = ['a', 'b'], trigger, counts = () => true, takeover, rotations = 1 } = scenario
  const old = await shop.delivered()
  await trigger?.(shop)

  const lockedOut: unknown[] = []
  let mints = 0
  async function checked(call: () => Promise<Response>, request: Request): Promise<Response> {
    const response = await call()
    if (response.ok && request.url.endsWith('/mint?fieldValidation=Strict')) mints += 1
    if (isChange(request) && accounts.length > 1)
      lockedOut.push(...(await shop.lockedOut({ reports: false })))
    return response
  }

  const [stopped, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let [count, hasDelivered] = [0, false]
  const first = createLoginController(place, shop, async (call, request) => {
    if (count >= calls) await resumed.promise
    const isLast = counts(request, hasDelivered) && ++count === calls
    const response = await checked(call, request)
    hasDelivered ||= request.url.includes('fieldManager=mintonce-deliver')
    if (!isLast) return response
    stopped.resolve()
    return resumed.promise.then(() => response)
  })
  const frozen = await runUntilStopped(shop, first, stopped.promise)
  const wasStopped = frozen !== undefined

  const second = createLoginController(place, shop, checked)
  if (frozen && takeover) {
    await takeover(second, shop)
    resumed.resolve()
    await finishTogether(shop, first, frozen.pass, second)
  } else await second.until()
  await shop.tick()
  const where = `stopped after call ${calls}, in ${shop.namespace}`
  expect([...lockedOut, ...(await shop.lockedOut())], where).toEqual([])
  expect([shop.works(await shop.delivered()), shop.works(old)], where).toEqual([true, false])
  // An interruption loses one password, at most.
  expect([rotations, rotations + 1, ...(wasStopped ? [] : [1])], where).toContain(mints)
  return wasStopped
}

/** Returns the number of interruptions. */
async function afterEachCall(scenario: Scenario): Promise<number> {
  const options = scenario.accounts && { accounts: scenario.accounts }
  let [next, interruptions] = [0, 0]
  async function lane(): Promise<void> {
    const running = scenario.trigger && (await runningShop(place, options)).shop
    while (await interrupt(running ?? (await openShop(place, options)), scenario, ++next)) interruptions += 1
  }
  await Promise.all([lane(), lane()])
  return interruptions
}

const beforeDelivery = (_request: Request, hasDelivered: boolean) => !hasDelivered

type Row = [name: string, leastInterruptions: number, Scenario]

/** It is short, and still has a mint, a delivery, a restart and a revoke. */
const DELETED_SECRET: Row = [
  'killed after each write for a deleted Secret',
  5,
  { trigger: (shop) => place.admin.remove(shop.paths.secret), counts: isChange },
]

const OTHERS: Row[] = [
  ['killed after each call of a first delivery', 15, {}],
  ['killed after each call of a rotation', 50, { trigger: rotate }],
  // Being killed after a read is the same as after the write before it.
  ['killed after each write for one account', 5, { accounts: ['a'], trigger: rotate, counts: isChange }],
  [
    'frozen after each call up to the delivery, while a second Login controller mints',
    20,
    {
      trigger: rotate,
      counts: beforeDelivery,
      takeover: (second) => second.until('WaitingForEngine', 'WaitingForPods'),
    },
  ],
  [
    'frozen after each call up to the delivery, while a second Login controller delivers',
    20,
    { trigger: rotate, counts: beforeDelivery, takeover: (second) => second.until('WaitingForPods') },
  ],
  [
    'frozen with an old Secret or an old plan, while a second Login controller finishes and delivers the next rotation',
    10,
    {
      trigger: rotate,
      // The first and the last read of each step.
      counts: ({ method, url }, hasDelivered) =>
        hasDelivered && method === 'GET' && /\/(secrets|pods)\b/.test(url),
      rotations: 2,
      async takeover(second, shop) {
        await second.until()
        await rotate(shop)
        await second.until('WaitingForPods')
      },
    },
  ],
]

test.each(sized({ usual: [DELETED_SECRET], soak: [DELETED_SECRET, ...OTHERS] }))(
  '%s',
  async (_name, atLeast, scenario) => expect(await afterEachCall(scenario)).toBeGreaterThanOrEqual(atLeast),
  TIMEOUT_MS,
)
