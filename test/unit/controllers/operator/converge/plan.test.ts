import { describe, expect, test } from 'vitest'
import type { FoundUser } from '../../../../../controllers/databases/found-user.ts'
import type { OwnershipMarker } from '../../../../../controllers/databases/ownership-marker.ts'
import { plan } from '../../../../../controllers/operator/converge/plan.ts'
import type { PlanInput } from '../../../../../controllers/operator/converge/plan-types.ts'

const owner = 'db/orders'
const SCRAM = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const NATIVE = `*${'A'.repeat(40)}`
const NEVER = Number.POSITIVE_INFINITY

const notIssued = { is: 'notIssued' } as const
const revoked = { is: 'revoked', id: 'r1' } as const
const live = { is: 'live', id: 'p1', verifier: SCRAM } as const
const MARIADB = { engine: 'mariadb', database: 'shop' } as const
const onMariadb = { ...live, verifier: NATIVE }

const user = (marker: Partial<OwnershipMarker> | undefined, more: Partial<FoundUser> = {}): FoundUser => ({
  ...{ isLocked: false, validUntil: NEVER, actsAs: [], privileges: [], ...more },
  marker: marker && { owner, ...marker },
})
const locked = (marker: Partial<OwnershipMarker> = {}) => user(marker, { isLocked: true })
const serving = (marker: Partial<OwnershipMarker> = {}, more: Partial<FoundUser> = {}) =>
  user({ passwordId: 'p1', ...marker }, more)
const foreign = user(undefined)
const app = { memberOf: 'app' }
const select = { privilege: 'SELECT', database: 'shop' }
const asApp = { privileges: [app], actsAs: [{ role: 'app' }] }
const recordedApp = { role: 'app', rights: [app] }

type Desired = Partial<PlanInput['desired']>
const planFor = (desired: Desired, found: FoundUser | undefined, more: Partial<PlanInput> = {}) =>
  plan({
    ...{ server: { engine: 'postgresql' }, owner, hasSessions: false, now: 0, found, ...more },
    desired: { username: 'jane', password: live, ...desired },
  })

const FINISH = 'finishRevoke'
const REVOKE = `lock ${FINISH}`
type Row = [
  name: string,
  desired: Desired,
  found: FoundUser | undefined,
  expected: string,
  more?: Partial<PlanInput>,
]

