import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import { createReread } from '../../../../../controllers/operator/kubernetes/rereads.ts'
import { readyWorld } from '../../../../support/in-memory/operator-world.ts'

const NAMES = Array.from({ length: 30 }, (_, index) => `u${index}`)

/** Each read of one Secret takes its value at once, and returns it when `held` has resolved. */
async function start({ size = NAMES.length, held = Promise.resolve() } = {}) {
  const world = await readyWorld(NAMES.map((name) => ({ name })))
  const { cluster } = world.services
  const getSecret: typeof cluster.getSecret = (name) => cluster.getSecret(name).finally(() => held)
  const group = { list: cluster.listSecrets, size }
  const reread = createReread({ ...cluster, getSecret }, world.set().metadata, group)
  world.calls.length = 0
  const read = async (name: string) => (await reread(`orders.${name}`))?.password.is
  return { world, read }
}

test('one list answers many reads, including that of a missing Secret', async () => {
  const { world, read } = await start()
  world.mint('u0')
  const answers = await Promise.all(['gone', ...NAMES].map(read))
  expect(answers.slice(0, 3)).toEqual([undefined, 'live', 'notIssued'])
  expect(world.calls).toEqual(['list'])
})

test('a small share of the Secrets is read individually, eight at a time', async () => {
  const { promise: held, resolve } = Promise.withResolvers<void>()
  const { world, read } = await start({ size: 1000, held })
  const reading = Promise.all(NAMES.map(read))
  await nextTurn()
  expect(world.calls).toHaveLength(8)
  resolve()
  await reading
  expect(world.calls).toEqual(NAMES.map((name) => `get orders.${name}.account`))
})

test('callers share a request, but never one that was sent before they asked', async () => {
  const { promise: held, resolve } = Promise.withResolvers<void>()
  const { world, read } = await start({ held })
  const early = [read('u0'), read('u0')]
  await nextTurn()
  world.revoke('u0')
  const late = read('u0')
  resolve()
  expect(await Promise.all([...early, late])).toEqual(['notIssued', 'notIssued', 'revoked'])
  expect(world.calls).toHaveLength(2)
})

test('after a failed list, only the Secret that cannot be read fails', async () => {
  const { world, read } = await start()
  world.hooks.beforeCall = (call) => {
    if (call === 'list' || call === 'get orders.u3.account') throw new CallError('too large')
  }
  const answers = await Promise.allSettled(NAMES.map(read))
  expect(NAMES.filter((_, index) => answers[index]?.status === 'rejected')).toEqual(['u3'])
  expect(world.calls.filter((call) => call === 'list')).toHaveLength(1)
})
