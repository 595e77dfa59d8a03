import { execFile } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFile,
  copyFile,
  mkdir,
  mkdtemp,
  readFile,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises'
import { Agent, request as httpsRequest } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect, type PeerCertificate } from 'node:tls'
import { promisify } from 'node:util'
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import type { RequestHeaderConfig } from '../../src/auth/front-proxy.ts'
import { createFrontProxyAuthenticator } from '../../src/auth/front-proxy.ts'
import { ok } from '../../src/core/result.ts'
import type { Subject } from '../../src/k8s/kube.ts'
import { openTls } from '../../src/node/tls.ts'
import { type Authority, createAuthority, type KeyPair } from '../support/certificates.ts'
import { CREDENTIALS, scriptedApp, TOKEN } from '../support/in-memory/scripted-app.ts'
import { serveApp } from './serve.ts'

const GET = `${CREDENTIALS}/postgres-orders.web`

const folder = await mkdtemp(join(tmpdir(), 'mintonce-https.'))
afterAll(() => rm(folder, { recursive: true }))
const serving = await createAuthority(folder, 'serving')
const proxies = await createAuthority(folder, 'proxies')
const newProxies = await createAuthority(folder, 'new-proxies')
const people = await createAuthority(folder, 'people', newProxies)
const frontProxy = await proxies.clientFor('front-proxy-client')

let running: Awaited<ReturnType<typeof start>>
beforeEach(async () => {
  running = await start()
})

async function start() {
  const volume = await mkdtemp(join(folder, 'volume.'))
  const mount = createMount(volume)
  await mount(await serving.serverFor(['localhost']))
  const asked: Subject[] = []
  const logged: string[] = []
  const log = (_level: string, event: string) => logged.push(event)
  let config = await configOf([proxies])
  const clock = { aheadMs: 0 }
  const now = () => Date.now() + clock.aheadMs
  const tls = await openTls({
    certFile: join(volume, 'tls.crt'),
    keyFile: join(volume, 'tls.key'),
    clientAuthority: () => config.authority,
    excludedAuthority: () => config.userAuthority,
    now,
    log,
  })
  const reviewAccess = async (subject: Subject) => {
    asked.push(subject)
    return ok(true)
  }
  const authenticators = [createFrontProxyAuthenticator({ requestHeader: () => config, log })]
  const { port, stop } = await serveApp(scriptedApp({ reviewAccess }, { authenticators }).app, { tls })
  onTestFinished(stop)
  const trust = async (...authorities: readonly KeyPair[]) => {
    config = await configOf(authorities)
    await tls.refresh()
  }
  return { port, tls, asked, mount, logged, trust, clock }
}

async function configOf(authorities: readonly KeyPair[]): Promise<RequestHeaderConfig> {
  const pems = await Promise.all(authorities.map(({ certFile }) => readFile(certFile, 'utf8')))
  return {
    authority: pems.join('\n'),
    userAuthority: await readFile(people.certFile, 'utf8'),
    allowedNames: ['front-proxy-client'],
    usernameHeaders: ['x-remote-user'],
    uidHeaders: ['x-remote-uid'],
    groupHeaders: ['x-remote-group'],
    extraHeaderPrefixes: ['x-remote-extra-'],
  }
}

/** `tls.crt` and `tls.key` behind `..data`, as a volume of a Secret is. */
function createMount(volume: string) {
  let generation = 0
  return async ({ certFile, keyFile }: KeyPair) => {
    generation += 1
    const name = `..${generation}`
    await mkdir(join(volume, name))
    await copyFile(certFile, join(volume, name, 'tls.crt'))
    await copyFile(keyFile, join(volume, name, 'tls.key'))
    await symlink(name, join(volume, '..tmp'))
    await rename(join(volume, '..tmp'), join(volume, '..data'))
    if (generation > 1) return
    for (const file of ['tls.crt', 'tls.key']) await symlink(join('..data', file), join(volume, file))
  }
}

interface Asked {
  readonly client?: KeyPair | undefined
  readonly agent?: Agent
  readonly headers?: Readonly<Record<string, string | string[]>>
}