// biome-ignore format: a table
const STEPS: readonly Row[] = [
  ['a new account', { password: notIssued }, undefined, 'create'],
  ['a dropped user', {}, undefined, 'create'],
  ['a revocation before the user exists', { password: revoked }, undefined, 'create'],
  ['not issued, and locked', { password: notIssued }, locked(), ''],
  ['a lost Secret', { password: notIssued }, serving(), ''],
  ['a first mint', {}, locked(), 'setPassword'],
  ['nothing has changed', {}, serving(), ''],
  ['another password', {}, serving({ passwordId: 'p0' }), 'setPassword'],
  ['locked manually', {}, serving({}, { isLocked: true }), 'setPassword'],
  ['a manually set expiry time', {}, serving({}, { validUntil: 5 }), 'setPassword'],
  ['a manually removed expiry time', { password: { ...live, expiresAt: '1970-01-01T00:00:01Z' } }, serving(), 'setPassword'],
  ['the same expiry time', { password: { ...live, expiresAt: '1970-01-01T00:00:01Z' } }, serving({}, { validUntil: 1000 }), ''],
  ['a server without expiry times', { password: { ...live, expiresAt: '1970-01-01T00:00:01Z' } }, serving({}, { validUntil: undefined }), ''],
  ['a verifier changed manually', { password: onMariadb }, serving({}, { verifier: '*B' }), 'setPassword', { server: MARIADB }],
  ['a second password', { password: onMariadb }, serving({}, { verifier: '' }), 'setPassword', { server: MARIADB }],
  ['the same verifier', { password: onMariadb }, serving({}, { verifier: NATIVE }), '', { server: MARIADB }],

  ['a revocation', { password: revoked }, serving(), REVOKE],
  ['a finished revoke', { password: revoked }, locked({ revokeId: 'r1' }), ''],
  ['an interrupted revoke', { password: revoked }, locked(), FINISH],
  ['a second revoke', { password: revoked }, locked({ revokeId: 'r0' }), FINISH],
  ['revoked, but unlocked manually', { password: revoked }, user({ revokeId: 'r1' }), REVOKE],
  ['revoked, but with a session at another host', { password: revoked }, user({ revokeId: 'r1' }, { isLocked: true, ineligibility: 'otherHost' }), FINISH, { hasSessions: true }],
  ['revoked, but with a session', { password: revoked }, locked({ revokeId: 'r1' }), FINISH, { hasSessions: true }],
  ['a revocation does not wait for privileges', { password: revoked, role: 'app', privileges: ['X'] }, serving(), REVOKE],
  ['a revoked user gets no privileges', { password: revoked, role: 'app' }, locked({ revokeId: 'r1' }), ''],
  ['a revocation and a new password together', { password: { ...live, lastRevokeId: 'r1' } }, serving({ passwordId: 'p0' }), REVOKE],
  ['a revocation before a malformed verifier', { password: { ...live, verifier: 'x', lastRevokeId: 'r1' } }, serving({ passwordId: 'p0' }), REVOKE],
  ['a mint after a finished revoke', { password: { ...live, lastRevokeId: 'r1' } }, locked({ revokeId: 'r1' }), 'setPassword'],
  ['a revocation that is older than the applied password', { password: { ...live, lastRevokeId: 'r1' } }, serving(), ''],
  ['a history that has lost its revocation', {}, serving({ passwordId: 'p0', revokeId: 'r1' }), 'setPassword'],

  ['a revocation of a managed user that has become a superuser', { password: revoked }, serving({}, { ineligibility: 'superuser' }), REVOKE],
  ['a revocation of a managed user whose name is also at another host', { password: revoked }, serving({}, { ineligibility: 'otherHost' }), REVOKE],
  ['a revocation and a new password for such a user', { password: { ...live, lastRevokeId: 'r1' } }, serving({ passwordId: 'p0' }, { ineligibility: 'superuser' }), REVOKE],
  ['removed, but now a superuser', { isRemoved: true, password: revoked }, serving({}, { ineligibility: 'superuser' }), REVOKE],
  ['an own user that manages users is still served', {}, serving({ passwordId: 'p0' }, { managesUsers: true }), 'setPassword'],
  ['a password that the server would expire', {}, serving({}, { hasLifetime: true }), 'removeLifetime'],
  ["an adopted user's own lifetime", { password: notIssued }, user({}, { hasLifetime: true }), ''],

  ['adopt', { adopt: true }, foreign, 'writeMarker'],
  ['adopt from another AccountSet', { adopt: true }, user({ owner: 'db/other' }), 'writeMarker'],
  ['removed', { isRemoved: true, password: revoked }, serving(), REVOKE],
  ['removed, and never created', { isRemoved: true, password: revoked }, undefined, ''],
  ['removed after a rejection', { isRemoved: true, adopt: true, password: revoked }, foreign, ''],
  ['removed, but still served', { isRemoved: true }, serving(recordedApp, asApp), ''],

  ['a role comes before the password', { role: 'app' }, locked(), 'writeMarker grant actAs'],
  ['a role that is set', { role: 'app', memberOf: ['app'] }, serving(recordedApp, asApp), ''],
  ['a role revoked manually', { role: 'app' }, serving(recordedApp, { ...asApp, privileges: [] }), 'grant'],
  ['another role in one database', { role: 'app' }, serving(recordedApp, { ...asApp, actsAs: [{ role: 'app' }, { role: 'x', database: 'd' }] }), 'actAs'],
  ['a role leaves the spec', {}, serving(recordedApp, asApp), 'actAs revokePrivileges writeMarker'],
  ['a role that was never granted leaves the spec', {}, serving(recordedApp), 'writeMarker'],
  ["an adopted user's own role", {}, serving({}, asApp), ''],
  ['an inactive role', { memberOf: ['app'] }, serving({ rights: [app] }, { privileges: [app], inactivePrivileges: [app] }), 'grant'],
  ['rejected privileges do not block a new password', { role: 'app' }, locked(), 'setPassword', { skipsPrivileges: true }],
  ['an unknown privilege does not block a new password', { password: onMariadb, privileges: ['X'] }, locked(), 'setPassword', { server: MARIADB }],
  ['a privilege in lower case', { password: onMariadb, privileges: ['select'] }, serving({ rights: [select] }, { privileges: [select] }), '', { server: MARIADB }],
  ['another database', { password: onMariadb, privileges: ['SELECT'] }, serving({ rights: [select] }, { privileges: [select] }), 'revokePrivileges writeMarker grant', { server: { ...MARIADB, database: 'new' } }],
]

