/** How the operator follows a changing admin password, and reports its age. */
import { expect, test } from 'vitest'
import { formatForStatus } from '../../../../../controllers/core/message.ts'
import { ROTATED_AT } from '../../../../../controllers/databases/admin-secret/rotation.ts'
import { createMetricsApp } from '../../../../../controllers/operator/metrics.ts'
import { createDatabaseCache } from '../../../../../controllers/operator/reconcile/database-cache.ts'
import { createWorld, JANE, readyWorld, secretWith } from '../../../../support/in-memory/operator-world.ts'

test("rereads the admin password from the Secret after a rejected login, but never uses another user's password", async () => {
  const world = await readyWorld([JANE])
  const source = world.server.opened[0]?.passwordSource
  world.store(secretWith('admin', { username: 'admin', password: 'old', next: 'new', 'previous-1': 'older' }))
  await source?.refresh()
  expect(source?.current()).toMatchObject({ password: 'old', otherPasswords: ['new'] })

  world.store(secretWith('admin', { username: 'other', password: 'theirs' }))
  await source?.refresh()
  world.secrets.delete('admin')
  await source?.refresh()
  expect(source?.current().password).toBe('old')
})

const OWN_KEY = { adminSecretKeys: { password: 'own' } }

test.each([
  ['a rotated password', true, { 'previous-1': 'older' }, {}],
  ['a rotated password in a named key', true, { own: 'x', 'own.previous-1': 'older' }, OWN_KEY],
  ['a password that was never rotated', false, {}, {}],
  ["another user's rotated password", false, { own: 'x', 'previous-1': 'older' }, OWN_KEY],
  ['a token', false, { 'previous-1': 'older' }, { adminAuth: 'token' }],
])('the hint for %s suggests rotate-admin: %s', async (_, isSuggested, values, server) => {
  const world = createWorld([])
  world.store(secretWith('admin', { username: 'admin', password: 'old', ...values }))
  world.edit({ server: { ...world.set().spec.server, ...server } })
  expect(await createDatabaseCache(world.services).reach(world.set(), false)).not.toHaveProperty('problem')
  const hint = formatForStatus(world.server.opened[0]?.passwordHint ?? '')
  expect(hint.includes('mintonce rotate-admin orders -n db')).toBe(isSuggested)
})

const ago = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString()

test.each([
  ['counts from the last rotation', { [ROTATED_AT]: ago(24) }, {}, ['rotation', 24]],
  ['counts from the creation of a Secret that was never rotated', {}, {}, ['creation', 240]],
  ['ignores an annotation that is not a time', { [ROTATED_AT]: 'soon' }, {}, ['creation', 240]],
  ['is absent for a token', {}, { adminAuth: 'token' }, undefined],
])("the admin password's age %s", async (_, annotations, server, expected) => {
  const world = createWorld([])
  const secret = world.secrets.get('admin')
  world.store({ ...secret, metadata: { ...secret.metadata, annotations, creationTimestamp: ago(240) } })
  world.edit({ server: { ...world.set().spec.server, ...server } })
  const cache = createDatabaseCache(world.services)
  expect(await cache.reach(world.set(), false)).not.toHaveProperty('problem')

  const app = createMetricsApp({
    sets: () => [world.set()],
    findAdminPasswordTime: cache.passwordTime,
    isReady: () => true,
  })
  const text = await (await app.request('/metrics')).text()
  const sample =
    /^mintonce_accountset_admin_password_age_seconds\{.*source="(\w+)"\} (.*)$/m.exec(text) ?? undefined
  expect(sample && [sample[1], Math.round(Number(sample[2]) / 3600)]).toEqual(expected)
})
