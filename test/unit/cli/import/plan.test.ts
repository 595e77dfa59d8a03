/** Which server `import` connects to, and whether the cluster accepts what it writes. */
import { describe, expect, test } from 'vitest'
import { parseCommandLine } from '../../../../cli/command-line.ts'
import { findServiceOf } from '../../../../cli/import/cluster/service.ts'
import { createClusterReader } from '../../../../cli/shared/cluster/reader.ts'
import { findRejections } from '../../../../cli/shared/manifests/crd/validate.ts'
import {
  databaseService,
  deployment,
  fetchOver,
  secret,
  toEnv,
} from '../../../support/in-memory/import-world.ts'
import { importWith, loggedInAs, PASSWORD, postgresql, role } from './findings.ts'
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

const FOUND = postgresql([role('app')], ['app'])

describe('--app-name', () => {
  const TWO = [...loggedInAs('app'), ...loggedInAs('app', 'jobs/worker')]

  test.each([
    ['PostgreSQL', FOUND],
    ['MariaDB', mysql()],
  ])('replaces a generated name on %s', async (_, found) => {
    const objects = loggedInAs('app', 'shop/chatwoot-web-of-the-production-cluster')
    expect((await importWith(found, objects)).text).toContain('--app-name shop/app=NAME')
    for (const value of ['chat', 'app=chat', 'shop/app=chat']) {
      const { spec, read, text } = await importWith(found, objects, [`--app-name=${value}`])
      expect(spec.accounts[0]).toMatchObject({ name: 'chat', deliverTo: 'shop/chat-login' })
      expect(read('logins.yaml')[0].metadata.name).toBe('chat-login')
      expect(text).not.toContain('--app-name')
    }
  })

  test.each(['jobs/app=web', 'shop/app=worker'])('%s takes the name of the other workload', async (value) => {
    const { spec } = await importWith(FOUND, TWO, [`--app-name=${value}`])
    const [namespace, name] = value.split('/app=')
    expect(spec.accounts).toContainEqual({ name, access: 'owner', deliverTo: `${namespace}/${name}-login` })
  })

  test.each([
    ['chat', 'matches 2 applications'],
    ['other=chat', 'matches 0 applications'],
    ['shop/app=app', 'a database user'],
    ['shop/app=chat jobs/app=chat', 'another application'],
    ['shop/app=one shop/app=two', 'a second name'],
    ['shop/app=taken', 'shop/taken-login'],
  ])('%s stops the import', async (values, cause) => {
    const flags = values.split(' ').map((value) => `--app-name=${value}`)
    const result = await importWith(FOUND, [...TWO, secret('shop', 'taken-login', {})], flags)
    expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining(cause) })
    expect(result.files).toEqual({})
  })
})

describe('wrong flags are reported together', () => {
  test('if they are invalid or missing', () => {
    const parsed = parseCommandLine(
      'import --engine=pg --port=x --strategy=x --strategy=new --app-name=A'.split(' '),
    )
    const flags = parsed.is === 'mistake' && parsed.message.match(/(?<=option ')\S+/g)
    expect(flags).toEqual(['--engine', '--port', '--strategy', '--app-name', '--admin-secret'])
  })

  test.each([
    [`--app-name=${'a'.repeat(25)} --admin-secret=A_ --tunnel-port=1`, 2],
    ['--admin-secret=none --tls-ca-secret=neither', 1],
    ['--database=template1 --host=none', 1],
    ['--strategy=x=new --strategy=y=new --owners=x --owners=y', 1],
  ])('for %s', async (line, expected) => {
    const flags = line.split(' ')
    const { code, stderr } = await importWith(FOUND, [], flags)
    expect(stderr.trim().split('\n'), stderr).toHaveLength(flags.length)
    expect(code).toBe(expected)
  })
})

test.each([
  ['this server', 'shop-postgresql', false],
  ['another server', 'other', true],
])('only the exporter of the imported server explains a local session: %s', async (_, app, isOutside) => {
  const env = toEnv({ DATA_SOURCE_USER: 'app', DATA_SOURCE_PASS: PASSWORD })
  const containers = [
    { name: 'server', image: 'postgres:18' },
    { name: 'metrics', env },
  ]
  const server = deployment(`db/${app}`, {}, { containers, podIP: '10.244.0.2' })
  const sessions = ['10.244.0.7', '127.0.0.1'].map((address) => ({
    username: 'app',
    database: 'shop',
    address,
    count: 1,
  }))
  const { text } = await importWith({ ...FOUND, sessions }, [...server, ...loggedInAs('app')])
  expect(text).toContain('.md#a-metrics-sidecar')
  expect(text.includes('outside-sessions:app')).toBe(isOutside)
})
