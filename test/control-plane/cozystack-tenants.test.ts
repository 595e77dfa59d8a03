/** docs/platform/cozystack.md, with the shipped webhooks. The Cozystack API server is simulated. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { TENANT } from '../../cli/sandbox/example.ts'
import { GROUP } from '../contract/backend.ts'
import { tenantAccess } from '../support/control-plane/cozystack.ts'
import { applicationCrds, applyApplication, type Kind } from '../support/control-plane/cozystack-api.ts'
import { build, objectsIn } from '../support/control-plane/shipped.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { accepts } from '../support/passwords/verify.ts'
import { api, backend, releases, send, useWebhooks } from './webhooked.ts'

const PAGE = 'docs/platform/cozystack.md'
const DEFINITIONS = '/apis/cozystack.io/v1alpha1/applicationdefinitions'
const CHOSEN = 'chosen-by-the-tenant'

useWebhooks()

let page: Followed
let prepare = (block: string) => block
/** The token that the page lets a tenant create. */
let token: string

const apply = (name: string, users: unknown, kind: Kind = 'Postgres') =>
  applyApplication(api.plane, { kind, name, spec: { users } })
const inTenant = (kind: string, name: string) => read(api.plane, kind, name, '-n', TENANT)

async function runAs(level: string | undefined, id: BlockId): Promise<string> {
  const kubeconfig = level && (await api.plane.kubeconfigFor('maria@example.org', [`${TENANT}-${level}`]))
  prepare = (block) => `export KUBECONFIG=${kubeconfig ?? api.plane.kubeconfig}\n${block}`
  return page.run(id)
}

async function mint(credential: string, bearer = token): Promise<Anything> {
  const path = `/apis/${GROUP}/v1alpha1/namespaces/${TENANT}/credentials/${credential}/mint`
  return (await backend.call(path, { method: 'POST', headers: { Authorization: `Bearer ${bearer}` } })).json()
}

async function mayDo(level: string, ...question: readonly string[]): Promise<boolean> {
  const who = ['--as=somebody', `--as-group=${TENANT}-${level}`]
  return (await api.plane.kubectl(['auth', 'can-i', ...question, '-n', TENANT, ...who])).code === 0
}

beforeAll(async () => {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: TENANT } }
  await send('PATCH', `${DEFINITIONS}/rabbitmq`, { spec: { credentials: null } })
  await api.plane.apply([namespace, ...tenantAccess(), ...applicationCrds()])
  await succeed(api.plane, ['wait', '--for=condition=Established', '--timeout=90s', 'crd', '--all'])
  await eventually('the roles are aggregated', () => mayDo('admin', 'create', 'postgreses.apps.cozystack.io'))
  await eventually('the roles are aggregated', () => mayDo('view', 'list', 'events'))
  page = await follow(PAGE, api.plane, (block) => prepare(block))
  expect(await apply('orders', { web: {} })).toMatchObject({ status: 201 })
})
afterAll(() => page?.remove())

describe('a direct call', () => {
  test("rejects the tenant's own token, and explains that an administrator may be needed", async () => {
    expect(await mint('postgres-orders.web', await api.plane.tokenOf(TENANT, TENANT))).toMatchObject({
      code: 401,
      message: expect.stringContaining('administrator'),
    })
    await expect(runAs('super-admin', '#tenants-token')).rejects.toThrow(/forbidden/)
  })

  test("succeeds with a token that the tenant's administrators can create after the setup", async () => {
    await runAs(undefined, '#tenants-minter')
    const createToken = (name: string) => ['create', `serviceaccounts/${name}`, '--subresource=token']
    await eventually('the binding counts', () => mayDo('admin', ...createToken('minter')))
    token = (await runAs('admin', '#tenants-token')).trim()
    expect((await mint('postgres-orders.web')).status.username).toBe('web')
    expect(await mayDo('use', ...createToken('minter'))).toBe(false)
    expect(await mayDo('admin', ...createToken(TENANT))).toBe(false)
  })
})

