/** The mint service's permission to create people's Secrets. operator-install.test.ts runs these tests in its control plane. */
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { namePerson } from '../../src/credentials/team/names.ts'
import { buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { readObjects } from '../support/pages/page.ts'
import {
  account,
  binding,
  type Call,
  DRY,
  FOREIGN,
  PREFIX,
  refusal,
  SECRETS,
  SOON,
} from './policy-objects.ts'

type Caller = (...args: Call) => Promise<object>

/** Starts from deploy/base and deploy/operator. It leaves the mint service with the permissions of a plain cluster, and no teams. */
export function testPeoplePolicy(plane: () => ControlPlane, asMintService: Caller, asAdmin: Caller): void {
  const create = (secret: Anything) =>
    asMintService('POST', `/api/v1/namespaces/${secret.metadata.namespace}/secrets${DRY}`, secret)
  const update = (secret: Anything) =>
    asMintService('PUT', `${SECRETS}/${secret.metadata.name}${DRY}`, secret)
  const createsSoon = (secret: object, expected: object) =>
    vi.waitFor(async () => expect(await create(secret)).toMatchObject(expected), SOON)
  const ours = (entries: object) =>
    Object.fromEntries(Object.entries(entries).map(([name, value]) => [`${PREFIX}/${name}`, value]))
  const annotated = (entries: object) => ({ annotations: ours(entries) })
  const labelled = (entries: object) => ({ labels: ours(entries) })

  const TEAM = { set: 'orders', name: 'analysts', owner: 'db/orders' }
  const COPIES = { 'max-ttl': '8h', 'require-reason': 'true', address: 'a', 'tls-mode': 'b', 'tls-ca': 'c' }

  function person(who: string, { name, labels, annotations, stringData, ...more }: Anything = {}) {
    const { credential, username } = namePerson(TEAM, who)
    return account(name ?? `${credential}.account`, {
      labels: { ...ours({ team: TEAM.name, expires: '1' }), ...labels },
      annotations: { ...ours({ person: who, origin: 'Minted', history: '[]', ...COPIES }), ...annotations },
      stringData: { username, password: 'a verifier', ...stringData },
      ...more,
    })
  }
  const team = (annotations: object = {}) =>
    account('orders.analysts.account', {
      type: 'Opaque',
      ...labelled({ team: TEAM.name }),
      ...annotated({ format: undefined, 'team-owner': TEAM.owner, ...COPIES, ...annotations }),
    })
  const inOther = (secret: Anything) => ({ ...secret, metadata: { ...secret.metadata, namespace: 'other' } })

  const LISTED = account('orders.web.account')
  const CA = { ...account('orders.tenant-ca', { ...FOREIGN, type: 'Opaque' }), stringData: { 'ca.crt': 'a' } }
  const CREATED = { code: 201 }
  const ONLY_PEOPLE = "may create only the Secrets of a team's people"
  const SHAPE = "A person's Secret must be named"
  const METADATA = 'may not change whose Secret it is'
  const DATA = 'only the key password'

  /** Applies only the roles and bindings, as a plain cluster has them with these components. */
  async function narrowPermissions(...components: readonly string[]) {
    const overlay = { resources: ['deploy/standalone/permissions'], components }
    await plane().apply(
      objectsIn(await buildOverlay(overlay, plane())).filter(({ kind }) => /Role/.test(kind)),
    )
  }
  const remove = async (...args: readonly string[]) =>
    expect(await plane().kubectl(['delete', ...args])).toMatchObject({ code: 0 })

  beforeAll(async () => {
    await plane().apply([team(), person('jane'), person('edited', annotated({ 'deliver-to': 'shop/web' }))])
    await createsSoon(person('joe', { name: 'a.account' }), refusal(SHAPE))
  })

  test("on a platform, creates a release's Secrets and a person's", async () => {
    for (const secret of [LISTED, CA, person('joe')]) expect(await create(secret)).toMatchObject(CREATED)
  })

  test("with the component credential-templates, creates a template's Secret", async () => {
    await narrowPermissions()
    await createsSoon(LISTED, refusal(ONLY_PEOPLE))
    await narrowPermissions('deploy/standalone/credential-templates')
    await createsSoon(LISTED, CREATED)
  })

  describe('on a plain cluster', () => {
    beforeAll(async () => {
      await narrowPermissions()
      await createsSoon(LISTED, refusal(ONLY_PEOPLE))
    })

    test.each(['joe@example.org', 'system:serviceaccount:ci:deployer', '李', `O'Neil "${'x'.repeat(300)}"`])(
      'creates the Secret of %s',
      async (who) => expect(await create(person(who))).toMatchObject(CREATED),
    )

    test('creates the Secret of a slot', async () => {
      const slot = person('joe\u001f32', labelled({ 'slot-holder': '0123456789abcdef' }))
      expect(await create(slot)).toMatchObject(CREATED)
    })

    test("creates a person's Secret to which a webhook has added a label", async () => {
      expect(await create(person('joe', { labels: { 'example.org/cost': 'a' } }))).toMatchObject(CREATED)
    })

    const token = {
      type: 'kubernetes.io/service-account-token',
      annotations: { 'kubernetes.io/service-account.name': 'default' },
    }
    // Where both policies refuse, the API server shows the message of either.
    test.each<[string, Anything, string?]>([
      ["a listed account's Secret", LISTED, ONLY_PEOPLE],
      ['a CA', CA, ONLY_PEOPLE],
      ['the admin Secret', person('joe', { name: 'admin' })],
      [
        "a person's Secret with a listed account's name",
        person('joe', { name: 'orders.web-0123abcd.account' }),
      ],
      [
        "a person's Secret with a team's name",
        person('joe', { name: 'orders.ops.account', ...labelled({ team: 'ops' }) }),
      ],
      ["a ServiceAccount's token", person('joe', token)],
      ['an Opaque Secret', person('joe', { type: 'Opaque' })],
      ['a Secret without a set', person('joe', FOREIGN), ONLY_PEOPLE],
      ['a Secret without a person', person('joe', annotated({ person: undefined })), SHAPE],
      ["a Secret with another team's label", person('joe', labelled({ team: 'ops' })), SHAPE],
      [
        "a Secret with a team's annotation",
        person('joe', annotated({ 'team-owner': 'db/orders' })),
        METADATA,
      ],
      ['a Secret for a Login', person('joe', annotated({ 'deliver-to': 'shop/web' })), METADATA],
      ["a Login's Secret", person('joe', { labels: { [`delivery.${PREFIX}/login`]: 'web' } }), METADATA],
      ['a Secret with a host', person('joe', { stringData: { host: 'elsewhere' } }), DATA],
      ['a Secret in plaintext', person('joe', annotated({ format: 'plaintext' })), 'must have the format'],
    ])('does not create %s', async (_, secret, message = 'ValidatingAdmissionPolicy') => {
      expect(await create(secret)).toMatchObject(refusal(message))
      expect(await asAdmin('POST', SECRETS + DRY, secret)).toMatchObject(CREATED)
    })

    test("mints again with the team's new settings, and revokes", async () => {
      for (const value of ['new', undefined]) {
        const copies = Object.fromEntries(Object.keys(COPIES).map((name) => [name, value]))
        const changed = person('jane', {
          ...annotated({ ...copies, origin: 'Revoked', history: '[{}]' }),
          ...labelled({ expires: value }),
          stringData: { password: 'another' },
        })
        expect(await update(changed)).toMatchObject({ code: 200 })
      }
    })

    test('revokes after an administrator has added an annotation', async () => {
      const revoked = person('edited', annotated({ 'deliver-to': 'shop/web', origin: 'Revoked' }))
      expect(await update(revoked)).toMatchObject({ code: 200 })
    })

    test.each<[string, Anything, string]>([
      ["make a person's Secret another's", person('jane', annotated({ person: 'joe' })), METADATA],
      ["change a person's user", person('jane', { stringData: { username: 'postgres' } }), DATA],
      ["make a person's Secret a team's", person('jane', annotated({ 'team-owner': 'db/orders' })), METADATA],
      ["make a person's Secret an ordinary one", person('jane', labelled({ team: undefined })), SHAPE],
      ["make a person's Secret a slot", person('jane', labelled({ 'slot-holder': 'a' })), METADATA],
      ["hide a person's Secret", person('jane', labelled({ account: undefined })), METADATA],
      ["make an ordinary Secret a person's", person('joe', { name: 'orders.minted.account' }), SHAPE],
      ["change a team's Secret", team({ 'require-reason': undefined }), "may not write a team's Secret"],
    ])('does not %s', async (_, secret, message) => {
      expect(await update(secret)).toMatchObject(refusal(message))
      const path = `${SECRETS}/${secret.metadata.name}${DRY}`
      expect(await asAdmin('PUT', path, secret)).toMatchObject({ code: 200 })
    })

    test("creates a person's Secret only in the chosen namespaces", async () => {
      const subjects = ['system:serviceaccount:mintonce:mintonce']
      await plane().apply([binding('ClusterRole', 'mintonce:accounts', subjects)])
      await remove('clusterrolebinding', 'mintonce:accounts')
      await createsSoon(inOther(person('joe')), refusal('only in a namespace that it serves'))
      await createsSoon(person('joe'), CREATED)
    })

    test('is still restricted together with the policy of an older deploy/base', async () => {
      const withoutLastRule = '[{"op": "remove", "path": "/spec/validations/4"}]'
      await plane().kubectl([
        'patch',
        'validatingadmissionpolicy/mintonce-secrets',
        '--type=json',
        '-p',
        withoutLastRule,
      ])
      for (const secret of [LISTED, CA]) await createsSoon(secret, refusal("'mintonce-people'"))
    })

    test('is still restricted if the permission is applied before its policy', async () => {
      await plane().apply(await readObjects('deploy/base/common/admission-policy.yaml'))
      await remove('validatingadmissionpolicybinding', 'mintonce-people')
      for (const secret of [LISTED, CA]) await createsSoon(secret, refusal('unless it may get HelmReleases'))
    })

    test("creates nothing without the operator's manifests", async () => {
      await remove('--ignore-not-found', '-f', 'deploy/operator/people.yaml')
      await createsSoon(person('joe'), refusal('cannot create resource "secrets"', 403))
    })
  })
}
