import { createHmac } from 'node:crypto'
import { expect, test } from 'vitest'
import { ok } from '../../../../../src/core/result.ts'
import { FLUX_KEY, scriptedApp } from '../../../../support/in-memory/scripted-app.ts'
import { reference } from '../../../../support/samples/cloud-events.ts'

const eventOf = (involvedObject: object = reference) => JSON.stringify({ involvedObject, severity: 'info' })
const signed = (body: string, key = FLUX_KEY) => ({
  'X-Signature': `sha256=${createHmac('sha256', key).update(body).digest('hex')}`,
})
const NEW: Parameters<typeof scriptedApp>[0] = {
  listSecrets: async () => ok({ items: [], resourceVersion: '12' }),
  getSecret: async () => ok(undefined),
}

const post = ({ call }: ReturnType<typeof scriptedApp>, body: string, headers: Record<string, string>) =>
  call('/hooks/flux', { method: 'POST', body, headers })

test('either key may sign during a rotation', async () => {
  const next = 'key-of-the-controller-next'
  for (const key of [FLUX_KEY, next]) {
    const app = scriptedApp(NEW, { fluxKeys: [FLUX_KEY, next] })
    expect((await post(app, eventOf(), signed(eventOf(), key))).status).toBe(204)
  }
})

test('the route is 404 if no key is configured', async () => {
  const app = scriptedApp(NEW, { fluxKeys: [] })
  expect((await post(app, eventOf(), signed(eventOf()))).status).toBe(404)
  expect((await app.call('/hooks/flux')).status).toBe(404)
})

test.each<[what: string, about: object, code: number]>([
  ['another kind', { ...reference, kind: 'Kustomization' }, 204],
  ['the kind of another group', { ...reference, apiVersion: 'example.org/v1' }, 204],
  ['nothing', {}, 204],
  ['a release that is not there', { ...reference, name: 'nothing' }, 204],
  ['a release without an apiVersion', { ...reference, apiVersion: undefined, name: 'nothing' }, 204],
  ['an invalid name', { ...reference, name: '../../secrets' }, 400],
  ['an invalid namespace', { ...reference, namespace: 'a.b' }, 400],
])('an event about %s', async (_, about, code) => {
  const app = scriptedApp(NEW)
  const body = eventOf(about)
  expect([(await post(app, body, signed(body))).status, app.writes()]).toEqual([code, 0])
})

test.each(['', '[]', '{', 'null'])('%j, signed, is 400', async (body) => {
  expect((await post(scriptedApp(NEW), body, signed(body))).status).toBe(400)
})

test('a body of more than 64 KiB is 413', async () => {
  const body = eventOf({ ...reference, padding: 'x'.repeat(65_536) })
  expect((await post(scriptedApp(NEW), body, signed(body))).status).toBe(413)
})
