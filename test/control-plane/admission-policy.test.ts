import { generateKeyPairSync } from 'node:crypto'
import { rootCertificates } from 'node:tls'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { build } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'

const NAMESPACE = 'tenant-acme'
const SECRETS = `/api/v1/namespaces/${NAMESPACE}/secrets`
const ACCOUNT = 'kubernetes.io/basic-auth'
const TOKEN = 'kubernetes.io/service-account-token'

let plane: ControlPlane

/** Calls the API server as the administrator, or as a ServiceAccount of the namespace mintonce. */
const clientFor = (account?: string) => async (method: string, path: string, body?: object) => {
  const headers = {
    'Content-Type': 'application/json',
    ...(account && { 'Impersonate-User': `system:serviceaccount:mintonce:${account}` }),
  }
  const response = await plane.adminFetch(
    new Request(plane.url + path, { method, headers, body: JSON.stringify(body) }),
  )
  return { ...Object(await response.json()), status: response.status }
}
const asAdmin = clientFor()
const asMintService = clientFor('mintonce')
/** Has the same permissions, but the policy does not name it. */
const asAnother = clientFor('another')

beforeAll(async () => {
  plane = await startControlPlane()
  await plane.apply(await build('deploy/base', plane))
  await plane.apply(SURROUNDINGS)
  await eventually('the policy is in force', async () => {
    const { status } = await asMintService('POST', `${SECRETS}?dryRun=All`, secret('probe', 'Opaque'))
    return status === 422
  })
})

afterAll(() => plane?.stop())

test.each([
  ['orders.web.account', ACCOUNT],
  ['orders.tenant-ca', 'Opaque'],
])('the mint service creates, updates and deletes %s', async (name, type) => {
  expect(await asMintService('POST', SECRETS, secret(name, type))).toMatchObject({ status: 201 })
  expect(await asMintService('PUT', `${SECRETS}/${name}`, secret(name, type))).toMatchObject({ status: 200 })
  expect(await asMintService('DELETE', `${SECRETS}/${name}`)).toMatchObject({ status: 200 })
})

/** CEL has a budget, and a key is looked for in all of it. */
test('the mint service writes a CA of the maximum size', async () => {
  const [root = ''] = rootCertificates
  const full = tenantCa('full', `${root}\n`.repeat(Math.floor(2 ** 20 / (root.length + 1))))
  expect(await asMintService('POST', SECRETS, full)).toMatchObject({ status: 201 })
  const labelled = { ...full, metadata: { ...full.metadata, labels: { a: 'b' } } }
  expect(await asMintService('PUT', `${SECRETS}/full.tenant-ca`, labelled)).toMatchObject({ status: 200 })
})

