import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { nextStatus } from '../../../src/operator/status.ts'
import { codeOf } from '../../support/pages/code.ts'
import { readObjects } from '../../support/pages/page.ts'

test("the manual's sample status is what the operator writes for those users", async () => {
  const { status } = parse(codeOf('#sets-status-yaml'))
  const [example] = await readObjects('examples/account-sets/empty-postgresql/orders.yaml')
  const set = { ...example, metadata: { ...example.metadata, generation: 1 } }
  const now = Date.parse(status.conditions[0].lastTransitionTime)
  expect(nextStatus(set, status.users, undefined, now)).toEqual(status)
})
