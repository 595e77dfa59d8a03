/** The CAs of clusters that kubeadm did not make. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Authority, createAuthority, type KeyPair } from '../support/certificates.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../support/control-plane/api-service.ts'
import { certificateFetch } from '../support/control-plane/client.ts'
import { buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { accepts } from '../support/passwords/verify.ts'
import { startEntry } from '../support/processes/entry.ts'

const MINT = `/apis/${GROUP}/v1alpha1/namespaces/default/credentials/web/mint`
const PROXY = 'system:auth-proxy'

let folder: string
let root: Authority
let middle: Authority
let forUsers: Authority
let forProxy: Authority
let forServers: Authority

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-front-proxies.'))
  root = await createAuthority(folder, 'root')
  middle = await createAuthority(folder, 'intermediate', root)
  forUsers = await createAuthority(folder, 'client-ca', middle)
  forProxy = await createAuthority(folder, 'request-header-ca', middle)
  forServers = await createAuthority(folder, 'server-ca', middle)
})
afterAll(() => rm(folder, { recursive: true }))

async function bundle(...parts: readonly KeyPair[]): Promise<string> {
  const file = join(folder, `${crypto.randomUUID()}.pem`)
  await writeFile(file, await Promise.all(parts.map(({ certFile }) => readFile(certFile))))
  return file
}

/** A cluster with these CAs for its front proxy and its users, and with mintonce's rights and one account. */
async function startCluster(proxyCas: readonly KeyPair[], userCas: readonly KeyPair[], allowedNames: string) {
  const [proxy, server] = [await forProxy.clientFor(PROXY), await forServers.serverFor(['localhost'])]
  const plane: ControlPlane = await startControlPlane({
    isPlain: true,
    moreUserCas: await readFile(await bundle(...userCas), 'utf8'),
    allowedNames,
    apiServerFlags: [
      `--requestheader-client-ca-file=${await bundle(...proxyCas)}`,
      `--proxy-client-cert-file=${await bundle(proxy, ...proxyCas)}`,
      `--proxy-client-key-file=${proxy.keyFile}`,
      // mintonce calls this name, and knows only the intermediate that signed the certificate.
      `--tls-sni-cert-key=${server.certFile},${server.keyFile}:localhost`,
    ],
  })
  const objects = objectsIn(await buildOverlay({ resources: ['deploy/standalone'] }, plane))
  await plane.apply(objects.filter(({ kind }) => kind !== 'APIService'))
  const metadata = {
    name: 'web.account',
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  }
  await plane.apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { username: 'web' } }])
  const tokenFile = join(plane.folder, 'function.token')
  await writeFile(tokenFile, await plane.tokenOf('mintonce', 'mintonce'))
  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, '127.0.0.1'])
  const access = { url: plane.url.replace('127.0.0.1', 'localhost'), caFile: forServers.certFile, tokenFile }
  const front = {
    MINTONCE_TLS_CERT_FILE: certFile,
    MINTONCE_TLS_KEY_FILE: keyFile,
    MINTONCE_FRONT_PROXY: 'on',
  }
  const start = (settings: Readonly<Record<string, string>> = {}) =>
    startEntry({ forProcess: async () => access }, { MINTONCE_API_GROUP: GROUP, ...front, ...settings })

  /** Mints through the API server, and then directly with each certificate, as a user that it names itself. */
  async function serve(settings: Readonly<Record<string, string>>, ...certificates: readonly KeyPair[]) {
    const entry = await start(settings)
    try {
      await registerApiService(plane, entry.port, GROUP)
      const minted: Anything = JSON.parse(
        (await plane.kubectl(['create', '--raw', MINT, '-f', '-'], '{}')).stdout,
      )
      const stored = await succeed(plane, ['get', 'secret', 'web.account', '-o', 'jsonpath={.data.password}'])
      expect(accepts(atob(stored), minted.status.password)).toBe(true)
      const url = `https://127.0.0.1:${entry.port}`
      const headers = {
        'x-remote-user': 'admin',
        'x-remote-group': 'system:masters',
        'content-type': 'application/json',
      }
      const codes: number[] = []
      for (const pair of certificates) {
        const client = await certificateFetch(url, plane.caFile, pair)
        codes.push(
          (await client.fetch(new Request(url + MINT, { method: 'POST', headers, body: '{}' }))).status,
        )
        client.close()
      }
      return codes
    } finally {
      await entry.stop()
    }
  }
  return { start, serve, [Symbol.asyncDispose]: plane.stop }
}

/** A user's certificate with the front proxy's name, and with its whole chain. */
async function impostor(): Promise<KeyPair> {
  const pair = await forUsers.clientFor(PROXY)
  return { ...pair, certFile: await bundle(pair, forUsers, middle, root) }
}

test('works without configuration when every CA is an intermediate and no root is published', async () => {
  await using cluster = await startCluster([forProxy], [forUsers], PROXY)
  expect(await cluster.serve({}, await forProxy.clientFor(PROXY), await impostor())).toEqual([201, 401])
})

test('requires both pins when the bundles share a root and any name is allowed, as with custom CAs on k3s', async () => {
  await using cluster = await startCluster([forProxy, middle, root], [forUsers, middle, root], '')
  const refusal = await cluster.start().then(() => '', String)
  expect(refusal).toMatch(/allowed-names: is empty.*set MINTONCE_FRONT_PROXY_NAMES/)
  const [, fingerprint = ''] =
    /request-header-ca", set MINTONCE_FRONT_PROXY_CA_SHA256=(\w+)/.exec(refusal) ?? []
  const pins = { MINTONCE_FRONT_PROXY_CA_SHA256: fingerprint, MINTONCE_FRONT_PROXY_NAMES: PROXY }
  for (const [name, value] of Object.entries(pins))
    await expect(cluster.start({ [name]: value })).rejects.toThrow('the front proxy cannot be trusted')

  const certificates = [await forProxy.clientFor(PROXY), await forProxy.clientFor('other'), await impostor()]
  expect(await cluster.serve(pins, ...certificates)).toEqual([201, 401, 401])
})