describe('the mint service cannot create', () => {
  test.each([
    ['a token of another ServiceAccount', 'bait', TOKEN],
    ['such a token under the name of an account Secret', 'bait.account', TOKEN],
    ['an account Secret of another type', 'opaque.account', 'Opaque'],
    ['an account Secret of the default type', 'untyped.account', undefined],
    ['a Secret of the right type and another name', 'web', ACCOUNT],
    ['a Secret whose name only looks like one', 'web-account', ACCOUNT],
    ['a Secret whose name has an extra suffix', 'orders.account.web', ACCOUNT],
    ['a CA of another type', 'typed.tenant-ca', ACCOUNT],
    ['a CA under another name', 'orders-ca', 'Opaque'],
    ['a Helm release', 'sh.helm.release.v1.orders.v1', 'helm.sh/release.v1'],
  ])('%s', async (_, name, type) => {
    const answer = await asMintService('POST', SECRETS, secret(name, type))
    expect(answer).toMatchObject({ status: 422, message: expect.stringContaining(WRITES(name, type)) })
    expect(await asAdmin('GET', `${SECRETS}/${name}`)).toMatchObject({ status: 404 })
  })

  test.each([
    ['the key beside the CA', { 'ca.crt': 'Y2E=', 'ca.key': 'a2V5' }],
    ['another key alone', { 'tls.crt': 'Y2E=' }],
  ])('a CA of an application with %s', async (_, data) => {
    const more = { ...secret('more.tenant-ca', 'Opaque'), data }
    const message = expect.stringContaining(
      'mintonce may write nothing but ca.crt into a Secret named *.tenant-ca, and more.tenant-ca would hold more',
    )
    expect(await asMintService('POST', SECRETS, more)).toMatchObject({ status: 422, message })
    expect(await asAnother('POST', `${SECRETS}?dryRun=All`, more)).toMatchObject({ status: 201 })
  })

  test.each(['', ' ', '  '])('a CA with a private key after its certificates and "%s"', async (space) => {
    const { privateKey } = generateKeyPairSync('ed25519')
    const key = privateKey.export({ format: 'pem', type: 'pkcs8' })
    const keyed = tenantCa('keyed', `${rootCertificates.join('\n')}\n${space}${key}`)
    const message = expect.stringContaining(
      'mintonce may write certificates only into a Secret named *.tenant-ca, and ca.crt of keyed.tenant-ca would hold a private key',
    )
    expect(await asMintService('POST', SECRETS, keyed)).toMatchObject({ status: 422, message })
    expect(await asAdmin('GET', `${SECRETS}/keyed.tenant-ca`)).toMatchObject({ status: 404 })
    expect(await asAnother('POST', `${SECRETS}?dryRun=All`, keyed)).toMatchObject({ status: 201 })
  })

  test('a CA with a key in stringData', async () => {
    const plain = { ...secret('plain.tenant-ca', 'Opaque'), stringData: { 'ca.key': 'key' } }
    expect(await asMintService('POST', SECRETS, plain)).toMatchObject({ status: 422 })
  })

  test('a Secret whose name is generated', async () => {
    const { name: _, ...metadata } = secret('', ACCOUNT).metadata
    const generated = { ...secret('', ACCOUNT), metadata: { ...metadata, generateName: 'orders.account' } }
    expect(await asMintService('POST', SECRETS, generated)).toMatchObject({ status: 422 })
  })
})

describe('the mint service never updates', () => {
  test.each([
    ["somebody else's Secret", 'foreign', 'Opaque'],
    ["somebody else's token", 'foreign-token', TOKEN],
    ['a Secret of another type that has the name of an account Secret', 'foreign.account', 'Opaque'],
    ['a Secret of the right type and another name', 'foreign-account', ACCOUNT],
  ])('or deletes %s', async (_, name, type) => {
    await asAdmin('POST', SECRETS, secret(name, type))
    const changed = { ...secret(name, type), data: { password: 'bmV3' } }
    const answer = await asMintService('PUT', `${SECRETS}/${name}`, changed)
    expect(answer).toMatchObject({ status: 422, message: expect.stringContaining(CHANGES(name, type)) })
    expect(await asMintService('DELETE', `${SECRETS}/${name}`)).toMatchObject({
      status: 422,
      message: answer.message,
    })
    expect(await asAnother('PUT', `${SECRETS}/${name}`, changed)).toMatchObject({ status: 200 })
  })

  test('a CA without removing keys that others added', async () => {
    const path = `${SECRETS}/grown.tenant-ca`
    const grown = {
      ...secret('grown.tenant-ca', 'Opaque'),
      data: { 'ca.crt': 'Y2E=', 'ca.key': 'a2V5' },
    }
    await asAdmin('POST', SECRETS, grown)
    expect(
      await asMintService('PUT', path, { ...grown, metadata: { ...grown.metadata, labels: { a: 'b' } } }),
    ).toMatchObject({
      status: 422,
    })
    expect(await asMintService('PUT', path, secret('grown.tenant-ca', 'Opaque'))).toMatchObject({
      status: 200,
    })
  })
})

