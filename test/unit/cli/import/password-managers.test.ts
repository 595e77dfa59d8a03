import { describe, expect, test } from 'vitest'
import { findPasswordManagers } from '../../../../cli/import/cluster/password-managers.ts'
import { createClusterReader } from '../../../../cli/shared/cluster/reader.ts'
import type { Endpoint } from '../../../../controllers/databases/endpoint.ts'
import { fetchOver } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'

function object(kind: string, where: string, spec: object, metadata: object = {}) {
  const [namespace, name] = where.split('/')
  return { kind, metadata: { namespace, name, ...metadata }, spec }
}

const ownedBy = (apiVersion: string, kind: string, name: string, namespace = 'db') =>
  object('Service', `${namespace}/main`, {}, { ownerReferences: [{ apiVersion, kind, name }] })

async function find(
  engine: Endpoint['engine'],
  service: Anything,
  objects: readonly object[],
  forbidden?: RegExp,
) {
  const endpoint = { engine, host: 'main.db.svc' } as Endpoint
  const reader = createClusterReader(fetchOver(objects, forbidden))
  return Object.fromEntries(await findPasswordManagers(reader, { service, endpoint }))
}

describe('mariadb-operator', () => {
  const service = ownedBy('k8s.mariadb.com/v1alpha1', 'MariaDB', 'main')
  const objects = [
    object('MariaDB', 'db/main', { username: 'first' }),
    object('User', 'db/main-first', { name: 'first', mariaDbRef: { name: 'main' } }),
    object('User', 'db/app', { mariaDbRef: { name: 'main' } }),
    object('User', 'shop/web', { name: 'shop_web', mariaDbRef: { name: 'main', namespace: 'db' } }),
    object('User', 'shop/namesake', { mariaDbRef: { name: 'main' } }),
    object('User', 'db/other', { mariaDbRef: { name: 'other' } }),
    object('User', 'db/external', { mariaDbRef: { name: 'main', kind: 'ExternalMariaDB' } }),
    object('MaxScale', 'db/proxy', { mariaDbRef: { name: 'main' } }),
  ]

  test.each([
    ['its own Service', service],
    ['MaxScale', ownedBy('k8s.mariadb.com/v1alpha1', 'MaxScale', 'proxy')],
    [
      'a Service that selects its pods',
      object('Service', 'db/main', {
        selector: { 'app.kubernetes.io/name': 'mariadb', 'app.kubernetes.io/instance': 'main' },
      }),
    ],
  ])('finds only the users of the server behind %s', async (_, front) => {
    expect(await find('mariadb', front, objects)).toEqual({
      first: { title: 'the MariaDB db/main of mariadb-operator', advice: expect.stringContaining('random') },
      app: { title: 'the User db/app of mariadb-operator', advice: expect.stringContaining('Delete') },
      shop_web: { title: 'the User shop/web of mariadb-operator', advice: expect.any(String) },
    })
  })

  test('finds the users of an ExternalMariaDB by its host', async () => {
    const external = (host: string) => [...objects, object('ExternalMariaDB', 'db/main', { host })]
    expect(Object.keys(await find('mariadb', undefined, external('main.db.svc.cluster.local')))).toEqual([
      'external',
    ])
    expect(await find('mariadb', undefined, external('other.db.svc'))).toEqual({})
  })

  test("falls back to the server's namespace", async () => {
    expect(Object.keys(await find('mariadb', service, objects, /v1alpha1\/users/))).toEqual(['first', 'app'])
  })

  test('stops if the Users cannot be read', async () => {
    await expect(find('mariadb', service, objects, /users/)).rejects.toThrow(
      'you need permission to list users.k8s.mariadb.com in namespace db',
    )
  })

  test('needs no permission for a server from a plain chart', async () => {
    const labels = { 'app.kubernetes.io/name': 'mariadb', 'app.kubernetes.io/instance': 'main' }
    expect(await find('mariadb', object('Service', 'db/main', {}, { labels }), [], /mariadb/)).toEqual({})
  })
})

describe('CloudNativePG', () => {
  const service = object('Service', 'db/main', {}, { labels: { 'cnpg.io/cluster': 'main' } })

  test('a lock lasts for the bootstrap owner, but not for a declared role', async () => {
    const roles = [
      { name: 'web', login: true },
      { name: 'gone', ensure: 'absent' },
    ]
    const managers = await find('postgresql', service, [
      object('Cluster', 'db/main', { managed: { roles } }),
      object('DatabaseRole', 'db/jobs', { name: 'worker', cluster: { name: 'main' } }),
      object('DatabaseRole', 'db/other', { name: 'other', cluster: { name: 'other' } }),
    ])
    expect(managers).toEqual({
      app: { title: 'the Cluster db/main of CloudNativePG', advice: undefined },
      web: { title: 'the Cluster db/main of CloudNativePG', advice: expect.stringContaining('login: false') },
      worker: { title: 'the DatabaseRole db/jobs of CloudNativePG', advice: expect.any(String) },
    })
  })

  test('an owner that is also a declared role needs a change at the source', async () => {
    const spec = {
      bootstrap: { initdb: { owner: 'shop' } },
      managed: { roles: [{ name: 'shop', login: true }] },
    }
    const { shop } = await find('postgresql', service, [object('Cluster', 'db/main', spec)])
    expect(shop?.advice).toContain('login: false')
  })

  test('a missing resource is no error, but a missing permission is', async () => {
    expect(await find('postgresql', service, [])).toEqual({})
    await expect(find('postgresql', service, [], /cnpg/)).rejects.toThrow(
      'get clusters.postgresql.cnpg.io/main',
    )
  })
})

test("finds the declared and prepared users of Zalando's operator", async () => {
  const labels = { application: 'spilo', 'cluster-name': 'main' }
  const spec = { users: { web: [] }, preparedDatabases: { shop: { defaultUsers: true }, blog: {} } }
  const managers = await find('postgresql', object('Service', 'db/main', {}, { labels }), [
    object('postgresql', 'db/main', spec),
  ])
  expect(Object.keys(managers)).toEqual(['web', 'shop_owner_user', 'shop_writer_user', 'shop_reader_user'])
})

describe('Cozystack', () => {
  const world = (namespace: string, labels: object) =>
    [
      ownedBy('postgresql.cnpg.io/v1', 'Cluster', 'postgres-shop', namespace),
      [
        object(
          'Cluster',
          `${namespace}/postgres-shop`,
          {},
          { labels: { 'helm.toolkit.fluxcd.io/name': 'postgres-shop' } },
        ),
        object('HelmRelease', `${namespace}/postgres-shop`, { values: { users: { web: {} } } }, { labels }),
      ],
    ] as const
  const labels = {
    'apps.cozystack.io/application.kind': 'Postgres',
    'apps.cozystack.io/application.name': 'shop',
  }

  test("finds the chart's users", async () => {
    const { web } = await find('postgresql', ...world('tenant-a', labels))
    expect(web).toEqual({
      title: 'the Cozystack application Postgres tenant-a/shop',
      advice: expect.stringContaining('postgres-shop-credentials'),
      chartAdminOf: [],
    })
  })

  test('ignores the values of any other HelmRelease', async () => {
    expect(Object.keys(await find('postgresql', ...world('db', {})))).toEqual(['app'])
  })

  test("needs to read the HelmRelease only in a tenant's namespace", async () => {
    await expect(find('postgresql', ...world('tenant-a', labels), /helmreleases/)).rejects.toThrow(
      'helmreleases',
    )
    expect(Object.keys(await find('postgresql', ...world('db', {}), /helmreleases/))).toEqual(['app'])
  })
})
