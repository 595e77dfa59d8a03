import { spawn } from 'node:child_process'
import { symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Miniflare } from 'miniflare'
import { describe, expect, onTestFinished, test } from 'vitest'
import { bundleWorker, RUNTIME } from '../../../dev/bundle-worker.ts'
import { bindingTo } from '../../../dev/kube-binding.ts'
import { ISOLATED, workerConfig } from '../../../dev/worker-config.ts'
import { startSandboxApiServer } from '../../support/backends/sandbox-api-server.ts'
import { temporaryFolder } from '../../support/network/loopback.ts'
import { type BlockId, codeOf } from '../../support/pages/code.ts'
import { readPage, readText } from '../../support/pages/page.ts'
import { answersTo, ended } from '../../support/processes/cli.ts'
import { buildPlugins } from '../../support/processes/plugins.ts'
import { freePorts } from '../../support/processes/ports.ts'
import { createWorkerProject, startListening } from '../../support/processes/worker-project.ts'
import { installed } from '../../support/tools/path.ts'

/** The lines of the only block with this mark, without comments. */
const linesOf = (id: BlockId): readonly string[] =>
  codeOf(id)
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))

/** Pastes the call of the README. */
async function expectMint(origin: string): Promise<void> {
  const script = codeOf('#readme-curl').replace('http://127.0.0.1:8080', origin)
  expect(await answersTo(script)).toMatchObject([
    { status: { username: 'web', password: expect.stringMatching(/^[A-Za-z0-9]{32}$/) } },
  ])
}

describe('commands', () => {
  test('the worker in Miniflare mints on the given port, also for the plugin without kubectl or a kubeconfig', async () => {
    const project = await createWorkerProject()
    onTestFinished(project.remove)
    const [port] = await freePorts(1)
    await project.start(codeOf('#worker-start').replace('9000', String(port)), /\/revoke\n/)
    await expectMint(`http://127.0.0.1:${port}`)

    const plugins = await buildPlugins()
    onTestFinished(plugins.remove)
    // Only the tools that the block and the launcher run, so that there is no kubectl.
    const tools = await temporaryFolder()
    for (const name of ['node', 'printenv', 'readlink'])
      await symlink(installed(name) ?? name, join(tools, name))
    const script = codeOf('#worker-plugin').replace('9000', String(port))
    const options = { cwd: dirname(plugins.bin), env: { PATH: tools, HOME: tools } }
    const { code, stdout, stderr } = await ended(spawn('/bin/sh', ['-ec', script], options))
    expect({ code, stdout }, stderr).toEqual({ code: 0, stdout: expect.stringMatching(/^web\n\w{32}\n$/) })
    const credential = `http://127.0.0.1:${port}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/postgres-orders.web`
    const read = await fetch(credential, { headers: { Authorization: 'Bearer tenant-admin' } })
    expect(await read.json()).toMatchObject({ status: { password: { origin: 'Revoked' } } })
  })

  test('wrangler dev mints through dev:kube, with the secret that dev:kube generates', async () => {
    const [helper = '', wrangler = '', ...more] = linesOf('#worker-wrangler-dev')
    expect(more).toEqual([])
    const project = await createWorkerProject()
    onTestFinished(project.remove)
    const { output } = await project.start(helper, /npx wrangler dev/)
    expect(output()).toContain(wrangler)
    const { origin } = await startListening(project, wrangler)
    await expectMint(origin)
  })

  test('without dev:kube, wrangler dev logs advice that works', async () => {
    const project = await createWorkerProject()
    onTestFinished(project.remove)
    const [kube = '', wrangler = ''] = linesOf('#worker-wrangler-dev')
    const { origin, output, stop } = await startListening(project, wrangler)
    expect((await fetch(`${origin}/readyz`)).status).toBe(503)
    await expect.poll(output).toMatch(/npm run dev:kube.*restart Wrangler/)

    await project.start(kube, /restart it if it is already running/)
    await stop('SIGTERM')
    await expectMint((await startListening(project, wrangler)).origin)
  })
})

