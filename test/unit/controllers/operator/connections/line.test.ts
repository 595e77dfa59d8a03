import { expect, test } from 'vitest'
import { Line, type Ticket } from '../../../../../controllers/operator/connections/line.ts'

/** Serves the tickets, which have joined the line in this order. */
function serveAll(tickets: Record<string, Partial<Ticket>>): readonly string[] {
  const line = new Line<{ name: string; ticket: Ticket }>()
  for (const [name, ticket] of Object.entries(tickets))
    line.add({ name, ticket: { priority: 'routine', namespace: name, ...ticket } })
  const served = []
  for (let [next] = line.list(); next; [next] = line.list()) {
    served.push(next.name)
    line.serve(next)
  }
  return served
}

test('locks come first, then unlocks and changes, and then routine work from the oldest to the newest', () => {
  const tickets = {
    older: {},
    change: { priority: 'change' },
    retry: {},
    unlock: { priority: 'unlock' },
    lock: { priority: 'lock' },
  } as const
  expect(serveAll(tickets)).toEqual(['lock', 'unlock', 'change', 'older', 'retry'])
})

test('work inherits the priority of the reconciliation that waits for it', () => {
  const fired = AbortSignal.abort()
  const order = serveAll({
    alone: { outdated: new AbortController().signal },
    beforePassword: { outdated: fired },
    change: { priority: 'change' },
    beforeRevocation: { outdated: fired, revocationWaiting: fired },
  })
  expect(order).toEqual(['beforeRevocation', 'beforePassword', 'change', 'alone'])
})

test('namespaces take turns', () => {
  const [a, b] = [{ namespace: 'a' }, { namespace: 'b' }]
  expect(serveAll({ a1: a, a2: a, a3: a, b1: b, b2: b })).toEqual(['a1', 'b1', 'a2', 'b2', 'a3'])
})
