/** Whatever an admin Secret's password is, and however it is written there, no part of it is shown anywhere. */
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { Endpoint } from '../../../../../controllers/databases/endpoint.ts'
import { openDatabase } from '../../../../../controllers/operator/connections/open-database.ts'
import { LOOP_STEP } from '../../../../sizes.ts'
import { pick, seeded } from '../../../../support/fuzz/http.ts'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { createWorld, secretWith, type World } from '../../../../support/in-memory/operator-world.ts'
import { type SyncCluster, syncCluster } from '../../../../support/in-memory/sync-cluster.ts'
import type { Anything } from '../../../../support/kube.ts'
import { sized } from '../../../../support/soak.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const RUNS = sized({ usual: 150, soak: 3000 })

type Random = () => number
type Engine = 'postgresql' | 'mysql'

/** The characters that end a part of a URI come most often. */
const SEPARATORS = ['@', ...'@@@///??##::%[] \n\t\\&=;,+"\'ä', '%40', '%2F', '://', '@[::1]/'] as const

/** Words that no message has by chance, and numbers that are valid ports, with odd characters between them. */
function makePassword(random: Random) {
  const letter = () => pick(random, ['z', ...'qxjkvZQXJKV'])
  const word = () => Array.from({ length: 5 }, letter).join('')
  const port = () => String(10_000 + Math.floor(random() * 20_000))
  const parts = Array.from({ length: pick(random, [2, 3, 3, 4]) }, () => pick(random, [word, word, port])())
  const edge = () => pick(random, ['', '', '', pick(random, SEPARATORS)])
  const middle = parts.reduce((text, part) => `${text}${pick(random, SEPARATORS)}${part}`)
  return { parts, password: `${edge()}${middle}${edge()}` }
}

/** An admin Secret, and the fields of `spec.server` beside it. */
function makeSecret(random: Random, engine: Engine, password: string, port: number) {
  const written = pick(random, [password, password, password, encodeURIComponent(password)])
  const place = `127.0.0.1:${port}${pick(random, ['/app', '/app', '', '/app?sslmode=disable'])}`
  const usual = `${engine}://mintonce:${written}@${place}`
  const uri = pick(random, [
    usual,
    ...Array(5).fill(usual),
    `${usual}\n`,
    `jdbc:${usual}`,
    `mintonce:${written}@${place}`,
    `${engine}://127.0.0.1:${port}/app?user=mintonce&password=${written}`,
    `${engine}://127.0.0.1:${port}/app;password=${written}`,
  ])
  const credentials = { username: 'mintonce', password, host: '127.0.0.1', port: String(port) }
  return pick<{ values: Record<string, string>; server?: object }>(random, [
    { values: { uri } },
    { values: { uri } },
    { values: { ...credentials, uri } },
    { values: { ...credentials, uri, password: 'a-newer-one' } },
    { values: { password, uri } },
    { values: { uri }, server: { host: '127.0.0.1', port } },
    { values: { DATABASE_URL: uri } },
    { values: { secret: JSON.stringify({ ...credentials, uri }) } },
    { values: { secret: JSON.stringify(credentials).slice(0, -1) } },
    { values: { ...credentials, [pick(random, ['host', 'port', 'dbname', 'username'])]: usual } },
  ])
}

/** Reads the user's name from a client's first message, and quotes it in the refusal, as the real servers do. */
const REJECTIONS: Readonly<Record<Engine, (socket: Socket) => void>> = {
  postgresql(socket) {
    socket.once('data', (startup: Buffer) => {
      const [, user] = startup.subarray(8).toString().split('\0')
      const fields = Buffer.from(`SFATAL\0C28P01\0Mpassword authentication failed for user "${user}"\0\0`)
      const head = Buffer.from('E....')
      head.writeUInt32BE(fields.length + 4, 1)
      socket.end(Buffer.concat([head, fields]))
    })
  },
  mysql(socket) {
    const send = (sequence: number, body: Buffer) =>
      socket.write(Buffer.concat([Buffer.of(body.length % 256, body.length >> 8, 0, sequence), body]))
    const capabilities = '\xff\xf7\x2d\x02\0\x08\0\x15'
    const greeting = `\n8.4.0\0\x01\0\0\0abcdefgh\0${capabilities}${'\0'.repeat(10)}ijklmnopqrst\0mysql_native_password\0`
    send(0, Buffer.from(greeting, 'latin1'))
    socket.once('data', (answer: Buffer) => {
      const [user] = answer.subarray(36).toString().split('\0')
      send(
        2,
        Buffer.concat([Buffer.of(0xff, 0x15, 0x04), Buffer.from(`#28000Access denied for user '${user}'`)]),
      )
      socket.end()
    })
  },
}

