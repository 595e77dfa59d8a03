import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Backend } from '../contract/backend.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import { nodeProcess } from '../support/backends/node-process.ts'
import { startRealApiServer } from '../support/backends/real-api-server.ts'
import { installMysql } from '../support/databases/mysql.ts'
import { adminOf, decode } from '../support/kube.ts'
import { type TestAuthority, testAuthority } from '../support/network/webhook-server.ts'
import { readObjects } from '../support/pages/page.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { localConfig, withFormatWebhook } from '../support/samples/webhook-blocks.ts'
import { chain, EXPECTED_LOGINS, type Minting } from './chain.ts'
import { startClickhouse } from './clickhouse.ts'
import { startMariadb } from './mariadb.ts'
import { installMongodb, startMongodb } from './mongodb.ts'
import { startMysql } from './mysql.ts'
import { startNats } from './nats.ts'
import { startNginx } from './nginx.ts'
import { startPostgres } from './postgres.ts'
import { type Rabbitmq, startRabbitmq } from './rabbitmq.ts'
import { startRedis, startRedisAcl } from './redis.ts'

const WEBHOOK = join(import.meta.dirname, '../../examples/mongodb-format-webhook/server.ts')

/** RabbitMQ starts slowly, so its two tests share one server. */
let rabbitmq: Promise<Rabbitmq> | undefined
async function sharedRabbitmq(): Promise<Rabbitmq> {
  rabbitmq ??= startRabbitmq()
  return { ...(await rabbitmq), stop: async () => {} }
}
afterAll(async () => (await rabbitmq)?.stop())

/** Application, values, Credential, user, and the real engine of that kind. */
const CASES = [
  ['Postgres', 'orders', { users: { web: {} } }, 'postgres-orders.web', 'web', startPostgres],
  ['MariaDB', 'shop', { users: { app: {} } }, 'mariadb-shop.app', 'app', startMariadb],
  ['MySQL', 'wiki', { users: { web: {} } }, 'wiki.web', 'web', startMysql],
  ['MongoDB', 'catalog', { users: { web: {} } }, 'catalog.web', 'web', startMongodb],
  ['ClickHouse', 'events', { users: { etl: {} } }, 'clickhouse-events.etl', 'etl', startClickhouse],
  ['Redis', 'cache', { authEnabled: true }, 'redis-cache.default', 'default', startRedis],
  ['RabbitMQ', 'broker', { users: { web: {} } }, 'broker.web', 'web', sharedRabbitmq],
  ['RedisAcl', 'store', { users: { web: {} } }, 'store.web', 'web', startRedisAcl],
  ['WebApr1', 'site', { users: { web: {} } }, 'site.web', 'web', startNginx],
  ['WebBcrypt', 'blog', { users: { web: {} } }, 'blog.web', 'web', startNginx],
  ['WebBcrypt', 'bus', { users: { web: {} } }, 'bus.web', 'web', startNats],
  ['WebSha512', 'pages', { users: { web: {} } }, 'pages.web', 'web', startNginx],
] as const

describe('a password minted with a real kube-apiserver', () => {
  let backend: Backend
  let tenant: Tenant
  let authority: TestAuthority
  let webhook: Running
  beforeAll(async () => {
    // A first download may take longer than a test's timeout.
    await installMysql()
    await installMongodb()
    authority = await testAuthority()
    const { certFile, keyFile } = await authority.serverFor(['localhost'])
    webhook = await startProgram([process.execPath, WEBHOOK], {
      env: { PORT: '0', HOST: '127.0.0.1', TLS_CERT_FILE: certFile, TLS_KEY_FILE: keyFile },
      ready: /listening on (\d+)/,
    })
    backend = await nodeProcess(await startRealApiServer(), { MINTONCE_WEBHOOK_HOSTS: 'localhost' })
    await adminOf(backend.admin).create('/apis/cozystack.io/v1alpha1/applicationdefinitions', {
      apiVersion: 'cozystack.io/v1alpha1',
      kind: 'ApplicationDefinition',
      metadata: { name: 'mongodb' },
      spec: {
        application: { kind: 'MongoDB', singular: 'mongodb', plural: 'mongodbs', openAPISchema: '{}' },
        release: {
          prefix: '',
          chartRef: { kind: 'ExternalArtifact', name: 'mongodb', namespace: 'cozy-system' },
        },
        credentials: withFormatWebhook({
          clientConfig: localConfig(Number(webhook.found[1]), authority.caBundle),
          timeoutSeconds: 10,
        }),
      },
    })
    tenant = await createTenant(backend)
  })
  afterAll(() => Promise.all([backend?.stop(), webhook?.stop('SIGTERM'), authority?.remove()]))

  test.each(CASES)(
    'logs in to a real %s until it is replaced or revoked',
    async (kind, name, values, credential, username, start) => {
      await tenant.release(kind, name, values)
      const engine = await start()
      try {
        const minting = mintingOf(tenant, credential, username)
        expect(await chain(engine, minting)).toEqual(EXPECTED_LOGINS)

        // The stored value does not log in, except for the kind Redis, which stores the password itself.
        await minting.mint()
        const stored = await minting.storedValue()
        await engine.apply(username, stored)
        expect(await engine.login(username, stored)).toBe(kind === 'Redis')
      } finally {
        await engine.stop()
      }
    },
  )

  test("logs in to RabbitMQ with the example's Secret, sent as the topology operator sends it", async () => {
    const [secret, , { spec: permission }] = await readObjects('examples/any-cluster/rabbitmq.yaml')
    await tenant.admin.create(`/api/v1/namespaces/${tenant.namespace}/secrets`, secret)
    const [credential, username] = ['queue.orders', 'orders']
    const server = await sharedRabbitmq()
    const readData = async () => (await tenant.secret(credential)).data
    const storedValue = async () => decode((await readData()).passwordHash)

    // With neither password nor passwordHash, the operator reports an error and sends nothing.
    expect(Object.keys(await readData())).toEqual(['username'])
    expect(await server.login(username, '')).toBe(false)

    // internal/user.go of the operator 1.20.1, and UserSettings of its client, rabbit-hole 3.5.0.
    async function apply(_: string, stored: string) {
      const name = decode((await readData()).username)
      const user = {
        name,
        tags: '',
        password_hash: stored,
        hashing_algorithm: 'rabbit_password_hashing_sha512',
      }
      await server.send('PUT', `users/${name}`, user)
      await server.send(
        'PUT',
        `permissions/${encodeURIComponent(permission.vhost)}/${name}`,
        permission.permissions,
      )
      expect([await server.login(name, ''), await server.login(name, stored)]).toEqual([false, false])
    }
    const minting = { ...mintingOf(tenant, credential, username), storedValue }
    expect(await chain({ ...server, apply }, minting)).toEqual(EXPECTED_LOGINS)
    expect(Object.keys(await readData()).toSorted()).toEqual(['passwordHash', 'username'])
  })
})

function mintingOf(tenant: Tenant, credential: string, username: string): Minting {
  return {
    username,
    async mint() {
      const { status, body } = await tenant.mint(credential)
      expect([status, body.status.username]).toEqual([201, username])
      return body.status.password
    },
    async revoke() {
      const { status, body } = await tenant.revoke(credential)
      expect([status, body.status.password]).toEqual([201, undefined])
    },
    storedValue: async () => decode((await tenant.secret(credential)).data.password),
  }
}
