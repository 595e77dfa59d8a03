import { expect, test } from 'vitest'
import { requireSameCluster } from '../../../../cli/import/finish/same-cluster.ts'
import type { Anything } from '../../../support/kube.ts'

function check(is: string, read: object = { ok: true, value: {} }) {
  const serverCheck = { url: 'https://mintonce.example.org', compare: async () => ({ is, why: 'a reason' }) }
  const services: Anything = { serverCheck, mintonce: { get: async () => read } }
  return requireSameCluster(services, { namespace: 'db', name: 'orders.old' })
}

test('accepts a server that has the account of the cluster', () =>
  expect(check('same')).resolves.toBeUndefined())

test.each(['different', 'absent', 'unknown'])('stops if the Secret is %s', (is) =>
  expect(check(is)).rejects.toThrow('a reason. Nothing was changed'),
)

test('stops if the Credential cannot be read', () =>
  expect(check('same', { ok: false, failure: { message: 'the token expired' } })).rejects.toThrow(
    'db/orders.old cannot be read: the token expired',
  ))
