/** The server's certificate nears its expiry, expires and is renewed, while the operator keeps its pooled connection. */
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Endpoint } from '../../controllers/databases/endpoint.ts'
import { MAX_AGE_MS } from '../../controllers/operator/connections/pool-member.ts'
import type { ServerSpec } from '../../src/k8s/crds/account-set.ts'
import { issueDated } from '../support/databases/dated-certificates.ts'
import { admits } from '../support/databases/logins.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { reloadPostgresql } from '../support/databases/reload.ts'
import { type DatabaseServer, HOST, newPassword } from '../support/databases/server.ts'
import { createWorld, RESYNC_MS, secretWith } from '../support/in-memory/operator-world.ts'
import { temporaryFolder } from '../support/network/loopback.ts'
import { createKit } from './account-sets/kit.ts'

const SERVERS = [
  {
    engine: 'postgresql',
    start: () => startPostgresql('debian'),
    files: "SELECT current_setting('ssl_cert_file') AS cert, current_setting('ssl_key_file') AS key",
    reload: reloadPostgresql,
  },
  {
    engine: 'mariadb',
    start: () => startMariadb(),
    files: 'SELECT @@ssl_cert AS cert, @@ssl_key AS `key`',
    reload: ({ asAdmin }: Pick<DatabaseServer, 'asAdmin'>) => asAdmin('FLUSH SSL'),
  },
] as const

let sets = 0

