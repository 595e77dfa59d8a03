/** Callers close their sockets in the middle of a request to real workerd. Unless the worker prevents it, workerd then cancels
 * whatever the request has started. */
import { once } from 'node:events'
import { request } from 'node:http'
import type { Socket } from 'node:net'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { afterEach, assert, beforeEach, describe, expect, test } from 'vitest'
import type { Fetch } from '../../src/core/deps.ts'
import { EXPIRES_LABEL } from '../../src/core/labels.ts'
import { createSyncing } from '../contract/syncing.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { EVENTS_KEY } from '../support/backends/settings.ts'
import { type Workerd, workerd } from '../support/backends/workerd.ts'
import type { Anything } from '../support/kube.ts'

const SOON = { timeout: 20_000 }
const WEB = 'postgres-orders.web'
const JOBS = 'postgres-orders.jobs'
const HISTORY = 'credentials.cozystack.io/history'
const DEFINITIONS = /^GET .*\/applicationdefinitions/
const ACCESS_REVIEW = /^POST .*\/subjectaccessreviews/
const CLUSTERS = /^GET .*postgresql\.cnpg\.io.*\/clusters/
const SECRET_LIST = /^GET .*\/secrets\?/
const SECRET_WRITE = /^(POST|PUT|PATCH) .*\/secrets/

/** Records the calls to a server, and holds back the responses to some of them. The server has processed those. */
function createGate() {
  const calls: string[] = []
  let held: { readonly pattern: RegExp; readonly released: Promise<number | undefined> } | undefined
  const count = (pattern: RegExp) => calls.filter((call) => pattern.test(call)).length
  return {
    count,
    reached: (pattern: RegExp, times = 1) =>
      expect.poll(() => count(pattern), SOON).toBeGreaterThanOrEqual(times),
    /** Returns a function that releases the responses, or replaces them with an error status. */
    hold(pattern: RegExp): (status?: number) => void {
      const { promise: released, resolve } = Promise.withResolvers<number | undefined>()
      calls.length = 0
      held = { pattern, released }
      return (status) => {
        held = undefined
        resolve(status)
      }
    },
    before:
      (server: Fetch): Fetch =>
      async (request) => {
        const call = `${request.method} ${request.url}`
        const response = await server(request)
        calls.push(call)
        const status = held?.pattern.test(call) ? await held.released : undefined
        return status === undefined ? response : Response.json({}, { status })
      },
  }
}

let gate: ReturnType<typeof createGate>
let worker: Workerd
let acme: Tenant

/** Each test gets a new isolate, whose caches are empty. */
async function start(settings: Record<string, string> = {}, internet?: Fetch): Promise<void> {
  const api = await startSandboxApiServer()
  worker = await workerd({ ...api, asFunction: gate.before(api.asFunction) }, settings, internet)
  acme = await createTenant(worker)
  await acme.release('Postgres', 'orders', { users: { web: {}, jobs: {} } })
}

beforeEach(() => {
  gate = createGate()
})
afterEach(() => worker?.stop())

interface Call {
  readonly method?: string
  readonly token?: string
  readonly body?: object
}

/** Sends a request on a connection of its own. */
function dial(path: string, { method = 'POST', token = acme.tokens.admin, body }: Call = {}) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const sent = request(`${worker.origin}${path}`, { method, headers, agent: false })
  sent.on('error', () => undefined).end(body && JSON.stringify(body))
  return {
    status: new Promise((resolve) => sent.on('response', ({ statusCode }) => resolve(statusCode))),
    /** Resets the connection, which workerd notices at once. */
    hangUp: () => closed(sent.socket?.resetAndDestroy()),
    /** Closes the connection in an orderly way, which workerd notices only when it sends something. */
    close: () => closed(sent.socket?.destroy()),
  }
}

async function closed(socket: Socket | undefined): Promise<void> {
  assert(socket, 'the request has no connection yet')
  await once(socket, 'close')
  await roundTrip()
}

/** Lets workerd process what it has received so far. */
async function roundTrip(): Promise<void> {
  await (await worker.call('/livez')).text()
}

const waiting = (waitSeconds: number) => ({ body: { spec: { waitSeconds } } })

const logLines = (event: string): readonly Anything[] =>
  worker
    .logged()
    .split('\n')
    .filter((line) => line.includes(`"event":"${event}"`))
    .map((line) => JSON.parse(line))

