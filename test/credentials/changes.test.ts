import { expect, test } from 'vitest'
import type { HistoryEntry, Operation } from '../../src/credentials/record.ts'
import { describeChange } from '../../src/credentials/store.ts'
import { accountAnnotations, accountSecret, CREDENTIAL } from '../helpers/orders.ts'

const withHistory = (history: string) =>
  accountSecret({
    metadata: { annotations: accountAnnotations({ 'credentials.cozystack.io/history': history }) },
  })

const entry = (operation: Operation): HistoryEntry => ({
  operation,
  at: '2026-10-02T09:14:07Z',
  by: 'jane@example.org',
})

test('when the stored value is the one that was read, only metadata has moved', () => {
  const secret = withHistory(JSON.stringify([entry('Mint')]))
  expect(describeChange(CREDENTIAL, secret, accountSecret())).toBe(
    'credential postgres-orders.web changed: read it again',
  )
})

test('a mint of the same person in the same second is another one all the same', () => {
  const before = withHistory(JSON.stringify([entry('Mint')]))
  const now = { ...before, data: { ...before.data, password: 'bmV3' } }
  expect(describeChange(CREDENTIAL, now, before)).toContain('issued by jane@example.org')
})

test('a Secret that is not ours names nobody', () => {
  const foreign = accountSecret({
    metadata: { annotations: { 'credentials.cozystack.io/history': JSON.stringify([entry('Mint')]) } },
  })
  expect(describeChange(CREDENTIAL, foreign)).toBe('credential postgres-orders.web changed: read it again')
})
