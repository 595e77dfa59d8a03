import { expect, test } from 'vitest'
import { ratio, table, verdict } from '../../../bench/figures.ts'
import { inPairs, type Report, type Row, runRows } from '../../../bench/measure.ts'

const withRatios = (...ratios: number[]) => ({ ours: ratios, baseline: ratios.map(() => 1) })
const upTo = (count: number) => withRatios(...Array.from({ length: count }, (_, index) => count - index))

test('the ratio comes from the pairs, not from the two medians', () => {
  // The medians are 1100 and 1400, although mintonce is slower in four rounds of five.
  const pairs = { ours: [1100, 1100, 1100, 1540, 1540], baseline: [1000, 1000, 1400, 1400, 1400] }
  expect(ratio(pairs)).toEqual({ middle: 1.1, interval: [1100 / 1400, 1.1] })
  expect(verdict(pairs, 1)).toBe('unclear')
})

// The critical values of the one-sided sign test at 5%.
test.each([
  [5, 3, [1, 5]],
  [8, 4.5, [2, 7]],
  [11, 6, [3, 9]],
  [100, 50.5, [42, 59]],
])('%i rounds have the median %d and an interval between the ranks %j', (count, middle, interval) => {
  expect(ratio(upTo(count))).toEqual({ middle, interval })
})

test.each([
  [9, 'met'],
  [8.9, 'unclear'],
  [3, 'unclear'],
  [2.9, 'missed'],
])('with an interval from 3 to 9, the goal %d is %s', (goal, expected) => {
  expect(verdict(upTo(11), goal)).toBe(expected)
})

test('four rounds are too few for a verdict', () => {
  expect([0.1, 100].map((goal) => verdict(upTo(4), goal))).toEqual(['unclear', 'unclear'])
})

test('the table shows both medians, the ratio and the verdict', () => {
  const figure = { what: 'a mint', against: 'Vault', goal: 1.5, ...upTo(11) }
  expect(table(new Map([['pods', [figure]]])).split('\n')[2]).toBe(
    '| `pods` | a mint | 6.0 ms | 1.0 ms: Vault | 6.00 (3.00–9.00) | 1.5: missed |',
  )
})

test('the sides take turns to go first, and the warm-up is discarded', async () => {
  let calls = 0
  const next = async () => ++calls
  const bench = { isQuick: false, doing: () => {}, atEnd: () => {} }
  expect(await inPairs(bench, { rounds: 2 }, { ours: next, baseline: next })).toEqual({
    ours: [3, 6],
    baseline: [4, 5],
  })
})

test('a row that throws is reported and cleaned up, and the next one runs', async () => {
  const seen: (Report | string)[] = []
  const broken: Row = async ({ atEnd }) => {
    atEnd(() => seen.push('cleaned'))
    throw new Error('no Vault')
  }
  const rows = Object.entries({ broken, sound: async () => [] })
  await runRows(rows, true, (report) => 'step' in report || seen.push(report))
  expect(seen).toEqual([
    { row: 'broken', error: expect.stringContaining('no Vault') },
    'cleaned',
    { row: 'sound', figures: [] },
  ])
})
