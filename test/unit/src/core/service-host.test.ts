import { expect, test } from 'vitest'
import { parseServiceHost, qualifyHost } from '../../../../src/core/service-host.ts'

const ORDERS = { name: 'orders', namespace: 'db', isQualified: true }

test.each([
  ['orders', { name: 'orders', isQualified: false }],
  ['orders.db', { ...ORDERS, isQualified: false }],
  ['orders.db.svc', ORDERS],
  ['Orders.DB.svc.', ORDERS],
  ['orders.db.svc.cluster.local.', { ...ORDERS, domain: 'cluster.local' }],
  ['orders.db.svc.svc.example', { ...ORDERS, domain: 'svc.example' }],
  ['orders-0.orders.db.svc', { ...ORDERS, pod: 'orders-0' }],
  ['orders.svc.svc', { ...ORDERS, namespace: 'svc' }],
])('parses %s', (host, expected) => {
  expect(parseServiceHost(host)).toEqual(expected)
})

test.each([
  '',
  'localhost',
  '10.0.0.1',
  '[::1]',
  'orders.db.',
  'db.example.org',
  'db.svc.example.org',
  'a.b.svcs',
  'a/b.db',
])('does not take %j for a Service', (host) => {
  expect(parseServiceHost(host)).toBeUndefined()
})

test('adds the namespace only to a Service name without one', () => {
  const hosts = ['orders', 'orders.shop', 'localhost'].map((host) => qualifyHost(host, 'db'))
  expect(hosts).toEqual(['orders.db.svc', 'orders.shop', 'localhost'])
})
