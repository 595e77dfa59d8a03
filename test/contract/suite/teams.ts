/** The function's part of a team. The tests make the team's Secret, as the operator would. */
import { describe, expect, test } from 'vitest'
import { namePerson } from '../../../src/credentials/team/names.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import { answerOf, type Tenant } from '../tenant.ts'
import { watchAs } from '../watch.ts'
import { declare, KEY } from './self-declared.ts'

export const TEAM = 'orders.analysts'
const RBAC = 'rbac.authorization.k8s.io'
/** This ServiceAccount has only the team's Role. `admin` may mint anything, and `viewer` is no member. */
export const MEMBER = { as: 'stranger' } as const

export const sending = (spec: object) => ({ ...MEMBER, body: { spec } })
export const userOf = ({ namespace }: Tenant, who: string) => `system:serviceaccount:${namespace}:${who}`
const namesOf = ({ namespace }: Tenant, person: string) =>
  namePerson({ set: 'orders', name: 'analysts', owner: `${namespace}/orders` }, person)
const ownAccount = (acme: Tenant, who: string = MEMBER.as) => namesOf(acme, userOf(acme, who)).credential

async function secretNames({ admin, namespace }: Tenant): Promise<string[]> {
  const { items } = await admin.get(`/api/v1/namespaces/${namespace}/secrets`)
  return items.map(({ metadata }: Anything) => metadata.name)
}

/** Creates a role and its binding, and waits until the API server knows them. */
async function allow(
  acme: Tenant,
  kind: 'Role' | 'ClusterRole',
  rules: object[],
  subjects: object[],
  probe: object,
) {
  const { admin, namespace } = acme
  const at = kind === 'Role' ? `/apis/${RBAC}/v1/namespaces/${namespace}` : `/apis/${RBAC}/v1`
  const name = `team-of-${namespace}`
  const object = { apiVersion: `${RBAC}/v1`, metadata: { name } }
  const roleRef = { apiGroup: RBAC, kind, name }
  await admin.create(`${at}/${kind.toLowerCase()}s`, { ...object, kind, rules })
  await admin.create(`${at}/${kind.toLowerCase()}bindings`, {
    ...object,
    kind: `${kind}Binding`,
    roleRef,
    subjects,
  })
  const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview', spec: probe }
  await expect
    .poll(() => admin.create('/apis/authorization.k8s.io/v1/subjectaccessreviews', review))
    .toMatchObject({ status: { allowed: true } })
}

export async function withTeam(tenant: Contract['tenant'], says = {}): Promise<Tenant> {
  const acme = await tenant()
  const { namespace } = acme
  await declare(acme, TEAM, {
    type: 'Opaque',
    labels: {
      [`${KEY}account`]: 'true',
      [`delivery.${KEY}account-set`]: 'orders',
      [`${KEY}team`]: 'analysts',
    },
    says: { 'team-owner': `${namespace}/orders`, 'team-format': 'scram-sha-256', 'max-ttl': '8h', ...says },
  })
  const ofTeam = { apiGroups: ['core.cozystack.io'], resourceNames: [TEAM] }
  const rules = [
    { ...ofTeam, resources: ['credentials'], verbs: ['get', 'list', 'watch'] },
    { ...ofTeam, resources: ['credentials/mint', 'credentials/revoke'], verbs: ['create'] },
  ]
  const subjects = [
    { kind: 'ServiceAccount', name: MEMBER.as, namespace },
    { kind: 'Group', name: 'analysts' },
  ]
  const resourceAttributes = {
    group: 'core.cozystack.io',
    resource: 'credentials',
    verb: 'get',
    namespace,
    name: TEAM,
  }
  await allow(acme, 'Role', rules, subjects, { groups: ['analysts'], resourceAttributes })
  return acme
}

const editTeam = (acme: Tenant, says: Record<string, string | undefined>) =>
  acme.admin.change(acme.secretPath(TEAM), ({ metadata }) => {
    for (const [key, value] of Object.entries(says)) metadata.annotations[KEY + key] = value
  })

const works = async (acme: Tenant, who: string, password: string) =>
  accepts(decode((await acme.secret(ownAccount(acme, who))).data.password), password)

