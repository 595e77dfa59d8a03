/**
 * "Consumers outside the cluster" in docs/applications/logins-and-rotation.md, with the real External Secrets Operator.
 * Another namespace serves as the secret store.
 */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { type SecretsOperator, startSecretsOperator } from '../../support/control-plane/secrets-operator.ts'
import { decode } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { follow } from '../../support/pages/follow.ts'
import { type RotatingLogin, startRotatingLogin } from './rotating-login.ts'

const PUSH_SECRETS = '/apis/external-secrets.io/v1alpha1/namespaces/shop/pushsecrets'
const PUSH_SECRET = `${PUSH_SECRETS}/billing`

let login: RotatingLogin
let operator: SecretsOperator

async function createStore(): Promise<void> {
  const { plane, admin } = login.place
  await admin.create('/api/v1/namespaces', { metadata: { name: 'store' } })
  await plane.kubectl('-n shop create serviceaccount pusher'.split(' '))
  await plane.kubectl('-n store create role pusher --verb=* --resource=secrets'.split(' '))
  await plane.kubectl(
    '-n store create rolebinding pusher --role=pusher --serviceaccount=shop:pusher'.split(' '),
  )
  const kubernetes = {
    remoteNamespace: 'store',
    server: { url: plane.url, caBundle: await readFile(plane.caFile, 'base64') },
    auth: { serviceAccount: { name: 'pusher' } },
  }
  await plane.apply([
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'SecretStore',
      metadata: { name: 'company-store', namespace: 'shop' },
      spec: { provider: { kubernetes } },
    },
  ])
}

/** The credentials in the store's URI. */
async function stored() {
  const secret = await login.place.admin.get('/api/v1/namespaces/store/secrets/billing-database')
  const { username, password } = new URL(decode(secret.data.uri))
  return { username: decodeURIComponent(username), password }
}

async function storeCatchesUp(): Promise<void> {
  const { username, password } = await login.delivered()
  await expect.poll(stored).toEqual({ username, password })
}

beforeAll(async () => {
  login = await startRotatingLogin(parse(codeOf('#external-consumers-login')))
  operator = await startSecretsOperator(login.place.plane, 'shop', { pushesSecrets: true })
  await createStore()
})
afterAll(async () => {
  await operator?.end()
  await login?.stop()
})

test('the PushSecret copies working credentials to the store', async () => {
  await login.place.admin.create(PUSH_SECRETS, parse(codeOf('#external-consumers-push-secret')))
  await storeCatchesUp()
  await login.logIn(await stored())
})

test('with the default interval of an hour, a shorter overlap leaves a revoked password in the store', async () => {
  const { admin } = login.place
  await admin.change(PUSH_SECRET, ({ spec }) => delete spec.refreshInterval)
  const { metadata, spec } = await admin.get(PUSH_SECRET)
  expect(spec.refreshInterval).toBe('1h')
  // The edit causes a push of its own.
  await expect
    .poll(async () => (await admin.get(PUSH_SECRET)).status.syncedResourceVersion)
    .toMatch(new RegExp(`^${metadata.generation}-`))

  await login.startRotation()
  await login.endOverlap()
  await login.reaches('Delivered')
  await expect(login.logIn(await stored())).rejects.toThrow('password authentication failed')
})

test("the page's command pushes immediately", async () => {
  const page = await follow('docs/applications/logins-and-rotation.md', login.place.plane)
  onTestFinished(page.remove)
  await page.run('#external-consumers-push-now')
  await storeCatchesUp()
  await login.logIn(await stored())
})

test('with an interval within the overlap, the store gets the new password while the old one works', async () => {
  await login.place.admin.change(PUSH_SECRET, ({ spec }) => Object.assign(spec, { refreshInterval: '2s' }))
  const old = await stored()
  await login.startRotation()
  await storeCatchesUp()
  await login.logIn(old)

  await login.endOverlap()
  await login.reaches('Delivered')
  await login.logIn(await stored())
  await expect(login.logIn(old)).rejects.toThrow('password authentication failed')
})

test('no password is in a log', async () => {
  expect(login.findLoggedPasswords(await operator.log())).toEqual([])
})
