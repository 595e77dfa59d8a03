/**
 * Limits the cost of evaluating the CEL expression of an `Expression` account source, whose input comes from tenants.
 * Every function call and every loop spends steps from a fixed budget. Names such as `_+_` and `@in` are CEL's internal
 * names for its operators.
 */
import { type CelEnv, type CelValue, celEnv, celList, isCelList, isCelMap } from '@bufbuild/cel'

/** The budget of one evaluation. Steps are counted, not timed, so every machine gives the same result. */
const MAX_STEPS = 10_000

/** The function that wraps the range of every loop, to charge for all iterations before the first one runs. */
export const LOOP = '@loop'

/** How many characters scanned, values compared or entries copied cost one step. */
const SCANS = 100
const COMPARES = 30
const COPIES = 1000
/** How many characters cost as much to compare as one value. */
const CHARACTERS = 16
const MAX_TEXT = 64 * 1024
const MAX_LIST = 10_000
/** RE2's limit on repetition. */
const MAX_REPEAT = 1000

type Group = NonNullable<ReturnType<CelEnv['funcs']['find']>>

type Meter = ReturnType<typeof createMeter>

/** Tracks an evaluation's cost. It stops one by throwing: loops and `||` would continue after a returned error. */
export function createMeter() {
  let left = MAX_STEPS
  let problem: string | undefined
  function stop(why: string): never {
    problem ??= why
    throw new Error(problem)
  }
  return {
    stop,
    reset() {
      left = MAX_STEPS
      problem = undefined
    },
    spend(steps: number) {
      left -= steps
      if (left < 0 || problem !== undefined) stop(`takes more than ${MAX_STEPS} steps`)
    },
    /** The first problem, even if the library swallowed the error. */
    problem: () => problem,
  }
}

/** CEL's standard functions, each charged by the size of its arguments. */
export function meteredEnv(meter: Meter): CelEnv {
  const env = celEnv()
  const metered = (group: Group): Group => ({
    ...group,
    name: group.name,
    call(id, target, args) {
      const operands = target === undefined ? args : [target, ...args]
      meter.spend(costOf(group.name, operands))
      return (group.name === '_+_' ? concatenate(operands, meter) : undefined) ?? group.call(id, target, args)
    },
  })
  const loop: Group = {
    name: LOOP,
    *[Symbol.iterator]() {},
    call(_id, _target, [range = null, stepsEach]) {
      meter.spend(countIn(range) * Number(stepsEach))
      return range
    },
  }
  const find: CelEnv['funcs']['find'] = (name) => {
    if (name === LOOP) return loop
    const group = env.funcs.find(name)
    return group === undefined ? undefined : metered(group)
  }
  const { namespace, registry, variables } = env
  return { ...env, namespace, registry, variables, funcs: { ...env.funcs, find } }
}

const sum = (values: readonly CelValue[], measure: (value: CelValue) => number): number =>
  values.reduce<number>((total, value) => total + measure(value), 0)

function costOf(name: string, operands: readonly CelValue[]): number {
  switch (name) {
    case '_==_':
    case '_!=_':
      return sum(operands, weightOf) / COMPARES
    case '@in':
      return searchCost(operands)
    case '_+_':
      return sum(operands, sizeOf) / COPIES
    case 'matches':
      return matchCost(operands)
    default:
      return SLOW.test(name) ? SLOW_STEPS : sum(operands, lengthOf) / SCANS
  }
}

/** Matches the functions that use calendars and time zones, which have a fixed cost. */
const SLOW = /^(get[A-Z]|timestamp$|duration$)/
const SLOW_STEPS = 20

/** Returns the cost of `in`. The library looks up a string key directly, but scans the whole map for a number. */
function searchCost([sought, within = null]: readonly CelValue[]): number {
  if (isCelList(within)) return weightOf(within) / COMPARES
  return typeof sought === 'string' ? 0 : countIn(within) / COMPARES
}

const lengthOf = (value: CelValue | undefined): number =>
  typeof value === 'string' || value instanceof Uint8Array ? value.length : 0

const sizeOf = (value: CelValue): number => (isCelList(value) ? value.size : lengthOf(value))

/** The weight above which a value counts as infinitely large. No evaluation has the budget to compare more. */
const MAX_WEIGHT = 300_000

/** The total size of a value. Shared elements count each time they appear. */
function weightOf(value: CelValue): number {
  let weight = 0
  const open: CelValue[] = [value]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    weight += 1 + lengthOf(next) / CHARACTERS
    if (weight + open.length + countIn(next) > MAX_WEIGHT) return Number.POSITIVE_INFINITY
    for (const part of partsIn(next)) open.push(part)
  }
  return weight
}

const countIn = (value: CelValue): number => (isCelList(value) || isCelMap(value) ? value.size : 0)

function partsIn(value: CelValue): readonly CelValue[] {
  if (isCelList(value)) return [...value]
  return isCelMap(value) ? [...value.keys(), ...value.values()] : []
}

/**
 * Returns the cost of `matches`. RE2's time is the length of the text times that of the pattern, with repetitions
 * expanded.
 */
function matchCost([text, pattern]: readonly CelValue[]): number {
  if (typeof pattern !== 'string') return 0
  const repeats = [...pattern.matchAll(/\{(\d+)(?:,(\d*))?\}/g)]
  const factor = repeats.reduce((product, [, least, most]) => {
    return product * Math.max(1, Number(least), Number(most ?? 0))
  }, 1)
  const states = pattern.length * Math.min(factor, MAX_REPEAT)
  return (states * (10 + lengthOf(text))) / (SCANS * 10)
}

const arrays = new WeakMap<object, readonly CelValue[]>()

/**
 * Joins two lists into a flat one, which the library would nest, and returns undefined for other operands. It checks
 * the size for all operands first, because `+` can double a value each time.
 */
function concatenate(operands: readonly CelValue[], meter: Meter): CelValue | undefined {
  const [left, right] = operands
  const size = sum(operands, sizeOf)
  if (isCelList(left) && size > MAX_LIST) meter.stop(`makes a list of more than ${MAX_LIST} entries`)
  if (size > MAX_TEXT) meter.stop(`makes a string of more than ${MAX_TEXT} characters`)
  if (!isCelList(left) || !isCelList(right)) return undefined
  const items = (arrays.get(left) ?? [...left]).concat(arrays.get(right) ?? [...right])
  const list = celList(items)
  arrays.set(list, items)
  return list
}