async function startRejectingServer(engine: Engine): Promise<number> {
  const server = createServer((socket) => REJECTIONS[engine](socket.on('error', () => undefined)))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** The real driver calls only this test's server. The database in memory stands for any other address. */
function connectTo(world: World, port: number): void {
  world.server.beforeConverge = async (endpoint: Endpoint) => {
    if (endpoint.host !== '127.0.0.1' || endpoint.port !== port) return
    const database = openDatabase(endpoint)
    const answer = await database.converge('owner', [])
    await database.close()
    world.server.problem = 'problem' in answer ? answer.problem : undefined
  }
}

/** Gives the function what the operator has written, and returns its responses. */
async function askFunction(cluster: SyncCluster, namespace: string, world: World) {
  const { admin } = cluster
  const copy = ({ metadata: { name, labels, annotations }, ...rest }: Anything) => ({
    ...rest,
    metadata: { name, labels, annotations },
  })
  const apiVersion = 'delivery.credentials.cozystack.io/v1alpha1'
  const sets = `/apis/${apiVersion}/namespaces/${namespace}/accountsets`
  await admin.create('/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace },
  })
  await admin.create(`/api/v1/namespaces/${namespace}/secrets`, copy(world.secret('jane')))
  await admin.create(sets, { apiVersion, kind: 'AccountSet', ...copy(world.set()) })
  await admin.change(`${sets}/orders/status`, (set) => {
    set.status = world.set().status
  })
  const mint = await callOver(cluster, 'POST', 'credentials/orders.jane/mint', namespace, {})
  const credential = await callOver(cluster, 'GET', 'credentials/orders.jane', namespace)
  expect([mint.status, credential.status]).toEqual([201, 200])
  // The minted password is random, and could contain a part by chance.
  mint.body.status.password = ''
  return { mint, credential }
}

/** A number counts only as a whole, because times and ids have digits too. */
const contains = (text: string, part: string): boolean =>
  new RegExp(/^\d/.test(part) ? `(?<![\\d.])${part}(?![\\da-f])` : part, 'i').test(text)

test.each<Engine>(['postgresql', 'mysql'])(
  '%s: no status, Event, log line, account Secret, Credential or response has a part of the password',
  { timeout: sized({ usual: 600_000, soak: 3_000_000 }) },
  async (engine) => {
    const random = seeded(SEED + engine.length)
    const port = await startRejectingServer(engine)
    const cluster = await syncCluster()
    const leaks: string[] = []
    const everything: string[] = []

    for (let run = 0; run < RUNS; run += LOOP_STEP) {
      const { parts, password } = makePassword(random)
      const { values, server } = makeSecret(random, engine, password, port)
      const world = createWorld([{ name: 'jane' }])
      world.store(secretWith('admin', values))
      world.edit({ server: { engine, adminSecret: 'admin', tls: { mode: 'disable' }, ...server } })
      connectTo(world, port)
      await world.reconcile()

      const linesBefore = cluster.logged.length
      const responses = await askFunction(cluster, `run-${run}`, world)
      const outputs = {
        endpoint: world.server.opened.map(({ password: _password, ...shown }) => shown),
        status: world.set().status,
        events: world.events,
        log: [...world.logged, ...cluster.logged.slice(linesBefore)],
        accountSecret: world.secret('jane'),
        ...responses,
      }
      for (const [where, output] of Object.entries(outputs)) {
        const text = JSON.stringify(output).replace(/"(uid|id|resourceVersion)":"[^"]*"/g, '')
        const leaked = parts.find((part) => contains(text, part))
        if (leaked) leaks.push(`${JSON.stringify(values)}: ${where} has ${leaked}`)
      }
      everything.push(JSON.stringify(outputs.credential))
    }

    expect(leaks, `MINTONCE_FUZZ_SEED=${SEED}`).toEqual([])
    // The search means something only if messages and addresses travel all the way to the Credential.
    for (const sign of [/for user .{1,2}mintonce/, /percent-encode the password/, `127.0.0.1:${port}/app`])
      expect(everything.join()).toMatch(sign)
  },
)
