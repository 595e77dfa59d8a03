import { type CelEnv, type CelValue, celEnv, celList, isCelList, isCelMap } from '@bufbuild/cel'
import type { Meter } from './meter.ts'

/** Wraps the range of every loop, to charge for all iterations before the first one runs. */
export const TURNS = '@turns'

/** How many characters scanned, values compared or entries copied cost one step. */
const LOOKS = 100
const COMPARES = 30
const COPIES = 1000
/** Comparing this many characters costs as much as comparing one value. */
const CHARACTERS = 16
const MAX_TEXT = 64 * 1024
const MAX_LIST = 10_000
/** RE2's limit on repetition. */
const MAX_REPEAT = 1000

type Group = NonNullable<ReturnType<CelEnv['funcs']['find']>>

/** CEL's standard functions, each charged by the size of its arguments. */
export function meteredEnv(meter: Meter): CelEnv {
  const env = celEnv()
  const metered = (group: Group): Group => ({
    ...group,
    name: group.name,
    call(id, target, args) {
      const given = target === undefined ? args : [target, ...args]
      stopAt(meter.spend(costOf(group.name, given)) ?? tooLarge(group.name, given, meter))
      return listSum(group.name, args) ?? group.call(id, target, args)
    },
  })
  const find: CelEnv['funcs']['find'] = (name) => {
    if (name === TURNS) return turns(meter)
    const group = env.funcs.find(name)
    return group === undefined ? undefined : metered(group)
  }
  const { namespace, registry, variables } = env
  return { ...env, namespace, registry, variables, funcs: { ...env.funcs, find } }
}

const turns = (meter: Meter): Group => ({
  name: TURNS,
  *[Symbol.iterator]() {},
  call(_id, _target, [range = null, perTurn]) {
    stopAt(meter.spend(countIn(range) * Number(perTurn)))
    return range
  },
})

/** Throws to end the evaluation. Loops and `||` would continue after a returned error. */
function stopAt(problem: string | undefined): void {
  if (problem !== undefined) throw new Error(problem)
}

function costOf(name: string, given: readonly CelValue[]): number {
  switch (name) {
    case '_==_':
    case '_!=_':
      return given.reduce<number>((sum, value) => sum + weightOf(value), 0) / COMPARES
    case '@in':
      return searchCost(given)
    case '_+_':
      return given.reduce<number>((sum, value) => sum + sizeOf(value), 0) / COPIES
    case 'matches':
      return matchCost(given)
    default:
      return SLOW.test(name)
        ? SLOW_STEPS
        : given.reduce<number>((sum, value) => sum + lengthOf(value), 0) / LOOKS
  }
}

/** Calendars and time zones. */
const SLOW = /^(get[A-Z]|timestamp$|duration$)/
const SLOW_STEPS = 20

/** The library looks up a string key directly, but scans the whole map for a number. */
function searchCost([sought, within = null]: readonly CelValue[]): number {
  if (isCelList(within)) return weightOf(within) / COMPARES
  return typeof sought === 'string' ? 0 : countIn(within) / COMPARES
}

const lengthOf = (value: CelValue | undefined): number =>
  typeof value === 'string' || value instanceof Uint8Array ? value.length : 0

const sizeOf = (value: CelValue): number => (isCelList(value) ? value.size : lengthOf(value))

/** More than any evaluation may compare. */
const HEAVY = 300_000

/** The total size of a value. Shared elements count each time they appear. */
function weightOf(value: CelValue): number {
  let weight = 0
  const open: CelValue[] = [value]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    weight += 1 + lengthOf(next) / CHARACTERS
    if (weight + open.length + countIn(next) > HEAVY) return Number.POSITIVE_INFINITY
    for (const part of partsIn(next)) open.push(part)
  }
  return weight
}

const countIn = (value: CelValue): number => (isCelList(value) || isCelMap(value) ? value.size : 0)

function partsIn(value: CelValue): readonly CelValue[] {
  if (isCelList(value)) return [...value]
  return isCelMap(value) ? [...value.keys(), ...value.values()] : []
}

/** RE2's time is the text's length times the pattern's, with repetitions expanded. */
function matchCost([text, pattern]: readonly CelValue[]): number {
  if (typeof pattern !== 'string') return 0
  const repeats = [...pattern.matchAll(/\{(\d+)(?:,(\d*))?\}/g)]
  const factor = repeats.reduce((product, [, least, most]) => {
    return product * Math.max(1, Number(least), Number(most ?? 0))
  }, 1)
  const states = pattern.length * Math.min(factor, MAX_REPEAT)
  return (states * (10 + lengthOf(text))) / (LOOKS * 10)
}

/** Concatenation can double a value each time, so check the size before building it. */
function tooLarge(name: string, given: readonly CelValue[], meter: Meter): string | undefined {
  if (name !== '_+_') return undefined
  const [left] = given
  const size = given.reduce<number>((sum, value) => sum + sizeOf(value), 0)
  if (isCelList(left)) {
    return size > MAX_LIST ? meter.refuse(`makes a list of more than ${MAX_LIST} entries`) : undefined
  }
  return size > MAX_TEXT ? meter.refuse(`makes a string of more than ${MAX_TEXT} characters`) : undefined
}

const arrays = new WeakMap<object, readonly CelValue[]>()

/** Concatenates into a flat list. The library would nest one level for each loop iteration. */
function listSum(name: string, [left, right]: readonly CelValue[]): CelValue | undefined {
  if (name !== '_+_' || !isCelList(left) || !isCelList(right)) return undefined
  const items = (arrays.get(left) ?? [...left]).concat(arrays.get(right) ?? [...right])
  const list = celList(items)
  arrays.set(list, items)
  return list
}