export function teams({ tenant }: Contract): void {
  describe('a team', () => {
    test('gives each member their own user, and its own Secret never changes', async () => {
      const acme = await withTeam(tenant, { address: 'postgresql://orders.db.svc/app' })
      const before = await acme.secret(TEAM)
      const first = await acme.mint(TEAM, MEMBER)
      const second = await acme.mint(TEAM)

      expect([first.status, first.body.metadata.name]).toEqual([201, TEAM])
      expect(first.body.status).toMatchObject({
        username: expect.stringMatching(/^stranger_analysts_[0-9a-f]{8}$/),
        person: userOf(acme, 'stranger'),
        address: 'postgresql://orders.db.svc/app',
        accountSet: 'orders',
      })
      expect(second.body.status.username).toMatch(/^admin_analysts_/)
      const { issuedAt, expiresAt, password } = first.body.status
      expect(Date.parse(expiresAt) - Date.parse(issuedAt)).toBe(8 * 3_600_000)
      expect(await works(acme, 'stranger', password)).toBe(true)
      expect(await works(acme, 'admin', second.body.status.password)).toBe(true)
      expect(await acme.secret(TEAM)).toEqual(before)

      const again = await acme.mint(TEAM, MEMBER)
      expect(again.body.status.username).toBe(first.body.status.username)
      expect(await works(acme, 'stranger', password)).toBe(false)
      expect(await works(acme, 'stranger', again.body.status.password)).toBe(true)
    })

    test('is listed with its people, and its name shows the caller their own account', async () => {
      const acme = await withTeam(tenant)
      const { username, id } = (await acme.mint(TEAM, MEMBER)).body.status
      const own = { team: TEAM, user: username, person: userOf(acme, 'stranger') }

      const { items } = (await acme.list()).body
      expect(items.map(({ metadata, spec }: Anything) => [metadata.name, spec.user, spec.person])).toEqual([
        [TEAM, '', undefined],
        [ownAccount(acme), username, own.person],
      ])
      expect((await acme.list('fieldSelector=spec.user=')).body.items).toEqual([items[0]])
      const named = await acme.list(`fieldSelector=spec.user=,metadata.name=${TEAM}`, MEMBER)
      expect(named.body.items).toEqual([items[0]])
      const { body } = await acme.get(TEAM, MEMBER)
      expect(body).toMatchObject({ metadata: { name: TEAM }, spec: own, status: { password: { id } } })
      expect((await acme.list(`fieldSelector=metadata.name=${TEAM}`, MEMBER)).body.items).toEqual([body])
      expect((await acme.get(TEAM)).body).toMatchObject({
        spec: { person: userOf(acme, 'admin') },
        status: { password: { origin: 'NotIssued' } },
      })
    })

    test('honours the preconditions that a get shows, before the first mint and after it', async () => {
      const acme = await withTeam(tenant)
      for (let round = 0; round < 2; round += 1) {
        const { uid, resourceVersion } = (await acme.get(TEAM, MEMBER)).body.metadata
        const guarded = sending({ preconditions: { uid, resourceVersion } })
        expect((await acme.mint(TEAM, guarded)).status).toBe(201)
        expect((await acme.mint(TEAM, guarded)).status).toBe(409)
      }
    })

    test("denies minting a member's account by name, and its Role grants no access to other members' accounts", async () => {
      const acme = await withTeam(tenant)
      const { password } = (await acme.mint(TEAM)).body.status
      const other = ownAccount(acme, 'admin')
      for (const verb of ['get', 'mint', 'revoke'] as const)
        expect((await acme[verb](other, MEMBER)).status).toBe(403)
      expect((await acme.list('', MEMBER)).status).toBe(403)
      expect((await acme.mint(TEAM, { as: 'viewer' })).status).toBe(403)

      const { status, body } = await acme.mint(other, { body: { spec: { force: true } } })
      expect([status, body.message]).toEqual([422, expect.stringContaining(`mint ${TEAM}`)])
      expect(await works(acme, 'admin', password)).toBe(true)
    })

    test("revokes only the caller's password when revoked by name, and explains how to revoke all of them", async () => {
      const acme = await withTeam(tenant)
      const { password } = (await acme.mint(TEAM, MEMBER)).body.status
      const before = await secretNames(acme)
      const withoutAccount = await acme.revoke(TEAM, { body: { spec: { waitSeconds: 30 } } })
      expect([withoutAccount.status, withoutAccount.body.status.applied]).toEqual([201, true])
      expect(withoutAccount.headers.get('warning')).toMatch(
        /nothing was revoked.*revoke --everyone orders\.analysts/,
      )
      expect(await secretNames(acme)).toEqual(before)

      const own = (await acme.mint(TEAM)).body.status.password
      expect((await acme.revoke(TEAM)).headers.get('warning')).toMatch(/only your own.*--everyone/)
      expect([await works(acme, 'admin', own), await works(acme, 'stranger', password)]).toEqual([
        false,
        true,
      ])

      const byName = await acme.revoke(ownAccount(acme))
      // These tests create no AccountSet. That is the only warning.
      expect([byName.status, byName.headers.get('warning')]).toEqual([
        201,
        expect.stringMatching(/^299 - "[^"]*may still work: AccountSet \S+\/orders does not exist[^"]*"$/),
      ])
      expect(await works(acme, 'stranger', password)).toBe(false)
    })
  })
}

