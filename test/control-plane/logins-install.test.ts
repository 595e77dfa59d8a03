import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LOGIN_LABEL } from '../../controllers/logins/secret/secret.ts'
import { LOGIN_API_VERSION } from '../../src/k8s/crds/login.ts'
import { createHttpsClient, type HttpsClient } from '../../src/k8s/node-https.ts'
import { build } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import { login, RIGHT, UNWORKABLE, WRONG } from '../support/samples/login-cases.ts'

const LOGINS = `/apis/${LOGIN_API_VERSION}/namespaces/shop/logins`
const SECRETS = '/api/v1/namespaces/shop/secrets'
const POLICIES = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies'
/** kubectl asks for strict validation, too. */
const DRY = '?dryRun=All&fieldValidation=Strict'
const KINDS = ['Deployment', 'StatefulSet', 'DaemonSet']
const ROLES = ['admin', 'edit', 'view']
const RESTART = 'login.credentials.cozystack.io/orders'
const OURS = { [LOGIN_LABEL]: 'orders' }

let plane: ControlPlane
let controller: HttpsClient & { readonly token: string }

async function call(
  send: ControlPlane['adminFetch'],
  as: object,
  method: string,
  path: string,
  body?: object,
) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
  const headers = { 'Content-Type': type, ...as }
  const response = await send(new Request(plane.url + path, { method, headers, body: JSON.stringify(body) }))
  return { ...Object(await response.json()), code: response.status }
}
type Call = [method: string, path: string, body?: object]
const asAdmin = (...args: Call) => call(plane.adminFetch, {}, ...args)
const asUser = (user: string, ...args: Call) => call(plane.adminFetch, { 'Impersonate-User': user }, ...args)
const asController = (...args: Call) =>
  call(controller.fetch, { Authorization: `Bearer ${controller.token}` }, ...args)

const refusal = (message: string, code = 422) => ({ code, message: expect.stringContaining(message) })

const secret = (name: string, labels: object, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace: 'shop', labels },
  ...more,
})

const workload = (kind: string, name: string, annotations?: object) => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name, namespace: 'shop', labels: { app: name }, annotations },
  spec: {
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name }, annotations },
      spec: { containers: [{ name: 'web', image: 'web:1' }] },
    },
  },
})
const pathOf = (kind: string, name: string) => `/apis/apps/v1/namespaces/shop/${kind.toLowerCase()}s/${name}`
const inTemplate = (metadata: object) => ({ spec: { template: { metadata } } })
const restart = (id: string | null) => inTemplate({ annotations: { [RESTART]: id } })
const MANY = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`a${index}`, 'x'.repeat(1000)]))

const binding = (name: string) => ({
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind: 'RoleBinding',
  metadata: { name, namespace: 'shop' },
  roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
  subjects: [{ kind: 'User', name }],
})

beforeAll(async () => {
  plane = await startControlPlane({
    isPlain: true,
    // The second one checks the types in a policy's expressions.
    controllerManagerFlags: [
      '--controllers=clusterrole-aggregation-controller,validatingadmissionpolicy-status-controller',
    ],
  })
  for (const folder of ['deploy/base', 'deploy/logins']) await plane.apply(await build(folder, plane))
  await plane.apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
    ...KINDS.flatMap((kind) => [
      workload(kind, 'bare'),
      workload(kind, 'web', { team: 'a', [RESTART]: '0' }),
      workload(kind, 'many', MANY),
    ]),
    secret('foreign', {}),
    secret('ours', OURS),
    secret('labelled.account', OURS),
    ...ROLES.map(binding),
  ])
  const token = await plane.tokenOf('mintonce', 'mintonce-logins')
  controller = { token, ...createHttpsClient(plane.url, { ca: plane.ca }) }
  const answers = (code: number, ask: () => Promise<{ code: number }>) => async () =>
    (await ask()).code === code
  await eventually(
    'Logins are served',
    answers(201, () => asAdmin('POST', LOGINS, login({}, { name: 'stored' }))),
  )
  await eventually(
    'the policy for Secrets is in force',
    answers(422, () => asController('POST', SECRETS + DRY, secret('probe', {}))),
  )
  await eventually(
    'the policy for workloads is in force',
    answers(422, () => asController('PATCH', pathOf('Deployment', 'web') + DRY, { spec: { replicas: 2 } })),
  )
})

