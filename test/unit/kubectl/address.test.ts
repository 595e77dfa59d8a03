import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { atEndOfRoute, findRoute } from '../../../src/kubectl/address.ts'

const POOLER = { address: 'postgresql://pooler.shop.svc:6432/app', tls: { mode: 'require' } }
const SERVER = { address: 'postgresql://db.example.org:5432/app', tls: { mode: 'verify-full' } }
const RELAY = { service: 'relay', port: 6000 }

beforeEach(() => void vi.stubEnv('KUBERNETES_SERVICE_HOST', undefined))
afterEach(() => void vi.unstubAllEnvs())

test.each([
  [SERVER, undefined],
  [POOLER, ['shop', 'svc/pooler:6432']],
  [{ ...SERVER, tunnel: RELAY }, ['db', 'svc/relay:6000']],
  [{ ...POOLER, tunnel: RELAY }, ['db', 'svc/relay:6000']],
])('the route to %j', (location, expected) => {
  const route = findRoute(location, 'db')
  expect(route && [route.namespace, route.forward.text]).toEqual(expected)
})

test('a pod connects directly', () => {
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '10.0.0.1')
  expect(findRoute({ ...POOLER, tunnel: RELAY }, 'db')).toBeUndefined()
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
