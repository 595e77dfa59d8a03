import { mkdir, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Backend } from '../contract/backend.ts'
import { createTenant } from '../contract/tenant.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { sendLines } from '../support/backends/send-lines.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startControlPlane } from '../support/control-plane/start.ts'
import { adminOf, decode } from '../support/kube.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { accepts } from '../support/passwords/verify.ts'
import { runInShell, serveCommand, serveWorker } from '../support/processes/cli.ts'
import { startDaemon } from '../support/processes/daemon.ts'
import type { Running } from '../support/processes/program.ts'
import {
  createWorkerProject,
  startListening,
  type WorkerProject,
} from '../support/processes/worker-project.ts'
import { ROOT } from '../support/root.ts'
import { expectConfined } from './confined.ts'
import { execKubeconfig } from './exec-kubeconfig.ts'

const CREDENTIAL = 'postgres-orders.web'

let api: RealApiServer
beforeAll(async () => {
  api = await startRealApiServer()
})
afterAll(() => api?.stop())

const backendOf = ({ origin, output }: Pick<Running, 'output'> & { readonly origin: string }): Backend => ({
  call: (path, init) => fetch(`${origin}${path}`, init),
  callWithLines: sendLines(origin),
  joinsHeaders: true,
  admin: api.admin,
  tokenOf: api.tokenOf,
  logged: output,
  stored: api.stored,
  stop: async () => undefined,
})

async function expectMints(backend: Backend): Promise<void> {
  const tenant = await createTenant(backend)
  await tenant.release('Postgres', 'orders', { users: { web: {} } })
  const minted = await tenant.mint(CREDENTIAL)
  expect(minted.status, backend.logged()).toBe(201)
  const { data } = await tenant.secret(CREDENTIAL)
  expect(accepts(decode(data.password), minted.body.status.password)).toBe(true)
  expect((await tenant.mint(CREDENTIAL, { as: 'viewer' })).status).toBe(403)
  expect(backend.logged()).not.toContain(minted.body.status.password)
}

/** Kubeconfigs, by what they authenticate with. */
const KUBECONFIGS: readonly (readonly [string, () => Promise<string>])[] = [
  ['a client certificate', async () => api.plane.kubeconfig],
  ['an exec plugin', () => execKubeconfig(api.plane)],
]

describe.each([
  ['mintonce dev', (file: string) => serveCommand(['--kubeconfig', file])],
  ['npm start', (file: string) => serveWorker(['--context', 'mintonce-test'], { KUBECONFIG: file })],
])('%s', (_, serve) => {
  test.each(KUBECONFIGS)('mints with a kubeconfig that has %s', async (_name, kubeconfig) => {
    const serving = await serve(await kubeconfig())
    onTestFinished(async () => void (await serving.stop('SIGTERM')))
    await expectMints(backendOf(serving))
  })
})

test('wrangler dev mints through npm run dev:kube', async () => {
  const project = await createWorkerProject()
  onTestFinished(project.remove)
  await project.start(
    `npm run dev:kube -- --kubeconfig ${await execKubeconfig(api.plane)}`,
    /npx wrangler dev/,
  )
  await expectMints(backendOf(await startListening(project, 'npx wrangler dev --port 8080 --local')))
})

