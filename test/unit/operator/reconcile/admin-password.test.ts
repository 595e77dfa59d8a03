/** How the operator follows a changing admin password, and reports its age. */
import { expect, test } from 'vitest'
import { ROTATED_AT } from '../../../../src/operator/admin-secret/rotation.ts'
import { createMetricsApp } from '../../../../src/operator/metrics.ts'
import { createDatabaseCache } from '../../../../src/operator/reconcile/database-cache.ts'
import { createWorld, JANE, readyWorld, secretWith } from '../../../support/in-memory/operator-world.ts'

test('a rejected login finds a new password in the Secret, but never one for another user', async () => {
  const world = await readyWorld([JANE])
  const source = world.server.opened[0]?.passwordSource
  world.store(secretWith('admin', { username: 'admin', password: 'old', next: 'new', 'previous-1': 'older' }))
  await source?.refresh()
  expect(source?.current()).toEqual({ password: 'old', otherPasswords: ['new'] })

  world.store(secretWith('admin', { username: 'other', password: 'theirs' }))
  await source?.refresh()
  world.secrets.delete('admin')
  await source?.refresh()
  expect(source?.current().password).toBe('old')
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
