import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { eventually } from '../support/eventually.ts'
import type { Finished } from '../support/processes/command.ts'
import { type AggregatedTenant, createAggregatedTenant } from './aggregated-tenant.ts'

let aggregated: Aggregated
let tenant: AggregatedTenant

beforeAll(async () => {
  aggregated = await startAggregated()
  tenant = await createAggregatedTenant(aggregated, 'tenant-acme')
  await tenant.release('Postgres', 'orders', { users: { web: {}, report: {} } })
  await tenant.release('MariaDB', 'shop', { users: { app: {} } })
  for (const credential of ['postgres-orders.web', 'postgres-orders.report', 'mariadb-shop.app']) {
    const minted = await tenant.jane(['create', '--raw', tenant.path(credential, 'mint'), '-f', '-'], '{}')
    expect(minted).toMatchObject({ code: 0 })
  }
})
afterAll(() => aggregated?.stop())

/** What kubectl printed, when it had nothing to complain about. */
function printed({ code, stdout, stderr }: Finished): string {
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout
}
const lines = (finished: Finished): readonly (readonly string[])[] =>
  printed(finished)
    .trimEnd()
    .split('\n')
    .map((line) => line.trim().split(/\s{2,}/))
const objects = (finished: Finished) => JSON.parse(printed(finished))

const IN = ['-n', 'tenant-acme']
const NAMES = ['mariadb-shop.app', 'postgres-orders.report', 'postgres-orders.web']

describe('kubectl get', () => {
  test('prints a table', async () => {
    expect(lines(await tenant.jane(['get', 'credentials', ...IN]))).toEqual([
      ['NAME', 'APPLICATION', 'USER', 'ORIGIN', 'AGE', 'APPLIED'],
      ['mariadb-shop.app', 'shop', 'app', 'Minted', expect.stringMatching(/^\d+[sm]/), 'Unknown'],
      ['postgres-orders.report', 'orders', 'report', 'Minted', expect.stringMatching(/^\d+[sm]/), 'Unknown'],
      ['postgres-orders.web', 'orders', 'web', 'Minted', expect.stringMatching(/^\d+[sm]/), 'Unknown'],
    ])
  })

  test('-o wide adds the kind, time and person', async () => {
    const [header, row] = lines(
      await tenant.jane(['get', 'credential', 'postgres-orders.web', '-o', 'wide', ...IN]),
    )
    expect(header?.slice(5)).toEqual(['KIND', 'ISSUED', 'BY', 'APPLIED', 'EXPIRES'])
    expect(row?.slice(5)).toEqual([
      'Postgres',
      expect.stringMatching(/^\d{4}-.*Z$/),
      'jane',
      'Unknown',
      '<none>',
    ])
  })

  test.each([
    ['-l', 'apps.cozystack.io/application.kind=MariaDB', ['mariadb-shop.app']],
    ['-l', 'apps.cozystack.io/application.name in (orders,other)', NAMES.slice(1)],
    ['-l', 'apps.cozystack.io/application.kind!=MariaDB', NAMES.slice(1)],
    ['--field-selector', 'metadata.name=postgres-orders.web', ['postgres-orders.web']],
    ['--field-selector', 'metadata.name!=postgres-orders.web', NAMES.slice(0, 2)],
    ['--chunk-size', '1', NAMES],
  ])('%s %s', async (flag, value, names) => {
    const { items } = objects(await tenant.jane(['get', 'credentials', flag, value, '-o', 'json', ...IN]))
    expect(items.map((item: { metadata: { name: string } }) => item.metadata.name)).toEqual(names)
  })

  test('a missing credential is NotFound, or nothing with --ignore-not-found', async () => {
    const { code, stderr } = await tenant.jane(['get', 'credentials', 'postgres-orders.none', ...IN])
    expect(code).toBe(1)
    expect(stderr).toBe(
      `Error from server (NotFound): credentials.${GROUP} "postgres-orders.none" not found\n`,
    )
    expect(
      printed(await tenant.jane(['get', 'credentials', 'postgres-orders.none', '--ignore-not-found', ...IN])),
    ).toBe('')
  })

  test('writes are rejected with an explanation', async () => {
    const { plane } = aggregated
    const refusals = await Promise.all([
      plane.kubectl(['delete', 'credentials', 'postgres-orders.web', ...IN]),
      plane.kubectl(['label', 'credentials', 'postgres-orders.web', 'a=b', ...IN]),
      plane.kubectl(
        ['create', '-f', '-', ...IN],
        JSON.stringify({
          apiVersion: `${GROUP}/v1alpha1`,
          kind: 'Credential',
          metadata: { name: 'postgres-orders.web' },
        }),
      ),
    ])
    for (const { code, stderr } of refusals) {
      expect(code).toBe(1)
      expect(stderr).toMatch(/MethodNotAllowed|not allow this method/)
    }
    for (const { stderr } of refusals)
      expect(stderr).toContain('credentials are read only. POST to .../credentials/NAME/mint')
  })
})

