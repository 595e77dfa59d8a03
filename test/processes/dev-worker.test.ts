import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createClient } from '../../src/client/client.ts'
import { answersTo, ended, pasteable, type Served, serveWorker } from '../support/processes/cli.ts'
import { ROOT } from '../support/root.ts'
import { TENANT_ITEMS } from './quick-start.ts'
import { refusalOf } from './refusal.ts'

/** Runs `npm start -- …` until it ends by itself. */
const runWorker = (args: readonly string[], env: Readonly<Record<string, string>> = {}) =>
  ended(
    spawn(process.execPath, [join(ROOT, 'dev/worker.ts'), ...args], {
      env: { PATH: process.env.PATH, PORT: '0', ...env },
    }),
  )

async function served(env: Readonly<Record<string, string>> = {}) {
  const serving = await serveWorker(['--sandbox'], env)
  onTestFinished(async () => void (await serving.stop()))
  return serving
}

describe('npm start, by default on the sandbox', () => {
  let sandbox: Served
  beforeAll(async () => {
    sandbox = await serveWorker([])
  })
  afterAll(async () => void (await sandbox?.stop()))

  test('does not offer the web UI, which a worker serves only behind a proxy', () => {
    expect(sandbox.output()).not.toContain('/ui/')
  })

  test('prints lines that list, mint, read and revoke when they are pasted', async () => {
    const answers = await answersTo(pasteable(sandbox.output()))
    expect(answers).toMatchObject([
      { kind: 'CredentialList', items: TENANT_ITEMS },
      { kind: 'CredentialRequest', status: { username: 'web', password: expect.stringMatching(/^\w{32}$/) } },
      { kind: 'Credential', status: { password: { origin: 'Minted', by: 'jane@example.org' } } },
      { kind: 'CredentialRequest', status: { username: 'web' } },
    ])
    // The log of the worker is beside the lines, without the password.
    expect(sandbox.output()).toContain('"operation":"Mint"')
    expect(sandbox.output()).not.toContain(answers[1].status.password)
  })

  test('revokes a password when it expires', async () => {
    const web = `${sandbox.origin}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/orders.web`
    const headers = { Authorization: 'Bearer tenant-admin', 'Content-Type': 'application/json' }
    const body = JSON.stringify({ spec: { expirationSeconds: 10 } })
    expect((await fetch(`${web}/mint`, { method: 'POST', headers, body })).status).toBe(201)
    await expect
      .poll(async () => (await fetch(web, { headers })).json(), { interval: 500 })
      .toMatchObject({ status: { password: { origin: 'Revoked', by: 'system:mintonce:expiry' } } })
  })

  test('applies the password of a team member while the request waits', async () => {
    const client = createClient({ baseUrl: sandbox.origin, token: 'tenant-admin' })
    const minted = await client.mint({ namespace: 'db', name: 'orders.analysts' }, { waitSeconds: 30 })
    expect(minted).toMatchObject({ value: { status: { applied: true } } })
  })

  test('mints for the self-declared account in the namespace db', async () => {
    const client = createClient({ baseUrl: sandbox.origin, token: 'tenant-admin' })
    expect(await client.mint({ namespace: 'db', name: 'orders.web' })).toMatchObject({ ok: true })
  })

  test('listens on loopback only', () => {
    expect(sandbox.origin).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
  })

  test('reports the port that is in use, and exits with 1', async () => {
    const { port } = new URL(sandbox.origin)
    const { code, stderr } = await runWorker(['--sandbox'], { PORT: port })
    expect(code).toBe(1)
    expect(stderr).toBe(
      `mintonce: 127.0.0.1:${port} is in use: choose another port with --port (0: any that is free)\n`,
    )
  })
})

test.each([
  ['SIGINT', 130],
  ['SIGTERM', 143],
] as const)('npm start exits on %s and stops workerd', async (signal, code) => {
  const { origin, stop } = await served()
  await (await fetch(`${origin}/livez`)).text()
  expect(await stop(signal)).toBe(code)
  await expect.poll(() => refusalOf(origin)).toBe('ECONNREFUSED')
})

test('npm start passes its environment variables to the worker', async () => {
  const { origin, output } = await served({ MINTONCE_API_GROUP: 'credentials.cozystack.io' })
  const path = '/apis/credentials.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials'
  expect(output()).toContain(`API=${origin}${path}`)
  expect((await fetch(`${origin}${path}`)).status).toBe(401)
})

test.each([
  [['--sandbox', '--context', 'kind'], {}, '--sandbox takes no cluster'],
  [['-f', 'app.yaml', '--kubeconfig', 'missing.yaml'], {}, '-f loads manifests only into the sandbox'],
  [['-f', 'app.yaml'], { INIT_CWD: '/missing' }, '/missing/app.yaml: cannot be read'],
  [['--database'], {}, 'run "npm run dev -- --database"'],
  [['app.yaml'], {}, 'put "--" before the flags'],
  [['--port', '65536'], {}, '--port must be a number from 0 to 65535'],
  [
    ['--sandbox'],
    { MINTONCE_AUTHENTICATION_CONFIG_FILE: '/etc/authentication.yaml' },
    'this runtime has no files: use MINTONCE_AUTHENTICATION_CONFIG',
  ],
])('npm start with %j and %j reports the error and exits with 1', async (args, env, message) => {
  const { code, stdout, stderr } = await runWorker(args, env)
  expect(code).toBe(1)
  expect(stdout).toBe('')
  expect(stderr).toContain(`mintonce: `)
  expect(stderr).toContain(message)
})

test.each([
  ['worker', 'npm start'],
  ['kube', 'npm run dev:kube'],
])('dev/%s.ts --help prints its help', async (name, usage) => {
  const done = await ended(spawn(process.execPath, [join(ROOT, `dev/${name}.ts`), '--help']))
  expect(done).toEqual({ code: 0, stdout: expect.stringContaining(`${usage} --`), stderr: '' })
})

test('a worker rejects MINTONCE_FRONT_PROXY', async () => {
  const { origin, output } = await served({
    MINTONCE_TLS_CERT_FILE: '/tls.crt',
    MINTONCE_TLS_KEY_FILE: '/tls.key',
    MINTONCE_FRONT_PROXY: 'on',
  })
  expect((await fetch(`${origin}/livez`)).status).toBe(500)
  // The log comes by another way than the answer.
  await expect.poll(output).toContain('MINTONCE_FRONT_PROXY: a worker sees no client certificate')
})

test('npm start reports an unreachable cluster, and keeps serving', async () => {
  const kubeconfig = join(import.meta.dirname, 'nowhere.kubeconfig.json')
  const { origin, output, stop } = await serveWorker(['--kubeconfig', kubeconfig])
  onTestFinished(async () => void (await stop()))
  expect(output()).toContain('context nowhere (https://127.0.0.1:1)')
  await expect.poll(output).toContain('not ready: the Kubernetes API: kube_error')
  expect(output()).toContain('the Kubernetes API did not answer: ECONNREFUSED')
  expect((await fetch(`${origin}/livez`)).status).toBe(200)
})
