import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { codeOf } from '../../../support/pages/code.ts'
import { checkObjects } from '../../../support/processes/check.ts'

const LOGIN = codeOf('#no-restart-login')
const WITH_ENCODED_USERNAME = LOGIN.replace('{rawUsername}', '{username}')
const POD = parse(codeOf('#no-restart-pod')).spec

/** Returns the warnings about the Login. */
async function warningsOf(login: string, { username = 'web', pod = POD } = {}) {
  const accountSet = {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'AccountSet',
    metadata: { name: 'billing', namespace: 'db' },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', host: 'billing-rw', database: 'app' },
      accounts: [{ name: 'web', username, role: 'app', deliverTo: 'shop/billing' }],
    },
  }
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'billing', namespace: 'shop' },
    spec: { template: { spec: pod } },
  }
  const { code, stdout, stderr } = await checkObjects([accountSet, parse(login), deployment])
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout.match(/(?<=Login "billing": warning: ).*/g) ?? []
}

const podWith = (mount: object, items?: readonly object[]) => ({
  containers: [{ ...POD.containers[0], volumeMounts: [{ ...POD.containers[0].volumeMounts[0], ...mount }] }],
  volumes: [{ name: 'database', secret: { secretName: 'billing', items } }],
})

test("the page's service file gets no warning, even with an unusual username", async () => {
  expect(await warningsOf(LOGIN, { username: 'web@shop' })).toEqual([])
})

test('{username} gets a warning only if encoding changes the username', async () => {
  expect(await warningsOf(WITH_ENCODED_USERNAME, { username: 'web_app.v2' })).toEqual([])
  expect(await warningsOf(WITH_ENCODED_USERNAME, { username: 'web@shop' })).toEqual([
    expect.stringMatching(/"pg_service.conf".*percent-encodes "web@shop-a".*use \{rawUsername\}/),
  ])
})

test('a URI in an INI file gets no warning', async () => {
  const login = LOGIN.replace('user={rawUsername}', 'url=postgresql://{username}:{password}@db/app')
  expect(await warningsOf(login, { username: 'web@shop' })).toEqual([])
})

test('{rawUsername} counts as the username for a pod that mounts only the service file', async () => {
  const pod = podWith({}, [{ key: 'pg_service.conf', path: 'pg_service.conf' }])
  expect(await warningsOf(LOGIN, { pod })).toEqual([])
  expect(await warningsOf(LOGIN.replace('{rawUsername}', 'web'), { pod })).toEqual([
    expect.stringContaining('takes the password from the Secret but not the user'),
  ])
})

test('warns about a service file that is mounted with subPath', async () => {
  const pod = podWith({ mountPath: '/etc/database/pg_service.conf', subPath: 'pg_service.conf' })
  expect(await warningsOf(LOGIN, { pod })).toEqual([expect.stringContaining('without subPath')])
})
