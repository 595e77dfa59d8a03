/** An OIDC issuer whose certificate is signed by a private CA, behind a firewall that requires a `User-Agent`. */
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { exampleAccount } from '../../cli/sandbox/example.ts'
import { createClient } from '../../src/client/client.ts'
import { createAuthority, issue } from '../support/certificates.ts'
import { type Served, serveCommand, serveWorker } from '../support/processes/cli.ts'

let url: string
let caFile: string
let token: string

beforeAll(async () => {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-issuer.'))
  const ca = await createAuthority(folder, 'ca')
  const { certFile, keyFile } = await issue(
    folder,
    'issuer',
    '/CN=issuer',
    ['subjectAltName=IP:127.0.0.1'],
    ca,
  )
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  const keys = [await exportJWK(publicKey)]
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile) }
  const server = createServer(tls, (request, response) => {
    if (!request.headers['user-agent']?.startsWith('mintonce/')) response.writeHead(403)
    response.end(
      JSON.stringify(request.url === '/keys' ? { keys } : { issuer: url, jwks_uri: `${url}/keys` }),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  caFile = ca.certFile
  token = await new SignJWT({ iss: url, aud: 'mintonce', sub: 'jane', groups: ['tenant-acme-admin'] })
    .setProtectedHeader({ alg: 'ES256' })
    .setExpirationTime('1h')
    .sign(privateKey)
  return async () => {
    server.close()
    await rm(folder, { recursive: true })
  }
})

const settings = (issuer: object = {}) => ({
  MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'AuthenticationConfiguration',
    jwt: [
      {
        issuer: { url, audiences: ['mintonce'], ...issuer },
        claimMappings: { username: { claim: 'sub', prefix: 'id:' }, groups: { claim: 'groups', prefix: '' } },
      },
    ],
  }),
})

function mintOn({ origin, stop }: Served) {
  onTestFinished(async () => void (await stop()))
  return createClient({ baseUrl: origin, token }).mint(exampleAccount)
}

test.each([
  ['a worker', () => serveWorker([], settings())],
  ['Node', () => serveCommand([], { env: settings() })],
])('on %s, the log names an untrusted certificate as the cause', async (_, serve) => {
  const served = await serve()
  expect(await mintOn(served)).toMatchObject({ failure: { code: 503 } })
  await expect.poll(served.output).toContain("discovery: the issuer's certificate is not trusted")
})

test('a worker rejects certificateAuthority, and its advice works', async () => {
  const rejecting = await serveWorker([], settings({ certificateAuthority: await readFile(caFile, 'utf8') }))
  expect(await mintOn(rejecting)).toMatchObject({ failure: { code: 500 } })
  await expect.poll(rejecting.output).toMatch(/remove this field.*NODE_EXTRA_CA_CERTS/)

  const trusting = await serveWorker([], { ...settings(), NODE_EXTRA_CA_CERTS: caFile })
  expect(await mintOn(trusting)).toMatchObject({ ok: true })
})

test('Node trusts the CA in certificateAuthority', async () => {
  const env = settings({ certificateAuthority: await readFile(caFile, 'utf8') })
  expect(await mintOn(await serveCommand([], { env }))).toMatchObject({ ok: true })
})