// biome-ignore format: a table
const REJECTIONS: readonly Row[] = [
  ['an existing user', {}, foreign, 'adopt: true'],
  ['a revocation of an existing user', { password: revoked }, foreign, 'adopt: true'],
  ["another AccountSet's user, which may be in use", {}, user({ owner: 'db/other' }), 'would be locked out'],
  ["another AccountSet's user, which may be a restored copy", {}, user({ owner: 'db/other' }), 'production, set adopt: true'],
  ["another AccountSet's user", {}, user({ owner: 'db/other' }), 'belongs to the AccountSet db/other'],
  ['adopting back', { adopt: true }, user({ owner: 'db/other', formerOwner: owner }), 'was adopted by'],
  ['a superuser', { adopt: true }, user(undefined, { ineligibility: 'superuser' }), 'can administer'],
  ['the own login', { adopt: true }, user(undefined, { ineligibility: 'adminUser' }), 'is the admin user'],
  ['another host', {}, serving({}, { ineligibility: 'otherHost' }), 'another host'],
  ['a user that manages users', { adopt: true }, user(undefined, { managesUsers: true }), 'never adopts'],
  ['a revocation of the admin user, even with an ownership marker', { password: revoked }, serving({}, { ineligibility: 'adminUser' }), 'is the admin user'],
  ['a mint of an own user that has become a superuser', {}, user({}, { isLocked: true, ineligibility: 'superuser' }), 'does not give it a password'],
  ['a finished revoke of such a user', { password: revoked }, user({ revokeId: 'r1' }, { isLocked: true, ineligibility: 'superuser' }), 'is locked, but it can administer'],
  ['a reserved name', { username: 'pg_jane' }, undefined, 'is reserved'],
  ['a malformed verifier', { password: { ...live, verifier: `${SCRAM}'` } }, locked(), 'well-formed'],
  ["another server's verifier", { password: onMariadb }, locked(), 'well-formed'],
  ['a malformed expiry time', { password: { ...live, expiresAt: 'soon' } }, locked(), 'expiry time'],
  ['a role whose name would be cut', { role: 'x'.repeat(64) }, serving(), '63 bytes'],
  ['privileges on PostgreSQL', { privileges: ['SELECT'] }, serving(), 'use role or memberOf'],
  ['role on MariaDB', { password: onMariadb, role: 'app' }, serving(), 'does not support role', { server: MARIADB }],
  ['memberOf on MariaDB', { password: onMariadb, memberOf: ['app'] }, serving(), 'does not support memberOf', { server: MARIADB }],
  ['privileges without a database', { password: onMariadb, privileges: ['ALL'] }, serving(), 'server.database', { server: { engine: 'mariadb' } }],
]

describe('the plan for a user', () => {
  test.each(STEPS)('%s', (...[, desired, found, expected, more]) => {
    const { steps, rejection } = planFor(desired, found, more)
    expect(steps.map((step) => step.do).join(' ')).toBe(expected)
    if (expected === '') expect(rejection).toBeUndefined()
  })

  test.each(REJECTIONS)('rejects %s', (...[, desired, found, expected, more]) => {
    expect(planFor(desired, found, more)).toMatchObject({
      steps: [],
      rejection: expect.stringContaining(expected),
    })
  })

  test('marks a revocation as finished in the ownership marker only after the sessions are terminated', () => {
    expect(planFor({ password: revoked }, serving({ revokeId: 'r1', ...recordedApp })).steps).toEqual([
      { do: 'lock' },
      {
        do: 'finishRevoke',
        removal: { do: 'removePassword', marker: { owner, unfinishedRevokeId: 'r1', ...recordedApp } },
        finished: { owner, revokeId: 'r1', ...recordedApp },
      },
    ])
  })

  test('reports that a user without a minted password can log in', () => {
    expect(planFor({ password: notIssued }, user({}))).toMatchObject({ hasOtherPassword: true })
    expect(planFor({ password: notIssued }, locked())).not.toHaveProperty('hasOtherPassword')
  })

  test('warns about a privilege that the operator did not grant', () => {
    expect(planFor({}, serving({}, asApp)).warnings).toEqual([expect.stringContaining('the role "app"')])
  })
})
