import { beforeAll, describe, expect, test, vi } from 'vitest'
import type { Open } from '../client.ts'

const RBAC = '/apis/rbac.authorization.k8s.io/v1'
const AUTHENTICATION = '/apis/authentication.k8s.io/v1'
const ACCESS_REVIEWS = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
const GROUP = 'core.cozystack.io'
const MINT = { verb: 'create', group: GROUP, resource: 'credentials', subresource: 'mint', name: 'web' }
const RULES = [
  { apiGroups: [GROUP], resources: ['credentials/mint', '*/revoke'], verbs: ['create'] },
  { apiGroups: [GROUP, ''], resources: ['credentials', 'secrets'], verbs: ['get'], resourceNames: ['web'] },
  { apiGroups: ['*'], resources: ['userextras/example.org/team'], verbs: ['impersonate'] },
  { apiGroups: ['open.example'], resources: ['*'], verbs: ['*'] },
]

export function access(open: Open): void {
  describe('access', () => {
    let api: Awaited<ReturnType<Open>>

    async function isAllowed(subject: object, change: object = {}) {
      const resourceAttributes = { ...MINT, namespace: api.namespace, ...change }
      return (await api.post(ACCESS_REVIEWS, { spec: { ...subject, resourceAttributes } })).status.allowed
    }

    beforeAll(async () => {
      api = await open()
      const bind = async (roles: string, kind: string, subjects: readonly object[]) => {
        const metadata = { name: 'test:mint' }
        await api.post(`${roles}s`, { metadata, rules: RULES })
        await api.post(`${roles}bindings`, { metadata, roleRef: { kind, ...metadata }, subjects })
      }
      await bind(`${RBAC}/clusterrole`, 'ClusterRole', [{ kind: 'Group', name: 'ops' }])
      await bind(api.path(RBAC, 'role'), 'Role', [
        { kind: 'User', name: 'ann' },
        { kind: 'ServiceAccount', name: 'pipeline' },
      ])
      await vi.waitUntil(
        async () => (await isAllowed({ user: 'ann' })) && isAllowed({ groups: ['ops'] }),
        90_000,
      )
    })

    test('is granted to the subjects of a binding, and to system:masters', async () => {
      expect(await isAllowed({ user: `system:serviceaccount:${api.namespace}:pipeline` })).toBe(true)
      expect(await isAllowed({ user: 'system:serviceaccount:default:pipeline' })).toBe(false)
      expect(await isAllowed({ user: 'bob', groups: ['ops'] }, { namespace: '' })).toBe(true)
      expect(await isAllowed({ user: 'ops', groups: ['ann', 'a,ops'] })).toBe(false)
      expect(await isAllowed({ user: '', groups: ['system:masters'] })).toBe(true)
    })

    test.each([
      [{ resource: 'anything', subresource: 'revoke' }, true],
      [{ subresource: 'other' }, false],
      [{ subresource: '' }, false],
      [{ verb: 'get' }, false],
      [{ verb: 'get', subresource: '' }, true],
      [{ verb: 'get', subresource: '', name: '*' }, false],
      [{ verb: 'get', subresource: '', name: '' }, false],
      [{ verb: 'impersonate', resource: 'userextras', subresource: 'example.org/team' }, true],
      [{ verb: 'impersonate', resource: 'userextras', subresource: 'example.org' }, false],
      [{ group: 'open.example' }, true],
      [{ group: 'example.org' }, false],
      [{ namespace: 'default' }, false],
      [{ namespace: '' }, false],
    ])('with %j is allowed: %s', async (change, allowed) => {
      expect(await isAllowed({ user: 'ann' }, change)).toBe(allowed)
    })

    test.each([
      ['GET', '/a', 'get'],
      ['GET', '', 'list'],
      ['GET', '?watch=true', 'watch'],
      ['POST', '', 'create'],
      ['PUT', '/a', 'update'],
      ['PATCH', '/a', 'patch'],
      ['DELETE', '/a', 'delete'],
    ])('to %s secrets%s needs the verb %s', async (method, rest, verb) => {
      const why = `User "ann" cannot ${verb} resource "secrets" in API group "" in the namespace "${api.namespace}"`
      const { body } = await api.ann.send(method, api.secrets + rest)
      expect(body).toMatchObject({ code: 403, reason: 'Forbidden', message: expect.stringContaining(why) })
    })

    test('is checked before the server looks for the resource', async () => {
      expect(await api.ann.outcome('GET', `${api.secrets}/web`)).toBe('404 NotFound')
      expect(await api.ann.outcome('GET', '/apis/none.example/v1/bananas/a/status')).toBe('403 Forbidden')
      expect(await api.outcome('PUT', api.secrets, {})).toBe('405 MethodNotAllowed')
    })

    test('to the version and to their own name is open to all users', async () => {
      expect(await api.ann.get('/version')).toMatchObject({ major: '1', minor: '36' })
      const { status } = await api.ann.post(`${AUTHENTICATION}/selfsubjectreviews`, {})
      expect(status.userInfo).toMatchObject({ username: 'ann', groups: ['system:authenticated'] })
    })

    test.each([
      [ACCESS_REVIEWS, { resourceAttributes: MINT }, '422 spec.user'],
      [ACCESS_REVIEWS, { user: 'ann' }, '422 spec.resourceAttributes'],
      [`${AUTHENTICATION}/tokenreviews`, { token: '' }, '400 BadRequest'],
    ])('%s rejects %j', async (path, spec, expected) => {
      expect(await api.outcome('POST', path, { spec })).toBe(expected)
    })

    const anonymous = { username: 'system:anonymous', groups: ['system:unauthenticated'] }
    test.each([
      ['abc', { user: {}, error: 'invalid bearer token' }],
      [' abc', { authenticated: true, user: anonymous, audiences: ['mintonce'] }],
    ])('a review of the token %j returns %j', async (token, status) => {
      const spec = { token, audiences: ['mintonce'] }
      expect((await api.post(`${AUTHENTICATION}/tokenreviews`, { spec })).status).toEqual(status)
    })
  })
}
