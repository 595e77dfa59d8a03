import { expect, onTestFinished, test, vi } from 'vitest'
import { mayLagBehind } from '../../../../cli/kubectl/replica-lag.ts'
import { toExchange } from '../../../../src/client/exchange.ts'

const ADDRESS = 'postgresql://orders.db.svc:5432/app'
const pod = (name: string) => ({
  metadata: { name },
  spec: { containers: [] },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: 'now' }] },
})
const OBJECTS: Readonly<Record<string, object>> = {
  orders: { spec: { ports: [{ port: 5432 }], selector: { role: 'primary' } } },
  pods: { items: [pod('orders-0')] },
  'orders-0': pod('orders-0'),
  'orders-1': pod('orders-1'),
}

async function fetch({ url }: Request): Promise<Response> {
  const object = OBJECTS[new URL(url).pathname.split('/').at(-1) ?? '']
  return Response.json(object ?? {}, { status: object ? 200 : 403 })
}

test.each([
  ['svc/orders', ADDRESS, 0, false],
  ['pod/orders-0', ADDRESS, 0, false],
  ['pod/orders-1', ADDRESS, 0, true],
  ['svc/unreadable', ADDRESS, 0, true],
  ['svc/orders-rw', '', 0, false],
  ['svc/orders-ro', '', 0, true],
  ['svc/orders-ro', '', 60_000, false],
])(
  '%s, with the address %j and a password that is %i ms old: %s',
  async (resource, address, ageMs, expected) => {
    vi.stubEnv('KUBERNETES_SERVICE_HOST', undefined)
    onTestFinished(() => void vi.unstubAllEnvs())
    const route = { namespace: 'db', forward: { text: resource, resource, localPort: 0, port: '5432' } }
    const password = {
      metadata: { name: 'web', namespace: 'db' },
      status: { username: 'web', issuedAt: 'now', address },
      borrowed: { ageMs, keep: false },
    }
    expect(
      await mayLagBehind(route, password, { exchange: toExchange(fetch) }, new AbortController().signal),
    ).toBe(expected)
  },
)
