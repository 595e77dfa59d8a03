import { describe, expect, test, vi } from 'vitest'
import { noMetrics } from '../../../../src/core/deps.ts'
import type { Kube } from '../../../../src/k8s/kube.ts'
import { sendOver } from '../../../../src/k8s/send.ts'
import {
  access,
  event,
  failed,
  json,
  kubeBy,
  scripted,
  scriptedFetch,
  secret,
  status,
  subject,
} from './scripted-fetch.ts'

const CORE = '/api/v1/namespaces/a'
const RELEASES = '/apis/helm.toolkit.fluxcd.io/v2'
const PROJECTIONS = '/apis/internal.cozystack.io/v1alpha1/namespaces/a/tenantprojections'
const AUTHENTICATION = '/apis/authentication.k8s.io/v1'

const { metadata } = secret
const projection = {
  apiVersion: 'internal.cozystack.io/v1alpha1',
  kind: 'TenantProjection',
  metadata,
  spec: {},
} as const
const unversioned = { ...secret, metadata: { ...metadata, resourceVersion: undefined } }
const malformed = (call: string, code = 200) => failed({ reason: 'kube_error', call, code })
const page = (kind: string, items: unknown, next?: string) =>
  json({ kind: `${kind}List`, metadata: { resourceVersion: '9', continue: next }, items })
const expired = () => json({ kind: 'Status', reason: 'Expired', metadata: { continue: 'inconsistent' } }, 410)

describe.each<[string, string, (kube: Kube) => Promise<unknown>]>([
  ['get Secret', `GET ${CORE}/secrets/s`, (kube) => kube.getSecret('a', 's')],
  ['list Secrets', 'GET /api/v1/secrets', (kube) => kube.listSecrets(undefined, {})],
  // A Secret is never patched, and every body has a media type.
  ['create Secret', `POST ${CORE}/secrets`, (kube) => kube.createSecret(secret)],
  ['update Secret', `PUT ${CORE}/secrets/s`, (kube) => kube.updateSecret(secret)],
  ['delete Secret', `DELETE ${CORE}/secrets/s`, (kube) => kube.deleteSecret('a', 's', metadata)],
  ['get Namespace', `GET ${CORE}`, (kube) => kube.getNamespace('a')],
  ['get ConfigMap', `GET ${CORE}/configmaps/s`, (kube) => kube.getConfigMap('a', 's')],
  ['get HelmRelease', `GET ${RELEASES}/namespaces/a/helmreleases/s`, (kube) => kube.getHelmRelease('a', 's')],
  ['list HelmReleases', `GET ${RELEASES}/helmreleases`, (kube) => kube.listHelmReleases(undefined, {})],
  [
    'list ApplicationDefinitions',
    'GET /apis/cozystack.io/v1alpha1/applicationdefinitions',
    (kube) => kube.listDefinitions(),
  ],
  [
    'get CredentialTemplate',
    'GET /apis/cozystack.io/v1alpha1/namespaces/a/credentialtemplates/s',
    (kube) => kube.getCredentialTemplate('a', 's'),
  ],
  [
    'list CredentialTemplates',
    'GET /apis/cozystack.io/v1alpha1/namespaces/a/credentialtemplates',
    (kube) => kube.listCredentialTemplates('a', {}),
  ],
  ['get TenantProjection', `GET ${PROJECTIONS}/s`, (kube) => kube.getTenantProjection('a', 's')],
  ['list TenantProjections', `GET ${PROJECTIONS}`, (kube) => kube.listTenantProjections('a', {})],
  [
    'update status of TenantProjection',
    `PUT ${PROJECTIONS}/s/status`,
    (kube) => kube.updateTenantProjectionStatus(projection),
  ],
  ['create TokenReview', `POST ${AUTHENTICATION}/tokenreviews`, (kube) => kube.reviewToken('token', [])],
  ['create SelfSubjectReview', `POST ${AUTHENTICATION}/selfsubjectreviews`, (kube) => kube.whoAmI()],
  [
    'create SubjectAccessReview',
    'POST /apis/authorization.k8s.io/v1/subjectaccessreviews',
    (kube) => kube.reviewAccess(subject, access),
  ],
  ['create Event', 'POST /apis/events.k8s.io/v1/namespaces/a/events', (kube) => kube.createEvent(event, 0)],
  ['get version', 'GET /version', (kube) => kube.ping()],
])('%s', (call, request, make) => {
  test(`sends ${request}, and is timed under a label without names`, async () => {
    const { fetch, sent } = scriptedFetch(json({}), status(500, 'InternalError'))
    const kubeCall = vi.fn()
    const kube = kubeBy(sendOver(fetch), undefined, {
      now: () => sent.length * 40,
      metrics: { ...noMetrics, kubeCall },
    })
    await make(kube)
    expect(await make(kube)).toEqual(malformed(call, 500))
    expect(kubeCall.mock.calls).toEqual(['ok', 'kube_error'].map((outcome) => [{ call, outcome }, 0.04]))
    const { method, path, redirect, headers } = sent[0] ?? expect.unreachable()
    expect([`${method} ${path}`, redirect, headers.get('accept')]).toEqual([
      request,
      'manual',
      'application/json',
    ])
    expect(headers.get('content-type')).toBe(method === 'GET' ? null : 'application/json')
  })

  test('fails on a 200 that is not a JSON object, as a proxy may send', async () => {
    for (const text of ['', '{"kind":', '<html>', '[]', '"ok"', 'null'])
      expect(await make(scripted(new Response(text)).kube)).toEqual(malformed(call))
  })
})

