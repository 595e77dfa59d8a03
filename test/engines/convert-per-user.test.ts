/**
 * Converts RabbitMQ and MongoDB releases in front of real servers. Their operators do not run: the test sends each server
 * what its operator would make of the Secret.
 */
import { createHash, randomBytes } from 'node:crypto'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { callOver } from '../support/in-memory/app-over.ts'
import { TENANT } from '../support/in-memory/conversion-cluster.ts'
import { clusterWith, secretOf } from '../support/in-memory/per-user-charts.ts'
import { decode } from '../support/kube.ts'
import { installMongodb, startMongodb } from './mongodb.ts'
import { startRabbitmq } from './rabbitmq.ts'

const OLD = `p@ss "word" $1`

/** The topology operator 1.20 hashes the password with SHA-512 (internal/user.go). */
async function startRabbitmqWithOperator() {
  const server = await startRabbitmq()
  async function setPassword(name: string, password: string) {
    const salt = randomBytes(4)
    const digest = createHash('sha512').update(salt).update(password).digest()
    await server.send('PUT', `users/${name}`, {
      tags: '',
      password_hash: Buffer.concat([salt, digest]).toString('base64'),
      hashing_algorithm: 'rabbit_password_hashing_sha512',
    })
    await server.send('PUT', `permissions/%2F/${name}`, { configure: '.*', write: '.*', read: '.*' })
  }
  return { ...server, setPassword }
}

// A first download may take longer than a test's timeout.
beforeAll(async () => void (await installMongodb()))

test.each([
  {
    kind: 'RabbitMQ',
    start: startRabbitmqWithOperator,
    username: 'webShop',
    legacy: secretOf('app-web-shop-credentials', { username: 'webShop', password: OLD }, 'app'),
  },
  {
    kind: 'MongoDB',
    start: startMongodb,
    username: 'webshop',
    legacy: secretOf('app-user-webshop', { password: OLD }, 'app'),
  },
] as const)(
  '$kind accepts a converted password until one is minted, and rejects a revoked one',
  async ({ kind, start, username, legacy }) => {
    const server = await start()
    onTestFinished(server.stop)
    const cluster = await clusterWith(kind, 'app', { [username]: {} })
    await cluster.createSecret(legacy)
    await server.setPassword(username, OLD)

    async function applyAccountSecret() {
      const { data } = await cluster.secret('app.webshop.account')
      await server.setPassword(decode(data.username), decode(data.password))
    }

    async function request(verb: 'mint' | 'revoke') {
      const place = { sandbox: cluster.sandbox, way: { fetch: cluster.sandbox.admin }, services: cluster }
      const answer = await callOver(place, 'POST', `credentials/app.webshop/${verb}`, TENANT)
      expect(answer.status).toBe(201)
      expect(answer.warning ?? '').not.toContain('old password')
      await applyAccountSecret()
      return answer.body.status
    }

    await cluster.hookAndSwitch()
    await applyAccountSecret()
    expect(await server.login(username, OLD)).toBe(true)

    expect(await cluster.jobSkips()).toEqual([])
    expect(await cluster.secret(legacy.metadata.name)).toBeUndefined()
    await applyAccountSecret()
    expect(await server.login(username, OLD)).toBe(true)

    const { password } = await request('mint')
    expect([await server.login(username, OLD), await server.login(username, password)]).toEqual([false, true])

    await request('revoke')
    expect([await server.login(username, OLD), await server.login(username, password)]).toEqual([
      false,
      false,
    ])
  },
)
