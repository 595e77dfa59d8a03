import { createHmac, pbkdf2Sync } from 'node:crypto'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Backend } from '../contract/backend.ts'
import { createSyncing } from '../contract/syncing.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import { nodeProcess } from '../support/backends/node-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { adminOf, decode } from '../support/kube.ts'
import {
  answering,
  type TestAuthority,
  testAuthority,
  type WebhookServer,
  webhookServer,
} from '../support/network/webhook-server.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { localConfig, withFormatWebhook } from '../support/samples/webhook-blocks.ts'

const EXAMPLE = join(import.meta.dirname, '../../examples/mongodb-format-webhook/server.ts')
const SETTINGS = { MINTONCE_WEBHOOK_HOSTS: '.svc,localhost' }
const WORDS =
  'Internal error occurred: failed calling webhook "spec.credentials.format.webhook": ApplicationDefinition "liar": '

let authority: TestAuthority
let example: Running
let liar: WebhookServer
beforeAll(async () => {
  authority = await testAuthority()
  const { certFile, keyFile } = await authority.serverFor(['localhost'])
  example = await startProgram([process.execPath, EXAMPLE], {
    env: { PORT: '0', HOST: '127.0.0.1', TLS_CERT_FILE: certFile, TLS_KEY_FILE: keyFile },
    ready: /listening on (\d+)/,
  })
  liar = await webhookServer({ certFile, keyFile })
})
afterAll(async () => {
  await Promise.all([example?.stop('SIGTERM'), liar?.stop()])
  await authority?.remove()
})

describe('a webhook format', () => {
  let backend: Backend
  let tenant: Tenant
  beforeAll(async () => {
    backend = await nodeProcess(await startSandboxApiServer(), SETTINGS)
    const admin = adminOf(backend.admin)
    const ports = { Mongo: Number(example.found[1]), Liar: liar.port }
    for (const [kind, port] of Object.entries(ports)) {
      const credentials = withFormatWebhook({ clientConfig: localConfig(port, authority.caBundle) })
      await admin.create('/apis/cozystack.io/v1alpha1/applicationdefinitions', {
        apiVersion: 'cozystack.io/v1alpha1',
        kind: 'ApplicationDefinition',
        metadata: { name: kind.toLowerCase() },
        spec: { application: { kind, plural: `${kind.toLowerCase()}s`, openAPISchema: '{}' }, credentials },
      })
    }
    tenant = await createTenant(backend)
    await tenant.release('Mongo', 'mongo-shop', { users: { web: {} } })
    await tenant.release('Liar', 'liar-shop', { users: { web: {} } })
  })
  afterAll(() => backend?.stop())

  test('stores the document of the example, and MongoDB would accept the password that was shown', async () => {
    const { status, body } = await tenant.mint('mongo-shop.web')
    expect(status).toBe(201)
    const { data } = await tenant.secret('mongo-shop.web')
    const stored = decode(data.password)
    const { 'SCRAM-SHA-256': kept } = JSON.parse(stored)
    const salted = pbkdf2Sync(body.status.password, Buffer.from(kept.salt, 'base64'), 15_000, 32, 'sha256')
    expect(createHmac('sha256', salted).update('Server Key').digest('base64')).toBe(kept.serverKey)
    expect(stored).not.toContain(body.status.password)
    expect(backend.logged()).not.toContain(body.status.password)
    expect(example.output()).not.toContain(body.status.password)
  })

  test('a failed webhook fails the mint, writes nothing and leaks no password', async () => {
    liar.behave(answering(({ request }) => ({ value: `{"pwd":"${request.password}"}` })))
    const { status, headers, body, text } = await tenant.mint('liar-shop.web')
    expect([status, headers.has('Retry-After'), liar.asked.length]).toEqual([500, false, 1])
    expect(body.message).toBe(`${WORDS}the value contains the password; the stored password is as it was`)
    expect(await tenant.secret('liar-shop.web')).toBeUndefined()
    expect(text + backend.logged()).not.toContain(liar.asked[0]?.request.password)
  })

  test('a failed webhook fails a revocation, but not a get or list', async () => {
    liar.behave(answering(() => ({ value: 'verifier-of-web' })))
    expect((await tenant.mint('liar-shop.web')).status).toBe(201)
    const before = await tenant.secret('liar-shop.web')
    liar.behave((_, outgoing) => void outgoing.writeHead(503).end())
    const revoked = await tenant.revoke('liar-shop.web')
    expect({ status: revoked.status, message: revoked.body.message }).toEqual({
      status: 500,
      message: `${WORDS}answered 503; the stored password is as it was`,
    })
    expect(await tenant.secret('liar-shop.web')).toEqual(before)
    expect((await tenant.get('liar-shop.web')).status).toBe(200)
    expect((await tenant.list()).status).toBe(200)
  })

  test('a failed webhook fails a sync, which seeds nothing', async () => {
    const syncing = await createSyncing({ backend: () => backend, tenant: () => createTenant(backend) })
    await syncing.release('Liar', 'liar-new', { users: { web: {} } })
    liar.behave((_, outgoing) => void outgoing.writeHead(503).end())
    const { status, body } = await syncing.sync('liar-new')
    expect({ status, message: body.message }).toEqual({
      status: 500,
      message: `${WORDS}answered 503; the stored password is as it was`,
    })
    expect(await syncing.secret('liar-new.web')).toBeUndefined()
  })

  test('a dry run also calls the webhook, and stores nothing', async () => {
    liar.behave(answering(() => ({ value: 'verifier-of-a-dry-run' })))
    const before = await tenant.secret('liar-shop.web')
    expect((await tenant.mint('liar-shop.web', { query: 'dryRun=All' })).status).toBe(201)
    expect(await tenant.secret('liar-shop.web')).toEqual(before)
  })
})
