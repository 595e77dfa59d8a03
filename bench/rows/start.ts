/** From spawn to the first password. Both sides have the image's flags, and call the in-memory API over HTTPS. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { getRequestListener } from '@hono/node-server'
import { exampleMintService, exampleTenant, exampleUsers, TENANT } from '../../cli/sandbox/example.ts'
import { createSandbox } from '../../cli/sandbox/sandbox.ts'
import { shippedRoles } from '../../test/support/backends/manifests.ts'
import { createAuthority } from '../../test/support/certificates.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import { buildRelease, LAST_RELEASE } from '../../test/support/tools/releases.ts'
import { createBareClient } from '../bare-client.ts'
import { imageFlags } from '../image-flags.ts'
import { type Bench, inPairs, type Row } from '../measure.ts'
import { bundleBare, copyBuild, workFolder } from '../servers.ts'

const CREDENTIAL = 'postgres-orders.web'
const MINT = `/apis/core.cozystack.io/v1alpha1/namespaces/${TENANT}/credentials/${CREDENTIAL}/mint`

export const start: Row = async (bench) => {
  const { url, ca, caFile, tokenFile, token, serving } = await startApi(bench)
  const [flags, script] = [await imageFlags(), await bundleBare(bench, 'script')]
  const bundle = join(await workFolder(bench), 'dist/node.js')

  async function measure(file: string, env: object, ready: RegExp, ask?: (port: string) => Promise<unknown>) {
    const from = performance.now()
    // The image does not use Node's compile cache.
    const options = { ready, env: { NODE_ENV: 'production', NODE_DISABLE_COMPILE_CACHE: '1', ...env } }
    const { found, stop } = await startProgram([process.execPath, ...flags, file], options)
    try {
      await ask?.(found[1] ?? '')
      return performance.now() - from
    } finally {
      await stop()
    }
  }
  const settings = {
    PORT: '0',
    MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
    MINTONCE_KUBE_URL: url,
    MINTONCE_KUBE_CA_FILE: caFile,
    MINTONCE_KUBE_TOKEN_FILE: tokenFile,
    MINTONCE_TLS_CERT_FILE: serving.certFile,
    MINTONCE_TLS_KEY_FILE: serving.keyFile,
  }
  const ask = (port: string) =>
    createBareClient({ url: `https://127.0.0.1:${port}`, ca, token })('POST', MINT)
  const timeBuild = (file: string) => () => measure(file, settings, /"event":"listening".*"port":(\d+)/, ask)
  const ours = timeBuild(bundle)
  const bare = { KUBE_URL: url, CA_FILE: caFile, TOKEN_FILE: tokenFile }
  const order = JSON.stringify({ namespace: TENANT, credential: CREDENTIAL, token })
  const baseline = () => measure(script, { ...bare, MINT: order }, /password \w+\n/)
  // Create the Secret first, so that every measured mint is an update.
  await ours()
  const pairs = await inPairs(bench, { rounds: 40 }, { ours, baseline })
  const released = timeBuild(join(await copyBuild(await buildRelease(LAST_RELEASE)), 'dist/node.js'))
  const ofRelease = await inPairs(bench, { rounds: 40 }, { ours, baseline: released })
  const withTls = { ...bare, CERT_FILE: serving.certFile, KEY_FILE: serving.keyFile }
  const floor = async (name: 'server' | 'hono') => {
    const server = await bundleBare(bench, name)
    const ours = () => measure(server, withTls, /"port":(\d+)/, ask)
    return { against: 'a bare module', ...(await inPairs(bench, { rounds: 40 }, { ours, baseline })) }
  }
  return [
    { what: 'process start to the first password', against: 'a bare module', goal: 1.3, ...pairs },
    { what: 'the same', against: `release ${LAST_RELEASE}`, goal: 1, ...ofRelease },
    { what: 'part: the bare module as a TLS server', ...(await floor('server')) },
    { what: 'floor: that server as a Hono app with one route', ...(await floor('hono')) },
  ]
}

async function startApi(bench: Bench) {
  const folder = await workFolder(bench)
  const sandbox = createSandbox({
    now: () => Date.now(),
    randomBytes: (length) => new Uint8Array(randomBytes(length)),
    manifests: [...(await shippedRoles()), ...exampleTenant()],
  })
  // The caller's token looks like a ServiceAccount's.
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url')
  const claims = { iss: 'https://kubernetes.default.svc.cluster.local', aud: ['mintonce'], sub: 'jane' }
  const token = [
    part({ alg: 'RS256', kid: 'none' }),
    part(claims),
    randomBytes(256).toString('base64url'),
  ].join('.')
  for (const { token: name, ...user } of exampleUsers)
    if (name === 'tenant-admin') sandbox.addToken(token, user)
  sandbox.addToken('mintonce', { ...exampleMintService, audiences: ['api'] })
  const tokenFile = join(folder, 'token')
  await writeFile(tokenFile, 'mintonce')

  const authority = await createAuthority(folder, 'ca')
  const serving = await authority.serverFor(['localhost', '127.0.0.1'])
  const [cert, key] = await Promise.all([readFile(serving.certFile), readFile(serving.keyFile)])
  const server = createServer(
    { cert, key },
    getRequestListener(sandbox.fetch, { overrideGlobalObjects: false }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  bench.atEnd(() => server.close())
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    url,
    ca: await readFile(authority.certFile, 'utf8'),
    caFile: authority.certFile,
    tokenFile,
    token,
    serving,
  }
}