export function teamsAndTheirSecrets({ tenant, backend }: Contract): void {
  describe("a team's Secret", () => {
    test('determines the TTL of each password and whether a reason is required', async () => {
      const acme = await withTeam(tenant)
      expect((await acme.mint(TEAM, sending({ expirationSeconds: 7200 }))).status).toBe(201)
      await editTeam(acme, { 'max-ttl': '1h', 'require-reason': 'true' })
      expect((await acme.mint(TEAM, sending({ expirationSeconds: 7200, reason: 'a' }))).status).toBe(422)
      expect((await acme.mint(TEAM, MEMBER)).body.details.causes[0].field).toBe('spec.reason')
      const { spec } = (await acme.get(TEAM, MEMBER)).body
      expect(spec).toMatchObject({ maxExpirationSeconds: 3600, requireReason: true })

      await editTeam(acme, { 'max-ttl': undefined })
      expect((await acme.mint(TEAM, sending({ reason: 'a' }))).body.message).toMatch(/max-ttl.*doctor/)
      expect((await acme.revoke(TEAM, MEMBER)).status).toBe(201)
    })

    test('remains the only Secret after a dry run or a rejected first mint request', async () => {
      const acme = await withTeam(tenant, { 'require-reason': 'true' })
      expect((await acme.mint(TEAM, { ...MEMBER, query: 'dryRun=All' })).status).toBe(201)
      expect((await acme.mint(TEAM, MEMBER)).status).toBe(422)
      expect(await secretNames(acme)).toEqual([`${TEAM}.account`])
    })

    test("can be deleted, which removes the team name but still allows revoking a member's password", async () => {
      const acme = await withTeam(tenant)
      const { password } = (await acme.mint(TEAM, MEMBER)).body.status
      await acme.admin.remove(acme.secretPath(TEAM))
      expect((await acme.mint(TEAM, MEMBER)).status).toBe(404)
      expect((await acme.revoke(ownAccount(acme))).status).toBe(201)
      expect(await works(acme, 'stranger', password)).toBe(false)
    })

    test("never resolves to another person's Secret that has the caller's name", async () => {
      const acme = await withTeam(tenant)
      await acme.mint(TEAM, MEMBER)
      await acme.admin.change(acme.secretPath(ownAccount(acme)), ({ metadata }) => {
        metadata.annotations[`${KEY}person`] = 'somebody else'
      })
      const before = await acme.secret(ownAccount(acme))
      for (const verb of ['get', 'mint', 'revoke'] as const) {
        const { status, body } = await acme[verb](TEAM, MEMBER)
        expect([status, body.message]).toEqual([
          409,
          expect.stringContaining('two people never share a user'),
        ])
      }
      expect(await acme.secret(ownAccount(acme))).toEqual(before)
    })

    test("is watched as the caller's account, which never disappears while the team exists", async () => {
      const acme = await withTeam(tenant)
      const { events } = await watchAs(backend(), acme, MEMBER.as, `fieldSelector=metadata.name=${TEAM}`)
      const seen = () =>
        events().map(({ type, object }) => `${type} ${object.metadata.name} ${object.status.password.origin}`)
      const expected = [`ADDED ${TEAM} NotIssued`]
      await expect.poll(seen).toEqual(expected)
      await acme.mint(TEAM)
      await acme.mint(TEAM, MEMBER)
      await acme.admin.remove(acme.secretPath(ownAccount(acme)))
      await expect.poll(seen).toEqual([...expected, `MODIFIED ${TEAM} Minted`, `MODIFIED ${TEAM} NotIssued`])
      expect(events().map(({ object }) => object.spec.person)).not.toContain(userOf(acme, 'admin'))
    })
  })
}

export function teamsUnderImpersonation({ tenant, backend }: Contract): void {
  test('in a team, a person of any name gets their own account, and the record names who impersonated them', async () => {
    const acme = await withTeam(tenant)
    const impersonator = userOf(acme, 'viewer')
    const rules = [{ apiGroups: [''], resources: ['users', 'groups'], verbs: ['impersonate'] }]
    const subjects = [{ kind: 'ServiceAccount', name: 'viewer', namespace: acme.namespace }]
    const resourceAttributes = { verb: 'impersonate', group: '', resource: 'users' }
    await allow(acme, 'ClusterRole', rules, subjects, { user: impersonator, resourceAttributes })
    const mintAs = async (person: string) =>
      answerOf(
        await backend().callWithLines('POST', acme.path(TEAM, 'mint'), [
          ['Authorization', `Bearer ${acme.tokens.viewer}`],
          ['Impersonate-User', person],
          ['Impersonate-Group', 'analysts'],
        ]),
      )

    // workerd cannot tell a header's encoding, so the function takes only ASCII there.
    const withoutLatinLetters = backend().joinsHeaders ? '1984' : '山田'
    const people = ['jane', 'Jane', `oidc:o'Neil "x"`, withoutLatinLetters, '<b>=1+1</b>', 'j'.repeat(300)]
    for (const person of people) {
      const { credential, username } = namesOf(acme, person)
      expect((await mintAs(person)).body.status).toMatchObject({ person, username })
      expect((await acme.get(credential)).body).toMatchObject({
        spec: { person },
        status: { history: [{ impersonator }] },
      })
    }
    expect(await secretNames(acme)).toHaveLength(people.length + 1)
    expect((await mintAs('j'.repeat(1025))).body.message).toMatch(/longer than 1024 bytes/)
  })
}