test.each(['..', 'a/b', '', 'UPPER', '%2e%2e'])('the name %j throws, and reaches no URL', async (name) => {
  const { kube, sent } = scripted()
  await expect(kube.getSecret('a', name)).rejects.toThrow(TypeError)
  await expect(kube.getSecret(name, 's')).rejects.toThrow(TypeError)
  await expect(kube.getNamespace(name)).rejects.toThrow(TypeError)
  await expect(kube.listSecrets(name, {})).rejects.toThrow(TypeError)
  await expect(kube.createSecret({ ...secret, metadata: { name: 's', namespace: name } })).rejects.toThrow(
    TypeError,
  )
  expect(sent).toEqual([])
})

test.each([
  ['another kind', { ...secret, kind: 'ConfigMap' }],
  ['no name', { ...secret, metadata: { ...metadata, name: '' } }],
  ['no uid', { ...secret, metadata: { ...metadata, uid: '' } }],
  ['no resourceVersion', unversioned],
])('an object with %s is a failure, alone and in a list', async (_, object) => {
  const { kube } = scripted(json(object), json(object), page(object.kind, [object]))
  expect(await kube.getSecret('a', 's')).toEqual(malformed('get Secret'))
  expect(await kube.createSecret(secret)).toEqual(malformed('create Secret'))
  expect(await kube.listSecrets('a', {})).toEqual(malformed('list Secrets'))
})

test.each([undefined, null, 'x'])('a custom resource with the spec %j gets an empty one', async (spec) => {
  const items = [{ metadata, spec }]
  const { kube } = scripted(
    json({ ...projection, spec }),
    page('HelmRelease', items),
    page('ApplicationDefinition', items),
  )
  expect(await kube.getTenantProjection('a', 's')).toHaveProperty('value.spec', {})
  expect(await kube.listHelmReleases('a', {})).toHaveProperty('value.items.0.spec', {})
  expect(await kube.listDefinitions()).toHaveProperty('value.0.spec', {})
})

describe('a list', () => {
  test('passes its options on, and returns whole objects and the next token', async () => {
    const { kube, sent } = scripted(page('Secret', [{ metadata }], 'next'))
    const options = { labelSelector: 'x=y,z', fieldSelector: 'a=b', limit: 2, continue: 'to+ken/=' }
    const value = { items: [secret], resourceVersion: '9', continue: 'next' }
    expect(await kube.listSecrets('a', options)).toEqual({ ok: true, value })
    expect(sent[0]?.query).toEqual({ ...options, limit: '2' })
  })

  test.each([
    ['null for no items', page('Secret', null, ''), { ok: true, value: { items: [], resourceVersion: '9' } }],
    ['a null item', page('Secret', [null]), malformed('list Secrets')],
    ['items that are not a list', page('Secret', { 0: secret }), malformed('list Secrets')],
    ['an expired token', expired(), failed({ reason: 'kube_expired' })],
  ])('handles %s in one request', async (_, answer, result) => {
    const { kube, sent } = scripted(answer)
    expect(await kube.listSecrets('a', {})).toEqual(result)
    expect(sent.map(({ query }) => query)).toEqual([{}])
  })

  const definition = { metadata, spec: { application: {} } }
  const one = (next?: string) => page('ApplicationDefinition', [definition], next)
  const found = (count: number) => ({ ok: true, value: Array(count).fill(definition) })
  const CALL = 'list ApplicationDefinitions'

  test.each([
    ['reads all pages', [one('x'), one('y'), one()], '-xy', found(3)],
    ['starts again when it expires', [one('x'), expired(), one()], '-x-', found(1)],
    [
      'starts again only twice',
      [one('x'), expired(), expired(), expired()],
      '-x--',
      failed({ reason: 'kube_expired' }),
    ],
    ['fails if one page fails', [one('x'), status(500, 'InternalError')], '-x', malformed(CALL, 500)],
    [
      'gives up after 100 pages',
      Array(101).fill(() => one('x')),
      '-'.padEnd(100, 'x'),
      malformed('list page after page'),
    ],
  ])('of definitions %s', async (_, answers, tokens, result) => {
    const { kube, sent } = scripted(...answers)
    expect(await kube.listDefinitions()).toEqual(result)
    expect(sent.map(({ query }) => query.continue ?? '-').join('')).toBe(tokens)
    expect(sent[0]?.query).toEqual({ limit: '500' })
  })
})