afterAll(() => {
  controller?.close()
  return plane?.stop()
})

describe('the API server', () => {
  test.each([...RIGHT, ...UNWORKABLE.map(([what, object]) => [what, object] as const)])(
    'accepts a Login with %s',
    async (_, object) => {
      const answer = await asAdmin('POST', LOGINS + DRY, object)
      expect(answer.code, answer.message).toBe(201)
    },
  )

  test.each(WRONG.map(([what, object, message]) => [what, object, message] as const))(
    'rejects a Login with %s',
    async (_, object, message) => {
      expect((await asAdmin('POST', LOGINS + DRY, object)).message).toContain(message)
    },
  )

  test('gives a new Login a status that is not ready', async () => {
    expect((await asAdmin('GET', `${LOGINS}/stored`)).status).toEqual({ observedGeneration: -1 })
  })

  test('keeps the name of the Secret after the first delivery', async () => {
    const rename = (from: string, name: string | null) =>
      asAdmin('PATCH', `${LOGINS}/${from}${DRY}`, { spec: { secret: { name } } })
    const refused = refusal('spec.secret.name cannot change')
    await asAdmin('POST', LOGINS, login({ secret: { name: 'first' } }, { name: 'named' }))
    expect(await rename('named', 'second')).toMatchObject({ code: 200 })
    await asAdmin('POST', LOGINS, login({}, { name: 'unnamed' }))
    const status = { active: { namespace: 'db', name: 'a', id: '1', revision: 1 } }
    for (const name of ['named', 'unnamed']) await asAdmin('PATCH', `${LOGINS}/${name}/status`, { status })
    expect(await rename('named', 'second')).toMatchObject(refused)
    expect(await rename('named', null)).toMatchObject(refused)
    expect(await rename('unnamed', 'second')).toMatchObject(refused)
    expect(await rename('unnamed', 'unnamed')).toMatchObject({ code: 200 })
  })

  test.each(['secrets', 'workloads'])('finds no type error in the policy for %s', async (name) => {
    const status = async () => (await asAdmin('GET', `${POLICIES}/mintonce-logins-${name}`)).status
    await expect.poll(status).toHaveProperty('observedGeneration')
    expect((await status()).typeChecking).toEqual({})
  })
})

describe.each(KINDS)('on a %s, the Login controller', (kind) => {
  const refused = refusal("the Login controller may change only the pod template's annotations")

  test.each(['bare', 'web', 'many'])('sets its annotation: %s', async (name) => {
    for (const id of ['1', '2'])
      expect(await asController('PATCH', pathOf(kind, name), restart(id))).toMatchObject({
        code: 200,
        ...restart(id),
      })
  })

  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'gone', uid: '1' }
  test.each([
    ['change the image', { spec: { template: { spec: { containers: [{ name: 'web', image: 'evil' }] } } } }],
    ['change the ServiceAccount', { spec: { template: { spec: { serviceAccountName: 'root' } } } }],
    ['scale or slow it', { spec: kind === 'DaemonSet' ? { minReadySeconds: 9 } : { replicas: 0 } }],
    ['add a label', { metadata: { labels: { a: 'b' } } }],
    ['remove the labels', { metadata: { labels: null } }],
    ['add an annotation', { metadata: { annotations: { a: 'b' } } }],
    ['change an annotation', { metadata: { annotations: { team: 'b' } } }],
    ['remove an annotation', { metadata: { annotations: { team: null } } }],
    ['add an owner', { metadata: { ownerReferences: [owner] } }],
    ['add a finalizer', { metadata: { finalizers: ['example.com/hold'] } }],
    ['add a label to the template', inTemplate({ labels: { a: 'b' } })],
    ['add a finalizer to the template', inTemplate({ finalizers: ['example.com/hold'] })],
    ['add another annotation to the template', inTemplate({ annotations: { [RESTART]: '3', a: 'b' } })],
    ['change an annotation of the template', inTemplate({ annotations: { team: 'b' } })],
    ['remove an annotation from the template', inTemplate({ annotations: { team: null } })],
    ['remove its own annotation', restart(null)],
  ])('does not %s', async (_, patch) => {
    const path = pathOf(kind, 'web') + DRY
    expect(await asController('PATCH', path, patch)).toMatchObject(refused)
    expect(await asAdmin('PATCH', path, patch)).toMatchObject({ code: 200 })
  })
})

