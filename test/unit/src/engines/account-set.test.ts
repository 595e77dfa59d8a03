/** What a Credential says about an account that the operator serves. */
import { describe, expect, test } from 'vitest'
import { findKeptAccess } from '../../../../src/core/kept-access.ts'
import { ACCOUNT_SET_LABEL } from '../../../../src/core/labels.ts'
import { ONLY_LACKS_DATABASE } from '../../../../src/core/missing-database.ts'
import { completeView, readCredential, type StoredCredential } from '../../../../src/credentials/view/view.ts'
import type { Stored } from '../../../../src/engines/engine.ts'
import { judge } from '../../../../src/engines/index.ts'
import type { StoredSecret } from '../../../../src/k8s/objects.ts'
import type { Anything } from '../../../support/kube.ts'

const ADDRESS = 'postgresql://orders.db.svc:5432/app'
const SESSIONS = { count: 1, addresses: ['10.0.0.7'], checkedAt: '2030-01-01T00:00:00.000Z' }

const secretWith = (data: object, address = ADDRESS) =>
  ({
    metadata: {
      namespace: 'db',
      name: 'orders.web.account',
      uid: 'uid',
      resourceVersion: '7',
      labels: { 'credentials.cozystack.io/account': 'true', [ACCOUNT_SET_LABEL]: 'orders' },
      annotations: {
        'credentials.cozystack.io/format': 'scram-sha-256',
        'credentials.cozystack.io/address': address,
      },
    },
    data: { username: btoa('web'), ...data },
  }) as unknown as StoredSecret
const UNISSUED = secretWith({})
const ISSUED = secretWith({ password: btoa('a verifier') })

const reporting = (user: object, more: object = {}) => [
  {
    metadata: { name: 'orders' },
    status: { users: [{ credential: 'orders.web', secretVersion: '7', state: 'Applied', ...user }], ...more },
  },
]

async function viewOf(secret: StoredSecret, sets: readonly Anything[], failures: readonly Anything[] = []) {
  const credential = readCredential(secret) as StoredCredential
  const objects = { list: async () => sets, configMap: async () => undefined, failures }
  const { status, reason, message, report } = await judge(credential.stored, objects)
  return completeView({ ...credential, applied: { type: 'Applied', status, reason, message }, report }, 0)
}

const DOWN = { conditions: [{ type: 'Ready', status: 'False', message: 'the server is down' }] }

// biome-ignore format: one row on each line
test.for<[string, StoredSecret, readonly Anything[], string, string?]>([
  ['the operator has applied this version', ISSUED, reporting({}), 'True Applied'],
  ['it has applied an earlier one', ISSUED, reporting({ secretVersion: '6' }), 'False Pending'],
  ['it has not seen the Secret, and the server is down', ISSUED, reporting({ credential: 'other' }, DOWN), 'False Pending', 'the server is down'],
  ['it will try again', ISSUED, reporting({ state: 'Pending', message: 'read-only' }), 'False Pending', 'read-only'],
  ['it has rejected the user', ISSUED, reporting({ state: 'Failed', message: 'a superuser' }), 'False Failed', 'a superuser'],
  ['the password is from before a revocation', ISSUED, reporting({ state: 'Failed', hasStalePassword: true, message: 'restored' }), 'False Stale', 'restored'],
  ['no operator has written a status', ISSUED, [{ metadata: { name: 'orders' } }], 'False Pending'],
  ['the AccountSet is gone', ISSUED, [{ ...reporting({})[0], metadata: { name: 'other' } }], 'False Pending', 'does not exist'],
  ['the user waits for its first password', UNISSUED, reporting({}), 'Unknown NoPassword'],
  ['the user is not created yet', UNISSUED, reporting({ secretVersion: '' }), 'False Pending'],
])('%s', async ([, secret, sets, expected, message = '']) => {
  const [applied] = (await viewOf(secret, sets)).status.conditions ?? []
  expect([`${applied?.status} ${applied?.reason}`, applied?.message]).toEqual([expected, expect.stringContaining(message)])
})

test.each(['UserFailed', 'UserPending'])(
  "a password that is not applied yet does not get another account's message for %s",
  async (reason) => {
    const conditions = [{ type: 'Ready', status: 'False', reason, message: 'orders.jane: restored' }]
    const { status } = await viewOf(ISSUED, reporting({ secretVersion: '6' }, { conditions }))
    expect(status.conditions?.[0]?.message).toBe('AccountSet orders has not applied the password yet')
  },
)

test('without permission to list AccountSets, the condition is False and never Unknown', async () => {
  const { status } = await viewOf(ISSUED, [], [{ reason: 'kube_forbidden' }])
  expect(status.conditions).toMatchObject([{ status: 'False' }])
})

