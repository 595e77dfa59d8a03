import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { nextStatus, type Problem } from '../../../../../controllers/operator/reconcile/status.ts'
import type { AccountSet } from '../../../../../src/k8s/crds/account-set.ts'
import { codeOf } from '../../../../support/pages/code.ts'
import { keysOf, readPage } from '../../../../support/pages/page.ts'

test("the manual's sample status is what the operator writes for those users", () => {
  const { status } = parse(codeOf('#sets-status-yaml'))
  const example = parse(codeOf('#sets-example'))
  const set = { ...example, metadata: { ...example.metadata, generation: 1 } }
  const now = Date.parse(status.conditions[0].lastTransitionTime)
  expect(nextStatus(set, status, undefined, now)).toEqual(status)
})

test('the manual explains every reason of the condition Ready', async () => {
  // The compiler demands a key for each reason of a problem.
  const problems: Record<Problem['reason'], true> = {
    AdminSecretUnusable: true,
    Unreachable: true,
    TimedOut: true,
    CertificateRefused: true,
    LoginRefused: true,
    ReadOnly: true,
    NotPrepared: true,
    OtherCluster: true,
    CallFailed: true,
  }
  const example = parse(codeOf('#sets-example'))
  const ofUsers = (['Applied', 'Pending', 'Failed'] as const).map((state) => {
    const user = { credential: 'orders.jane', username: 'jane', state }
    return nextStatus(example, { users: [user] }, undefined, 0).conditions?.[0]?.reason
  })
  const keptAddress = { notice: '', cause: '' }
  const ofAddress = nextStatus(example, { keptAddress }, undefined, 0).conditions?.[0]?.reason
  const explained = keysOf(await readPage('docs/reference/accountset.md'), /^`Applied`/)
  expect(explained).toEqual([...ofUsers, ofAddress, ...Object.keys(problems)])
})

test('Ready quotes a warning about one user before one that several share', () => {
  const set = { metadata: { generation: 1 }, spec: { server: {} } } as AccountSet
  const users = [['a table'], ['a table'], ['a table', 'a setting']].map((warnings, index) => ({
    ...{ credential: `orders.u${index}`, username: `u${index}`, state: 'Applied' as const },
    warnings,
  }))
  expect(nextStatus(set, { users }, undefined, 0).conditions?.[0]?.message).toContain(
    'Warning for orders.u2 (and 2 more in status.users): a setting',
  )
})