describe('a write', () => {
  test('sends back every field that was read, including unknown ones', async () => {
    const read = { ...secret, novel: { deep: [1] }, data: JSON.parse('{"__proto__":"eA=="}') }
    const { kube, sent } = scripted(json(read), json(secret))
    const found = await kube.getSecret('a', 's')
    expect(await kube.updateSecret((found.ok && found.value) || expect.unreachable())).toEqual({
      ok: true,
      value: secret,
    })
    expect(JSON.stringify(sent[1]?.body)).toBe(JSON.stringify(read))
    expect(sent[1]?.query).toEqual({ fieldManager: 'mintonce' })
  })

  test.each([{ uid: '' }, { uid: '0' }, { resourceVersion: '' }, { resourceVersion: '0' }])(
    'with %j would be unconditional, and is not sent',
    async (change) => {
      const { kube, sent } = scripted()
      const unset = { metadata: { ...metadata, ...change } }
      await expect(kube.updateSecret({ ...secret, ...unset })).rejects.toThrow(TypeError)
      await expect(kube.updateTenantProjectionStatus({ ...projection, ...unset })).rejects.toThrow(TypeError)
      await expect(kube.deleteSecret('a', 's', unset.metadata)).rejects.toThrow(TypeError)
      expect(sent).toEqual([])
    },
  )

  test('asks for a dry run in the query, and for a delete also in the body', async () => {
    const { kube, sent } = scripted(json(unversioned, 201), json(secret), json({}))
    const options = { dryRun: true }
    expect(await kube.createSecret(secret, options)).toEqual({ ok: true, value: unversioned })
    await kube.updateSecret(secret, options)
    await kube.deleteSecret('a', 's', metadata, options)
    expect(sent.map(({ query }) => query.dryRun)).toEqual(['All', 'All', 'All'])
    expect(sent[2]?.body).toMatchObject({ dryRun: ['All'] })
  })
})

describe('a review', () => {
  const answering = (kind: string, result: unknown) => scripted(json({ kind, status: result }, 201))

  test.each([undefined, 'v1'])('of access names the caller, and the API version %s', async (version) => {
    const { kube, sent } = answering('SubjectAccessReview', { allowed: true })
    expect(await kube.reviewAccess(subject, version ? { ...access, version } : access)).toEqual({
      ok: true,
      value: true,
    })
    const { username: user, ...rest } = subject
    expect(sent[0]?.body).toEqual({
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      spec: { user, ...rest, resourceAttributes: { ...access, version: version ?? 'v1alpha1' } },
    })
  })

  test.each([{}, { allowed: false }, { allowed: 'true' }, { allowed: 1 }, { allowed: true, denied: true }])(
    'with the status %j denies access',
    async (result) => {
      const { kube } = answering('SubjectAccessReview', result)
      expect(await kube.reviewAccess(subject, access)).toEqual({ ok: true, value: false })
    },
  )

  test.each([
    ['SubjectAccessReview', undefined],
    ['TokenReview', { allowed: true }],
  ])('of access fails if it gets a %s with the status %j', async (kind, result) => {
    const { kube } = answering(kind, result)
    expect(await kube.reviewAccess(subject, access)).toEqual(malformed('create SubjectAccessReview', 201))
  })

  test('of a token sends the audiences, and keeps only the strings in the user', async () => {
    const user = { username: 'u', uid: 'x', groups: ['a', 7], extra: { k: ['v'], n: null } }
    const result = { authenticated: true, audiences: ['mintonce'], user }
    const { kube, sent } = answering('TokenReview', result)
    const value = { ...result, user: { ...user, groups: ['a'], extra: { k: ['v'], n: [] } } }
    expect(await kube.reviewToken('token', ['mintonce'])).toEqual({ ok: true, value })
    expect(sent[0]?.body).toMatchObject({ spec: { token: 'token', audiences: ['mintonce'] } })
  })

  test.each(['', 7])('of the mint service itself fails with the username %j', async (username) => {
    const { kube } = answering('SelfSubjectReview', { userInfo: { username } })
    expect(await kube.whoAmI()).toEqual(malformed('create SelfSubjectReview', 201))
  })
})
