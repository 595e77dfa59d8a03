/** docs/databases/managed-services.md: people and `import` reach a server outside the cluster through the example's relay. */
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { open } from '../../support/node/install.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readText } from '../../support/pages/page.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { AUTHORITIES } from '../../support/samples/authorities.ts'
import { startDoctor } from '../examine.ts'
import { nodeAddress, type OutsideServer, publishHost, startOutsideServer } from '../outside-server.ts'
import { signIn } from '../people.ts'
import { withOperator } from '../states.ts'

const HOST = 'orders.db.example.org'
const EXAMPLE = 'examples/private-database'
const SET = '-n db accountset/orders'

let server: OutsideServer
let page: Followed
let member: string

const secret = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace: 'db' },
  stringData,
})

const asMember = (...args: readonly string[]) => command('kubectl', args, { env: { KUBECONFIG: member } })
const mint = (...args: readonly string[]) => asMember('mint', '-n', 'db', 'orders.analysts', ...args)

/** The mode and the hostname that psql has verified, and the address from which the server sees it. */
const DESCRIBE_SESSION = [
  '--',
  'sh',
  '-c',
  'echo $PGSSLMODE $PGHOST $(psql -XAtc "select inet_client_addr()")',
]

const relayAddress = async (): Promise<string> => (await get('-n db pod orders-relay-0')).status.podIP

async function findTunnelProblems(): Promise<readonly string[]> {
  const complaints = await startDoctor().complaints('db')
  return complaints.map(({ problem }) => problem).filter((problem) => problem.includes('tunnel'))
}

beforeAll(async () => {
  await withOperator()
  server = await startOutsideServer(HOST)
  await server.asSuperuser('CREATE ROLE app')
  await server.asSuperuser('CREATE DATABASE app OWNER app')
  page = await open('docs/databases/managed-services.md', (block) =>
    block.startsWith('kubectl mint') ? `export KUBECONFIG=${member}\n${block}` : block,
  )
  member = await signIn(page.folder, 'maria@example.org', 'analysts')
  await apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } },
    secret('orders-admin', { username: 'postgres', password: server.password }),
    secret('orders-ca', { 'ca.crt': server.ca }),
    secret('pooler-ca', { 'ca.crt': AUTHORITIES.first }),
  ])
})
afterAll(async () => {
  await removeExamples()
  await page?.remove()
  await server?.stop()
})

test('the page shows the AccountSet of the example, and the Cloud SQL variant is valid', async () => {
  expect(codeOf('#relay-account-set')).toBe(await readText(`${EXAMPLE}/orders.yaml`))
  await kubectl(`apply --dry-run=server -f ${EXAMPLE}/cloud-sql-proxy.yaml`)
  const set = { ...parse(codeOf('#relay-account-set')), ...parse(codeOf('#relay-cloud-sql')) }
  await retry(() => apply([set], '--dry-run=server'))
})

test('a team member opens psql through the relay, which has followed the server to a new address', async () => {
  // No pod has this address on the node's bridge.
  await publishHost(HOST, nodeAddress().replace(/\d+$/, '254'))
  await page.run('#relay-deploy')
  await publishHost(HOST, nodeAddress())
  await page.run('#relay-apply')

  expect(await retry(() => page.run('#relay-psql'))).toBe(codeOf('#relay-psql-output'))
  expect(await page.run('#relay-log')).toContain('database/database')
})

test("psql verifies the server's hostname", async () => {
  expect((await mint(...DESCRIBE_SESSION)).stdout).toBe(`verify-full ${HOST} ${await relayAddress()}\n`)
  const { code, stderr } = await mint('--', 'sh', '-c', 'psql -h other.example.org -c select')
  expect([code, stderr]).toEqual([2, expect.stringContaining('does not match host name "other.example.org"')])
})

