/** A Login whose Secret is the admin Secret of an AccountSet. */
import { expect, test } from 'vitest'
import { createCluster } from '../../../../controllers/logins/cluster.ts'
import { LOGIN_LABEL } from '../../../../controllers/logins/secret/secret.ts'
import { encodeData } from '../../../../src/core/text.ts'
import { foreignSecret, type Given, minted, planFor, SILENT, statusOf, summarize, unused } from './planner.ts'

const labeled = (values: Record<string, string>) => ({
  secret: {
    ...foreignSecret({ labels: { [LOGIN_LABEL]: 'orders' } }),
    data: Object.fromEntries(Object.entries(values).map(([key, value]) => [key, encodeData(value)])),
  },
})
const ADMIN: Given = {
  ...labeled({ username: 'admin', password: 'only-copy' }),
  adminUses: [{ accountSet: 'main' }],
  accounts: [unused('a'), unused('b')],
}
const ofAdmin = (more: object = {}): Given => ({
  spec: { credentials: { namespace: 'db', names: ['a'] } },
  accounts: [minted('a1', { username: 'admin', origin: 'Migrated', ...more })],
})
const withAddress = { accounts: ['a', 'b'].map((name) => unused(name, { address: 'postgresql://db/app' })) }
const REFUSED = 'SecretUnusable'
const STARTS = 'record that me claims a'

// biome-ignore format: one row on each line
test.for<[string, Given, string]>([
  ['it has a password', {}, REFUSED],
  ['the checks are skipped', { spec: { rotation: { skipChecks: true } } }, REFUSED],
  ['it has replaced a Secret that the Login had written', { status: statusOf('a1', 1), accounts: [minted('a1'), unused('b')] }, REFUSED],
  ['its password is in a URI that the Login writes', { ...labeled({ uri: 'postgresql://admin:x@db' }), ...withAddress }, REFUSED],
  ['its password is in a key of spec.secret.data', { ...labeled({ root: 'x' }), adminUses: [{ accountSet: 'main', passwordKey: 'root' }], spec: { secret: { data: { root: '{password}' } } } }, REFUSED],
  ['its password is in a key that the Login leaves alone', { ...labeled({ root: 'x', password: 'y' }), adminUses: [{ accountSet: 'main', passwordKey: 'root' }] }, STARTS],
  ['its password was removed, as the message suggests', labeled({ username: 'admin' }), STARTS],
  ['no AccountSet uses it', { adminUses: [] }, STARTS],
  ["another operator applies the admin user's account", ofAdmin(), STARTS],
  ['nothing is known to apply that account', ofAdmin(SILENT), REFUSED],
  ['the same AccountSet would have to apply it', { ...ofAdmin({ namespace: 'shop', accountSet: 'main' }), spec: { credentials: { names: ['a'] } } }, REFUSED],
])('an admin Secret without a delivery record, if %s', ([, given, expected]) => {
  expect(summarize(planFor({ ...ADMIN, ...given }))).toBe(expected)
})

const findUses = (response: Response) =>
  createCluster(async () => response).findAdminSecretUses({ namespace: 'shop', name: 'orders' })
const failWith = (code: number) => findUses(Response.json({ kind: 'Status', code }, { status: code }))

test('the controller finds the AccountSets that use the Secret', async () => {
  const set = (name: string, server: object) => ({ metadata: { name }, spec: { server } })
  const items = [
    set('main', { adminSecret: 'orders', adminSecretKeys: { password: 'root' } }),
    set('other', { adminSecret: 'other' }),
  ]
  expect(await findUses(Response.json({ items }))).toEqual([{ accountSet: 'main', passwordKey: 'root' }])
})

test('it proceeds without the permission or the CRD, but not after another failure', async () => {
  expect([await failWith(403), await failWith(404)]).toEqual([[], []])
  await expect(failWith(500)).rejects.toThrow('could not list the AccountSets in shop')
})