describe.each(SERVERS)('$engine', ({ engine, start, files, reload }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  /** A CA, and a function that gives a server a certificate from it. The days count from now. */
  async function createCa(days: readonly [number, number] = [-100, 3000]) {
    const folder = await temporaryFolder()
    const ca = await issueDated(folder, { days, caName: 'orders-ca' })
    async function install(
      from: number,
      to: number,
      target: Pick<DatabaseServer, 'asAdmin'> = server,
      names = {},
    ) {
      const { pem, keyFile } = await issueDated(folder, { days: [from, to], signer: ca, ...names })
      const [paths] = await target.asAdmin(files)
      // Servers often send the root too.
      await writeFile(String(paths?.cert), pem + ca.pem)
      await writeFile(String(paths?.key), await readFile(keyFile))
      await reload(target)
    }
    const renew = (from: number, to: number) =>
      issueDated(folder, { days: [from, to], caName: 'orders-ca', renews: ca })
    return { pem: ca.pem, install, renew }
  }

  async function createSet(ca: string, spec: Partial<ServerSpec> = {}, endpoint: Partial<Endpoint> = {}) {
    // The age of a pooled connection then depends only on the resyncs.
    vi.useFakeTimers({ toFake: ['performance'] })
    onTestFinished(() => void vi.useRealTimers())
    const username = `expiry${++sets}`
    const world = createWorld([{ name: 'web', username }], username, ({ tls }) =>
      kit.open({ ...endpoint, tls }),
    )
    world.edit({ server: { ...world.set().spec.server, engine, ...spec } })
    const storeCa = (pem: string) =>
      world.store(secretWith('admin', { username: 'admin', password: 'unused', 'ca.crt': pem }))
    storeCa(ca)

    /** Returns the status once the pooled connection has been due for replacement. */
    async function nextStatus() {
      for (let waited = 0; waited <= MAX_AGE_MS; waited += RESYNC_MS) {
        vi.advanceTimersByTime(RESYNC_MS)
        world.clock.aheadMs += RESYNC_MS
        await world.reconcile()
      }
      const { reason, message } = world.ready()
      return { reason, message, warnings: world.user('web').warnings ?? [] }
    }
    return { ...world, username, storeCa, nextStatus }
  }

  const HEALTHY = { reason: 'Applied', warnings: [] }
  const warnsOf = (pattern: RegExp) => ({ reason: 'Applied', warnings: [expect.stringMatching(pattern)] })
  const EXPIRED = { reason: 'CertificateRefused', message: expect.stringContaining('has expired. Renew it') }

  test('warns before the expiry, says to renew afterward, and recovers after the renewal', async () => {
    const ca = await createCa()
    // CloudNativePG renews a certificate of this age.
    await ca.install(-83, 7)
    const set = await createSet(ca.pem)
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
    const password = newPassword()
    set.mint('web', {}, await kit.verifierOf(password))

    await ca.install(-86, 4)
    const expiring = warnsOf(
      /^The certificate of the server 127\S+ is valid only until .* the operator cannot connect.* Renew it/,
    )
    expect(await set.nextStatus()).toMatchObject(expiring)
    await ca.install(-1, 89)
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
    await ca.install(-86, 4)
    expect(await set.nextStatus()).toMatchObject(expiring)
    expect(await admits(server, set.username, password)).toBe(true)

    await ca.install(-91, -1)
    const expired = await set.nextStatus()
    expect(expired).toMatchObject(EXPIRED)
    expect(expired.message).not.toContain('tls.mode')
    set.revoke('web')
    expect(await set.nextStatus()).toMatchObject(EXPIRED)

    await ca.install(-1, 89)
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
    expect(await admits(server, set.username, password)).toBe(false)
  })

  test('without verification by the operator, warns only if the clients verify', async () => {
    const ca = await createCa()
    await ca.install(-86, 4)
    const set = await createSet(ca.pem, { tls: { mode: 'require' }, clientTLS: { mode: 'require' } })
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
    set.edit({ server: { ...set.set().spec.server, clientTLS: { mode: 'verify-full' } } })
    expect(await set.nextStatus()).toMatchObject(warnsOf(/is valid only until .* clients that verify/))
    await ca.install(-91, -1)
    expect(await set.nextStatus()).toMatchObject(warnsOf(/expired at .* Renew it/))
    await ca.install(-1, 89)
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
  })

  test("warns about the server's CA until the bundle has its renewal, and ignores other CAs", async () => {
    const [ca, unrelated] = [await createCa([-3000, 10]), await createCa([-3000, 1])]
    await ca.install(-1, 89)
    const set = await createSet(unrelated.pem + ca.pem)
    expect(await set.nextStatus()).toMatchObject(warnsOf(/^The CA certificate "CN=orders-ca" .* Renew it/))
    set.storeCa((await ca.renew(-3000, -1)).pem)
    expect(await set.nextStatus()).toMatchObject(EXPIRED)
    set.storeCa(unrelated.pem + ca.pem + (await ca.renew(-1, 3000)).pem)
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
  })

  test('warns about a certificate that has only a Common Name, until it has the advised name', async () => {
    const ca = await createCa()
    await ca.install(-1, 89, server, { commonName: 'localhost' })
    const set = await createSet(ca.pem, {}, { host: 'localhost' })
    const status = await set.nextStatus()
    expect(status).toMatchObject(warnsOf(/has localhost only as its Common Name, so .* Go/))
    const [altNames] = /DNS:\w+/.exec(status.message) ?? []
    await ca.install(-1, 89, server, { commonName: 'localhost', altNames })
    expect(await set.nextStatus()).toMatchObject(HEALTHY)
  })

  test('suggests adding the name in clientHost only while the certificate lacks it', async () => {
    const ca = await createCa()
    await ca.install(-1, 89)
    const set = await createSet(ca.pem, { clientHost: 'orders.example.org:6432' })
    expect((await set.nextStatus()).message).toMatch(/has not verified their address .* add that name/)
    await ca.install(-1, 89, server, { altNames: `IP:${HOST},DNS:orders.example.org` })
    expect((await set.nextStatus()).message).toMatch(/has not verified their address \S+ If it needs/)
  })

  test("warns about a replica's certificate", async () => {
    const ca = await createCa()
    const replica = await server.startReplica()
    onTestFinished(replica.stop)
    // PostgreSQL's replica has the same files as the primary, and reads them only when it is reloaded.
    await ca.install(-86, 4, replica)
    await ca.install(-1, 89)
    const set = await createSet(ca.pem, {}, { replicas: [{ host: HOST, port: replica.port }] })
    const warnings = async () => (await set.nextStatus()).warnings
    await expect
      .poll(warnings)
      .toEqual([expect.stringContaining(`${HOST}:${replica.port} is valid only until`)])
    await ca.install(-1, 89, replica)
    await expect.poll(warnings).toEqual([])
  })
})
