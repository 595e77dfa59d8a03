import { expect, test } from 'vitest'
import { fail, ok, type Result } from '../../../../src/core/result.ts'
import { createDefinitionLookup } from '../../../../src/definitions/lookup.ts'
import type { KubeCallOptions } from '../../../../src/k8s/kube.ts'
import type { ApplicationDefinition } from '../../../../src/k8s/objects.ts'
import { definitionWith } from '../../../support/samples/definition.ts'
import { postgres } from '../../../support/samples/definition-blocks.ts'

type Listed = Result<readonly ApplicationDefinition[]>

const MAX_AGE_MS = 30_000
const TIMEOUT_MS = 50

/** A cluster whose answer and clock a test sets. */
function cluster(answer: () => Listed | Promise<Listed>) {
  const calls: (KubeCallOptions | undefined)[] = []
  const clock = { now: 1_000_000 }
  const lookup = createDefinitionLookup({
    kube: {
      async listDefinitions(options) {
        calls.push(options)
        return answer()
      },
    },
    now: () => clock.now,
    maxAgeMs: MAX_AGE_MS,
    timeoutMs: TIMEOUT_MS,
  })
  async function rulesFor(kind: string, options?: KubeCallOptions) {
    const loaded = await lookup.load(options)
    return loaded.ok ? loaded.value.rulesFor(kind) : loaded
  }
  return { ...lookup, rulesFor, calls, clock }
}

const shipped = [
  definitionWith(postgres),
  definitionWith(undefined, { kind: 'Bucket', name: 'bucket' }),
  definitionWith({ format: { name: 'md5' } }, { kind: 'MariaDB', name: 'mariadb' }),
  definitionWith(postgres, { kind: 'Redis', name: 'redis' }),
  definitionWith(undefined, { kind: 'Redis', name: 'redis-fork' }),
  { metadata: { name: 'number' }, spec: { application: { kind: 7 } } },
]
const unavailable = fail({ reason: 'kube_overloaded', retryAfterSeconds: 1 })

test.each([
  ['nobody defines', 'Kafka'],
  ['has no block', 'Bucket'],
  ['is called like a property of every object', 'constructor'],
])('a kind that %s is not served', async (_, kind) => {
  expect(await cluster(() => ok(shipped)).rulesFor(kind)).toEqual({ ok: true, value: undefined })
})

test('a list is cached until it is too old, or the clock is set back', async () => {
  const { rulesFor, calls, clock } = cluster(() => ok(shipped))
  const first = await rulesFor('Postgres')
  clock.now += MAX_AGE_MS - 1
  expect(await rulesFor('Postgres')).toBe(first)
  expect(calls).toHaveLength(1)

  clock.now += 1
  expect(await rulesFor('Postgres')).not.toBe(first)
  clock.now -= 1
  await rulesFor('Postgres')
  expect(calls).toHaveLength(3)
})

test('measures the cache age from the start of the request', async () => {
  const { rulesFor, calls, clock } = cluster(() => {
    clock.now += 20_000
    return ok(shipped)
  })
  await rulesFor('Postgres')
  clock.now += 10_000
  await rulesFor('Postgres')
  expect(calls).toHaveLength(2)
})

test('a failure is propagated and not cached', async () => {
  const answers: Listed[] = [unavailable, ok(shipped)]
  const { rulesFor, calls } = cluster(() => answers.shift() ?? unavailable)
  expect(await rulesFor('Postgres')).toEqual(unavailable)
  expect(await rulesFor('Postgres')).toMatchObject({ ok: true })
  expect(calls).toHaveLength(2)
})

test('a list that throws is not cached either', async () => {
  let broken = true
  const { rulesFor } = cluster(() => {
    if (broken) throw new TypeError('a bug')
    return ok(shipped)
  })
  await expect(rulesFor('Postgres')).rejects.toThrow('a bug')
  broken = false
  expect(await rulesFor('Postgres')).toMatchObject({ ok: true })
})

test('concurrent callers share one list, and none of their signals aborts it', async () => {
  const { promise, resolve } = Promise.withResolvers<Listed>()
  const { rulesFor, calls } = cluster(() => promise)
  const hasty = new AbortController()
  const callers = [rulesFor('Postgres', { signal: hasty.signal }), rulesFor('Postgres'), rulesFor('Bucket')]
  hasty.abort()
  resolve(ok(shipped))
  expect(await Promise.all(callers)).toMatchObject([
    { ok: false, failure: { reason: 'caller_gone' } },
    { ok: true },
    { ok: true },
  ])
  expect(calls).toEqual([undefined])
})

test('a list that hangs is replaced after the timeout', async () => {
  let lists = 0
  const { rulesFor, clock } = cluster(() => {
    lists += 1
    return lists === 1 ? new Promise<Listed>(() => undefined) : ok(shipped)
  })
  const gone = new AbortController()
  const first = rulesFor('Postgres', { signal: gone.signal })
  gone.abort()
  expect(await first).toEqual({ ok: false, failure: { reason: 'caller_gone' } })
  clock.now += TIMEOUT_MS
  expect(await rulesFor('Postgres')).toMatchObject({ ok: true })
  expect(lists).toBe(2)
})

test('a list that times out is a failure of the API server', async () => {
  const { rulesFor } = cluster(() => new Promise<Listed>(() => undefined))
  const failure = { reason: 'kube_timeout', call: 'list ApplicationDefinitions' }
  expect(await rulesFor('Postgres')).toEqual({ ok: false, failure })
})

test('two definitions of one kind are ambiguous, even if only one has a block', async () => {
  const failure = { reason: 'definitions_ambiguous', definitions: ['redis', 'redis-fork'] }
  expect(await cluster(() => ok(shipped)).rulesFor('Redis')).toMatchObject({ failure })
})

test('read bypasses the cache, and refreshes it unless it fails', async () => {
  const answers: Listed[] = [ok(shipped), unavailable, ok([])]
  const { read, ifCached, clock } = cluster(() => answers.shift() ?? unavailable)
  await read()
  expect(await read()).toEqual(unavailable)
  const held = ifCached()
  await read()
  expect([held?.kinds, ifCached()?.kinds]).toEqual([['Postgres', 'Bucket', 'MariaDB', 'Redis'], []])
  clock.now += MAX_AGE_MS
  expect(ifCached()).toBeUndefined()
})

test('read is never shared, and passes on its signal', async () => {
  const { read, load, calls } = cluster(() => ok(shipped))
  const { signal } = new AbortController()
  await Promise.all([read({ signal }), read(), load()])
  expect(calls).toEqual([{ signal }, undefined, undefined])
})
