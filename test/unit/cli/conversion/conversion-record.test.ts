import { beforeEach, expect, test } from 'vitest'
import {
  changeConversionRecord,
  type EntryChange,
  MAX_ENTRIES,
  readConversionRecord,
  SHARD_NAMES,
} from '../../../../cli/conversion/conversion-record.ts'
import {
  chartVersionOf,
  type RecordedRelease,
  shortSkips,
  writeEntry,
} from '../../../../cli/conversion/recorded-release.ts'
import { hintOf } from '../../../../cli/conversion/skip-causes.ts'
import { Cluster, RECORD, STARTED_AT, TENANT } from '../../../support/in-memory/conversion-cluster.ts'
import type { Anything } from '../../../support/kube.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

const ENTRY: RecordedRelease = {
  uid: crypto.randomUUID(),
  kind: 'Postgres',
  chartVersion: '1',
  at: STARTED_AT,
}

const range = (length: number) => Array.from({ length }, (_, index) => index)
const change = (numbers: readonly number[], to: EntryChange = () => ENTRY) =>
  changeConversionRecord(
    cluster.services('hook'),
    new Map(numbers.map((number) => [`${TENANT}.r${number}`, to])),
  )
const size = async () =>
  ((await readConversionRecord(cluster.services('hook'))) as Anything).value.releases.size
/** The ConfigMaps written since the last call. */
const written = () => cluster.calls.splice(0).flatMap((call) => /^P.*?"name":"(.*?)"/.exec(call)?.[1] ?? [])

test('the record overflows into more ConfigMaps, and only those that change are written', async () => {
  await change(range(2 * MAX_ENTRIES + 1))
  expect(written()).toEqual(SHARD_NAMES.slice(0, 3))
  await change([7], () => undefined)
  await change([2 * MAX_ENTRIES], () => ({ ...ENTRY, chartVersion: '2' }))
  await change([MAX_ENTRIES])
  await change([9999])
  expect(written()).toEqual([SHARD_NAMES[0], SHARD_NAMES[2], SHARD_NAMES[0]])
  expect(await size()).toBe(2 * MAX_ENTRIES + 1)
})

test('nothing is written if it would need more ConfigMaps than the Roles name', async () => {
  const most = SHARD_NAMES.length * MAX_ENTRIES
  expect(await change(range(most + 1))).toMatchObject({
    failure: { call: `keep more than ${most} releases` },
  })
  expect(written()).toEqual([])
  await change(range(most))
  expect(await size()).toBe(most)
})

test('the largest possible entries fit into a ConfigMap', () => {
  const largest = writeEntry({
    ...ENTRY,
    kind: 'K'.repeat(63),
    chartVersion: chartVersionOf({ status: { lastAttemptedRevision: '\u0001'.repeat(500) } }),
    skipped: Array(3).fill({ cause: 'PasswordUnconvertible', message: '"'.repeat(2000), at: STARTED_AT }),
    done: STARTED_AT,
    notRotated: Array(20).fill('\u00fc"'.repeat(15)),
  })
  expect(Buffer.byteLength(largest) * MAX_ENTRIES).toBeLessThanOrEqual(1024 * 1024)
})

test('concurrent changes all survive', async () => {
  await Promise.all(range(5).map((number) => change([number])))
  expect(await size()).toBe(5)
})

test.each([
  [`${TENANT}.r0`, 'done, I think'],
  [`${TENANT}.r0`, '{"uid":1}'],
  ...['r0', '.r0', `${TENANT}.`].map((key) => [key, JSON.stringify(ENTRY)]),
])('a corrupt entry under %j is kept, and stops both commands', async (key, value) => {
  await change([0])
  await cluster.patch(RECORD, { data: { [key]: value } })
  await change([0])
  const unreadable = { is: 'unreadable', keys: [`credential-conversion/${key}`] }
  expect([await cluster.hook(), await cluster.job()]).toEqual([unreadable, unreadable])
})

test('fields and causes from a later version are kept', async () => {
  const later = { field: 1, skipped: [{ cause: 'EngineTooOld', message: 'upgrade it', at: STARTED_AT }] }
  await change([0])
  await cluster.patchEntry('r0', later)
  await change([0], (entry) => entry && { ...entry, done: STARTED_AT })
  const entry = await cluster.entry('r0')
  expect(entry).toEqual({ ...ENTRY, ...later, done: STARTED_AT })
  expect(hintOf(entry.skipped[0].cause)).toContain('another version')
})

test('shortening skips again keeps the count of those omitted earlier', () => {
  const skips = (...messages: string[]) =>
    messages.map((message) => ({ cause: 'ReadFailed', message }) as const)
  const short = skips('a', 'b', 'c (and 2 more)')
  expect(shortSkips(short)).toEqual(short)
  expect(shortSkips([...skips('x'), ...short])).toEqual(skips('x', 'a', 'b (and 3 more)'))
  expect(shortSkips(skips('a', 'b', '"'.repeat(500), 'd'))[2]?.message).toMatch(/^"{1,92} \(and 1 more\)$/)
})
