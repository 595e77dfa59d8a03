import { randomBytes } from 'node:crypto'
import { expect, test } from 'vitest'
import { releaseOf } from '../contract/tenant.ts'
import { EVENTS_KEY } from '../support/backends/settings.ts'
import { UNDECLARED_SINCE, users } from '../support/in-memory/sync-place.ts'
import { decode } from '../support/kube.ts'
import { binary } from '../support/samples/cloud-events.ts'
import {
  accountSecrets,
  adopted,
  annotate,
  api,
  backend,
  collectorHasPassed,
  create,
  land,
  patch,
  patchUsers,
  postgres,
  secrets,
  send,
  syncAllAt,
  tenant,
  useWebhooks,
  WEB,
  webhook,
} from './webhooked.ts'

// Some clusters require extra rights to set an owner.
useWebhooks(['--enable-admission-plugins=OwnerReferencesPermissionEnforcement'])

async function sendEvent(): Promise<void> {
  const { headers, body } = binary({ namespace: tenant.namespace, name: 'postgres-orders' })
  const init = { method: 'POST', headers: { ...headers, Authorization: `Bearer ${EVENTS_KEY}` }, body }
  expect((await backend.call('/events', init)).status).toBe(204)
}

test('the API server accepts the seeds of unusual and long names', async () => {
  const names = ['AppUser', 'prometheus_exporter', `u${'@x'.repeat(20)}`]
  await create(releaseOf('Postgres', 'n'.repeat(53 - 'postgres-'.length), users(...names)))
  expect((await accountSecrets()).map(({ data }) => decode(data.username))).toEqual(names)
})

test('invalid names and shapes are rejected before any write', async () => {
  const invalid = ['..', 'web-', ' web', 'web\n', '\u200b', '\ud800'].map((name) => postgres({ [name]: {} }))
  for (const release of [...invalid, postgres([]), releaseOf('Postgres', 'pg.a', users('b'))]) {
    expect((await create(release)).status).toBe(422)
  }
  expect(await accountSecrets()).toEqual([])
})

test.each([
  ['Postgres', ['postgres', 'streaming_replica']],
  ['MariaDB', ['root', 'mariadb.sys', 'repl']],
  ['ClickHouse', ['default', 'backup', 'clickhouse_operator']],
])('the accounts that %s itself uses are rejected', async (kind, reserved) => {
  for (const name of reserved) {
    expect((await create(releaseOf(kind, 'orders', users(name)))).body.message).toContain('reserved')
  }
})

test('seeds get an owner where owners are protected, and never block its deletion', async () => {
  await create()
  await adopted()
  await patchUsers({ more: {} })
  await collectorHasPassed()
  const owned = { metadata: { ownerReferences: [{ blockOwnerDeletion: false, controller: false }] } }
  expect(await accountSecrets()).toMatchObject([owned, owned])
})

test('adopting and marking keep what others wrote, and shorten a huge history', async () => {
  await create()
  const { name, uid } = (await tenant.admin.create(secrets(), { metadata: { name: 'owner' } })).metadata
  const owner = { apiVersion: 'v1', kind: 'Secret', name, uid }
  const metadata = { labels: { team: 'x' }, annotations: { note: 'y' }, finalizers: ['example.com/hold'] }
  const data = { extra: 'eg==' }
  await send('PATCH', tenant.secretPath(WEB), { data, metadata: { ...metadata, ownerReferences: [owner] } })
  await syncAllAt()
  await patchUsers({ web: null })
  await land()
  await tenant.admin.change(tenant.secretPath(WEB), ({ metadata: { annotations } }) => {
    // `k8s.io/apimachinery/pkg/api/validation`, TotalAnnotationSizeLimitB.
    const room = 262_144 - Object.entries(annotations).flat().join('').length
    annotations['credentials.cozystack.io/history'] += ' '.repeat(room)
  })
  await syncAllAt()
  const after = await tenant.secret(WEB)
  expect(after).toMatchObject({ data, metadata })
  expect(after.metadata.ownerReferences).toMatchObject([owner, { kind: 'HelmRelease' }])
  expect(after.metadata.annotations).toHaveProperty([UNDECLARED_SINCE])
})

test("a Secret's metadata has nothing from its value or from the release's tools", async () => {
  await create(postgres({ web: {} }, { labels: { 'argocd.argoproj.io/instance': 'apps' } }))
  for (const step of [
    accountSecrets,
    adopted,
    () =>
      patchUsers({ web: null })
        .then(land)
        .then(() => syncAllAt()),
  ]) {
    await step()
    const { metadata, data } = await tenant.secret(WEB)
    const parts = ['argocd', data.password, ...decode(data.password).split(/[$:]/).slice(2)]
    for (const part of parts) expect(JSON.stringify(metadata)).not.toContain(part)
  }
})

test('reviews, full syncs, events and reads never rewrite a Secret', async () => {
  await create()
  expect((await tenant.mint(WEB)).status).toBe(201)
  const before = await accountSecrets()
  await patch({ spec: { values: { replicas: 2 } } })
  for (const step of [annotate, create, land, syncAllAt, sendEvent, tenant.list, collectorHasPassed])
    await step()
  expect(await accountSecrets()).toEqual(before)
})

test('a changing legacy password gets no seed, and one Event for each message', async () => {
  const name = 'postgres-orders-credentials'
  await send('POST', secrets(), { metadata: { name }, stringData: { web: 'hunter2', more: 'hunter2' } })
  expect((await create()).warnings).toContain('has a legacy password')
  for (let round = 0; round < 10; round += 1) {
    const change = send('PATCH', `${secrets()}/${name}`, { stringData: { web: `hunter${round}` } })
    await Promise.all([change, syncAllAt(), sendEvent(), annotate()])
  }
  await patchUsers({ more: {} })
  await sendEvent()
  expect(await accountSecrets()).toEqual([])
  const event = { type: 'Warning', reason: 'AccountSecretMissing', action: 'Sync' }
  await expect.poll(tenant.events).toMatchObject([event, event])
  const { text } = await tenant.mint(WEB)
  await expect.poll(tenant.events).toHaveLength(3)
  const messages = [text, ...(await tenant.events()).map(({ note }) => note)].join()
  expect(messages).not.toMatch(/hunter|applied|active|in effect|in use|now works/i)
})

test('a password in the values reaches no response, log, Event or stored object', async () => {
  const password = `typed-by-hand-${randomBytes(8).toString('hex')}`
  const entry = { password }
  const answers = [
    await create(postgres({ a_b: entry, 'a-b': entry, '': entry })),
    await create(postgres({ web: entry })),
    await create(postgres({ web: entry })),
    await patchUsers({ '-x': entry }),
    await patchUsers({ web: entry, more: entry }),
  ]
  expect(answers.map(({ status }) => status)).toEqual([422, 201, 409, 422, 200])
  await sendEvent()
  const logs = [webhook.output(), backend.logged(), await api.plane.auditLog()]
  const everything = JSON.stringify([answers, logs, await tenant.events(), await api.stored()])
  expect(everything.includes(password)).toBe(false)
})