describe('the Login controller', () => {
  test.each(['Opaque', 'kubernetes.io/basic-auth', 'servicebinding.io/mysql'])(
    'creates and updates a labelled Secret of type %s',
    async (type) => {
      const name = type.toLowerCase().replace('/', '-')
      const holding = (password: string) => secret(name, OURS, { type, stringData: { password } })
      expect(await asController('POST', SECRETS, holding('a'))).toMatchObject({ code: 201 })
      expect(await asController('PUT', `${SECRETS}/${name}`, holding('b'))).toMatchObject({ code: 200 })
    },
  )

  const LABEL = 'may write only Secrets with the label'
  const ACCOUNT = 'may not write an account Secret'
  const ACCOUNT_LABELS = { ...OURS, 'credentials.cozystack.io/account': 'true' }
  const token = {
    ...secret('token', OURS, { type: 'kubernetes.io/service-account-token' }),
    metadata: {
      name: 'token',
      labels: OURS,
      annotations: { 'kubernetes.io/service-account.name': 'default' },
    },
  }

  test.each([
    ['a Secret without the label', secret('new', {}), LABEL],
    ['a Secret with an empty label', secret('new', { [LOGIN_LABEL]: '' }), LABEL],
    ['a Secret named like an account', secret('db.a.account', OURS), ACCOUNT],
    ['a Secret with the account label', secret('new', ACCOUNT_LABELS), ACCOUNT],
    ['a token of a ServiceAccount', token, 'may write only Secrets of type Opaque'],
  ])('does not create %s', async (_, object, message) => {
    expect(await asController('POST', SECRETS, object)).toMatchObject(refusal(message))
  })

  test.each([
    ['update a foreign Secret', secret('foreign', {}, { stringData: { a: 'b' } }), LABEL],
    ['add its label to a foreign Secret', secret('foreign', OURS), LABEL],
    ['change the value of its label', secret('ours', { [LOGIN_LABEL]: 'other' }), LABEL],
    ['remove its label', secret('ours', {}), LABEL],
    ['add the account label', secret('ours', ACCOUNT_LABELS), ACCOUNT],
    ['update a labelled account', secret('labelled.account', OURS, { stringData: { a: 'b' } }), ACCOUNT],
  ])('does not %s', async (_, object, message) => {
    expect(await asController('PUT', `${SECRETS}/${object.metadata.name}`, object)).toMatchObject(
      refusal(message),
    )
  })

  test('does not delete a Secret', async () => {
    expect(await asController('DELETE', `${SECRETS}/ours`)).toMatchObject(refusal('cannot delete', 403))
  })

  test('writes the status of a Login, but not its spec', async () => {
    const path = `${LOGINS}/stored`
    const { code: _, ...stored } = await asController('GET', path)
    const changed = { ...stored, spec: { ...stored.spec, restart: false }, status: { observedGeneration: 1 } }
    expect(await asController('PUT', path, changed)).toMatchObject(refusal('cannot update', 403))
    expect(await asController('PATCH', path, { spec: changed.spec })).toMatchObject(
      refusal('cannot patch', 403),
    )
    const { spec, status } = await asController('PUT', `${path}/status${DRY}`, changed)
    expect({ spec, status }).toEqual({ spec: stored.spec, status: changed.status })
  })
})

test.each(ROLES)('the role %s has the expected permissions on Logins', async (role) => {
  const path = `${LOGINS}/stored`
  const codeOf = async (...args: Call) => (await asUser(role, ...args)).code
  const ifAllowed = (code: number) => (role === 'view' ? 403 : code)
  await expect.poll(() => codeOf('GET', LOGINS)).toBe(200)
  await expect.poll(() => codeOf('POST', LOGINS + DRY, login())).toBe(ifAllowed(201))
  expect(await codeOf('PATCH', path + DRY, { spec: { rotation: { request: 2 } } })).toBe(ifAllowed(200))
  expect(await codeOf('DELETE', `${path}?dryRun=All`)).toBe(ifAllowed(200))
  for (const method of ['PUT', 'PATCH']) expect(await codeOf(method, `${path}/status`, {})).toBe(403)
})
