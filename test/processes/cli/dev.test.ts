import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { clusterBanner } from '../../../cli/local-server/banner.ts'
import type { ApiServer } from '../../support/backends/api-server.ts'
import { startSandboxApiServer } from '../../support/backends/sandbox-api-server.ts'
import {
  answersTo,
  pasteable,
  runCommand,
  runInShell,
  type Served,
  serveCommand,
} from '../../support/processes/cli.ts'
import { ROOT } from '../../support/root.ts'
import { TENANT_ITEMS } from '../quick-start.ts'
import { refusalOf } from '../refusal.ts'

const CLUSTER = {
  path: "/jo's file",
  context: 'kind-acme',
  server: 'https://127.0.0.1:6443',
  namespace: 'shop',
}

async function served(args: readonly string[] = [], env: Readonly<Record<string, string>> = {}) {
  const serving = await serveCommand(args, { env })
  onTestFinished(async () => void (await serving.stop()))
  return serving
}

/** A kubeconfig of the function's own identity. Its current context is another one. */
async function kubeconfigOf(api: ApiServer, server?: string): Promise<string> {
  const { url, tokenFile } = await api.forProcess()
  const path = `${tokenFile}.kubeconfig`
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'acme', cluster: { server: server ?? url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'function', user: { token: await readFile(tokenFile, 'utf8') } }],
    contexts: [{ name: 'acme', context: { cluster: 'acme', user: 'function' } }],
    'current-context': 'away',
  }
  await writeFile(path, JSON.stringify(kubeconfig))
  return path
}

describe('dev', () => {
  let sandbox: Served
  beforeAll(async () => {
    sandbox = await serveCommand([])
  })
  afterAll(async () => void (await sandbox.stop()))

  test('prints lines that list, mint, read and revoke when they are pasted', async () => {
    const answers = await answersTo(pasteable(sandbox.output()))
    expect(answers).toMatchObject([
      { kind: 'CredentialList', apiVersion: 'core.cozystack.io/v1alpha1', items: TENANT_ITEMS },
      { kind: 'CredentialRequest', status: { username: 'web', password: expect.stringMatching(/^\w{32}$/) } },
      { kind: 'Credential', status: { password: { origin: 'Minted', by: 'jane@example.org' } } },
      { kind: 'CredentialRequest', status: { username: 'web' } },
    ])
    expect(answers[3].status).not.toHaveProperty('password')
  })

  test('the credentials and tokens that it prints work as described', async () => {
    const { output, origin } = sandbox
    const examples = [
      { namespace: 'db', line: /^db +(.*)/m, count: 4 },
      { namespace: 'tenant-acme', line: /^tenant-acme +(.*)/m, count: 6 },
    ]
    for (const { namespace, line, count } of examples) {
      const names = line.exec(output())?.[1]?.match(/[\w-]+\.[\w-]+/g) ?? []
      expect(names).toHaveLength(count)
      for (const group of ['credentials.cozystack.io', 'core.cozystack.io']) {
        const api = `${origin}/apis/${group}/v1alpha1/namespaces/${namespace}/credentials`
        const mint = async (name: string, token: string) => {
          const headers = { Authorization: `Bearer ${token}` }
          return (await fetch(`${api}/${name}/mint`, { method: 'POST', headers })).status
        }
        for (const name of names) {
          expect(await mint(name, 'tenant-admin'), name).toBe(201)
          expect(await mint(name, 'pipeline'), name).toBe(201)
          expect(await mint(name, 'tenant-viewer'), name).toBe(403)
          expect(await mint(name, 'stranger'), name).toBe(403)
        }
      }
    }
    for (const token of ['tenant-viewer', 'pipeline', 'stranger']) expect(output()).toContain(`${token} (`)
  })

  test('the redirect to the web UI names the mint route, for curl', async () => {
    const response = await fetch(sandbox.origin, { redirect: 'manual' })
    expect([response.status, await response.text()]).toEqual([302, expect.stringContaining('/NAME/mint')])
  })

  test('rejects -f together with a cluster', async () => {
    expect(await runCommand(['dev', '-f', 'app.yaml', '--kubeconfig', 'missing.yaml'])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/--filename.* cannot be used with .*--kubeconfig/),
    })
  })

  test('listens on loopback only', () => {
    expect(sandbox.origin).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
  })

  test('serves the group and the audience that the environment names', async () => {
    const { origin, output } = await served([], {
      MINTONCE_API_GROUP: 'credentials.cozystack.io',
      MINTONCE_AUDIENCES: 'another',
    })
    expect(output()).toContain('/apis/credentials.cozystack.io/v1alpha1/')
    expect((await fetch(`${origin}/apis/core.cozystack.io/v1alpha1`)).status).toBe(404)
    expect((await runInShell(pasteable(output()))).stdout).toContain('"password":"')
  })

  test.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const)('exits on %s, even with an open connection', async (signal, code) => {
    const { origin, stop } = await served()
    await (await fetch(`${origin}/livez`)).text()
    expect(await stop(signal)).toBe(code)
  })

  test('reports the port that is in use, and exits with 1', async () => {
    const { port } = new URL(sandbox.origin)
    const { code, stderr } = await runCommand(['dev'], { env: { PORT: port } })
    expect(code).toBe(1)
    expect(stderr).toBe(
      `mintonce: 127.0.0.1:${port} is in use: choose another port with PORT (0: any that is free)\n`,
    )
  })

  test('with a kubeconfig, it uses that cluster and user', async () => {
    const api = await startSandboxApiServer()
    onTestFinished(api.stop)
    const { origin, output } = await served(['--kubeconfig', await kubeconfigOf(api), '--context', 'acme'])
    expect(output()).toContain('context acme (http://127.0.0.1:')
    const token = await api.tokenOf('tenant-acme', 'someone')
    const answer = await fetch(
      `${origin}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials`,
      { headers: { Authorization: `Bearer ${token}` } },
    )
    expect(await answer.json()).toMatchObject({
      code: 403,
      message: expect.stringContaining('system:serviceaccount:tenant-acme:someone'),
    })
  })

  test('warns about an unreachable cluster, and serves anyway', async () => {
    const api = await startSandboxApiServer()
    onTestFinished(api.stop)
    const path = await kubeconfigOf(api, 'https://127.0.0.1:1')
    const { origin, output } = await served(['--kubeconfig', path, '--context', 'acme'])
    await expect.poll(output).toContain('not ready: the Kubernetes API: kube_unreachable')
    expect((await fetch(`${origin}/livez`)).status).toBe(200)
  })
})