test('it shows the address, an adopted password and the sessions', async () => {
  expect(await viewOf(UNISSUED, reporting({ hasOtherPassword: true, sessions: SESSIONS }))).toMatchObject({
    spec: { address: ADDRESS, accountSet: 'orders' },
    status: { password: { origin: 'NotIssued', setElsewhere: true }, sessions: SESSIONS },
  })
  const stale = await viewOf(ISSUED, reporting({ secretVersion: '6', sessions: SESSIONS }))
  expect(stale.status.sessions).toBeUndefined()
})

test('the password of a deleted Secret is shown while the server is unreachable', async () => {
  const { status } = await viewOf(UNISSUED, reporting({ state: 'Pending', hasOtherPassword: true }))
  expect(status.password).toMatchObject({ origin: 'NotIssued', setElsewhere: true })
})

test('a stale password shows the newer one and its sessions, and does not block the next request', async () => {
  const stale = { state: 'Failed', hasStalePassword: true, hasOtherPassword: true, sessions: SESSIONS }
  expect((await viewOf(ISSUED, reporting(stale))).status).toMatchObject({
    password: { setElsewhere: true },
    sessions: SESSIONS,
  })
  const { stored } = readCredential(ISSUED) as StoredCredential
  const list = async () => reporting({ ...stale, secretVersion: '6' })
  const verdict = await judge(stored, { list, configMap: async () => undefined, failures: [] })
  expect([verdict.reason, verdict.blocker]).toEqual(['Pending', undefined])
})

test('an address with a password in it is reported, but never shown', async () => {
  const view = await viewOf(secretWith({}, 'postgresql://web:hunter2@orders/app'), reporting({}))
  expect(view.status.password.message).toContain('the annotation credentials.cozystack.io/address is ignored')
  expect(JSON.stringify(view)).not.toContain('hunter2')
})

test.each([
  ['Failed', '7', true],
  ['Failed', '6', undefined],
  ['Pending', '7', undefined],
])('%s for version %s of the Secret ends a wait: %s', async (state, secretVersion, isFinal) => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const sets: Anything = reporting({ state, secretVersion })
  const objects = { list: async () => sets, configMap: async () => undefined, failures: [] }
  expect((await judge(stored, objects)).isFinal).toBe(isFinal)
})

test('reports that a revocation leaves sessions open', async () => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const messageFor = async (user: object) => {
    const objects = {
      list: async (): Promise<Anything> => reporting(user),
      configMap: async () => undefined,
      failures: [],
    }
    return (await judge({ ...stored, isRevoked: true }, objects)).message
  }
  expect(await messageFor({})).toContain('and terminated its sessions')
  expect(await messageFor({ keepsSessions: true })).toContain('but its sessions remain open')
  expect(await messageFor({ afterRevoke: 'SessionsEnded' })).toMatch(
    /terminated every session.*other password still works/,
  )
  expect(await messageFor({ afterRevoke: 'SessionsKept' })).toContain('left the sessions open')
  expect((await viewOf(ISSUED, reporting({ keepsSessions: true }))).status.keepsSessions).toBe(true)
})

test('mentions the pooler only for an applied revocation, and always shows clientHost', async () => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const behindPooler = (user: object): Anything =>
    reporting(user).map((set) => ({ ...set, spec: { server: { clientHost: 'pooler:6432' } } }))
  const messageFor = async (isRevoked: boolean, user: object) => {
    const objects = { list: async () => behindPooler(user), configMap: async () => undefined, failures: [] }
    return (await judge({ ...stored, isRevoked }, objects)).message
  }
  expect(await messageFor(true, {})).toContain('If pooler:6432 is a connection pooler, restart it')
  expect(await messageFor(false, {})).not.toContain('pooler')
  expect(await messageFor(true, { state: 'Failed', message: 'why' })).not.toContain('pooler')
  expect((await viewOf(ISSUED, behindPooler({ secretVersion: '6' }))).status.clientHost).toBe('pooler:6432')
})

test("a Credential shows the privileges that its access level lacks, and none of the AccountSet's warnings", async () => {
  const user = { missingRights: 'This user cannot read 1 table.', warnings: ['Run: GRANT'] }
  const { status } = await viewOf(ISSUED, reporting(user))
  expect(status.missingRights).toBe(
    'This user cannot read 1 table. An administrator finds the remedy in the status of AccountSet orders.',
  )
  expect(JSON.stringify(status)).not.toContain('GRANT')
  expect((await viewOf(ISSUED, reporting({}))).status).not.toHaveProperty('missingRights')
})

