import { describe, expect, test } from 'vitest'
import { MERGE_PATCH, type Open, release, secret } from '../client.ts'

const JSON_PATCH = 'application/json-patch+json'
const MEBIBYTE = 'x'.repeat(1024 * 1024)
const OWNER = { apiVersion: 'v1', kind: 'Pod', name: 'a', uid: 'u', controller: true }
const CHANGED = { data: { username: btoa('you') } }

export function writes(open: Open): void {
  describe('a create', () => {
    test('fills in defaults and the fields that the server controls', async () => {
      const { post, secrets, namespace } = await open()
      const { metadata, ...content } = await post(secrets, {
        metadata: { generateName: 'web-', uid: 'mine', labels: {} },
        data: { both: btoa('old'), empty: null },
        stringData: { both: 'é' },
      })
      expect(content).toEqual({
        apiVersion: 'v1',
        kind: 'Secret',
        type: 'Opaque',
        data: { both: 'w6k=', empty: '' },
      })
      expect(metadata).toMatchObject({ namespace, name: expect.stringMatching(/^web-[a-z0-9]{5}$/) })
      expect(metadata.uid).toMatch(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/)
      expect(metadata.resourceVersion).toMatch(/^[1-9]\d*$/)
      expect(metadata).not.toHaveProperty('labels')
    })

    test.each<[string, unknown, string?]>([
      ['409 AlreadyExists', secret('taken')],
      ['400 BadRequest', '{"a":'],
      ['400 BadRequest', '[]'],
      ['400 BadRequest', secret('a', { namespace: 'default' })],
      ['400 BadRequest', secret('a', { labels: { team: 1 } })],
      ['400 BadRequest', secret('a', {}, { apiVersion: 'v2' })],
      ['400 BadRequest', secret('a', {}, { kind: 'Banana' })],
      ['400 BadRequest', secret('a', {}, { data: { username: 'YQ' } })],
      ['400 BadRequest', secret('a', {}, { data: { username: '-_-_' } })],
      ['415 UnsupportedMediaType', 'a=b', 'application/x-www-form-urlencoded'],
      ['422 metadata.name', secret('')],
      ['422 metadata.name', secret('A_b')],
      ['422 metadata.name', secret('a'.repeat(254))],
      ['422 metadata.generateName', secret('', { generateName: 'orders.' })],
      ['422 metadata.labels', secret('a', { labels: { team: 'a b' } })],
      ['422 metadata.labels', secret('a', { labels: { team: 'a'.repeat(64) } })],
      ['422 metadata.labels', secret('a', { labels: { 'a/b/c': '' } })],
      ['422 metadata.annotations', secret('a', { annotations: { 'a b': '' } })],
      ['422 metadata.annotations', secret('a', { annotations: { a: 'é'.repeat(131_072) } })],
      ['201', secret('a', { annotations: { a: 'x'.repeat(262_143) } })],
      ['422 metadata.ownerReferences.uid', secret('a', { ownerReferences: [{ ...OWNER, uid: '' }] })],
      ['422 metadata.ownerReferences', secret('a', { ownerReferences: [OWNER, { ...OWNER, uid: 'v' }] })],
      ['422 data[username]', secret('a', {}, { data: {} })],
      ['201', secret('a', {}, { data: { password: '' } })],
      ['422 data[a/b]', secret('a', {}, { stringData: { 'a/b': '' } })],
      ['422 data[..]', secret('a', {}, { stringData: { '..': '' } })],
      ['422 data', secret('a', {}, { stringData: { password: MEBIBYTE } })],
    ])('gets %s, also as a dry run (row %#)', async (expected, body, type) => {
      const { post, outcome, secrets } = await open()
      await post(secrets, secret('taken'))
      expect(await outcome('POST', `${secrets}?dryRun=All`, body, type)).toBe(expected)
      expect(await outcome('POST', secrets, body, type)).toBe(expected)
    })

    test('must not have a version, and a dry run returns none', async () => {
      const { post, outcome, secrets } = await open()
      expect(await outcome('POST', secrets, secret('a', { resourceVersion: '5' }))).toBe('500')
      expect((await post(`${secrets}?dryRun=All`, secret('a'))).metadata).not.toHaveProperty(
        'resourceVersion',
      )
      expect(await outcome('POST', `${secrets}?dryRun=all`, secret('a'))).toBe('422 dryRun')
    })

    test('names a missing namespace', async () => {
      const { body } = await (await open()).send('POST', '/api/v1/namespaces/nowhere/secrets', secret('a'))
      expect(body).toMatchObject({ code: 404, reason: 'NotFound', details: { name: 'nowhere' } })
    })

    test.each(['secrets', 'count/secrets'])('is rejected by a full quota of %s', async (counted) => {
      const { post, put, send, path, secrets } = await open()
      await post(secrets, secret('a'))
      await post(path('/api/v1', 'resourcequotas'), {
        metadata: { name: 'few' },
        spec: { hard: { [counted]: '1' } },
      })
      await expect
        .poll(async () => (await send('POST', secrets, secret('a'))).body)
        .toMatchObject({ code: 403, message: expect.stringContaining('exceeded quota: few,') })
      await put(`${secrets}/a`, secret('a', {}, CHANGED))
    })

    test('of a ConfigMap takes up to 1 MiB of strings', async () => {
      const { send, path } = await open()
      const create = (data: object) =>
        send('POST', path('/api/v1', 'configmaps'), { metadata: { name: 'a' }, data })
      expect((await create({ a: 1 })).code).toBe(400)
      expect((await create({ a: MEBIBYTE, b: 'x' })).code).toBe(422)
      expect((await create({ a: MEBIBYTE })).code).toBe(201)
    })

    // Lengths are in bytes, and "é" has two.
    test.each([
      ['201', { note: 'é'.repeat(512), reason: 'é'.repeat(64) }],
      ['400 BadRequest', { eventTime: '2026-10-02T09:14:07.123Z' }],
      ['422 eventTime', { eventTime: undefined }],
      ['422 message', { note: 'é'.repeat(513) }],
      ['422 reason', { reason: 'é'.repeat(65) }],
      ['422 action', { action: '' }],
      ['422 reportingController', { reportingController: 'a b' }],
      ['422 reportingInstance', { reportingInstance: undefined }],
      ['422 type', { type: 'Banana' }],
      ['422 involvedObject.namespace', { regarding: { kind: 'Secret', name: 'orders' } }],
    ])('of an Event gets %s', async (expected, change) => {
      const { outcome, path, namespace } = await open()
      const event = {
        metadata: { generateName: 'orders-' },
        eventTime: '2026-10-02T09:14:07.000000Z',
        reportingController: 'example.org/controller',
        reportingInstance: 'one',
        type: 'Normal',
        reason: 'Tested',
        action: 'Test',
        regarding: { kind: 'Secret', namespace, name: 'orders' },
        ...change,
      }
      expect(await outcome('POST', path('/apis/events.k8s.io/v1', 'events'), event)).toBe(expected)
    })
  })

  describe('an update', () => {
    test('makes a new version only if it stores a change, and succeeds only once', async () => {
      const { post, put, get, outcome, secrets } = await open()
      const created = await post(secrets, secret('a'))
      const changed = { ...created, ...CHANGED }
      expect(await put(`${secrets}/a?dryRun=All`, changed)).toMatchObject(CHANGED)
      expect(await put(`${secrets}/a`, created)).toEqual(created)
      await put(`${secrets}/a`, changed)
      expect(await get(`${secrets}/a`)).toMatchObject({ ...CHANGED, metadata: { uid: created.metadata.uid } })
      expect(await outcome('PUT', `${secrets}/a`, changed)).toBe('409 Conflict')
      expect(await outcome('PUT', `${secrets}/b`, secret('b'))).toBe('404 NotFound')
    })

    test.each([
      [{ resourceVersion: '' }, '200'],
      [{ resourceVersion: '0' }, '200'],
      [{ resourceVersion: '1' }, '409 Conflict'],
      [{ uid: 'another' }, '409 Conflict'],
      [{ name: 'b' }, '400 BadRequest'],
    ])('with the metadata %j gets %s, also as a dry run', async (metadata, expected) => {
      const { post, outcome, secrets } = await open()
      await post(secrets, secret('a'))
      for (const query of ['?dryRun=All', ''])
        expect(await outcome('PUT', `${secrets}/a${query}`, secret('a', metadata, CHANGED))).toBe(expected)
    })

    test('can change only the metadata of an immutable Secret', async () => {
      const { post, put, send, outcome, secrets } = await open()
      const created = await post(secrets, secret('a', {}, { immutable: true }))
      expect(
        (await send('PUT', `${secrets}/a`, { ...created, ...CHANGED })).body.details.causes,
      ).toMatchObject([{ field: 'data', message: 'Forbidden: field is immutable when `immutable` is set' }])
      expect(await outcome('PUT', `${secrets}/a`, { ...created, immutable: false })).toBe('422 immutable')
      expect(await outcome('PUT', `${secrets}/a`, { ...created, type: 'Opaque' })).toBe('422 type')
      await put(`${secrets}/a`, secret('a', { labels: { team: 'x' } }, { immutable: true }))
    })
  })

  const projection = (sourceSecretName: string) => ({
    apiVersion: 'internal.cozystack.io/v1alpha1',
    kind: 'TenantProjection',
    metadata: { name: 'a' },
    spec: { projections: [{ type: 'CACert', sourceSecretName, sourceKey: 'ca.crt' }] },
  })

  test.each([
    ['helmreleases', release('a'), { ...release('a').spec, suspend: true }, { observedGeneration: -1 }],
    ['tenantprojections', projection('one'), projection('two').spec, undefined],
  ])('%s count generations, and have a status subresource', async (plural, object, spec, initialStatus) => {
    const { post, put, patch, outcome, path } = await open()
    const all = path(`/apis/${object.apiVersion}`, plural)
    const status = { observedGeneration: 1 }
    expect(await outcome('POST', all, { ...object, kind: undefined })).toBe('400 BadRequest')
    const created = await post(all, { ...object, status })
    expect(created.status).toEqual(initialStatus)
    expect(await outcome('PUT', `${all}/a`, object)).toBe('422 metadata.resourceVersion')
    await put(`${all}/a/status`, { ...created, spec, status })
    expect(await outcome('PUT', `${all}/a/status`, created)).toBe('409 Conflict')
    const labelled = await patch(`${all}/a`, { metadata: { labels: { team: 'x' } } }, MERGE_PATCH)
    expect([labelled.spec, labelled.status, labelled.metadata.generation]).toEqual([created.spec, status, 1])
    const changed = await put(`${all}/a`, { ...labelled, spec, status: {} })
    expect(changed).toMatchObject({ spec, status, metadata: { generation: 2 } })
  })

  test('a merge patch adds, keeps and removes fields, and needs its media type', async () => {
    const { post, patch, outcome, secrets } = await open()
    await post(secrets, secret('a', { labels: { old: '1', kept: '2' } }))
    const change = { metadata: { labels: { old: null, added: '3' } } }
    expect(await outcome('PATCH', `${secrets}/a`, change)).toBe('415 UnsupportedMediaType')
    expect((await patch(`${secrets}/a`, change, MERGE_PATCH)).metadata.labels).toEqual({
      kept: '2',
      added: '3',
    })
  })

  describe('a JSON patch', () => {
    test('tests, adds, removes and replaces', async () => {
      const { post, patch, outcome, releases } = await open()
      const { metadata } = await post(releases, release('r'))
      const operations = [
        { op: 'test', path: '/metadata/resourceVersion', value: metadata.resourceVersion },
        { op: 'test', path: '/spec/values/absent', value: null },
        { op: 'remove', path: '/spec/values/a~1b~0c' },
        { op: 'add', path: '/spec/values/list/-', value: 'z' },
        { op: 'replace', path: '/spec/values/absent', value: 1 },
      ]
      const { spec } = await patch(`${releases}/r`, operations, JSON_PATCH)
      expect(spec.values).toEqual({ list: ['a', 'z'], absent: 1 })
      expect(await outcome('PATCH', `${releases}/r`, {}, JSON_PATCH)).toBe('400 BadRequest')
      expect(await outcome('PATCH', `${releases}/other`, [], JSON_PATCH)).toBe('404 NotFound')
    })

    test.each([
      { op: 'test', path: '/metadata/resourceVersion', value: '1' },
      { op: 'test', path: '/spec/absent', value: 1 },
      { op: 'test', path: '/spec/absent/deep', value: null },
      { op: 'remove', path: '/spec/values/absent' },
      { op: 'remove', path: '/spec/values/list/1' },
      { op: 'add', path: '/spec/values/absent/deep', value: 1 },
      { op: 'add', path: '/spec/values/list/2', value: 1 },
    ])('with %j gets a 422 without details, and changes nothing', async (operation) => {
      const { post, send, get, releases } = await open()
      const created = await post(releases, release('r'))
      const operations = [{ op: 'add', path: '/spec/suspend', value: true }, operation]
      const { code, body } = await send('PATCH', `${releases}/r`, operations, JSON_PATCH)
      expect([code, body.details]).toEqual([422, {}])
      expect(await get(`${releases}/r`)).toEqual(created)
    })
  })
}
