import { expect, test } from 'vitest'
import { GROUP, scriptedApp } from '../../../support/in-memory/scripted-app.ts'
import type { Anything } from '../../../support/kube.ts'

const V2 = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList'
const V2_BETA_1 = 'application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList'
const VERSION = { groupVersion: `${GROUP}/v1alpha1`, version: 'v1alpha1' }
const REQUEST_KIND = { group: GROUP, version: 'v1alpha1', kind: 'CredentialRequest' }
const STATUS_KIND = { group: '', version: 'v1', kind: 'Status' }

/** Without credentials, as probes and the aggregator come. */
const ask = async (path: string, headers: Readonly<Record<string, string>> = {}, method = 'GET') => {
  const { call, called } = scriptedApp()
  const answer = await call(path, { method, headers })
  expect(called()).toEqual([])
  const text = await answer.text()
  const body: Anything = text === '' ? undefined : JSON.parse(text)
  return { status: answer.status, headers: answer.headers, type: answer.headers.get('content-type'), body }
}

test("the aggregator's Accept header gets the aggregated document", async () => {
  const { type, body } = await ask('/apis', { Accept: `${V2};profile=nopeer,${V2_BETA_1},application/json` })
  const issuing = { responseKind: REQUEST_KIND, acceptedTypes: [REQUEST_KIND] }
  expect(type).toBe(V2)
  expect(body.items[0].versions[0].resources).toMatchObject([
    { resource: 'credentials', scope: 'Namespaced', subresources: [issuing, issuing] },
    { resource: 'helmreleases', responseKind: { kind: '' }, verbs: [] },
  ])
})

test('the group has one version', async () => {
  expect((await ask(`/apis/${GROUP}`)).body).toEqual({
    kind: 'APIGroup',
    apiVersion: 'v1',
    name: GROUP,
    versions: [VERSION],
    preferredVersion: VERSION,
  })
})

test('the version lists its resources and verbs', async () => {
  expect((await ask(`/apis/${GROUP}/v1alpha1`)).body).toEqual({
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: `${GROUP}/v1alpha1`,
    resources: [
      {
        name: 'credentials',
        singularName: 'credential',
        namespaced: true,
        kind: 'Credential',
        verbs: ['get', 'list', 'watch'],
      },
      { name: 'credentials/mint', singularName: '', namespaced: true, ...REQUEST_KIND, verbs: ['create'] },
      { name: 'credentials/revoke', singularName: '', namespaced: true, ...REQUEST_KIND, verbs: ['create'] },
      { name: 'helmreleases/sync', singularName: '', namespaced: true, ...STATUS_KIND, verbs: ['create'] },
    ],
  })
})

test('If-None-Match is compared weakly', async () => {
  const path = '/apis'
  const first = await ask(path)
  const etag = first.headers.get('etag') ?? ''
  expect(etag).toMatch(/^"[0-9a-f]{64}"$/)
  expect(first.headers.get('vary')).toBe('Accept')
  for (const known of [etag, `W/${etag}`, `"other", ${etag}`, '*']) {
    const again = await ask(path, { 'If-None-Match': known })
    expect([again.status, again.body, again.headers.get('etag')]).toEqual([304, undefined, etag])
  }
  for (const other of ['"other"', etag.slice(1, -1), '']) {
    expect((await ask(path, { 'If-None-Match': other })).status).toBe(200)
  }
})

test('the two documents of /apis have different hashes', async () => {
  const { headers } = await ask('/apis')
  const known = headers.get('etag') ?? ''
  expect((await ask('/apis', { Accept: V2, 'If-None-Match': known })).status).toBe(200)
})
