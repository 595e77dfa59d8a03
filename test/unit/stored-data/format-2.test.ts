import { X509Certificate } from 'node:crypto'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { examineSecret } from '../../../src/credentials/secret/origin.ts'
import { createKubeCall } from '../../../src/k8s/call.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { openSelfSigned } from '../../../src/node/self-signed.ts'
import { syncAll } from '../../../src/platform/sync/sync-all.ts'
import { historyIn } from '../../contract/template-controller.ts'
import { collectionOf, fixture, loaderOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { BY } from '../../support/in-memory/sync-cluster.ts'
import { type SyncPlace, syncPlace } from '../../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { logins } from '../../support/passwords/verify.ts'

const STORED = 'tenant-stored'
const items: Anything[] = fixture('account-secrets', 2).items
const ca = fixture('pods-ca', 2).object

let place: SyncPlace
beforeEach(async () => {
  place = await syncPlace()
  place.pass(Date.parse('2026-12-25T13:00:00Z') - place.services.deps.now())
  const load = loaderOf(place.admin)
  await load({ kind: 'Namespace', metadata: { name: STORED } })
  for (const each of [...fixture('owners', 2).items, ...items.map(({ object }) => object), ca])
    await load(each)
})

const call = (method: string, path: string) => callOver(place, method, `credentials${path}`, STORED)
const secretWrites = () =>
  place.way.calls().filter(({ method, path }) => method !== 'GET' && path.includes('/secrets'))

describe.each(items)('$credential', ({ credential, key, password, revokedPassword, object, shown }) => {
  const read = () => place.admin.get(`${collectionOf(object)}/${object.metadata.name}`)

  test('is listed and shown unchanged', async () => {
    const { uid, resourceVersion, creationTimestamp } = (await read()).metadata
    const metadata = { ...shown.metadata, uid, resourceVersion, creationTimestamp }
    const { body } = await call('GET', `/${credential}`)
    const listed = (await call('GET', '')).body.items.find((each: Anything) => each.metadata.uid === uid)
    // That version did not notice that the renamed user has no line in the file.
    const conditions =
      credential === 'htpasswd.renamed'
        ? [{ type: 'Applied', status: 'Unknown', reason: 'NoPassword' }]
        : shown.status.conditions
    for (const view of [body, listed]) {
      const status = { ...view.status, conditions: view.status.conditions.slice(0, 1) }
      expect({ ...view, status }).toMatchObject({
        ...shown,
        metadata,
        status: { ...shown.status, conditions },
      })
    }
  })

  test.each([
    ['mint', 'Mint', 'Minted'],
    ['revoke', 'Revoke', 'Revoked'],
  ])(
    'a %s request invalidates the old password with one update, and keeps the rest',
    async (verb, operation, origin) => {
      const before = await read()
      if (password) expect(logins(decode(before.data[key]), password)).toHaveLength(1)
      const { status, body } = await call('POST', `/${credential}/${verb}`)
      expect(status).toBe(201)
      expect(secretWrites()).toMatchObject([{ method: 'PUT' }])

      const after = await read()
      const stored = decode(after.data[key])
      expect(logins(stored, password ?? revokedPassword ?? '')).toEqual([])
      if (verb === 'mint')
        expect(logins(stored, body.status.password)).toEqual([key === 'password' ? '' : shown.spec.user])
      expect(historyIn(after)).toEqual([
        expect.objectContaining({ operation }),
        ...historyIn(before).slice(0, 9),
      ])
      expect((await call('GET', `/${credential}`)).body.status.password).toMatchObject({ origin, by: 'root' })

      expect(after.data).toEqual({ ...before.data, [key]: expect.any(String) })
      const { resourceVersion: _, annotations, ...metadata } = before.metadata
      const kept = Object.entries(annotations).filter(([name]) => !/\/(origin|history|at|by)$/.test(name))
      expect(after.metadata).toMatchObject({ ...metadata, annotations: Object.fromEntries(kept) })
    },
  )
})

describe('a history without wrote', () => {
  const secretOf = (name: string) => items.find(({ credential }) => credential === name).object

  /** The stored Secret after another tool has written its data. */
  function withData({ metadata, ...secret }: Anything, data: object): Anything {
    const fields = Object.fromEntries(Object.keys(data).map((key) => [`f:${key}`, {}]))
    const managedFields = [{ manager: 'kubectl-edit', operation: 'Update', fieldsV1: { 'f:data': fields } }]
    return { ...secret, metadata: { ...metadata, managedFields }, data }
  }

  test('gives its password an id, which revokes it once', async () => {
    const { id } = (await call('GET', '/postgres.minted')).body.status.password
    const revoke = () =>
      callOver(place, 'POST', 'credentials/postgres.minted/revoke', STORED, { preconditions: { id } })
    expect(id).toMatch(/^[0-9a-f]{16}$/)
    expect((await revoke()).status).toBe(201)
    expect((await revoke()).body.details.causes).toMatchObject([{ reason: 'PasswordReplaced' }])
  })

  test('does not show a password as revoked after another tool has replaced it', () => {
    const edited = withData(secretOf('postgres.revoked'), secretOf('postgres.minted').data)
    expect(examineSecret(edited).origin).toBe('Migrated')
  })

  test('does not show an account as never issued while another line of its file may be its own', () => {
    const renamed = secretOf('htpasswd.renamed')
    expect(examineSecret(withData(renamed, renamed.data)).origin).toBe('Migrated')
  })
})

test('a full sync writes nothing', async () => {
  expect(await syncAll(place.services, { by: BY })).toMatchObject({ value: { releases: 2, failures: 0 } })
  expect(secretWrites()).toEqual([])
})

test('a pod signs its certificate with the stored CA', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-ca.'))
  const { now, log } = place.services.deps
  const certFile = join(folder.path, 'tls.crt')
  await openSelfSigned({
    certFile,
    keyFile: join(folder.path, 'tls.key'),
    namespace: 'mintonce',
    secretName: 'mintonce-ca',
    dnsNames: ['mintonce-apiserver.mintonce.svc'],
    lifetimeMs: 60_000,
    group: 'credentials.cozystack.io',
    frontProxy: false,
    admission: undefined,
    call: createKubeCall(sendOver(place.way.fetch), 30_000),
    now,
    log,
  })
  const authority = new X509Certificate(decode(ca.data['ca.crt']))
  const serving = new X509Certificate(await readFile(certFile))
  expect([serving.checkIssued(authority), serving.verify(authority.publicKey)]).toEqual([true, true])
  expect(secretWrites()).toEqual([])
})
