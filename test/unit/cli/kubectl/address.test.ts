import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { atEndOfRoute, findRoute } from '../../../../cli/kubectl/address.ts'
import { toExchange } from '../../../../src/client/exchange.ts'

const POOLER = { address: 'postgresql://pooler.shop.svc:6432/app', tls: { mode: 'require' } }
const SERVER = { address: 'postgresql://db.example.org:5432/app', tls: { mode: 'verify-full' } }
const RELAY = { service: 'relay', port: 6000 }

const SERVICE_TYPES: Record<string, string> = {
  orders: 'ClusterIP',
  'on-vpn': 'ClusterIP',
  external: 'ExternalName',
}
const at = (host: string) => ({ address: `postgresql://${host}:5432/app` })
const resolve = async (host: string) => host === 'on-vpn.db' || Promise.reject(new Error('ENOTFOUND'))
const kubectl = {
  exchange: toExchange(async ({ url }) => {
    if (url.endsWith('/denied')) return Response.json({}, { status: 403 })
    const type = SERVICE_TYPES[url.split('/namespaces/db/services/')[1] ?? '']
    return Response.json({ spec: { type } }, { status: type ? 200 : 404 })
  }),
}

beforeEach(() => void vi.stubEnv('KUBERNETES_SERVICE_HOST', undefined))
afterEach(() => void vi.unstubAllEnvs())

test.each([
  [SERVER, undefined],
  [at('orders.db'), ['db', 'svc/orders:5432']],
  [at('orders'), ['db', 'svc/orders:5432']],
  [at('denied.db'), ['db', 'svc/denied:5432']],
  [at('missing.db'), undefined],
  [at('external.db'), undefined],
  [at('on-vpn.db'), undefined],
  [at('orders-0.orders.db.svc'), undefined],
  [POOLER, ['shop', 'svc/pooler:6432']],
  [{ ...SERVER, tunnel: RELAY }, ['db', 'svc/relay:6000']],
  [{ ...POOLER, tunnel: RELAY }, ['db', 'svc/relay:6000']],
])('chooses the route to %j', async (location, expected) => {
  const route = await findRoute(location, 'db', kubectl, resolve)
  expect(route && [route.namespace, route.forward.text]).toEqual(expected)
})

test('a pod connects directly', async () => {
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '10.0.0.1')
  expect(await findRoute({ ...POOLER, tunnel: RELAY }, 'db', kubectl, resolve)).toBeUndefined()
})

test.each([
  ['svc/relay', SERVER],
  ['pod/relay-0', SERVER],
  ['svc/pooler', POOLER],
  ['svc/relay-pooler', POOLER],
  [undefined, POOLER],
])('through %s, a client verifies %j', (resource, expected) => {
  const status = { username: 'jane', issuedAt: '', ...POOLER, tunnel: { ...RELAY, ...SERVER } }
  const route = resource
    ? { namespace: 'db', forward: { text: '', resource, localPort: 0, port: '1' } }
    : undefined
  expect(atEndOfRoute({ metadata: { name: 'a', namespace: 'db' }, status }, route).status).toMatchObject(
    expected,
  )
})
