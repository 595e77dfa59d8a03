/** The Cloudflare guide, with a real kube-apiserver and PostgreSQL. Nothing here contacts Cloudflare. */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import type { Fetch } from '../../src/core/deps.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { createAuthority } from '../support/certificates.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, adminOf, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { AUDIENCE, type HostedWorker, startHostedWorker, vpcService } from './cloudflare-worker.ts'
import { expectConfined } from './confined.ts'
import { type OidcIssuer, startIssuer } from './oidc-issuer.ts'
import { type QuickStart, startQuickStart } from './quick-start.ts'

const PAGE = 'deploy/cloudflare/README.md'
const CREDENTIALS = '/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials'
const SUBJECT = 'worker:WORKER_ID'
const TOKEN_SECONDS = 20
/** Cloudflare's lowest limit is 32 invocations, of which the worker itself is the first. */
const MAX_CALLS = 31

let folder: string
let issuer: OidcIssuer
let cluster: QuickStart
let kube: Fetch

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-cloudflare.'))
  const authority = await createAuthority(folder, 'issuer')
  issuer = await startIssuer({ serverCertificateFor: authority.serverFor })
  const config = parse(codeOf('#cloudflare-authentication'))
  const certificateAuthority = await readFile(authority.certFile, 'utf8')
  Object.assign(config.jwt[0].issuer, { url: issuer.url, certificateAuthority })
  const file = join(folder, 'authentication.yaml')
  await writeFile(file, stringify(config))
  cluster = await startQuickStart([`--authentication-config=${file}`])

  const page = await follow(PAGE, cluster.plane)
  await page.run('#cloudflare-ca', '#cloudflare-caller')
  kube = vpcService(cluster.plane.url, await readFile(join(page.folder, 'deploy/cloudflare/ca.crt'), 'utf8'))
  await page.remove()
  await eventually('kube-apiserver trusts the issuer', async () => (await statusWith(await sign())) === 200)
})
afterAll(async () => {
  await cluster?.stop()
  issuer?.stop()
  await rm(folder, { recursive: true, force: true })
})

const sign = (seconds = TOKEN_SECONDS, sub = SUBJECT): Promise<string> =>
  issuer.sign({ aud: AUDIENCE, sub, exp: Math.floor(Date.now() / 1000) + seconds })

const statusWith = async (token: string): Promise<number> =>
  (await kube(new Request(`${KUBE_ORIGIN}/api`, { headers: { Authorization: `Bearer ${token}` } }))).status

async function open(edit: (script: string) => string): Promise<Followed> {
  const page = await follow(PAGE, cluster.plane, edit)
  onTestFinished(page.remove)
  return page
}

async function startWorker(token: Parameters<typeof startHostedWorker>[1], through = kube) {
  const worker = await startHostedWorker(through, token)
  onTestFinished(worker.stop)
  return worker
}

async function mint({ origin }: HostedWorker, spec: object = {}): Promise<Anything> {
  const token = await cluster.plane.tokenOf('db', 'reports', ['mintonce'])
  const answer = await fetch(`${origin}${CREDENTIALS}/orders.analysts/mint`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' },
    body: JSON.stringify({ spec }),
  })
  return answer.json()
}

async function expectCurlMints(worker: HostedWorker): Promise<void> {
  const page = await open(
    (script) => `unset -f curl\n${script.replace('https://mintonce.example.org', worker.origin)}`,
  )
  const { status } = JSON.parse(await page.run('#cloudflare-mint'))
  expect(status.applied).toBe(true)
  expect(await cluster.canLogIn(status)).toBe(true)
  expect(worker.logged()).not.toContain(status.password)
}

/** PostgreSQL would also reject the password by itself, so this reads the Secret. */
async function expectExpires(worker: HostedWorker): Promise<void> {
  const { status } = await mint(worker, { expirationSeconds: 10 })
  async function originAfterCron(): Promise<string> {
    expect(await worker.cron()).toBe('ok')
    const { items } = await adminOf(cluster.plane.adminFetch).get('/api/v1/namespaces/db/secrets')
    const secret = items.find(({ data }: Anything) => decode(data?.username ?? '') === status.username)
    return secret.metadata.annotations['credentials.cozystack.io/origin']
  }
  expect(status.password).toBeDefined()
  await expect.poll(originAfterCron, { interval: 1000 }).toBe('Revoked')
}

test('Wrangler accepts the shipped configuration without a warning, and uploads only the worker', async () => {
  const offline =
    'export HOME=$PWD XDG_CONFIG_HOME=$PWD WRANGLER_SEND_METRICS=false WRANGLER_HIDE_BANNER=true'
  const page = await open((script) => `${offline}\n${script.trim()} --outdir "$PWD/upload" 2>&1`)
  const printed = await page.run('#cloudflare-dry-run')
  expect(printed).toMatch(/env\.KUBE .* VPC Service/)
  expect(printed).toMatch(/env\.KUBE_TOKEN .* OIDC Token/)
  expect(printed).not.toMatch(/warning/i)
  expect(await readdir(join(page.folder, 'upload'))).toEqual(['README.md', 'worker.js'])
})