test('the proxy worker forwards calls to the cluster', async () => {
  const guide = await readText('deploy/cloudflare/README.md')
  const [script = ''] = [...guide.matchAll(/```js\n(.*?)```/gs)].map(([, code]) => code)
  const api = await startSandboxApiServer()
  const asked: Request[] = []
  const cluster = bindingTo(async (request) => {
    asked.push(request.clone())
    return api.asFunction(request)
  })
  const mintService = workerConfig({
    name: 'mintonce',
    script: await bundleWorker(),
    compatibilityFlags: RUNTIME.compatibilityFlags,
    variables: { KUBE_TOKEN: 'of-the-function', MINTONCE_LOG_LEVEL: 'error' },
    services: { KUBE: { type: 'worker', worker: 'kube' } },
  })
  const proxy = workerConfig({
    name: 'kube',
    script,
    variables: { SERVER: 'api.example.org:6443' },
    services: { CLUSTER: { type: 'fetcher', handler: cluster } },
  })
  const workers = new Miniflare({ ...ISOLATED, workers: [{ config: mintService }, { config: proxy }] })
  onTestFinished(async () => {
    await workers.dispose()
    await api.stop()
  })
  const { origin } = await workers.ready
  const path = '/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials'
  const answer = await fetch(`${origin}${path}`, {
    headers: { Authorization: `Bearer ${await api.tokenOf('tenant-acme', 'somebody')}` },
  })
  expect(await answer.json()).toMatchObject({ code: 403, message: expect.stringContaining(':somebody"') })
  const [review] = asked
  expect(review?.url).toBe('https://api.example.org:6443/apis/authentication.k8s.io/v1/tokenreviews')
  expect(review?.headers.get('authorization')).toBe('Bearer of-the-function')
  expect(await review?.json()).toMatchObject({ spec: { token: 'token-of-tenant-acme-somebody' } })
})

describe('the ways to start it', () => {
  test('use the same compatibility date and flags', async () => {
    const sources = await Promise.all(
      ['wrangler.toml', 'deploy/cloudflare/wrangler.toml', 'deploy/workerd/mint-service.capnp'].map(readText),
    )
    for (const source of sources) {
      const [, date] = /ompatibility_?[dD]ate = "([^"]+)"/.exec(source) ?? []
      const [, flags = ''] = /ompatibility_?[fF]lags = \[([^\]]*)\]/.exec(source) ?? []
      expect(date).toBe(RUNTIME.compatibilityDate)
      expect(flags.split(',').map((flag) => flag.trim().replaceAll('"', ''))).toEqual(
        RUNTIME.compatibilityFlags,
      )
    }
  })

  test('workerd is given the settings that the page lists, which are all but those about files and sockets', async () => {
    const { text: section } = await readPage('docs/reference/configuration.md#on-a-worker')
    const paragraphs = section
      .split('\n\n')
      .map((text): string[] => text.match(/(?<=`)MINTONCE_\w+(?=`)/g) ?? [])
    const listed = paragraphs.find((names) => names.includes('MINTONCE_API_GROUP')) ?? []
    const bound = [
      ...(await readText('deploy/workerd/mint-service.capnp')).matchAll(
        /\(name = "(\w+)", fromEnvironment = "(\w+)"\)/g,
      ),
    ]
    for (const [, name, variable] of bound) expect(name).toBe(variable)
    expect(bound.map(([, name]) => name)).toEqual(['KUBE_TOKEN', ...listed])

    const settings = await readText('docs/reference/configuration.md')
    const known = [...settings.matchAll(/^\| `(MINTONCE_\w+)` \|/gm)].map(([, name = '']) => name)
    const isElsewhere =
      /_TLS_|_(FILE|URL|PORT|ADDRESS)$|_(DRAIN|REQUEST_HEADER_MAX_AGE)_SECONDS$|_FRONT_PROXY|_WEBHOOK_HOSTS$/
    expect(known.filter((name) => !isElsewhere.test(name)).toSorted()).toEqual(listed.toSorted())
  })

  test('the two workerd configurations differ only in the client certificate', async () => {
    const [token = '', certificate = ''] = await Promise.all(
      ['config', 'client-certificate'].map((name) => readText(`deploy/workerd/${name}.capnp`)),
    )
    const plain = (source: string) => source.replace(/^ *#.*$/gm, '').replace(/\s+/g, '')
    const keypair = ',keypair=(privateKey=embed"client.key",certificateChain=embed"client.crt")'
    expect(plain(certificate).replace(keypair, '')).toBe(plain(token))
  })
})