test('for a cluster, it prints a command that gets a token for the first audience', () => {
  const lines = clusterBanner(
    {
      origin: 'http://127.0.0.1:8080',
      group: 'core.cozystack.io',
      audiences: ['mintonce', 'second'],
      hasWebUi: false,
    },
    CLUSTER,
  )
  expect(lines).toContain('context kind-acme (https://127.0.0.1:6443)')
  expect(lines).toContain("kubectl --kubeconfig '/jo'\\''s file' --context kind-acme ")
  expect(lines).toContain('NAMESPACE=shop ')
  expect(lines).toContain('TOKEN=$(kube create token mintonce-dev --audience mintonce)')
  expect(lines).not.toContain('tenant-admin')
})

// npm passes a signal to its shell, which does not pass it on.
test('stopping "npm run dev" stops the server', async () => {
  const env = { PATH: process.env.PATH ?? '', HOME: process.env.HOME ?? '', PORT: '0' }
  const npm = spawn('npm', ['run', 'dev'], { env, cwd: ROOT })
  onTestFinished(() => void npm.kill('SIGKILL'))
  let output = ''
  npm.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk
  })
  const origin = () => /served on (http:\/\/\S+?)\. /.exec(output)?.[1]
  await expect.poll(origin).toBeDefined()
  expect((await fetch(`${origin()}/livez`)).status).toBe(200)
  const ended = once(npm, 'close')
  npm.kill('SIGTERM')
  await ended
  await expect.poll(() => refusalOf(origin() ?? '')).toBe('ECONNREFUSED')
})

test('every dev script replaces its shell, so that signals reach it', async () => {
  const { scripts } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8'))
  const dev = Object.entries(scripts).filter(([name]) => /^(dev|start)\b/.test(name))
  expect(dev.length).toBeGreaterThan(2)
  for (const [, script] of dev) expect(script).toMatch(/^exec node /)
})
