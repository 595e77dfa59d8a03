/** Which server `import` connects to, and whether the cluster accepts what it writes. */
import { describe, expect, test } from 'vitest'
import { findServiceOf } from '../../../../src/cli/import/cluster/service.ts'
import { createClusterReader } from '../../../../src/cli/shared/cluster/reader.ts'
import { findRejections } from '../../../../src/cli/shared/manifests/crd/validate.ts'
import { databaseService, fetchOver, toEnv } from '../../../support/in-memory/import-world.ts'
import { importWith, loggedInAs, postgresql, role } from './findings.ts'
import { mysql } from './mysql-catalog.ts'

describe('the host', () => {
  const coreDns = (zones: string) => ({
    kind: 'ConfigMap',
    metadata: { namespace: 'kube-system', name: 'coredns' },
    data: {
      Corefile: `.:53 {\n  # kubernetes example.invalid\n  kubernetes ${zones} {\n    pods insecure\n  }\n}\n`,
    },
  })
  const COZY = coreDns('cozy.local. in-addr.arpa ip6.arpa')

  async function find(host: string, objects: readonly object[] = [], forbidden?: RegExp) {
    const reader = createClusterReader(fetchOver([...databaseService('pg', 5432), ...objects], forbidden))
    return (await findServiceOf(reader, host))?.metadata?.name
  }

  test.each(['pg.db', 'pg.db.svc', 'pg.db.svc.', 'pg.db.svc.cluster.local', 'pg.db.svc.cluster.local.'])(
    '%s is a Service',
    async (host) => expect(await find(host)).toBe('pg'),
  )

  test('is a Service in the domain that CoreDNS serves', async () => {
    expect(await find('pg.db.svc.cozy.local', [COZY])).toBe('pg')
  })

  test.each([
    'pg.db.svc.example.invalid',
    'pg.db.svc.cluster.local.example.invalid',
    'pg.db.svcs.invalid',
    'other.db',
  ])('%s is outside the cluster', async (host) => expect(await find(host, [COZY])).toBeUndefined())

  test('in an unknown domain stops the import only if a Service has that name', async () => {
    const advice = 'For the Service, give server.host pg.db.svc.'
    await expect(find('pg.db.svc.cozy.local')).rejects.toThrow(advice)
    await expect(find('pg.db.svc.cozy.local', [COZY], /coredns/)).rejects.toThrow(advice)
    expect(await find('other.db.svc.example.invalid')).toBeUndefined()
  })
})

test.each([
  ['its own user', { blog: 'blog' }],
  ["another workload's user", { blog: 'web', web: 'blog' }],
  ["the entry of another workload's old user", { web: 'blog', api: 'old-blog' }],
])('the CRD accepts the AccountSet if a workload has the name of %s', async (_, workloads) => {
  const users = Object.values(workloads)
  const objects = Object.entries(workloads).flatMap(([name, user]) => loggedInAs(user, `shop/${name}`))
  const found = postgresql(
    users.map((user) => role(user)),
    users,
  )
  const { code, read, spec } = await importWith(found, objects)
  expect(code).toBe(0)
  expect(findRejections('AccountSet', read('accountset.yaml')[0])).toEqual([])
  expect(spec.accounts).toHaveLength(users.length * 2)
})

test('nothing is written if the AccountSet would exceed a limit of the CRD', async () => {
  const objects = Array.from({ length: 130 }, (_, index) => loggedInAs('app', `shop-${index}/web`)).flat()
  const { code, stderr, files } = await importWith(mysql(), objects)
  expect({ code, files }).toEqual({ code: 1, files: {} })
  expect(stderr).toMatch(/nothing was written.*AccountSet shop: spec\.accounts: must have at most \d+ items/)
})

test("a Service without a selector leads to its endpoint's pod, which is not mistaken for an application", async () => {
  const env = toEnv({ PGHOST: 'patroni.db.svc', PGUSER: 'app', PGPASSWORD: 'of-the-server' })
  const patroni = [
    { kind: 'Service', metadata: { namespace: 'db', name: 'patroni' }, spec: { ports: [{ port: 5432 }] } },
    {
      kind: 'EndpointSlice',
      metadata: { namespace: 'db', name: 'patroni', labels: { 'kubernetes.io/service-name': 'patroni' } },
      ports: [{ name: '', port: 7432 }],
      endpoints: [{ targetRef: { kind: 'Pod', name: 'patroni-1' } }],
    },
    {
      kind: 'Pod',
      metadata: { namespace: 'db', name: 'patroni-1' },
      spec: { containers: [{ name: 'spilo', env }] },
      status: { phase: 'Running' },
    },
  ]
  const { files, text } = await importWith(postgresql([role('app')], ['postgres']), patroni, [
    '--host=patroni',
  ])
  expect(files['psql.sh']).toMatch(/exec -i pod\/patroni-1 .*-p 7432/s)
  expect(text).not.toContain('patroni-1')
})
