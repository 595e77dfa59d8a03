/** Objects of other operators that read the password of a Login, and have a username of their own. */
import { expect, test } from 'vitest'
import { ACCOUNT_SET_API_VERSION as apiVersion } from '../../../../src/k8s/crds/account-set.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { check, login, set } from '../doctor/cases.ts'
import { object } from '../doctor/cluster.ts'

const PASSWORD = { name: 'orders', key: 'password' }
const SCHEDULE = { schedule: '@daily' }
const ofCloudNativePg = (kind: string, spec: object) =>
  object('postgresql.cnpg.io/v1', kind, 'shop/copy', { spec })
const ofMariadb = (kind: string) =>
  object('k8s.mariadb.com/v1alpha1', kind, 'shop/copy', {
    spec: { username: 'web-a', passwordSecretKeyRef: PASSWORD },
  })
const replica = (password = PASSWORD) =>
  ofCloudNativePg('Cluster', { externalClusters: [{ connectionParameters: { user: 'web-a' }, password }] })

function checkWith(
  engine: string,
  client: object,
  account: object = { users: 2 },
  rotation: object = SCHEDULE,
) {
  const names = 'users' in account && account.users === 1 ? ['db.web'] : ['db.web-a', 'db.web-b']
  const accounts = [{ name: 'web', access: 'read', deliverTo: 'shop/orders', ...account }]
  return checkObjects([
    object(apiVersion, 'AccountSet', 'shop/db', {
      spec: { server: { engine, host: 'db', database: 'shop', adminSecret: 'admin' }, accounts },
    }),
    object(apiVersion, 'Login', 'shop/orders', { spec: { credentials: { names }, rotation } }),
    client,
  ])
}

const LDAP = { postgresql: { ldap: { bindSearchAuth: { bindPassword: PASSWORD } } } }

test.each([
  ['externalClusters.password of Cluster', 'postgresql', replica(), 'give it a Login of its own'],
  ['bindPassword of Cluster', 'postgresql', ofCloudNativePg('Cluster', LDAP), 'give it a Login of its own'],
  ['passwordSecretKeyRef of Connection', 'mariadb', ofMariadb('Connection'), 'use dualPassword: true'],
  ['passwordSecretKeyRef of SqlJob', 'mariadb', ofMariadb('SqlJob'), 'use dualPassword: true'],
  [
    'passwordSecretKeyRef of ExternalMariaDB',
    'mariadb',
    ofMariadb('ExternalMariaDB'),
    'use dualPassword: true',
  ],
])('%s is a problem with a schedule, and otherwise a warning', async (where, engine, client, remedy) => {
  const text = `${where} "copy" takes the password from the Secret but not the username, so after a rotation it tries one account with the other's password: ${remedy}`
  expect(await checkWith(engine, client)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) })
  expect(await checkWith(engine, client, undefined, {})).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(text),
  })
})

const POOLER = ofCloudNativePg('Pooler', { pgbouncer: { authQuerySecret: { name: 'orders' } } })

test.each<[string, ...Parameters<typeof checkWith>]>([
  ['one account', 'postgresql', replica(), { users: 1 }],
  ['two passwords of one user', 'mariadb', ofMariadb('Connection'), { dualPassword: true }],
  ['a Pooler, which takes the username too', 'postgresql', POOLER],
  ['another Secret', 'postgresql', replica({ ...PASSWORD, name: 'other' })],
  ['skipChecks', 'postgresql', replica(), { users: 2 }, { ...SCHEDULE, skipChecks: true }],
])('accepts %s', async (_, ...args) => {
  const { code, stdout, stderr } = await checkWith(...args)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).not.toContain('not the username')
})

test('does not advise a second account for such a client', async () => {
  const { stdout } = await checkWith('postgresql', replica(), { users: 1 })
  expect(stdout).toContain('only one account, so logins fail during each rotation: choose a quiet time')
})

check('knative', [
  [
    'doctor reports it as an error even after a rotation that the Login controller let pass',
    (c) => {
      c.add(replica({ ...PASSWORD, name: 'orders-login' }))
      set(login(c).spec, { rotation: SCHEDULE })
      set(login(c).status, { active: { revision: 2 } })
      const rotatable = { type: 'Rotatable', status: 'Unknown', reason: 'DowntimeOnRestart', message: 'why' }
      login(c).status.conditions.push({ ...rotatable, observedGeneration: 1 })
    },
    /^error logins .* externalClusters.password of Cluster "copy" takes the password .* => give it a Login/,
    /^warning logins .*DowntimeOnRestart/,
  ],
])