test('the Deployment of cloudflared reads the token of the tunnel', async () => {
  const page = await open((script) => `TUNNEL_TOKEN=of-the-tunnel\n${script}`)
  await page.run('#cloudflare-tunnel')
  const admin = adminOf(cluster.plane.adminFetch)
  const { spec } = await admin.get('/apis/apps/v1/namespaces/cloudflared/deployments/cloudflared')
  expect(spec.template.spec.containers[0].env).toEqual([
    { name: 'TUNNEL_TOKEN', valueFrom: { secretKeyRef: { name: 'tunnel', key: 'TUNNEL_TOKEN' } } },
  ])
})

describe('with OIDC tokens', () => {
  test('the worker mints and expires passwords after its first tokens have expired', async () => {
    const issued: string[] = []
    const worker = await startWorker(async () => {
      const token = await sign()
      issued.push(token)
      return token
    })
    await expectCurlMints(worker)
    const last = issued.at(-1) ?? ''
    await expect.poll(() => statusWith(last), { interval: 1000 }).toBe(401)
    await expectCurlMints(worker)
    await expectExpires(worker)
    for (const token of issued) expect(worker.logged()).not.toContain(token)
  })

  test('the worker cannot overwrite an unrelated Secret', async () => {
    await expectConfined(cluster.plane, `--token=${await sign(300)}`)
  })

  test.each(['worker:another', `${SUBJECT}:preview:1`])('the subject %s is rejected', async (subject) => {
    expect(await statusWith(await sign(300, subject))).toBe(401)
  })
})

describe('with a ServiceAccount token', () => {
  /** Returns the token that `wrangler secret put` would have stored. */
  async function storeToken({ deletesOthers = false } = {}): Promise<string> {
    const page = await open((script) => `npx() { cat > stored; }\n${script}`)
    await page.run('#cloudflare-token', ...(deletesOthers ? (['#cloudflare-delete-tokens'] as const) : []))
    return readFile(join(page.folder, 'stored'), 'utf8')
  }

  test('the worker mints and expires passwords, and the token has no expiry time', async () => {
    const token = await storeToken()
    const claims = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString())
    expect(claims).not.toHaveProperty('exp')
    const worker = await startWorker(token)
    await expectCurlMints(worker)
    await expectExpires(worker)
  })

  test('the worker cannot overwrite an unrelated Secret', async () => {
    await expectConfined(cluster.plane, `--token=${await storeToken()}`)
  })

  test('a replaced token stops working, and the log names the cause', async () => {
    const old = await storeToken()
    const current = await storeToken({ deletesOthers: true })
    await expect.poll(() => statusWith(old)).toBe(401)
    expect(await statusWith(current)).toBe(200)

    const worker = await startWorker(old)
    expect(await mint(worker)).toMatchObject({ code: 500 })
    expect(await worker.cron()).toBe('exception')
    await expect.poll(worker.logged).toMatch(/"event":"misconfigured".*rejected KUBE_TOKEN/)
    expect(worker.logged()).not.toContain(old)
  })
})

describe('a wait', () => {
  const readsAccountSets = ({ url }: Request) => url.includes('/accountsets')

  test('of 30 seconds stays within the lowest limit of Cloudflare', async () => {
    const sets = '/apis/delivery.credentials.cozystack.io/v1alpha1/namespaces/db/accountsets'
    const outdated = await adminOf(cluster.plane.adminFetch).get(sets)
    let calls = 0
    const worker = await startWorker(sign, async (request) => {
      calls += 1
      return readsAccountSets(request) ? Response.json(outdated) : kube(request)
    })
    const { status } = await mint(worker, { waitSeconds: 30 })
    expect(status.conditions).toMatchObject([{ message: expect.stringContaining('has not applied') }])
    expect(calls).toBeLessThanOrEqual(MAX_CALLS)
  })

  test('whose calls fail returns the password, and does not blame the AccountSet', async () => {
    const worker = await startWorker(sign, async (request) =>
      readsAccountSets(request) ? new Response(null, { status: 502 }) : kube(request),
    )
    const { status } = await mint(worker, { waitSeconds: 10 })
    expect(status.conditions).toMatchObject([
      {
        status: 'False',
        message: expect.stringContaining('could not read its status from the Kubernetes API'),
      },
    ])
    await expect.poll(() => cluster.canLogIn(status)).toBe(true)
  })
})
