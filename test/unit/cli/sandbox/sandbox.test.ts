import { expect, test } from 'vitest'
import { exampleMintService, exampleTenant, exampleUsers, TENANT } from '../../../../cli/sandbox/example.ts'
import { createSandbox } from '../../../../cli/sandbox/sandbox.ts'
import { shippedRoles } from '../../../support/backends/manifests.ts'
import { clientOf, release, secret } from '../../../support/kube-api/client.ts'
import { kubeApi } from '../../../support/kube-api/kube-api.ts'

const SECRETS = '/api/v1/namespaces/default/secrets'
const DEFAULT = { namespace: 'default' }
const ROOT = { username: 'root', uid: 'u', groups: ['system:masters'] }

function start(...manifests: readonly object[]) {
  const randomBytes = (length: number) => crypto.getRandomValues(new Uint8Array(length))
  const sandbox = createSandbox({ now: () => 0, randomBytes, manifests })
  return { sandbox, ...clientOf(sandbox.admin) }
}

kubeApi('the sandbox', async () => {
  const { admin, fetchAs } = start().sandbox
  return { admin, as: (username) => fetchAs({ username, groups: [] }) }
})

test('manifests are copied with their status, and an invalid one throws', async () => {
  const status = { observedGeneration: 1 }
  const { get } = start({ ...release('r', DEFAULT), status })
  status.observedGeneration = 2
  expect((await get('/apis/helm.toolkit.fluxcd.io/v2/helmreleases')).items[0].status.observedGeneration).toBe(
    1,
  )
  expect(() => start({ kind: 'Node' })).toThrow('the sandbox stores no Node')
  expect(() => start(secret('A', DEFAULT))).toThrow('is invalid: metadata.name')
})

test('in the example tenant, only the mint service can read Secrets', async () => {
  const { sandbox } = start(...(await shippedRoles()), ...exampleTenant())
  for (const user of [exampleMintService, ...exampleUsers]) {
    const { code } = await clientOf(sandbox.fetchAs(user)).send('GET', `/api/v1/namespaces/${TENANT}/secrets`)
    expect(code).toBe(user === exampleMintService ? 200 : 403)
  }
})

test.each([
  [{ authorization: 'Bearer api' }, 200],
  [{ authorization: 'Bearer other' }, 401],
  [{ authorization: 'Bearer unknown' }, 401],
  [{ authorization: 'Basic api' }, 401],
  [{}, 403],
])('a request with the headers %j gets %i', async (headers, code) => {
  const { sandbox } = start()
  for (const audience of ['api', 'other']) sandbox.addToken(audience, { ...ROOT, audiences: [audience] })
  expect((await sandbox.fetch(new Request(`https://sandbox${SECRETS}`, { headers }))).status).toBe(code)
})

test.each([
  [['none', 'b'], { authenticated: true, user: ROOT, audiences: ['b'] }],
  [['none'], { user: {}, error: expect.stringContaining('audiences none') }],
  [[], { user: {}, error: expect.stringContaining('kubernetes.default') }],
])('a TokenReview compares the audiences %j with those of the token', async (audiences, status) => {
  const { sandbox, post } = start()
  sandbox.addToken('token', { ...ROOT, audiences: ['a', 'b'] })
  const spec = { token: 'token', audiences }
  expect((await post('/apis/authentication.k8s.io/v1/tokenreviews', { spec })).status).toEqual(status)
})

test('old snapshots are dropped, and their tokens get 410 with a token for the rest', async () => {
  const { get, post, send, names } = start(secret('a', DEFAULT), secret('b', DEFAULT))
  const { metadata } = await get(`${SECRETS}?limit=1`)
  for (let index = 0; index < 64; index += 1) {
    await post(SECRETS, secret(`a${index}`))
    await get(`${SECRETS}?limit=1`)
  }
  const { body } = await send('GET', `${SECRETS}?continue=${metadata.continue}`)
  expect(body).toMatchObject({ code: 410, reason: 'Expired' })
  expect(await names(`${SECRETS}?limit=1&continue=${body.metadata.continue}`)).toEqual(['a0'])
})

test('an unpatched CRD hides the credentials of a definition', async () => {
  const { sandbox, get } = start(...exampleTenant())
  const path = '/apis/cozystack.io/v1alpha1/applicationdefinitions/postgres'
  const { credentials: _, ...rest } = (await get(path)).spec
  sandbox.setDefinitionPatched(false)
  expect((await get(path)).spec).toEqual(rest)
})

test('the garbage collector keeps an object whose owner is of an unknown kind', async () => {
  const ownedBy = (kind: string) => ({
    ...DEFAULT,
    ownerReferences: [{ apiVersion: 'v1', kind, name: 'x', uid: 'u' }],
  })
  const { sandbox, names } = start(secret('a', ownedBy('Pod')), secret('b', ownedBy('Service')))
  sandbox.collect()
  expect(await names(SECRETS)).toEqual(['b'])
})

test('an aborted request is not served', async () => {
  const { sandbox, names } = start(secret('a', DEFAULT))
  const request = new Request(`https://sandbox${SECRETS}/a`, {
    method: 'DELETE',
    signal: AbortSignal.abort(),
  })
  await expect(sandbox.admin(request)).rejects.toThrow()
  expect(await names(SECRETS)).toEqual(['a'])
})

test('a watch needs a version', async () => {
  expect(await start().outcome('GET', `${SECRETS}?watch=true`)).toBe('400 BadRequest')
})

test.each(['its timeout has passed', 'it is aborted'])('closes a watch when %s', async (cause) => {
  const { sandbox, get, post } = start()
  const isAborted = cause === 'it is aborted'
  const { resourceVersion } = (await get(SECRETS)).metadata
  await post(SECRETS, secret('a'))
  const stop = new AbortController()
  const query = `watch=true&resourceVersion=${resourceVersion}&timeoutSeconds=${isAborted ? 600 : 1}`
  const response = await sandbox.admin(
    new Request(`https://sandbox${SECRETS}?${query}`, { signal: stop.signal }),
  )
  if (isAborted) stop.abort()
  expect(await response.json()).toMatchObject({ type: 'ADDED' })
  await post(SECRETS, secret('b'))
})

test('selects pods by phase', async () => {
  const pod = (name: string, phase: string) => ({
    kind: 'Pod',
    metadata: { name, ...DEFAULT },
    status: { phase },
  })
  const { names } = start(pod('a', 'Running'), pod('b', 'Failed'))
  expect(await names('/api/v1/pods?fieldSelector=status.phase!=Failed')).toEqual(['a'])
  expect(await names('/api/v1/pods?fieldSelector=status.phase=Failed')).toEqual(['b'])
})
