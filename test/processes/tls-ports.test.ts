import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { createAuthority, type KeyPair } from '../support/certificates.ts'
import type { Admin } from '../support/kube.ts'
import type { ApiProxy } from '../support/network/api-proxy.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { createOf, newRelease, wireOf } from '../support/samples/admission.ts'
import { type ProxiedApi, startProxiedApi } from './proxied-api.ts'

const CONFIG_MAPS = '/api/v1/namespaces/kube-system/configmaps'
const PUBLISHED = `${CONFIG_MAPS}/extension-apiserver-authentication`
const SOON = { interval: 50, timeout: 90_000 }

const folder = await mkdtemp(join(tmpdir(), 'mintonce-front-proxy.'))
const proxies = await createAuthority(folder, 'proxies')
const newProxies = await createAuthority(folder, 'new-proxies')
const people = await createAuthority(folder, 'people')
const serving = await people.serverFor(['localhost'])
const client = await proxies.clientFor('front-proxy-client')
const renewed = await newProxies.clientFor('front-proxy-client')
afterAll(() => rm(folder, { recursive: true }))

let proxied: ProxiedApi
let admin: Admin
let between: ApiProxy

beforeEach(async () => {
  proxied = await startProxiedApi()
  ;({ admin, between } = proxied)
})
afterEach(() => proxied.stop())

const pem = (of: readonly KeyPair[]) =>
  Promise.all(of.map(({ certFile }) => readFile(certFile, 'utf8'))).then((each) => each.join(''))

async function published(more: Readonly<Record<string, string>> = {}) {
  const data = {
    'client-ca-file': await pem([people]),
    'requestheader-client-ca-file': await pem([proxies]),
    'requestheader-allowed-names': '["front-proxy-client"]',
    'requestheader-username-headers': '["X-Remote-User"]',
    'requestheader-group-headers': '["X-Remote-Group"]',
    'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
    ...more,
  }
  const metadata = { name: 'extension-apiserver-authentication', namespace: 'kube-system' }
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data }
}

const TLS = { MINTONCE_TLS_CERT_FILE: serving.certFile, MINTONCE_TLS_KEY_FILE: serving.keyFile }
const start = () =>
  proxied.start({ ...TLS, MINTONCE_FRONT_PROXY: 'on', MINTONCE_REQUEST_HEADER_MAX_AGE_SECONDS: '1' })

/** Asks the function over TLS, with this client certificate. */
async function ask({ port }: { port: number }, path: string, client?: KeyPair, init: RequestInit = {}) {
  const { fetch, close } = createHttpsClient(`https://localhost:${port}`, {
    ca: await pem([people]),
    ...(client && { cert: await readFile(client.certFile), key: await readFile(client.keyFile) }),
  })
  const answer = await fetch(new Request(`https://localhost${path}`, init))
  const text = await answer.text()
  close()
  return { status: answer.status, text }
}

const LIST = '/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials'
/** 403: the function believes that it is jane who asks, and RBAC knows nothing of her. */
const statusFor = async (entry: RunningEntry, client: KeyPair): Promise<number> =>
  (await ask(entry, LIST, client, { headers: { 'X-Remote-User': 'jane' } })).status

describe('front-proxy mode does not start', () => {
  test.each<[string, () => Promise<Readonly<Record<string, string>> | undefined>, RegExp]>([
    ['when nothing is published', async () => undefined, /requestheader-client-ca-file: is empty/],
    [
      'when every name is allowed',
      async () => ({ 'requestheader-allowed-names': '[]' }),
      /allowed-names: is empty/,
    ],
    [
      'when the authority also signs the certificates of people',
      async () => ({ 'client-ca-file': await pem([people, proxies]) }),
      /is also in client-ca-file/,
    ],
  ])('%s', async (_when, more, why) => {
    const values = await more()
    if (values !== undefined) await admin.create(CONFIG_MAPS, await published(values))
    const started = start()
    await expect(started).rejects.toThrow(why)
    await expect(started).rejects.toThrow('ConfigMap kube-system/extension-apiserver-authentication')
  })
})

test('a replaced CA takes effect without a restart', async () => {
  await admin.create(CONFIG_MAPS, await published())
  const entry = await start()
  expect(await Promise.all([client, renewed].map((each) => statusFor(entry, each)))).toEqual([403, 401])

  const replace = async (authorities: readonly KeyPair[]) => {
    const bundle = await pem(authorities)
    await admin.change(PUBLISHED, ({ data }) => {
      data['requestheader-client-ca-file'] = bundle
    })
  }
  await replace([newProxies, proxies])
  await expect.poll(() => statusFor(entry, renewed), SOON).toBe(403)
  expect(await statusFor(entry, client)).toBe(403)
  await replace([newProxies])
  await expect.poll(() => statusFor(entry, client), SOON).toBe(401)
  expect(await statusFor(entry, renewed)).toBe(403)
})