describe('discovery', () => {
  test('kubectl api-resources lists the resource', async () => {
    const rows = lines(await tenant.jane(['api-resources', '--api-group', GROUP, '--no-headers']))
    expect(rows).toEqual([['credentials', `${GROUP}/v1alpha1`, 'true', 'Credential']])
    const verbs = printed(
      await tenant.jane(['api-resources', '--api-group', GROUP, '--no-headers', '-o', 'wide']),
    )
    expect(verbs).toContain('get,list')
  })

  test('kubectl explain describes the resource', async () => {
    await eventually(
      'the schema is merged',
      async () => (await tenant.jane(['explain', 'credentials'])).code === 0,
    )
    const text = printed(await tenant.jane(['explain', 'credentials.status.password']))
    expect(text).toContain(`GROUP:      ${GROUP}`)
    expect(text).toContain('origin\t<string>')
  })

  test.each([
    ['jane', ['get', 'list'], true],
    ['victor', ['get', 'list'], false],
    ['bob', [], false],
  ] as const)('auth can-i: %s reads %j, mints: %j', async (who, reads, mints) => {
    const canI = async (...question: readonly string[]) =>
      (await tenant[who](['auth', 'can-i', ...question, ...IN])).stdout.trim()
    for (const verb of ['get', 'list']) {
      expect(await canI(verb, `credentials.${GROUP}`)).toBe(
        (reads as readonly string[]).includes(verb) ? 'yes' : 'no',
      )
    }
    for (const call of ['mint', 'revoke']) {
      const asked = await canI('create', `credentials.${GROUP}`, '--subresource', call)
      expect(asked, call).toBe(mints ? 'yes' : 'no')
    }
    expect(await canI('get', 'secrets')).toBe('no')
  })
})

describe('kubectl create --raw', () => {
  test('accepts an empty body, and explains a stale precondition', async () => {
    const raw = ['create', '--raw', tenant.path('postgres-orders.web', 'mint'), '-f', '-']
    expect(objects(await tenant.jane(raw, ''))).toMatchObject({ kind: 'CredentialRequest' })
    const stale = JSON.stringify({ spec: { preconditions: { resourceVersion: '1' } } })
    const { code, stderr } = await tenant.jane(raw, stale)
    expect(code).toBe(1)
    expect(stderr).toMatch(/changed: password issued by jane at/)
  })
})

describe('RBAC', () => {
  test('a group can grant access', async () => {
    const as = ['--as=nobody', '--as-group=acme-dba']
    const listed = await aggregated.plane.kubectl(['get', 'credentials', '-o=name', ...as, ...IN])
    expect(printed(listed).trim().split('\n')).toHaveLength(3)
  })

  test('a role with resourceNames grants access to that name, by get and by field selector', async () => {
    const ruth = await aggregated.kubectlAs('ruth', [])
    await tenant.bindRole('ruth', [
      {
        apiGroups: [GROUP],
        resources: ['credentials'],
        resourceNames: ['postgres-orders.web'],
        verbs: ['get', 'list'],
      },
    ])
    expect(printed(await ruth(['get', 'credentials', 'postgres-orders.web', '-o', 'name', ...IN]))).toContain(
      'postgres-orders.web',
    )
    const selected = ['get', 'credentials', '--field-selector=metadata.name=postgres-orders.web', ...IN]
    expect(printed(await ruth(selected))).toContain('postgres-orders.web')
    expect((await ruth(['get', 'credentials', ...IN])).stderr).toContain('User "ruth" cannot list resource')
  })
})
