import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { glob, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import { createRequire } from 'node:module'
import { type AddressInfo, createServer as createTcpServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { getRequestListener } from '@hono/node-server'
import { inject, onTestFinished, vi } from 'vitest'
import { createSandbox } from '../../cli/sandbox/sandbox.ts'
import { createAuthority } from '../support/certificates.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { withFaults } from '../support/in-memory/faults.ts'
import { type Anything, adminOf } from '../support/kube.ts'
import type { Finished } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'
import { ROOT } from '../support/root.ts'
import { LAST_RELEASE, type Version } from '../support/tools/releases.ts'
import { folderOf } from './builds.ts'

/** Loads a module or a JSON file of a version. */
export const load = (version: Version, path: string): Anything =>
  createRequire(import.meta.url)(join(folderOf(version), path))

export const startServer = (
  version: Version,
  api: Parameters<typeof startEntry>[0],
  settings: Readonly<Record<string, string>>,
) =>
  startEntry(
    api,
    { NODE_COMPILE_CACHE: inject('compileCache'), ...settings },
    { file: join(folderOf(version), 'dist/node.js') },
  )

/** Listens on loopback until the test ends. */
async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A Kubernetes API with the roles, example definitions and example tenant of the last release, until the test ends. */
export async function startCluster() {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-compat.'))
  onTestFinished(() => rm(folder, { recursive: true }))

  const { exampleTenant, exampleSecret, exampleUsers, exampleMintService } = load(
    LAST_RELEASE,
    'src/sandbox/example.ts',
  )
  const manifests = exampleTenant().concat(exampleSecret)
  for await (const file of glob(`${folderOf(LAST_RELEASE)}/deploy/{base/rbac/*,trust-anchor/rbac}.yaml`))
    manifests.push(...objectsIn(await readFile(file, 'utf8')))
  const sandbox = createSandbox({
    manifests,
    now: Date.now,
    randomBytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  })
  for (const { token, ...user } of exampleUsers) sandbox.addToken(token, user)
  sandbox.addToken('root', { username: 'root', groups: ['system:masters'], audiences: ['api', 'mintonce'] })
  sandbox.addToken('function', { ...exampleMintService, audiences: ['api'] })
  const tokenFile = join(folder, 'token')
  await writeFile(tokenFile, 'function')

  const authority = await createAuthority(folder, 'ca')
  const tls = await authority.serverFor(['127.0.0.1'])
  const faults = withFaults(sandbox.fetch)
  const listener = getRequestListener(
    (request, { outgoing }) =>
      faults.fetch(request).catch(() => {
        outgoing.destroy()
        return new Response()
      }),
    { overrideGlobalObjects: false },
  )
  const url = await listen(
    createServer({ cert: await readFile(tls.certFile), key: await readFile(tls.keyFile) }, listener),
  )

  /** Starts a version's server in front of this API. */
  async function serve(version: Version, settings: Record<string, string> = {}) {
    const api = { forProcess: async () => ({ url, caFile: authority.certFile, tokenFile }) }
    const server = await startServer(version, api, settings)
    onTestFinished(server.stop)
    return server
  }
  return { folder, url, tls, faults, serve, admin: adminOf(sandbox.admin) }
}

export interface Versions {
  /** The version of the npm package: the commands, the plugins and the client. */
  readonly tools: Version
  readonly server: Version
}

/** A cluster, two servers and the npm package. `programs/README.md` says what a program finds there. */
export async function install({ tools, server }: Versions) {
  const cluster = await startCluster()
  const { folder, tls } = cluster
  const plain = await cluster.serve(server, {
    MINTONCE_EVENTS_KEYS: 'the-key-for-events',
    MINTONCE_FLUX_KEYS: 'the-key-for-flux',
    MINTONCE_TRUST_ANCHORS: 'on',
    MINTONCE_METRICS_PORT: '0',
  })
  const secure = await cluster.serve(server, {
    MINTONCE_API_GROUP: 'credentials.cozystack.io',
    MINTONCE_TLS_CERT_FILE: tls.certFile,
    MINTONCE_TLS_KEY_FILE: tls.keyFile,
    MINTONCE_ADMISSION_PORT: '0',
  })
  const port = ({ output }: typeof plain, event: string) =>
    vi.waitUntil(() => new RegExp(`"event":"${event}".*"port":(\\d+)`).exec(output())?.[1], 60_000)
  const addresses = {
    KUBE: cluster.url,
    HTTP: `http://127.0.0.1:${plain.port}`,
    HTTPS: `https://127.0.0.1:${secure.port}`,
    METRICS: `http://127.0.0.1:${await port(plain, 'metrics_listening')}`,
    ADMISSION: `https://127.0.0.1:${await port(secure, 'admission_listening')}`,
    SILENT: await listen(createTcpServer((socket) => socket.resume().on('error', () => {}))),
  }

  return { ...cluster, addresses, bash: await openShell(folder, tools, addresses) }
}

/** Installs the npm package in `folder`. Returns a function that runs bash there, after the prelude. */
export async function openShell(folder: string, tools: Version, variables: Readonly<Record<string, string>>) {
  const bin = join(folder, 'node_modules/.bin')
  await mkdir(bin, { recursive: true })
  await symlink(folderOf(tools), join(folder, 'node_modules/mintonce'))
  await symlink(process.execPath, join(bin, 'node'))
  await symlink(join(ROOT, 'node_modules/.bin/tsc'), join(bin, 'tsc'))
  for (const [name, path] of Object.entries<string>(load(tools, 'package.json').bin))
    await symlink(join(folderOf(tools), path), join(bin, name))
  const env = {
    ...variables,
    NODE_COMPILE_CACHE: inject('compileCache'),
    HOME: folder,
    PATH: [bin, dirname(inject('kubectl')), process.env.PATH].join(':'),
    BASH_ENV: join(import.meta.dirname, 'programs/prelude.sh'),
    RELEASED: folderOf(LAST_RELEASE),
  }

  // It inherits nothing that could lead to another cluster.
  return (...args: string[]) =>
    new Promise<Finished>((resolve) => {
      const child = execFile('bash', ['--norc', ...args], { cwd: folder, env }, (_error, stdout, stderr) =>
        resolve({ code: child.exitCode ?? -1, stdout, stderr }),
      )
      child.stdin?.end()
    })
}