test('a ConfigMap that becomes unsafe makes the proxy untrusted and the server unready', async () => {
  await admin.create(CONFIG_MAPS, await published())
  const entry = await start()
  expect(await ask(entry, '/readyz')).toMatchObject({ status: 200 })
  expect(await statusFor(entry, client)).toBe(403)
  await admin.change(PUBLISHED, ({ data }) => {
    data['requestheader-allowed-names'] = '[]'
  })
  await expect.poll(() => statusFor(entry, client), SOON).toBe(401)
  expect(await ask(entry, '/readyz')).toEqual({
    status: 503,
    text: 'not ready: the request-header CA is not loaded\n',
  })
  expect(entry.output()).toContain('request_header_refused')
})

test('the process starts without the API server, and becomes ready when it returns', async () => {
  await admin.create(CONFIG_MAPS, await published())
  await between.leave()
  const entry = await start()
  expect(await ask(entry, '/livez')).toMatchObject({ status: 200 })
  expect(await ask(entry, '/apis/core.cozystack.io/v1alpha1')).toMatchObject({ status: 200 })
  expect(await statusFor(entry, client)).toBe(401)
  expect(await ask(entry, '/readyz')).toMatchObject({
    status: 503,
    text: expect.stringContaining('request-header CA is not loaded'),
  })
  await between.comeBack()
  await expect.poll(async () => (await ask(entry, '/readyz')).status, SOON).toBe(200)
  expect(await statusFor(entry, client)).toBe(403)
})

describe('the admission port', () => {
  const body = JSON.stringify(wireOf(createOf(newRelease('Postgres', 'billing', { users: { web: {} } }))))
  const review = (to: { port: number }, pair?: KeyPair) =>
    ask(to, '/admission/validate', pair, {
      method: 'POST',
      body,
      headers: { 'Content-Type': 'application/json' },
    })
  const ALLOWED = { status: 200, text: expect.stringContaining('"allowed":true') }

  async function startBoth(settings = {}) {
    await admin.create('/api/v1/namespaces', {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: 'tenant-acme' },
    })
    const main = await proxied.start({ ...TLS, MINTONCE_ADMISSION_PORT: '0', ...settings })
    // It listens before the main port, so that a ready pod always answers webhooks.
    const port = Number(/"admission_listening".*?"port":(\d+)/.exec(main.output())?.[1])
    return { main, admission: { port } }
  }

  test('shares no route with the main port', async () => {
    const { main, admission } = await startBoth()
    expect([await review(admission), await review(main)]).toMatchObject([ALLOWED, { status: 404 }])
    for (const path of ['/livez', '/apis', '/tick', LIST])
      expect((await ask(admission, path)).status).toBe(404)
  })

  test('finishes a review when the process stops', async () => {
    const { main, admission } = await startBoth({ MINTONCE_DRAIN_SECONDS: '1' })
    const isWrite = (call: string) => /^POST .*secrets$/.test(call)
    const letGo = between.hold(isWrite)
    const answer = review(admission)
    await expect.poll(() => between.calls().some(isWrite)).toBe(true)
    const stopped = main.stop()
    await expect.poll(main.output).toContain('"event":"draining"')
    letGo()
    expect(await answer).toEqual(ALLOWED)
    await stopped
  })

  test('denies a review in time if the API server hangs', async () => {
    const { admission } = await startBoth({ MINTONCE_KUBE_TIMEOUT_SECONDS: '1' })
    const letGo = between.hold((call) => call.includes('/applicationdefinitions'))
    const { text } = await review(admission).finally(letGo)
    const status = { code: 504, message: expect.stringContaining('ApplicationDefinitions') }
    expect(JSON.parse(text).response).toMatchObject({ allowed: false, status })
  })

  test('requires a certificate from the client CA, and follows a replaced CA', async () => {
    const file = join(folder, 'client-ca.crt')
    await copyFile(proxies.certFile, file)
    const { main, admission } = await startBoth({ MINTONCE_ADMISSION_CLIENT_CA_FILE: file })
    const before = between.calls().length
    for (const pair of [undefined, renewed, await proxies.serverFor(['kube-apiserver'])])
      expect((await review(admission, pair)).status).toBe(401)
    expect(between.calls()).toHaveLength(before)
    expect(await review(admission, client)).toEqual(ALLOWED)
    expect((await ask(main, '/livez')).status).toBe(200)
    await copyFile(newProxies.certFile, file)
    await expect.poll(() => review(admission, renewed), { interval: 200 }).toMatchObject({ status: 200 })
    expect((await review(admission, client)).status).toBe(401)
  })

  test.each([
    ['cannot be read', join(folder, 'nothing.crt')],
    ['has no certificate in PEM', serving.keyFile],
  ])('does not start if the client CA %s', async (why, file) => {
    await expect(startBoth({ MINTONCE_ADMISSION_CLIENT_CA_FILE: file })).rejects.toThrow(why)
  })
})