test('a Credential shows that its users are unequal, and changes its message so that a watch sends it', async () => {
  const { status } = await viewOf(ISSUED, reporting({ unequalUsers: 'Only "web-a" has a grant.' }))
  const equal = (await viewOf(ISSUED, reporting({}))).status
  expect(status).toMatchObject({
    unequalUsers: 'Only "web-a" has a grant.',
    conditions: [{ status: 'True' }],
  })
  expect(status.conditions?.[0]?.message).not.toBe(equal.conditions?.[0]?.message)
  expect(equal).not.toHaveProperty('unequalUsers')
})

test('a Credential shows exclusive access, and a watch sends it although the users were unequal before', async () => {
  const before = { unequalUsers: 'They differ.' }
  const { status } = await viewOf(ISSUED, reporting({ ...before, exclusiveAccess: 'the role "app"' }))
  const { conditions } = (await viewOf(ISSUED, reporting(before))).status
  expect(status.exclusiveAccess).toBe('the role "app"')
  expect(status.conditions?.[0]?.message).not.toBe(conditions?.[0]?.message)
})

test('a Credential shows the code that would block its revocation, also in the message that a watch compares', async () => {
  const blockingCode = 'the event `shop`.`nightly`'
  expect((await viewOf(ISSUED, reporting({ blockingCode }))).status).toMatchObject({
    blockingCode,
    conditions: [{ status: 'True', message: expect.stringContaining(blockingCode) }],
  })
})

const notReady = (reason: string, message = 'its words') => ({
  conditions: [{ type: 'Ready', status: 'False', reason, message }],
})
const ofTeam = (team: object, more: object = {}) => [
  {
    metadata: { name: 'orders' },
    status: { teams: [{ credential: 'orders.analysts', state: 'Applied', ...team }], ...more },
  },
]
const UNREACHABLE = { replicas: { unreachable: 'Refused.' } }
const FAILED = { secretVersion: '6', state: 'Failed', message: 'a superuser' }

// biome-ignore format: one row on each line
test.for<[string, readonly Anything[], RegExp | undefined, string?]>([
  ['a user that the operator has yet to see', reporting({ secretVersion: '6' }), undefined],
  ['the failure of another user', reporting({ secretVersion: '6' }, notReady('UserFailed')), undefined],
  ['an outage after the change was applied', reporting({}, notReady('Unreachable')), undefined],
  ['a missing AccountSet', [], /^AccountSet db\/orders does not exist .* nothing will apply/],
  ['an outage', reporting({ secretVersion: '6' }, notReady('Unreachable')), /cannot apply changes now: its words/],
  ['a dropped database', reporting({ secretVersion: '6' }, notReady('NotPrepared', `${ONLY_LACKS_DATABASE} Run this.`)), undefined],
  ['a user that is not in the status', reporting({ credential: 'other' }), /does not report on the user "web"/],
  ['a user that has failed', reporting(FAILED), /failure for the user "web": a superuser/],
  ['a replica that the operator cannot reach', reporting({ secretVersion: '6' }, UNREACHABLE), /cannot reach a replica/],
  ['a replica that lacks an earlier revocation', reporting({ secretVersion: '6', uncheckedReplicas: ['standby:5432'] }), /may still work on the replica standby:5432/],
  ['any other warning', reporting({ secretVersion: '6', warnings: ['Run: GRANT'] }), undefined],
  ['a team whose replica the operator cannot reach', ofTeam({}, UNREACHABLE), /cannot reach a replica/, 'orders.analysts'],
  ['a person that the operator has yet to see', ofTeam({}), undefined, 'orders.analysts'],
  ['a team that is not in the status', ofTeam({}), /does not report/, 'orders.other'],
  ['a team that has failed', ofTeam(FAILED), /a superuser/, 'orders.analysts'],
  ['a person that has failed', ofTeam({ unapplied: [{ credential: 'orders.web', ...FAILED }] }), /a superuser/, 'orders.analysts'],
])('reports what blocks a change, with %s', async ([, sets, expected, team]) => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const objects = { list: async () => sets, configMap: async () => undefined, failures: [] }
  const { blocker } = await judge({ ...stored, team }, objects)
  expect(blocker).toEqual(expected && expect.stringMatching(expected))
})

/** Judges the Secret `orders.web.account`, with some of its properties changed. */
function judgeWith(changes: Partial<Stored>, [set]: readonly Anything[], spec: object = {}) {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const objects = { list: async () => [{ ...set, spec }], configMap: async () => undefined, failures: [] }
  return judge({ ...stored, ...changes }, objects)
}