test('the commands that npm start prints work on an empty cluster', { timeout: 300_000 }, async () => {
  const plane = await startControlPlane({ isPlain: true })
  onTestFinished(plane.stop)
  const path = dirname(plane.binaries.kubectl)
  const env = { KUBECONFIG: plane.kubeconfig, PORT: '0' }
  const project = await createWorkerProject({ path, env })
  onTestFinished(project.remove)
  await symlink(join(ROOT, 'examples'), join(project.folder, 'examples'))
  const lines = `sed '/^---/,$d' examples/any-cluster/postgres.yaml | kubectl --kubeconfig "$KUBECONFIG" apply -f -
    npm start -- --context mintonce-test`
  const { output } = await project.start(lines, /\/revoke\n/)
  const [printed = ''] = /^NAMESPACE=.*\/mint\n/ms.exec(output()) ?? []
  const [rest = ''] = /(?<=\/mint\n).*\/revoke\n/s.exec(output()) ?? []
  const { code, stdout, stderr } = await runInShell(`
    export KUBECONFIG='${plane.kubeconfig}' HOME='${project.folder}' PATH='${path}':"$PATH"
    ${printed}
    kube get secret orders.web.account -o json | tr -d '\\n'; echo
    ${rest}`)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  const [list, minted, secret, read, revoked] = (stdout.match(/^\{.*/gm) ?? []).map((line) =>
    JSON.parse(line),
  )
  expect(list).toMatchObject({ items: [{ metadata: { name: 'orders.web' } }] })
  expect(accepts(decode(secret.data.password), minted.status.password)).toBe(true)
  expect(read.status.password.by).toBe('system:serviceaccount:default:mintonce-dev')
  expect(revoked).toMatchObject({ kind: 'CredentialRequest' })
  expect(output()).not.toContain('not ready')
})

describe('workerd with what deploy/workerd configures', () => {
  /** kubectl as this test has it, with a kubeconfig of the function's operator. */
  async function project(kubeconfig: string): Promise<WorkerProject> {
    const { plane } = api
    const bin = join(plane.folder, `bin-${Math.random().toString(36).slice(2)}`)
    await mkdir(bin)
    await symlink(plane.binaries.kubectl, join(bin, 'kubectl'))
    const created = await createWorkerProject({ path: bin, env: { KUBECONFIG: kubeconfig } })
    onTestFinished(created.remove)
    return created
  }

  /** The lines of docs/mint-service/running-as-a-worker.md, on a port that is free. */
  async function startAsDocumented(...ids: readonly BlockId[]) {
    const lines = codeOf(...ids)
    expect(lines).toContain('npx workerd serve ')
    const elsewhere = lines.replace('npx workerd serve ', 'npx workerd serve -s http=127.0.0.1:8080 ')
    // workerd needs only this one of the bundles.
    const quicker = elsewhere.replace('npm run build', 'npm run build -- worker')
    const created = await project(api.plane.kubeconfig)
    await symlink(join(ROOT, 'knative'), join(created.folder, 'knative'))
    return { ...(await startListening(created, quicker)), folder: join(created.folder, 'deploy/workerd') }
  }

  beforeAll(async () => api.plane.apply(await build('deploy/base', api.plane)))

  test('mints with the token of the ServiceAccount, which cannot overwrite another Secret', async () => {
    await expectMints(backendOf(await startAsDocumented('#worker-workerd')))
    const { data } = await adminOf(api.admin).get('/api/v1/namespaces/mintonce/secrets/mintonce-workerd')
    await expectConfined(api.plane, `--token=${decode(data.token)}`)
  })

  test('mints a password with a TTL once the CronJob and the setting are in place', async () => {
    const tenant = await createTenant(
      backendOf(await startAsDocumented('#worker-workerd-expiry', '#worker-workerd')),
    )
    await tenant.release('Postgres', 'orders', { users: { web: {} } })
    const minted = await tenant.mint(CREDENTIAL, { body: { spec: { expirationSeconds: 600 } } })
    expect(minted.body.status).toMatchObject({ expiresAt: expect.any(String) })
    const { spec } = await adminOf(api.admin).get(
      '/apis/batch/v1/namespaces/mintonce/cronjobs/mintonce-expiry',
    )
    expect(spec.jobTemplate.spec.template.spec.containers).toMatchObject([
      { image: expect.stringMatching(/:\d/) },
    ])
  })

  test('mints with a client certificate, which cannot overwrite another Secret', async () => {
    const { binaries, kubeconfig, caFile, folder } = api.plane
    const flags = [
      `--kubeconfig=${kubeconfig}`,
      '--controllers=certificatesigningrequest-signing-controller',
      `--cluster-signing-cert-file=${caFile}`,
      `--cluster-signing-key-file=${caFile.replace(/\.crt$/, '.key')}`,
      '--leader-elect=false',
      '--secure-port=0',
    ]
    const signer = await startDaemon(
      'signer',
      binaries.kubeControllerManager,
      flags,
      join(folder, 'signer.log'),
    )
    onTestFinished(signer.end)
    const worker = await startAsDocumented('#worker-workerd-certificate')
    await expectMints(backendOf(worker))
    await expectConfined(
      api.plane,
      `--client-certificate=${join(worker.folder, 'client.crt')}`,
      `--client-key=${join(worker.folder, 'client.key')}`,
    )
  })

  test('rejects an API server whose certificate is signed by another CA', async () => {
    const { plane } = api
    const created = await project(plane.kubeconfig)
    const { host } = new URL(plane.url)
    const lines = `npm run build -- worker
      cd deploy/workerd
      cp ${plane.requestHeader.caFile} ca.crt
      KUBE_TOKEN=a-secret-token npx workerd serve -s http=127.0.0.1:8080 -e kube=${host} config.capnp`
    const { origin, output } = await startListening(created, lines)
    const ready = await fetch(`${origin}/readyz`)
    expect([ready.status, await ready.text()]).toEqual([
      503,
      expect.stringContaining('not ready: the Kubernetes API: kube_unreachable'),
    ])
    await expect.poll(output).toContain('not trusted')
    expect(output()).not.toContain('a-secret-token')
  })
})
