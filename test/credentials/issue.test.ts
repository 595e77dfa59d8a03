import { randomBytes } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { ok } from '../../src/core/result.ts'
import { encodeData } from '../../src/core/text.ts'
import type { Account } from '../../src/credentials/account.ts'
import { issue, type Order } from '../../src/credentials/issue.ts'
import type { Kube } from '../../src/k8s/kube.ts'
import type { KubeEvent, Secret, StoredSecret } from '../../src/k8s/objects.ts'
import {
  accountAnnotations,
  accountSecret,
  accountWith,
  CREDENTIAL,
  NOW,
  OTHER_RELEASE_UID,
  ownerReference,
  RELEASE_UID,
  release,
  reversing,
  rules,
  SECRET,
  target,
} from '../helpers/orders.ts'
import { scriptedKube } from '../helpers/scripted-kube.ts'

const never = new AbortController().signal

const mint: Order = {
  operation: 'Mint',
  preconditions: {},
  dryRun: false,
  by: 'jane@example.org',
  signal: never,
  deadline: never,
}

/** Takes every write as a real API server would. */
const taking: Partial<Kube> = {
  getHelmRelease: async () => ok(release),
  createSecret: async (secret) => ok(storedAs(secret, 'secret-uid-2', '1')),
  updateSecret: async (secret) => ok(storedAs(secret, secret.metadata.uid, '11')),
  deleteSecret: async () => ok(undefined),
}
const storedAs = (secret: Secret, uid: string, resourceVersion: string): StoredSecret => ({
  ...secret,
  metadata: { ...secret.metadata, uid, resourceVersion },
})

/** Issues over this state, and answers what came of it. */
async function run(state: Account, order: Partial<Order> = {}, script: Partial<Kube> = taking) {
  const scripted = scriptedKube(script)
  const events: KubeEvent[] = []
  const result = await issue(
    {
      kube: scripted.kube,
      deps: { now: () => NOW, randomBytes: (length) => new Uint8Array(randomBytes(length)) },
      emit: (event) => events.push(event),
    },
    target,
    state,
    { ...mint, ...order },
  )
  const written = scripted.argumentsOf('updateSecret')[0]?.[0] ?? scripted.argumentsOf('createSecret')[0]?.[0]
  return { result, events, scripted, called: scripted.called(), written }
}

const leftoverOf = (origin: string) =>
  accountSecret({
    metadata: {
      ownerReferences: [ownerReference(OTHER_RELEASE_UID)],
      annotations: accountAnnotations({
        'credentials.cozystack.io/origin': origin,
        'credentials.cozystack.io/release-uid': OTHER_RELEASE_UID,
      }),
    },
  })

test.each(['Mint', 'Revoke'] as const)(
  'a %s writes by which rules the account is declared',
  async (operation) => {
    const edited = { ...rules, declaredBy: '00000000000000f9' }
    for (const secret of [undefined, accountSecret(), leftoverOf('Minted')]) {
      const { written } = await run(accountWith(secret, { rules: edited }), { operation })
      expect(written?.metadata.annotations).toMatchObject({
        'credentials.cozystack.io/declared-by': '00000000000000f9',
      })
    }
  },
)

describe('what holds the name', () => {
  test('when foreign is left alone, with a Warning Event on the release', async () => {
    for (const secret of [
      accountSecret({ type: 'Opaque' }),
      accountSecret({ metadata: { annotations: {} } }),
    ]) {
      const { result, called, events } = await run(accountWith(secret))
      expect(result).toMatchObject({
        ok: false,
        failure: { reason: 'secret_foreign', name: CREDENTIAL, secret: SECRET },
      })
      expect(called).toEqual([])
      expect(events).toMatchObject([
        {
          type: 'Warning',
          reason: 'AccountSecretForeign',
          regarding: { kind: 'HelmRelease', uid: RELEASE_UID },
        },
      ])
      expect((await run(accountWith(secret), { dryRun: true })).events).toEqual([])
    }
  })

  test.each([accountSecret(), leftoverOf('Minted')])('when being deleted is waited for', async (secret) => {
    const terminating = {
      ...secret,
      metadata: { ...secret.metadata, deletionTimestamp: '2026-10-02T09:14:00Z' },
    }
    const { result, called } = await run(accountWith(terminating))
    expect(result).toEqual({
      ok: false,
      failure: { reason: 'secret_terminating', name: CREDENTIAL, secret: SECRET },
    })
    expect(called).toEqual([])
  })
})