describe('beside an unlisted replica', () => {
  const UNLISTED = { replicas: { unlisted: 1 } }
  const POSTGRESQL = { server: { engine: 'postgresql' } }
  const CAVEAT = /Sessions may survive on a replica/

  test.each([
    ['an account', undefined, reporting({}, UNLISTED)],
    ['a team member', 'orders.analysts', ofTeam({ appliedVersions: '7' }, UNLISTED)],
  ])('the revocation of %s is applied, with its own reason', async (_, team, sets) => {
    expect(await judgeWith({ isRevoked: true, team }, sets, POSTGRESQL)).toMatchObject({
      status: 'True',
      reason: 'UnlistedReplicas',
      message: expect.stringMatching(CAVEAT),
      report: { hasUnlistedReplicas: true },
    })
  })

  test.each([
    ['a new password', false, '7', 'Applied'],
    ['an unfinished revocation', true, '6', 'Pending'],
  ])('%s keeps its reason, and has only the field', async (_, isRevoked, secretVersion, reason) => {
    expect(await judgeWith({ isRevoked }, reporting({ secretVersion }, UNLISTED), POSTGRESQL)).toMatchObject({
      reason,
      message: expect.not.stringMatching(CAVEAT),
      report: { hasUnlistedReplicas: true },
    })
  })

  test('MariaDB has only the message, because the replica may be another reader of the binary log', async () => {
    const mariadb = { server: { engine: 'mariadb' } }
    const { reason, message, report } = await judgeWith({ isRevoked: true }, reporting({}, UNLISTED), mariadb)
    expect([reason, report?.hasUnlistedReplicas]).toEqual(['Applied', undefined])
    expect(message).toMatch(CAVEAT)
  })
})

test('a user that stays locked is reported before the operator has seen the latest value', async () => {
  const sets = reporting({ secretVersion: '6', state: 'Pending', staysLocked: true })
  expect((await viewOf(ISSUED, sets)).status.staysLocked).toBe(true)
})

// biome-ignore format: one row on each line
test.for<[string, Partial<Stored>, object, true?]>([
  ['a listed account', {}, { accounts: [{ name: 'web' }] }],
  ['one of the two accounts of an entry', { secretName: 'orders.web-b.account' }, { accounts: [{ name: 'web', deliverTo: 'shop/web' }] }],
  ['a member of a listed team', { team: 'orders.analysts' }, { teams: [{ name: 'analysts' }] }],
  ['an account without an entry', {}, { accounts: [{ name: 'other' }] }, true],
  ['an account whose entry now has two users', {}, { accounts: [{ name: 'web', users: 2 }] }, true],
  ['a member of a removed team', { team: 'orders.analysts' }, { accounts: [{ name: 'web' }] }, true],
])('the spec decides whether %s is removed', async ([, changes, spec, isRemoved]) => {
  expect((await judgeWith(changes, reporting({}), spec)).report?.isRemoved).toBe(isRemoved)
})

test.for<[string, Partial<Stored>, readonly Anything[], string | undefined]>([
  ['a removed entry', {}, reporting({}), 'owner'],
  ['a deleted AccountSet', {}, [], 'owner'],
  ['a revoked password', { isRevoked: true }, reporting({}), undefined],
  ['a listed entry', {}, [{ ...reporting({})[0], spec: { accounts: [{ name: 'web' }] } }], undefined],
])('only a password without an entry names its last access level: %s', async ([, changes, sets, access]) => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const objects = { list: async () => sets, configMap: async () => undefined, failures: [] }
  const { message } = await judge({ ...stored, access: 'owner', ...changes }, objects)
  expect(findKeptAccess(message)).toBe(access)
})

test.each([
  ['an account', undefined, reporting({ secretVersion: '6', keepsSessions: true })],
  ['a team member', 'orders.analysts', ofTeam({ keepsSessions: true })],
])('%s is known to keep its sessions before the revocation is applied', async (_, team, sets) => {
  expect(await judgeWith({ isRevoked: true, team }, sets)).toMatchObject({
    reason: 'Pending',
    report: { keepsSessions: true },
  })
})

test("only a team's own Secret reports on the members", async () => {
  const sets = ofTeam({ appliedVersions: '3 7', unapplied: [FAILED], mayHaveLostMembers: true })
  const team = 'orders.analysts'
  const ofItself = await judgeWith({ team, secretName: `${team}.account` }, sets)
  expect(ofItself.report).toMatchObject({ reportedMembers: 3, mayHaveLostMembers: true })
  expect((await judgeWith({ team }, sets)).report).not.toHaveProperty('reportedMembers')
})

test('a read that fails is not blamed on the AccountSet', async () => {
  const { stored } = readCredential(ISSUED) as StoredCredential
  const failures = [{ reason: 'kube_unreachable', call: 'list', why: 'no answer', sent: true }] as const
  const verdict = await judge(stored, { list: async () => [], configMap: async () => undefined, failures })
  expect(verdict).toMatchObject({ status: 'False', reason: 'Pending' })
  for (const text of [verdict.message, verdict.blocker]) {
    expect(text).toContain('could not read its status from the Kubernetes API (kube_unreachable)')
    expect(text).not.toContain('does not exist')
  }
})
