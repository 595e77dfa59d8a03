import { expect, test } from 'vitest'
import { toEventObject } from '../../../../src/k8s/event.ts'
import { event, failed, json, scripted, status } from './scripted-fetch.ts'

const regarding = (change: object) => ({ regarding: { ...event.regarding, ...change } })

test('an Event is in the namespace of its object, and its time has six decimals', async () => {
  const { kube, sent } = scripted(json({}, 201))
  await kube.createEvent(event, Date.parse('2026-10-02T09:14:21.347Z'))
  expect(sent[0]?.body).toEqual({
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { namespace: 'a', generateName: 'orders-' },
    eventTime: '2026-10-02T09:14:21.347000Z',
    reportingController: 'credentials.cozystack.io/mintonce',
    reportingInstance: 'mintonce-00001-abc',
    ...event,
  })
})

test.each(['.', '-'])('long fields are truncated, and a name does not end in %j', (mark) => {
  const long = { ...event, note: `x${'é'.repeat(600)}`, ...regarding({ name: `${'a'.repeat(54)}${mark}b` }) }
  expect(toEventObject(long, 0, 'n'.repeat(300))).toMatchObject({
    metadata: { generateName: `${'a'.repeat(54)}-` },
    note: `x${'é'.repeat(511)}`,
    reportingInstance: 'n'.repeat(128),
  })
})

test('a recurring Event is named after its whole content, but not its time', () => {
  const note = 'x'.repeat(2000)
  const standing = (change: object, at = 0) =>
    toEventObject({ ...event, note, isDeduplicated: true, ...change }, at, '')
  const { metadata, ...fields } = standing({})
  expect(metadata).toEqual({ namespace: 'a', name: expect.stringMatching(/^orders-[0-9a-f]{16}$/) })
  expect(fields).not.toHaveProperty('isDeduplicated')
  expect(standing({}, 86_400_000).metadata).toEqual(metadata)
  for (const change of [
    { note: `${note}y` },
    { reason: 'X' },
    regarding({ uid: 'x' }),
    regarding({ kind: 'X' }),
  ])
    expect(standing(change).metadata).not.toEqual(metadata)
})

test('an Event that already exists counts as written', async () => {
  const { kube } = scripted(status(409, 'AlreadyExists'), status(409, 'Conflict'))
  expect(await kube.createEvent(event, 0)).toEqual({ ok: true, value: undefined })
  expect(await kube.createEvent(event, 0)).toEqual(failed({ reason: 'kube_conflict' }))
})