const JANE = { 'X-Remote-User': 'jane', 'X-Remote-Group': ['dba', 'system:authenticated'] }

async function agentOf(client?: KeyPair, ca: KeyPair = serving): Promise<Agent> {
  const agent = new Agent({
    keepAlive: true,
    maxSockets: 1,
    ca: await readFile(ca.certFile),
    ...(client && { cert: await readFile(client.certFile), key: await readFile(client.keyFile) }),
  })
  onTestFinished(() => agent.destroy())
  return agent
}

/** A request with these headers, each value in a field of its own. */
async function get({ client, agent, headers = JANE }: Asked) {
  const options = { port: running.port, host: 'localhost', path: GET, headers }
  const request = httpsRequest({ ...options, agent: agent ?? (await agentOf(client)) }).end()
  const [response] = await once(request, 'response')
  const body = await text(response)
  return { status: response.statusCode, body, headers: response.headers, socket: request.socket }
}

async function servedCertificate(): Promise<PeerCertificate> {
  const socket = connect({ port: running.port, host: '127.0.0.1', rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  const certificate = socket.getPeerCertificate()
  socket.destroy()
  return certificate
}

describe('the front proxy', () => {
  test('authenticates with its certificate, and names the caller', async () => {
    expect(await get({ client: frontProxy })).toMatchObject({ status: 200 })
    expect(running.asked).toEqual([
      { username: 'jane', uid: undefined, groups: ['dba', 'system:authenticated'], extra: {} },
    ])
  })

  test('may send 2,500 groups with commas in their names', async () => {
    const groups = Array.from({ length: 2500 }, (_, i) => `cn=group-${i},ou=db`)
    await get({ client: frontProxy, headers: { 'X-Remote-User': 'jane', 'X-Remote-Group': groups } })
    expect(running.asked.map((subject) => subject.groups)).toEqual([groups])
  })

  test('takes precedence over any Authorization header', async () => {
    for (const authorization of [`Bearer ${TOKEN}`, 'Basic eDp5', 'nonsense']) {
      const answer = await get({ client: frontProxy, headers: { ...JANE, Authorization: authorization } })
      expect(answer.status).toBe(200)
    }
    expect(running.asked.map(({ username }) => username)).toEqual(['jane', 'jane', 'jane'])
  })

  test('loses trust when its certificate expires on an open connection', async () => {
    const agent = await agentOf(frontProxy)
    expect(await get({ agent })).toMatchObject({ status: 200 })
    running.clock.aheadMs = 3 * 24 * 3600 * 1000
    expect(await get({ agent })).toMatchObject({ status: 401 })
  })

  test('may have an intermediate as its CA, while that is valid', async () => {
    const middle = await createAuthority(folder, 'middle', serving)
    const client = await middle.clientFor('front-proxy-client')
    running.clock.aheadMs = 3 * 24 * 3600 * 1000
    await running.trust(middle)
    running.clock.aheadMs = 0
    expect(await get({ client })).toMatchObject({ status: 401 })
    await running.tls.refresh()
    expect(await get({ client })).toMatchObject({ status: 200 })
  })

  test("is never a user, even if its CA has signed the users' CA", async () => {
    await running.trust(newProxies)
    const client = await people.clientFor('front-proxy-client')
    await appendFile(client.certFile, await readFile(people.certFile))
    expect(await get({ client })).toMatchObject({ status: 401 })
  })

  test('cannot resume a session: every connection presents its certificate', async () => {
    const [cert, key] = await Promise.all([readFile(frontProxy.certFile), readFile(frontProxy.keyFile)])
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const options = {
        port: running.port,
        host: '127.0.0.1',
        rejectUnauthorized: false,
        cert,
        key,
        maxVersion,
      }
      const first = connect(options)
      let session: Buffer | undefined
      first.on('session', (given: Buffer) => {
        session = given
      })
      first.write(`GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`)
      await text(first)
      const { cert: _, key: __, ...bare } = options
      const second = connect({ ...bare, ...(session && { session }) })
      await once(second, 'secureConnect')
      expect(second.isSessionReused(), maxVersion).toBe(false)
      second.destroy()
    }
  })
})

describe('the identity headers are ignored', () => {
  const forged = { 'X-Remote-User': 'admin', 'X-Remote-Group': 'system:masters' }

  test.each<[string, () => Promise<KeyPair | undefined>]>([
    ['without a certificate', async () => undefined],
    ['with a certificate that signed itself', () => createAuthority(folder, 'self')],
    [
      'with a certificate of another authority, in the right name',
      () => people.clientFor('front-proxy-client'),
    ],
    ['with a certificate of the serving authority', () => serving.clientFor('front-proxy-client')],
    [
      'with a certificate of the right authority in another name',
      () => proxies.clientFor('admin', ['system:masters']),
    ],
    ['with a serving certificate of the right authority', () => proxies.serverFor(['front-proxy-client'])],
  ])('%s', async (_how, certificate) => {
    const client = await certificate()
    expect(await get({ client, headers: forged })).toMatchObject({ status: 401 })
    expect(running.asked).toEqual([])
    // A token counts as it always does, and for its own holder only.
    const headers = { ...forged, Authorization: `Bearer ${TOKEN}` }
    expect(await get({ client, headers })).toMatchObject({ status: 200 })
    expect(running.asked).toMatchObject([{ username: 'jane@example.org', groups: [] }])
  })

  test('with underscores, behind the real proxy too', async () => {
    const headers = { X_Remote_User: 'admin', X_Remote_Group: 'system:masters' }
    expect(await get({ client: frontProxy, headers })).toMatchObject({ status: 401 })
    await get({ client: frontProxy, headers: { ...JANE, ...headers } })
    expect(running.asked).toMatchObject([{ username: 'jane', groups: ['dba', 'system:authenticated'] }])
  })
})

describe('a front proxy with an intermediate CA', () => {
  test('is trusted until its root is replaced', async () => {
    const intermediate = await createIntermediate(proxies)
    const agent = await agentOf(await intermediate.clientFor('front-proxy-client'))
    expect(await get({ agent })).toMatchObject({ status: 200 })
    expect(await get({ agent })).toMatchObject({ status: 200 })
    await running.trust(newProxies)
    expect(await get({ agent })).toMatchObject({ status: 401, headers: { connection: 'close' } })
  })

  test('is not trusted under another root', async () => {
    const intermediate = await createIntermediate(people)
    const client = await intermediate.clientFor('front-proxy-client')
    expect(await get({ client })).toMatchObject({ status: 401 })
  })

  /** An authority that another one has signed, and whose certificates come with its own behind them. */
  async function createIntermediate(root: Authority): Promise<Pick<Authority, 'clientFor'>> {
    const intermediate = await createAuthority(folder, `intermediate-${Math.random()}`, root)
    return {
      clientFor: async (user) => {
        const leaf = await intermediate.clientFor(user)
        const chain = `${leaf.certFile}.chain`
        await writeFile(
          chain,
          (await readFile(leaf.certFile, 'utf8')) + (await readFile(intermediate.certFile, 'utf8')),
        )
        return { certFile: chain, keyFile: leaf.keyFile }
      },
    }
  }
})

test('the log explains why a proxy is not trusted', async () => {
  await get({ client: await people.clientFor('front-proxy-client') })
  expect(running.logged).toEqual(['client_certificate_untrusted'])
  await get({ client: await proxies.clientFor('somebody') })
  expect(running.logged).toEqual(['client_certificate_untrusted', 'front_proxy_not_allowed'])
})

test('rejects a connection upgrade before any API call, because the proxy would lose the response', async () => {
  const headers = { ...JANE, Connection: 'Upgrade', Upgrade: 'websocket' }
  expect(await get({ client: frontProxy, headers })).toMatchObject({
    status: 400,
    body: expect.stringContaining('Upgrade is not supported'),
  })
  expect(running.asked).toEqual([])
})

describe('when the front proxy CA is replaced', () => {
  test('the old one is trusted only while it is listed, even on open connections', async () => {
    const agent = await agentOf(frontProxy)
    expect(await get({ agent })).toMatchObject({ status: 200 })
    await running.trust(newProxies, proxies)
    expect(await get({ agent })).toMatchObject({ status: 200 })
    await running.trust(newProxies)
    expect(await get({ agent })).toMatchObject({ status: 401 })
  })

  test('an untrusted connection is closed, so that the next handshake uses the new one', async () => {
    const agent = await agentOf(await newProxies.clientFor('front-proxy-client'))
    const early = await get({ agent })
    expect(early).toMatchObject({ status: 401, headers: { connection: 'close' } })
    await running.trust(newProxies)
    expect(await get({ agent })).toMatchObject({ status: 200, headers: { connection: 'keep-alive' } })
  })
})

test('with a corrupt CA nobody is trusted, and the server keeps running', async () => {
  const agent = await agentOf(frontProxy)
  const broken = { certFile: join(folder, 'broken.crt'), keyFile: '' }
  await writeFile(broken.certFile, '-----BEGIN CERTIFICATE-----\nMAAA\n-----END CERTIFICATE-----\n')
  expect(await get({ agent })).toMatchObject({ status: 200 })
  await running.trust(broken)
  expect(await get({ agent })).toMatchObject({ status: 401 })
  expect(await get({ client: frontProxy })).toMatchObject({ status: 401 })
  await running.trust(proxies)
  expect(await get({ client: frontProxy })).toMatchObject({ status: 200 })
})

describe('the serving certificate is replaced', () => {
  test('new handshakes get the new one, and existing connections stay open', async () => {
    const agent = await agentOf(frontProxy)
    const before = await get({ agent })
    const first = await servedCertificate()
    await running.mount(await serving.serverFor(['localhost']))
    await running.tls.refresh()
    const second = await servedCertificate()
    expect(second.fingerprint256).not.toBe(first.fingerprint256)
    const after = await get({ agent })
    expect(after.status).toBe(200)
    expect(after.socket).toBe(before.socket)
  })

  test('the old pair stays in use while the certificate and key do not match', async () => {
    const first = await servedCertificate()
    const renewed = await serving.serverFor(['localhost'])
    const another = await serving.serverFor(['localhost'])
    for (const pair of [
      { certFile: renewed.certFile, keyFile: another.keyFile },
      { certFile: renewed.keyFile, keyFile: renewed.keyFile },
    ]) {
      await running.mount(pair)
      await running.tls.refresh()
      expect((await servedCertificate()).fingerprint256).toBe(first.fingerprint256)
    }
    expect(running.logged).toEqual(['serving_certificate_unread', 'serving_certificate_unread'])
    await running.mount(renewed)
    await running.tls.refresh()
    expect((await servedCertificate()).fingerprint256).not.toBe(first.fingerprint256)
  })
})

test('an unusable pair is reported at startup', async () => {
  const missing = { certFile: join(folder, 'none.crt'), keyFile: join(folder, 'none.key') }
  const options = { ...missing, clientAuthority: () => undefined, now: () => 0, log: () => undefined }
  await expect(openTls(options)).rejects.toThrow(
    `no serving certificate: ${missing.certFile}, ${missing.keyFile}: ENOENT`,
  )
  // Of two types, so that OpenSSL alone would keep both.
  const rsa = join(folder, 'rsa.key')
  await promisify(execFile)('openssl', ['genpkey', '-algorithm', 'RSA', '-out', rsa])
  await expect(openTls({ ...options, certFile: frontProxy.certFile, keyFile: rsa })).rejects.toThrow(
    'no serving certificate',
  )
  const mismatched = { certFile: frontProxy.certFile, keyFile: people.keyFile }
  await expect(openTls({ ...options, ...mismatched })).rejects.toThrow('no serving certificate')
})

test('TLS 1.1 fails the handshake', async () => {
  const old = connect({
    port: running.port,
    host: '127.0.0.1',
    rejectUnauthorized: false,
    maxVersion: 'TLSv1.1',
    minVersion: 'TLSv1',
    ciphers: 'DEFAULT@SECLEVEL=0',
  })
  const [error] = await once(old, 'error')
  expect(error).toBeInstanceOf(Error)
  expect(await get({ client: frontProxy })).toMatchObject({ status: 200 })
})
