import { expect, onTestFinished, test, vi } from 'vitest'
import { fail, ok } from '../../../../src/core/result.ts'
import type { KubeListOptions } from '../../../../src/k8s/kube.ts'
import { listAll } from '../../../../src/k8s/list-all.ts'
import type { Anything } from '../../../support/kube.ts'

/** Three pages of one number each. */
async function page({ continue: token = '0' }: KubeListOptions): Promise<Anything> {
  const number = Number(token)
  return ok({ items: [number], continue: number < 2 ? String(number + 1) : undefined })
}

test('a list reads one page of 500 ahead', async () => {
  const list = vi.fn(page)
  expect(await listAll(list, {}, () => list.mock.calls.length)).toEqual(ok([2, 3, 3]))
  expect(list).toHaveBeenCalledWith({ limit: 500 })
})

test.each([
  ['kube_expired', 2, ok([0, 1, 2])],
  ['kube_expired', 3, { ok: false }],
  ['kube_conflict', 1, { ok: false }],
] as const)('if the second page fails with %s %i times, the result is %j', async (reason, times, result) => {
  let failures = 0
  const list = async (options: KubeListOptions) =>
    options.continue && failures++ < times ? fail({ reason }) : page(options)
  expect(await listAll(list, {}, Number)).toMatchObject(result)
})

test('an exception in a page that was read ahead reaches the caller', async () => {
  const list = (options: KubeListOptions) =>
    options.continue ? Promise.reject(new Error('bug')) : page(options)
  await expect(listAll(list, {}, Number)).rejects.toThrow('bug')
})

/** Skips the timer that a list waits for after each page. */
async function finish<T>(start: () => Promise<T>): Promise<T> {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const [result] = await Promise.all([start(), vi.runAllTimersAsync()])
  return result
}

test('the limit on objects does not depend on the page size', async () => {
  const list = vi.fn(() => page({}))
  await finish(() => listAll(list, {}, Number, { pageSize: 250 }))
  expect(list).toHaveBeenCalledTimes(2000)
})

test('a list whose pages never end fails', async () => {
  const listed = await finish(() => listAll(() => page({}), {}, Number))
  expect(listed).toMatchObject({ failure: { reason: 'kube_error' } })
})
