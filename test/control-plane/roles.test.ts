import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tenantAccess } from '../support/control-plane/cozystack.ts'
import { buildOverlay } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import { adminOf } from '../support/kube.ts'

const TENANT = 'tenant-acme'

let plane: ControlPlane
beforeAll(async () => {
  plane = await startControlPlane()
  await plane.apply(
    await buildOverlay({ resources: ['deploy/base'], components: ['deploy/trust-anchor'] }, plane),
  )
})

afterAll(() => plane?.stop())

describe('the mint service', () => {
  const FUNCTION = {
    user: 'system:serviceaccount:mintonce:mintonce',
    groups: ['system:serviceaccounts', 'system:serviceaccounts:mintonce', 'system:authenticated'],
  }
  test.each([
    ['', 'secrets', ['get', 'list', 'watch', 'create', 'update', 'delete']],
    ['', 'namespaces', ['get']],
    ['helm.toolkit.fluxcd.io', 'helmreleases', ['get', 'list']],
    ['cozystack.io', 'applicationdefinitions', ['get', 'list']],
    ['cozystack.io', 'credentialtemplates', ['get', 'list']],
    ['cozystack.io', 'credentialtemplates/finalizers', ['update']],
    ['authentication.k8s.io', 'tokenreviews', ['create']],
    ['authorization.k8s.io', 'subjectaccessreviews', ['create']],
    ['events.k8s.io', 'events', ['create']],
    ['', 'events', []],
    ['', 'configmaps', ['get']],
    ['postgresql.cnpg.io', 'clusters', ['list', 'watch']],
    ['', 'pods', []],
    ['', 'serviceaccounts/token', []],
    ['apps.cozystack.io', 'postgreses', []],
    ['core.cozystack.io', 'credentials', []],
    ['core.cozystack.io', 'credentials/mint', []],
    ['core.cozystack.io', 'helmreleases/sync', []],
    ['core.cozystack.io', 'tenantprojections/sync', []],
    ['internal.cozystack.io', 'tenantprojections', ['get', 'list']],
    ['internal.cozystack.io', 'tenantprojections/status', ['update']],
    ['internal.cozystack.io', 'tenantprojections/finalizers', []],
    ['rbac.authorization.k8s.io', 'clusterroles', []],
    ['rbac.authorization.k8s.io', 'clusterrolebindings', []],
    ['admissionregistration.k8s.io', 'validatingadmissionpolicies', []],
  ])('has these verbs on %s %s: %j', async (group, resource, verbs) => {
    expect(await allowedVerbs(FUNCTION, { group, resource, namespace: TENANT })).toEqual(verbs)
  })

  test('without mintonce:engines, may read no ConfigMap except the one with the front proxy CA', async () => {
    await plane.kubectl(['delete', 'clusterrolebinding', 'mintonce:engines'])
    const configMap = { group: '', resource: 'configmaps', namespace: 'kube-system' }
    const published = { ...configMap, name: 'extension-apiserver-authentication' }
    expect(await allowedVerbs(FUNCTION, published)).toEqual(['get'])
    await expect.poll(() => allowedVerbs(FUNCTION, { ...configMap, name: 'another' })).toEqual([])
  })
})

describe.each(['core.cozystack.io', 'credentials.cozystack.io'])('of %s', (group) => {
  beforeAll(async () => {
    await plane.apply([
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: TENANT } },
      ...tenantAccess(),
    ])
    const last = 'cozy:tenant:super-admin'
    await eventually('the roles are aggregated', async () => {
      const { stdout } = await plane.kubectl(['get', 'clusterrole', last, '-o', 'jsonpath={.rules}'])
      return ['credentials"', 'credentials/mint"', 'helmreleases/sync"'].every((resource) =>
        stdout.includes(resource),
      )
    })
  })

  const READ = ['get', 'list', 'watch']
  test.each([
    ['the view group', { groups: [`${TENANT}-view`] }, READ, []],
    ['the use group', { groups: [`${TENANT}-use`] }, READ, []],
    ['the admin group', { groups: [`${TENANT}-admin`] }, READ, ['create']],
    ['the super-admin group', { groups: [`${TENANT}-super-admin`] }, READ, ['create']],
    ["the tenant's ServiceAccount", { user: `system:serviceaccount:${TENANT}:${TENANT}` }, READ, ['create']],
    ['another authenticated user', { groups: ['system:authenticated'] }, [], []],
  ])('%s has the permissions of its tier', async (_, subject, onCredentials, onMint) => {
    const who = { user: 'jane@example.org', ...subject }
    const on = (resource: string) => allowedVerbs(who, { group, resource, namespace: TENANT })
    expect(await on('credentials')).toEqual(onCredentials)
    expect(await on('credentials/mint')).toEqual(onMint)
    expect(await on('credentials/revoke')).toEqual(onMint)
    expect(await on('helmreleases/sync')).toEqual(onMint)
    expect(await on('helmreleases')).toEqual([])
    // Who may declare what is published may publish anything.
    expect(await on('tenantprojections/sync')).toEqual([])
    const declarations = { group: 'internal.cozystack.io', resource: 'tenantprojections', namespace: TENANT }
    expect(await allowedVerbs(who, declarations)).toEqual([])
    expect(await allowedVerbs(who, { group: '', resource: 'secrets', namespace: TENANT })).toEqual([])
    expect(await allowedVerbs(who, { group, resource: 'credentials', namespace: 'tenant-other' })).toEqual([])
  })
})

const VERBS = [
  ...['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'],
  ...['bind', 'escalate', 'impersonate'],
]

/** Asks the API server, verb by verb. */
async function allowedVerbs(
  subject: object,
  attributes: Record<string, string> & { resource: string },
): Promise<readonly string[]> {
  const [resource, subresource] = attributes.resource.split('/')
  const review = (verb: string) =>
    adminOf(plane.adminFetch).create('/apis/authorization.k8s.io/v1/subjectaccessreviews', {
      spec: { ...subject, resourceAttributes: { ...attributes, resource, subresource, verb } },
    })
  const reviews = await Promise.all(VERBS.map(review))
  return VERBS.filter((_, index) => reviews[index].status.allowed)
}