describe('a password in the values', () => {
  const withPassword = { web: { password: CHOSEN } }

  test('is discarded without a warning until the policy is installed', async () => {
    expect(await apply('orders', withPassword)).toMatchObject({ status: 200, warnings: '' })
    await runAs(undefined, '#tenants-password-warning')
    await eventually('the policy warns', async () => (await apply('orders', withPassword)).warnings !== '')
  })

  test('gets the documented warning, which is true', async () => {
    const { password } = (await mint('postgres-orders.web')).status
    const { status, warnings } = await apply('orders', withPassword)
    const shown = codeOf('#tenants-warning-output')
    expect([status, warnings]).toEqual([200, `299 - "${shown.replace('Warning: ', '').trim()}"`])

    const verifier = decode((await inTenant('secret', 'postgres-orders.web.account')).data.password)
    expect([accepts(verifier, password), accepts(verifier, CHOSEN)]).toEqual([true, false])
    expect((await inTenant('helmrelease', 'postgres-orders')).spec.values).toEqual({ users: { web: {} } })
  })

  test.each<[string, Kind, object]>([
    ['in a new application', 'MariaDB', withPassword],
    ['for several users', 'Postgres', { ...withPassword, report: { password: CHOSEN } }],
    ['next to an empty entry', 'Postgres', { ...withPassword, report: null }],
    ['as a number', 'Postgres', { web: { password: 1234 } }],
  ])('gets a warning without the password %s', async (_, kind, users) => {
    const { warnings } = await apply('warned', users, kind)
    expect(warnings).toContain('.password has no effect')
    expect(warnings).not.toMatch(new RegExp(`${CHOSEN}|1234`))
  })

  test.each([undefined, null, {}, { web: {} }, { web: null }, { web: { password: '' } }])(
    'is not reported for the users %j',
    async (users) => {
      expect((await apply('quiet', users)).warnings).toBe('')
    },
  )

  test('is kept without a warning for a kind that is not converted', async () => {
    expect(await apply('queue', withPassword, 'RabbitMQ')).toMatchObject({ status: 201, warnings: '' })
    expect((await inTenant('helmrelease', 'rabbitmq-queue')).spec.values.users).toEqual(withPassword)
  })

  test('gets the warning only while the definition declares the users, in the field or the annotation', async () => {
    const block = (path: string) => ({
      format: { name: 'mysql-native' },
      accounts: [{ kind: 'ValuesMap', path }],
    })
    const steps = [
      [null, null, false],
      [null, JSON.stringify(block('users'), null, 2), true],
      [null, JSON.stringify(block('others')), false],
      [block('users'), null, true],
      [block('others'), null, false],
    ] as const
    for (const [credentials, annotation, warns] of steps) {
      const metadata = { annotations: { 'credentials.cozystack.io/definition': annotation } }
      const path = `${DEFINITIONS}/mariadb`
      expect((await send('PATCH', path, { metadata, spec: { credentials } })).status).toBe(200)
      await expect
        .poll(async () => (await apply('warned', withPassword, 'MariaDB')).warnings !== '')
        .toBe(warns)
    }
  })

  test.each([
    ['deploy/apiserver', 2],
    ['knative', 2],
    ['deploy/standalone', 0],
    ['knative/standalone', 0],
  ])('%s includes %i objects for the warning', async (folder, count) => {
    const objects = objectsIn(await build(folder, api.plane))
    expect(objects.filter(({ metadata }) => metadata.name === 'mintonce-password-warning')).toHaveLength(
      count,
    )
  })
})

test('a removed user is reported in an Event that every tenant role can read', async () => {
  await apply('shop', { web: {}, leaver: {}, unused: {} })
  await mint('postgres-shop.leaver')
  expect(await apply('shop', { web: {} })).toMatchObject({ status: 200, warnings: '' })
  const events = () => runAs('view', '#tenants-removed-users')
  await eventually('the Event exists', async () => (await events()).includes('postgres/shop'))
  const lines = (await events()).split('\n').filter((line) => line.includes('postgres/shop'))
  expect(lines).toEqual([expect.stringMatching(/"kubectl revoke postgres-shop\.leaver".*remove it$/)])
})

test('a rejected edit has status 500, and still gives the reason', async () => {
  expect(await apply('orders', { web: {}, postgres: {} })).toMatchObject({
    status: 500,
    message: expect.stringMatching(/spec\.users.*postgres.*platform/),
  })
})

test('an edit resumes a suspended release, and keeps its account Secrets', async () => {
  const annotations = { 'credentials.cozystack.io/suspended-for-rotation': '2026-10-01T00:00:00Z' }
  const suspension = { metadata: { annotations }, spec: { suspend: true } }
  expect((await send('PATCH', `${releases(TENANT)}/postgres-orders`, suspension)).status).toBe(200)
  const { data } = await inTenant('secret', 'postgres-orders.web.account')
  await apply('orders', { web: {} })
  const { metadata, spec } = await inTenant('helmrelease', 'postgres-orders')
  expect([metadata.annotations, spec.suspend]).toEqual([undefined, undefined])
  expect((await inTenant('secret', 'postgres-orders.web.account')).data).toEqual(data)
})

test('every command on the page was run', () => {
  expect(page.left('tenants')).toEqual([])
})
