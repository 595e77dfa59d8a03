import { expect, test } from 'vitest'
import { createBudgets, type WorkKind } from '../../../../../src/controllers/operator/connections/budgets.ts'
import { nextTurn } from '../../../../../src/core/time-limit.ts'

function createLine() {
  const budgets = createBudgets()
  const started: string[] = []
  const gate = Promise.withResolvers<void>()
  function add(count: number, kind: WorkKind, namespace = 'a'): void {
    for (let index = 0; index < count; index++)
      void budgets.run({ kind, namespace }, () => {
        started.push(`${namespace} ${kind}`)
        return gate.promise
      })
  }
  return { add, started, letWorkEnd: gate.resolve }
}

test('each budget has four connections, and slow work leaves one of them to brief work', async () => {
  const { add, started } = createLine()
  for (const kind of ['check', 'preparation', 'password', 'inspection', 'lock'] as const) add(10, kind)
  await nextTurn()
  const counts = [...Map.groupBy(started, (name) => name)].map(([name, all]) => `${name}: ${all.length}`)
  expect(counts).toEqual(['a check: 4', 'a preparation: 3', 'a password: 3', 'a inspection: 1', 'a lock: 1'])
})

test('a new revocation goes ahead of a password, and a retry comes last', async () => {
  const { add, started, letWorkEnd } = createLine()
  add(3, 'retry')
  add(2, 'password')
  add(1, 'revocation')
  letWorkEnd()
  await nextTurn()
  expect(started.slice(0, 3)).toEqual(['a retry', 'a retry', 'a password'])
  expect(started.slice(3)).toEqual(['a revocation', 'a password', 'a retry'])
})

test('namespaces take turns', async () => {
  const { add, started, letWorkEnd } = createLine()
  add(50, 'check', 'a')
  add(2, 'check', 'b')
  letWorkEnd()
  await nextTurn()
  expect(started.slice(4, 8)).toEqual(['a check', 'b check', 'a check', 'b check'])
})

test('work that fails gives its connection back', async () => {
  const budgets = createBudgets()
  const fail = () => budgets.run({ kind: 'check', namespace: 'a' }, () => Promise.reject(new Error('failed')))
  await Promise.allSettled([fail(), fail(), fail(), fail()])
  expect(budgets.hasRoom('check')).toBe(true)
})