describe('preconditions', () => {
  const issued = `credential ${CREDENTIAL} changed: password issued by jane@example.org at 2026-10-01T08:00:00Z`
  test.each([
    [{ resourceVersion: '9' }, accountSecret(), issued, ['resourceVersion']],
    [{ uid: 'other' }, accountSecret(), issued, ['uid']],
    [{ uid: 'secret-uid-1', resourceVersion: '9' }, accountSecret(), issued, ['resourceVersion']],
    [{ uid: 'other', resourceVersion: '10' }, accountSecret(), issued, ['uid']],
    [{ uid: 'other', resourceVersion: '9' }, accountSecret(), issued, ['uid', 'resourceVersion']],
    [{ resourceVersion: '10' }, undefined, `credential ${CREDENTIAL} no longer exists`, ['resourceVersion']],
    [{ uid: 'secret-uid-1' }, undefined, `credential ${CREDENTIAL} no longer exists`, ['uid']],
    [{ uid: 'other' }, leftoverOf('Minted'), issued, ['uid']],
  ])(
    '%j that do not hold write nothing and say what happened',
    async (preconditions, secret, message, fields) => {
      const { result, called, events } = await run(accountWith(secret), { preconditions })
      expect(result).toEqual({
        ok: false,
        failure: { reason: 'credential_changed', name: CREDENTIAL, message, fields },
      })
      expect(called).toEqual([])
      expect(events).toEqual([])
    },
  )
})

describe('nothing is written', () => {
  test('when the caller goes while the value is derived', async () => {
    const caller = new AbortController()
    const slow = {
      ...reversing,
      derive: async (...given: Parameters<typeof reversing.derive>) => {
        caller.abort()
        return reversing.derive(...given)
      },
    }
    const { result, called } = await run(accountWith(undefined, { rules: { ...rules, format: slow } }), {
      signal: caller.signal,
    })
    expect(result).toEqual({ ok: false, failure: { reason: 'caller_gone' } })
    expect(called).toEqual([])
  })

  test.each([
    ['is empty', async () => ''],
    ['has another shape', async () => 'reversed:'],
    ['ends in a newline', async () => `reversed:${'a'.repeat(32)}\n`],
    ['holds the password', async ({ password }: { password: string }) => `reversed:${password}`],
  ])('when the derived value %s', async (_, derive) => {
    const wrong = { ...reversing, name: 'wrong', derive }
    const { result, called, events } = await run(
      accountWith(accountSecret(), { rules: { ...rules, format: wrong } }),
    )
    expect(result).toEqual({ ok: false, failure: { reason: 'value_not_canonical', format: 'wrong' } })
    expect(called).toEqual([])
    expect(events).toEqual([])
  })
})

test('OBS-02: the event is in the namespace of the application that it is about, and names who and which account', async () => {
  const { events } = await run(accountWith(undefined))
  expect(events).toEqual([
    {
      type: 'Normal',
      reason: 'CredentialIssued',
      action: 'Mint',
      note: 'password of user web issued by jane@example.org',
      regarding: {
        apiVersion: 'apps.cozystack.io/v1alpha1',
        kind: 'Postgres',
        namespace: 'tenant-acme',
        name: 'orders',
        uid: RELEASE_UID,
      },
    },
  ])
})

test('OBS-01: no failure and no event carries the password or the stored value', async () => {
  const drawn: string[] = []
  const watching = {
    ...reversing,
    derive: async (...given: Parameters<typeof reversing.derive>) => {
      drawn.push(given[0].password, await reversing.derive(...given))
      return reversing.derive(...given)
    },
  }
  const state = (secret: StoredSecret | undefined) =>
    accountWith(secret, { rules: { ...rules, format: watching } })
  const failing: Partial<Kube> = {
    createSecret: async () => ({ ok: false, failure: { reason: 'kube_invalid', call: 'create Secret' } }),
    updateSecret: async () => ({ ok: false, failure: { reason: 'kube_timeout', call: 'update Secret' } }),
    deleteSecret: async () => ok(undefined),
    getSecret: async () => ok(undefined),
  }
  const runs = [
    ...(await Promise.all(
      [undefined, accountSecret(), leftoverOf('Minted')].map((secret) => run(state(secret), {}, failing)),
    )),
    await run(state(leftoverOf('Minted'))),
  ]
  expect(drawn).toHaveLength(8)
  const told = JSON.stringify([
    ...runs.map(({ events }) => events),
    ...runs.slice(0, 3).map(({ result }) => result),
  ])
  for (const secret of drawn) {
    expect(told).not.toContain(secret)
    expect(told).not.toContain(encodeData(secret))
  }
})