const eventReasons = async () => (await acme.events()).map(({ reason }) => reason)

describe('a read that other requests share', () => {
  test('of the definitions continues after its first caller hangs up', async () => {
    await start()
    const release = gate.hold(DEFINITIONS)
    const first = dial(acme.path(WEB, 'mint'))
    await gate.reached(DEFINITIONS)
    const joined = acme.revoke(JOBS)
    await gate.reached(ACCESS_REVIEW, 2)
    await first.hangUp()
    const later = acme.revoke(WEB)
    await gate.reached(ACCESS_REVIEW, 3)
    release()

    expect([(await joined).status, (await later).status]).toEqual([201, 201])
    expect(gate.count(DEFINITIONS)).toBe(1)
  })

  test('fails for all of them, and none repeats it', async () => {
    await start()
    const release = gate.hold(DEFINITIONS)
    const first = dial(acme.path(WEB, 'mint'))
    await gate.reached(DEFINITIONS)
    const joined = Array.from({ length: 10 }, () => acme.revoke(JOBS))
    await gate.reached(ACCESS_REVIEW, 11)
    await first.hangUp()
    release(429)

    expect((await Promise.all(joined)).map(({ status }) => status)).toEqual(Array(10).fill(429))
    expect(gate.count(DEFINITIONS)).toBe(1)
  })

  test.for(['hangs up', 'stops waiting'])(
    'of a database operator continues after its first caller %s',
    async (ending) => {
      await start()
      const release = gate.hold(CLUSTERS)
      const first = dial(acme.path(WEB, 'mint'), waiting(ending === 'hangs up' ? 30 : 8))
      await gate.reached(CLUSTERS)
      const joined = acme.revoke(JOBS, waiting(30))
      await gate.reached(/^POST .*\/events/, 2)
      await (ending === 'hangs up' ? first.hangUp() : first.status.then(roundTrip))
      release()

      expect((await joined).body.status.conditions).toMatchObject([{ reason: 'NotReported' }])
    },
  )

  test('of a readiness probe continues after its first caller hangs up', async () => {
    await start()
    const release = gate.hold(/./)
    const first = dial('/readyz', { method: 'GET' })
    await gate.reached(/./)
    await first.hangUp()
    const joined = worker.call('/readyz')
    await roundTrip()
    release()

    expect((await joined).status).toBe(200)
  })

  test("of an issuer's keys continues after its first caller hangs up", async () => {
    const { settings, serve, token } = await createIssuer()
    await start(settings, gate.before(serve))
    const release = gate.hold(/openid-configuration/)
    const first = dial(acme.path(WEB, 'mint'), { token })
    await gate.reached(/openid-configuration/)
    await first.hangUp()
    const joined = acme.revoke(JOBS, { headers: { Authorization: `Bearer ${token}` } })
    await roundTrip()
    release()

    // Only a verified token has a username. This user has no permissions.
    expect((await joined).body).toMatchObject({ code: 403, message: expect.stringContaining('jane') })
    expect(gate.count(/openid-configuration/)).toBe(1)
  })
})

/** Returns the settings for an issuer, its server, and a token for the user `jane`. */
async function createIssuer() {
  const url = 'https://idp.example'
  const { privateKey, publicKey } = await generateKeyPair('ES256')
  const keys = [await exportJWK(publicKey)]
  const serve: Fetch = async (request) =>
    Response.json(request.url.endsWith('/keys') ? { keys } : { issuer: url, jwks_uri: `${url}/keys` })
  const token = await new SignJWT({ iss: url, aud: 'mintonce', sub: 'jane' })
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(privateKey)
  const jwt = [
    { issuer: { url, audiences: ['mintonce'] }, claimMappings: { username: { claim: 'sub', prefix: '' } } },
  ]
  const config = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration', jwt }
  return { settings: { MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify(config) }, serve, token }
}