describe('an Opaque Secret with the account label', () => {
  const labelled = (name: string, value = 'true', type = 'Opaque') => {
    const { metadata, ...rest } = secret(name, type)
    return { ...rest, metadata: { ...metadata, labels: { 'credentials.cozystack.io/account': value } } }
  }

  test('may be updated, but not created, deleted or stripped of its label', async () => {
    const [account, path] = [labelled('web.account'), `${SECRETS}/web.account`]
    expect(await asMintService('POST', SECRETS, account)).toMatchObject({ status: 422 })
    await asAdmin('POST', SECRETS, { ...account, data: undefined })
    expect(await asMintService('PUT', path, { ...account, data: { users: 'bmV3' } })).toMatchObject({
      status: 200,
    })
    expect(await asMintService('PUT', path, secret('web.account', 'Opaque'))).toMatchObject({ status: 422 })
    expect(await asMintService('DELETE', path)).toMatchObject({ status: 422 })
  })

  test('without the label, may only go from Minted to Revoked', async () => {
    const name = 'withdrawn.account'
    const withOrigin = (origin: string, labels?: object) => ({
      ...secret(name, 'Opaque'),
      metadata: { name, labels, annotations: { 'credentials.cozystack.io/origin': origin } },
    })
    const put = async (body: object) => (await asMintService('PUT', `${SECRETS}/${name}`, body)).status
    await asAdmin('POST', SECRETS, withOrigin('Minted'))
    expect(await put(withOrigin('Minted'))).toBe(422)
    expect(await put(withOrigin('Revoked', { 'credentials.cozystack.io/account': 'true' }))).toBe(422)
    expect(await put(withOrigin('Revoked'))).toBe(200)
    expect(await put(withOrigin('Minted'))).toBe(422)
  })

  test.each([
    ['the mint service adds the label itself', 'unlabelled.account', 'false', 'Opaque'],
    ['the name has no suffix', 'labelled', 'true', 'Opaque'],
    ["it has the name of the CA's Secret, in another namespace", 'mintonce-ca', 'true', 'Opaque'],
    ['the type is another', 'custom.account', 'true', 'example.org/custom'],
  ])('may not be updated if %s', async (_, name, value, type) => {
    await asAdmin('POST', SECRETS, labelled(name, value, type))
    const answer = await asMintService('PUT', `${SECRETS}/${name}`, labelled(name, 'true', type))
    expect(answer).toMatchObject({ status: 422, message: expect.stringContaining(CHANGES(name, type)) })
  })
})

test('without the policy, the same permissions give access to any ServiceAccount token', async () => {
  expect(await asAnother('POST', SECRETS, secret('made', TOKEN))).toMatchObject({ status: 201 })
  await eventually('the token is filled in', async () => {
    const { data } = await asAnother('GET', `${SECRETS}/made`)
    return typeof data === 'object' && data !== null && Object.hasOwn(data, 'token')
  })
})

const WRITES = (name: string, type = 'Opaque') =>
  `mintonce may write only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of type Opaque, and ${name} would be of type ${type}`

const CHANGES = (name: string, type: string) =>
  `mintonce may change or delete only Secrets named *.account of type kubernetes.io/basic-auth and *.tenant-ca of type Opaque, and ${name} is of type ${type}`

const RBAC = 'rbac.authorization.k8s.io'

const SURROUNDINGS: readonly object[] = [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'victim', namespace: NAMESPACE } },
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'another', namespace: 'mintonce' } },
  {
    apiVersion: `${RBAC}/v1`,
    kind: 'ClusterRoleBinding',
    metadata: { name: 'another' },
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: 'mintonce' },
    subjects: [{ kind: 'ServiceAccount', name: 'another', namespace: 'mintonce' }],
  },
]

/** A token Secret is for the ServiceAccount `victim`. Includes the fields that the type requires, so that only the policy can reject the Secret. */
const secret = (name: string, type: string | undefined) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name,
    namespace: NAMESPACE,
    annotations: type === TOKEN ? { 'kubernetes.io/service-account.name': 'victim' } : {},
  },
  ...(type && { type }),
  data:
    name.endsWith('.tenant-ca') && type === 'Opaque'
      ? { 'ca.crt': 'Y2E=' }
      : { username: 'd2Vi', password: 'b2xk' },
})

const tenantCa = (release: string, value: string) => ({
  ...secret(`${release}.tenant-ca`, 'Opaque'),
  data: { 'ca.crt': Buffer.from(value).toString('base64') },
})
