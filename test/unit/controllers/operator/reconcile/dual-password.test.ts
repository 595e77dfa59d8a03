/** What the operator asks of the database for an entry with `dualPassword`, and what it reports. */
import { expect, test } from 'vitest'
import type { DualAccount } from '../../../../../controllers/databases/desired-user.ts'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import { readyWorld, type World } from '../../../../support/in-memory/operator-world.ts'
import { decode } from '../../../../support/kube.ts'

const BLOG = { name: 'blog', username: 'wordpress', deliverTo: 'shop/blog', dualPassword: true }
const SINGLE = { name: 'web', username: 'wordpress', deliverTo: 'shop/blog', users: 1 } as const

function accountsOf({ server }: World): readonly DualAccount[] {
  expect(server.asked.map(({ username }) => username)).toEqual(['wordpress'])
  const password = server.asked[0]?.password
  return password?.is === 'dual' ? password.accounts : []
}
const statesOf = (world: World) =>
  Object.fromEntries(accountsOf(world).map(({ credential, password }) => [credential, password.is]))

test('two Secrets share one user, whose sessions are counted while both passwords work', async () => {
  const world = await readyWorld([BLOG])
  for (const account of ['blog-a', 'blog-b']) world.mint(account)
  await world.reconcile()
  expect(statesOf(world)).toEqual({ 'orders.blog-a': 'live', 'orders.blog-b': 'live' })
  expect(world.server.asked[0]?.countsSessions).toBe(true)
  for (const account of ['blog-a', 'blog-b']) {
    const { data, metadata } = world.secret(account)
    expect(decode(data.username)).toBe('wordpress')
    expect(world.user(account)).toMatchObject({ state: 'Applied', secretVersion: metadata.resourceVersion })
  }
})

test('retiring a password neither terminates sessions nor hides an earlier revocation', async () => {
  const world = await readyWorld([BLOG])
  world.retire('blog-a')
  world.revoke('blog-b')
  await world.reconcile()
  const [retired, revoked] = accountsOf(world)
  expect(retired?.fullRevokeId).toBeUndefined()
  expect(revoked?.password).toMatchObject({ is: 'revoked', id: revoked?.fullRevokeId })
  world.retire('blog-b')
  await world.reconcile()
  expect(accountsOf(world)[1]?.fullRevokeId).toBe(revoked?.fullRevokeId)
})

test('an account whose Secret cannot be recreated keeps its password slot', async () => {
  const world = await readyWorld([BLOG])
  world.mint('blog-b')
  world.secrets.delete('orders.blog-a.account')
  world.hooks.beforeCall = (call) => {
    if (call.startsWith('write orders.blog-a')) throw new CallError('over quota', 403)
  }
  await world.reconcile()
  expect(statesOf(world)).toEqual({ 'orders.blog-a': 'notIssued', 'orders.blog-b': 'live' })
})

test('a user switches from users: 1 to dualPassword and back while its password keeps working', async () => {
  const world = await readyWorld([SINGLE])
  world.mint('web')
  world.edit({ accounts: [BLOG] })
  await world.reconcile()
  expect(statesOf(world)).toEqual({
    'orders.web': 'live',
    'orders.blog-a': 'notIssued',
    'orders.blog-b': 'notIssued',
  })
  world.mint('blog-a')
  world.retire('web')
  await world.reconcile()
  expect(world.secret('web')).toBeUndefined()

  world.edit({ accounts: [SINGLE] })
  await world.reconcile()
  expect(statesOf(world)).toEqual({
    'orders.web': 'notIssued',
    'orders.blog-a': 'live',
    'orders.blog-b': 'revoked',
  })
  expect(accountsOf(world).flatMap(({ fullRevokeId }) => fullRevokeId ?? [])).toEqual([])
})

test('removing an account that no Login uses terminates the sessions', async () => {
  const world = await readyWorld([{ name: 'blog', username: 'wordpress', dualPassword: true }])
  world.mint('blog-a')
  world.edit({ accounts: [] })
  await world.reconcile()
  expect(accountsOf(world)[0]).toMatchObject({
    password: { is: 'revoked' },
    fullRevokeId: expect.any(String),
  })
})

test('two entries of the list never share a user', async () => {
  const world = await readyWorld([{ ...BLOG, username: 'web-a' }])
  world.edit({
    accounts: [
      { ...BLOG, username: 'web-a' },
      { name: 'web', users: 2 },
    ],
  })
  await world.reconcile()
  expect(['blog-a', 'blog-b', 'web-a'].map((account) => world.user(account).state)).toEqual([
    'Applied',
    'Applied',
    'Failed',
  ])
})

test('confirms the second password while a new database is missing', async () => {
  const world = await readyWorld([BLOG])
  world.mint('blog-a')
  await world.reconcile()
  world.server.databaseState = 'missing'
  world.edit({ server: { ...world.set().spec.server, database: 'ap' } })
  world.mint('blog-b')
  await world.reconcile()
  expect(world.ready()).toMatchObject({ reason: 'AddressPending' })
  expect(world.user('blog-b').state).toBe('Applied')
})