describe('a caller who hangs up', () => {
  test('gives up its place among the waiting requests', async () => {
    await start({ MINTONCE_MAX_WAITS: '1' })
    const release = gate.hold(CLUSTERS)
    const first = dial(acme.path(WEB, 'mint'), waiting(30))
    await gate.reached(CLUSTERS)
    await first.hangUp()
    release()

    const { body } = await acme.revoke(JOBS, waiting(30))
    expect(body.status.conditions).toMatchObject([{ reason: 'NotReported' }])
  })

  test.for(['', '?watch=true'])('gives up its turn to read a list%s', async (query) => {
    await start()
    gate.hold(SECRET_LIST)
    // One user gets four turns. The other requests wait for one.
    const callers = Array.from({ length: 6 }, () => dial(`${acme.path('')}${query}`, { method: 'GET' }))
    await gate.reached(SECRET_LIST, 4)
    await gate.reached(ACCESS_REVIEW, 6)
    for (const { hangUp } of callers.toReversed()) await hangUp()
    gate.hold(/^$/)

    const listed = acme.list()
    // An abandoned turn would be free again only after 30 seconds.
    await gate.reached(SECRET_LIST)
    expect((await listed).status).toBe(200)
  })

  test('gives up its place among the open watches', async () => {
    await start()
    // One user may have 200 watches.
    for (let count = 0; count <= 200; count += 1) {
      const watch = dial(`${acme.path('')}?watch=true`, { method: 'GET' })
      expect(await watch.status, `watch ${count}`).toBe(200)
      await watch.hangUp()
    }
  })

  test('before the write changes nothing, and is logged', async () => {
    await start()
    const release = gate.hold(ACCESS_REVIEW)
    const caller = dial(acme.path(WEB, 'mint'))
    await gate.reached(ACCESS_REVIEW)
    await caller.hangUp()
    await expect
      .poll(() => logLines('credential'), SOON)
      .toMatchObject([{ level: 'info', failure: { reason: 'caller_gone' } }])
    release()
    expect(await acme.secret(WEB)).toBeUndefined()
  })
})

describe('a write whose caller hangs up', () => {
  /** Hangs up once Kubernetes has stored the Secret, and before the worker learns that. */
  async function hangUpDuringWrite(
    path: string,
    call?: Call,
    how: 'hangUp' | 'close' = 'hangUp',
  ): Promise<void> {
    const release = gate.hold(SECRET_WRITE)
    const caller = dial(path, call)
    await gate.reached(SECRET_WRITE)
    await caller[how]()
    release()
  }

  test.for([
    ['Mint', {}, 'CredentialIssued'],
    ['Mint', waiting(30), 'CredentialIssued'],
    ['Revoke', {}, 'CredentialRevoked'],
    ['Revoke', waiting(30), 'CredentialRevoked'],
  ] as const)('has its log line and its Event: %s with %j', async ([operation, call, reason]) => {
    await start()
    await hangUpDuringWrite(acme.path(WEB, operation.toLowerCase()), call)

    expect(await acme.secret(WEB)).toBeDefined()
    await expect
      .poll(() => logLines('credential'), SOON)
      .toMatchObject([{ operation, credential: WEB, code: 201 }])
    await expect.poll(eventReasons, SOON).toEqual([reason])
  })

  test('has its log line and its Event if workerd does not notice', async () => {
    await start()
    await hangUpDuringWrite(acme.path(WEB, 'revoke'), {}, 'close')

    await expect.poll(() => logLines('credential'), SOON).toMatchObject([{ operation: 'Revoke', code: 201 }])
    await expect.poll(eventReasons, SOON).toEqual(['CredentialRevoked'])
  })

  test('has its log line: a sync', async () => {
    await start()
    const syncing = await createSyncing({ backend: () => worker, tenant: async () => acme })
    await syncing.shop({ app: {} })
    await hangUpDuringWrite(acme.path('').replace(/credentials$/, 'helmreleases/mariadb-shop/sync'))

    await expect.poll(() => logLines('sync'), SOON).toMatchObject([{ release: 'mariadb-shop' }])
  })

  test('has its log line and its Event: an expiry on a tick', async () => {
    await start()
    const { expiresAt } = (await acme.mint(WEB, { body: { spec: { expirationSeconds: 600 } } })).body.status
    await acme.admin.change(acme.secretPath(WEB), ({ metadata: { labels, annotations } }) => {
      labels[EXPIRES_LABEL] = '1'
      annotations[HISTORY] = annotations[HISTORY].replace(expiresAt, '1970-01-01T00:00:01Z')
    })
    await hangUpDuringWrite('/tick', { token: EVENTS_KEY })

    await expect.poll(() => logLines('expired'), SOON).toMatchObject([{ name: WEB }])
    await expect.poll(eventReasons, SOON).toContain('CredentialRevoked')
    await expect.poll(() => logLines('hinted'), SOON).toMatchObject([{ via: 'tick', code: 204 }])
  })
})