test('the member has a tunnel to no other pod, and the pod network cannot reach the relay', async () => {
  const forward = await asMember(
    'auth',
    'can-i',
    '-n',
    'db',
    'create',
    'pods/other-0',
    '--subresource=portforward',
  )
  expect(forward.stdout).toBe('no\n')
  const socket = connect(5432, await relayAddress())
  await expect(once(socket, 'connect').finally(() => socket.destroy())).rejects.toThrow('ECONNREFUSED')
})

test('the tunnel bypasses a pooler that has another hostname and another CA', async () => {
  const clientTLS = { mode: 'verify-full', caSecret: 'pooler-ca' }
  await patch(SET, { metadata: confirmation(), spec: { server: { clientHost: 'pooler:6432', clientTLS } } })
  await retry(async () => {
    const { address, tls } = (await get('-n db credential orders.analysts')).spec
    expect([address, tls?.ca]).toEqual(['postgresql://pooler.db.svc:6432/app', AUTHORITIES.first])
  })

  const expected = `verify-full ${HOST} ${await relayAddress()}\n`
  expect((await mint(...DESCRIBE_SESSION)).stdout).toBe(expected)
  expect((await mint('--forward', 'pod/orders-relay-0:5432', ...DESCRIBE_SESSION)).stdout).toBe(expected)
})

test('import, its psql.sh and import verify use the relay', async () => {
  // import writes psql.sh only if an admin user owns the tables.
  await server.asSuperuser('CREATE DATABASE shop')
  await server.asSuperuser('CREATE TABLE orders (id int)', 'shop')
  const labels = { app: 'shop' }
  const container = { name: 'shop', image: IMAGES.pause, envFrom: [{ secretRef: { name: 'shop-db' } }] }
  const template = { metadata: { labels }, spec: { containers: [container] } }
  await apply([
    secret('shop-db', { DATABASE_URL: `postgresql://postgres:${server.password}@${HOST}/shop` }),
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'shop', namespace: 'db' },
      spec: { selector: { matchLabels: labels }, template },
    },
  ])
  const run = (program: string, ...args: readonly string[]) => succeed(program, args, { cwd: page.folder })

  expect(await page.run('#relay-import')).toContain('sh shop/psql.sh shop shop/handover.sql')
  await writeFile(join(page.folder, 'probe.sql'), 'select inet_client_addr();')
  expect(await run('sh', 'shop/psql.sh', 'shop', 'probe.sql')).toContain(await relayAddress())
  expect(await readFile(join(page.folder, 'shop/psql.sh'), 'utf8')).toContain('PGSSLMODE=verify-full')

  await run('sh', 'shop/psql.sh', 'shop', 'shop/handover.sql')
  await run('kubectl', 'apply', '-k', 'shop')
  await kubectl('-n db wait --for=condition=Ready --timeout=3m login --all')
  const verified = await command('mintonce', ['import', 'verify', 'shop'], { cwd: page.folder })
  expect(verified.code, verified.stdout + verified.stderr).toBe(0)
  await kubectl('-n db delete accountset/shop')
})

test('doctor reports a wrong port, a relay without a ready pod, and a missing Service', async () => {
  expect(await findTunnelProblems()).toEqual([])
  await patch(SET, { spec: { server: { tunnel: { port: 5433 } } } })
  expect(await findTunnelProblems()).toEqual([expect.stringContaining('has no port 5433 (it has 5432)')])
  await patch(SET, { spec: { server: { tunnel: { port: 5432 } } } })

  await kubectl('-n db scale statefulset/orders-relay --replicas=0')
  await retry(async () =>
    expect(await findTunnelProblems()).toEqual([expect.stringContaining('has no ready pod')]),
  )
  await kubectl('-n db wait --for=delete pod/orders-relay-0 --timeout=2m')
  const { code, stderr } = await mint(...DESCRIBE_SESSION)
  expect([code, stderr]).toEqual([1, expect.stringContaining('it has no running pod')])
  await kubectl('-n db delete service/orders-relay')
  expect(await findTunnelProblems()).toEqual([expect.stringContaining('does not exist')])
  expect(page.left('relay')).toEqual([])
})
