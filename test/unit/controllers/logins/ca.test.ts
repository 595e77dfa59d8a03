/** The key `ca.crt` of a Login's Secret, and the TLS options of its URIs. */
import { describe, expect, test } from 'vitest'
import { outOfReach } from '../../../../controllers/logins/accounts.ts'
import type { LoginStep } from '../../../../controllers/logins/plan/step.ts'
import { readClaim, withClaim } from '../../../../controllers/logins/secret/secret.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import type { Anything } from '../../../support/kube.ts'
import {
  claimed,
  consumer,
  type Given,
  held,
  minted,
  planFor,
  ref,
  secretOf,
  summarize,
  unused,
} from './planner.ts'

const ADDRESS = { address: 'postgresql://orders.db.svc/app' }
const HOLDING: Given = { spec: { rotation: { request: 1 } }, secret: claimed('b'), held: held('b1') }
const takes = (...keys: string[]) => ({ uses: { variables: [keys], files: [], fixedFiles: [] } })

const withCa = (ca: string) => ({ ...ADDRESS, tls: { mode: 'verify-full', ca } }) as const
const secret = secretOf('a1', withCa('old'))
const textOf = (step: LoginStep, key: string) => atob((step as { secret: Secret }).secret.data?.[key] ?? '')

test('a new password comes with the CA, and the URI names its file', () => {
  const spec = { ...HOLDING.spec, secret: { caFile: '/db/ca.crt' } }
  const step = planFor({
    ...HOLDING,
    spec,
    hasRendered: true,
    accounts: [minted('a1'), minted('b1', withCa('old'))],
  })
  expect([step.do, textOf(step, 'ca.crt'), textOf(step, 'uri')]).toEqual([
    'deliver',
    'old',
    'postgresql://b:password-b1@orders.db.svc/app?sslmode=verify-full&sslrootcert=/db/ca.crt',
  ])
})

test('a renewed CA needs no rotation', () => {
  const step = planFor({ secret, accounts: [minted('a1', withCa('new')), unused('b')] })
  expect([step.do, textOf(step, 'ca.crt'), textOf(step, 'password')]).toEqual([
    'render',
    'new',
    'password-a1',
  ])
})

test('the CA stays while the account cannot be read', () => {
  const accounts = [{ ...outOfReach(ref('a1')), isListed: true }, unused('b')]
  expect(planFor({ secret, accounts }).do).toBe('stop')
})

describe('after the mode is removed', () => {
  const accounts = [minted('a1', ADDRESS), unused('b')]
  const { secret: rendered } = planFor({ secret, accounts }) as { secret: Secret }
  const mounting = (...files: string[]) => ({ uses: { variables: [['uri']], files, fixedFiles: [] } })

  test('the URI loses its options at once, but the CA stays, also through a rotation', () => {
    expect(rendered.data).toEqual({ ...secretOf('a1', ADDRESS).data, 'ca.crt': btoa('old') })
    const rotating = { ...HOLDING, secret: withClaim(rendered, readClaim(claimed('b'))), hasRendered: true }
    const step = planFor({ ...rotating, accounts: [minted('a1', ADDRESS), minted('b1', ADDRESS)] })
    expect([step.do, textOf(step, 'ca.crt')]).toEqual(['deliver', 'old'])
  })

  test.each([
    ['a pod mounts it', consumer('pod', 'a1', mounting('ca.crt'))],
    ['a pod mounts the whole Secret', consumer('pod', 'a1', mounting('*'))],
    ['a workload without pods has it in a variable', consumer('deployment', 'a1', takes('uri', 'ca.crt'))],
  ])('the CA stays while %s', (_, user) => {
    expect(summarize(planFor({ secret: rendered, accounts, consumers: [user] }))).toBe('Delivered')
  })

  test('the CA is removed once nothing may need it', () => {
    const consumers = [consumer('deployment', 'a1', takes('*'))]
    const step = planFor({ secret: rendered, accounts, consumers })
    expect(step).toEqual({ do: 'render', secret: secretOf('a1', ADDRESS) })
  })
})

test.each([
  [{}, 'With its uri or jdbc-uri, a client cannot verify the server'],
  [{ data: { uri: 'own' } }, 'With its jdbc-uri, a client'],
  [{ caFile: '/db/ca.crt' }, undefined],
])('with spec.secret %j, the status says %j', (fields, notice) => {
  const given = { spec: { secret: fields }, accounts: [minted('a1', withCa('old')), unused('b')] }
  const { state } = planFor({ ...given, secret, hasRendered: true }) as Anything
  expect(state.reason).toBe('Delivered')
  expect(state.message).toEqual(
    notice ? expect.stringContaining(notice) : expect.not.stringContaining('caFile'),
  )
})
