/** The admission policies of deploy/operator/risky-edits.yaml. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import type { Comparison } from '../../controllers/databases/comparison.ts'
import type { AdminUser } from '../../controllers/databases/postgresql/admin-user.ts'
import type { ObjectRow } from '../../controllers/databases/postgresql/differences/objects.ts'
import { adviseOnOwnership } from '../../controllers/databases/postgresql/differences/ownership.ts'
import { IS_USUAL_RUN } from '../sizes.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'
import { appliedSets } from './applied-sets.ts'
import { refusal, SOON } from './policy-objects.ts'
import {
  ABANDONING,
  changing,
  confirmed,
  ERASING,
  JANE,
  JOBS,
  LEGACY,
  manifestOf,
  NAMESPACE,
  RISKY_EDITS,
  reducing,
  report,
  SPEC,
  TYPO,
  WEB,
  withEntry,
  withOtherPassword,
} from './risky-edit-cases.ts'

const ADMIN_USER = { name: 'mintonce' } as AdminUser
const LARGE_OBJECT = { holder: 'web-a', isOwnership: true, catalog: 'pg_largeobject' } as ObjectRow
const WEB_USERS: Comparison = {
  holder: 'web-a',
  other: 'web-b',
  otherPrivileges: [{ memberOf: 'app_write' }],
  extraPrivileges: [],
  actsAsRole: false,
  role: undefined,
  levelRole: 'app_write',
  levelSettings: [],
  passwordId: undefined,
}

const ACCEPTED = { code: 200, warning: null }
const denied = (text: string) => ({ ...refusal(text, 403), warning: null })

/** Requires the operator to serve the namespace `db`, and not the namespace `other`. */
export function testRiskyEdits(plane: () => ControlPlane): void {
  const sets = appliedSets(plane, NAMESPACE)
  let count = 0

  /** Creates an AccountSet that differs from `SPEC` by this merge patch, and writes its status. Returns its name. */
  async function create(
    given: object = {},
    reason = 'Applied',
    status: (name: string) => object = () => ({}),
  ) {
    const name = `edited-${++count}`
    expect(await sets.apply(name, manifestOf(name, given))).toMatchObject({ code: 201 })
    await report(plane(), name, reason, status(name))
    return name
  }
  const attempt = (name: string, spec: object) => sets.dryRun(name, { spec })

  async function expectNeedsConfirmation(name: string, spec: object, risk: string): Promise<void> {
    const before = (await sets.get(name)).spec
    expect(await sets.apply(name, { spec })).toEqual(denied(risk))
    expect(await sets.apply(name, { metadata: confirmed(), spec })).toEqual(ACCEPTED)
    expect((await sets.get(name)).spec).not.toEqual(before)
    expect(await sets.revert(name)).toEqual(ACCEPTED)
    expect((await sets.get(name)).spec).toEqual(before)
  }

  let used: string
  beforeAll(async () => {
    used = await create()
    await vi.waitFor(async () => expect(await attempt(used, TYPO)).toEqual(denied('database')), SOON)
  })

  const both = { server: { host: 'ordrs', port: 1 }, accounts: [{ ...WEB, access: 'read' }] }
  // biome-ignore format: a table
  test.each([
    ...RISKY_EDITS,
    [{ server: { host: null } }, changing('host')],
    [{ server: { database: null } }, changing('database')],
    [{ server: { clientTLS: { mode: 'verify-full' } } }, changing('clientTLS')],
    [{ server: { additionalDatabases: null } }, 'spec.server.additionalDatabases'],
    [{ ...TYPO, accounts: [LEGACY] }, changing('database')],
    [{ server: { adminSecretKeys: { port: 'other' } } }, changing('adminSecretKeys.port')],
    [withEntry(WEB, { access: undefined }), reducing('web')],
    [withEntry(WEB, { access: 'read', users: 2, deliverTo: undefined }), reducing('web')],
    [withEntry(WEB, { access: 'read', name: 'site', username: 'web' }), reducing('web')],
    [withEntry(WEB, { access: 'read', name: 'web-b', users: 1 }), reducing('web')],
    [withEntry(JOBS, { memberOf: undefined }), reducing('jobs')],
    [withEntry(JOBS, { memberOf: ['a', 'c'] }), reducing('jobs')],
    [withEntry(JOBS, { privileges: undefined, access: 'read' }), reducing('jobs')],
    [withEntry(LEGACY, { name: 'renamed', username: 'legacy' }), ERASING],
    [withEntry(LEGACY, { users: 2 }), ERASING],
    [{ accounts: null }, ERASING],
    [both, `changing spec.server.host, spec.server.port and ${reducing('web')}, and removing the account`],
  ] as const)('%j is denied, and passes when it is confirmed and when that is reverted', async (spec, risk) =>
    expectNeedsConfirmation(await create(), spec, risk))

  test.each([
    SPEC,
    { server: { replicas: ['orders-ro'], adminSecret: 'other', createDatabase: true } },
    { server: { adminSecretKeys: { host: 'other', database: 'other', password: 'other' } } },
    { server: { tls: { mode: 'verify-full', caSecret: 'ca' } } },
    { server: { additionalDatabases: ['cache', 'new', 'queue'] } },
    { accounts: SPEC.accounts.toReversed() },
    { accounts: [...SPEC.accounts, { ...WEB, name: 'reports', access: 'read' }] },
    withEntry(WEB, { access: 'owner' }),
    withEntry(WEB, { name: 'site' }),
    withEntry(WEB, { name: 'web-a', users: 1 }),
    withEntry(WEB, null),
    withEntry(JOBS, { memberOf: ['c', 'b', 'a'], privileges: ['INSERT', 'UPDATE', 'SELECT'] }),
    withEntry(JANE, { access: 'read' }),
    withEntry(JANE, null),
    withEntry(LEGACY, { adopt: undefined }),
  ])('%j needs no confirmation', async (spec) => {
    expect(await attempt(used, spec)).toEqual(ACCEPTED)
  })

  test('the denial says what to commit, and how to remove access meanwhile', async () => {
    const { message } = await attempt(used, TYPO)
    expect(message).toMatch(
      /annotation credentials\.cozystack\.io\/confirm a new value.* commit .*"kubectl revoke"/,
    )
  })

  test('a value of the annotation confirms only the edit that sets it', async () => {
    const name = await create()
    const { metadata } = parse(codeOf('#confirm-edit'))
    expect(await sets.apply(name, { metadata: { annotations: metadata.annotations }, spec: TYPO })).toEqual(
      ACCEPTED,
    )
    const next = { server: { database: 'shop' } }
    expect(await attempt(name, next)).toEqual(denied('database'))
    expect(await sets.apply(name, { metadata: confirmed('again'), spec: next })).toEqual(ACCEPTED)
    expect(await sets.revert(name)).toEqual(ACCEPTED)
  })

  test('the label that used to protect an AccountSet has no effect', async () => {
    const metadata = { labels: { 'credentials.cozystack.io/protected': 'false' } }
    expect(await sets.dryRun(used, { metadata, spec: TYPO })).toEqual(denied('database'))
  })

  test.each([{ accounts: null }, { accounts: [JANE] }])(
    'spec.server may change without a Login (%j)',
    async (given) => {
      const server = { ...TYPO.server, host: 'new', additionalDatabases: null, tls: { mode: 'disable' } }
      expect(await attempt(await create(given), { server, accounts: [WEB] })).toEqual(ACCEPTED)
    },
  )

  test('an additional database may be removed if no Login has an access level', async () => {
    const name = await create(withEntry(WEB, null))
    expect(await attempt(name, { server: { additionalDatabases: null } })).toEqual(ACCEPTED)
  })

  describe('whose address comes from the admin Secret', () => {
    const WITHOUT_ADDRESS = { server: { host: null, database: null } }

    test.each([
      [{ adminSecret: 'other' }, 'adminSecret'],
      [{ adminSecretKeys: { host: 'privateIP' } }, 'adminSecretKeys.host'],
      [{ adminSecretKeys: { database: 'name' } }, 'adminSecretKeys.database'],
    ])('%j needs a confirmation, except during a failover or without a Login', async (server, field) => {
      await expectNeedsConfirmation(await create(WITHOUT_ADDRESS), { server }, changing(field))
      expect(await attempt(await create(WITHOUT_ADDRESS, 'LoginRefused'), { server })).toEqual(ACCEPTED)
      expect(await attempt(await create({ ...WITHOUT_ADDRESS, accounts: [JANE] }), { server })).toEqual(
        ACCEPTED,
      )
    })

    test('other admin credentials from the same Secret need no confirmation', async () => {
      const server = { adminUser: 'root', adminSecretKeys: { password: 'root' } }
      expect(await attempt(await create(WITHOUT_ADDRESS), { server })).toEqual(ACCEPTED)
    })
  })

  describe('of the last entry of a Login', () => {
    const RENAMED = { ...WEB, deliverTo: 'shop/sales' }
    const ONE_USER = { ...WEB, users: 1 }
    const DUAL = { ...WEB, dualPassword: true }

    test.each([
      ['removing it', [WEB], []],
      ['removing it with one user', [ONE_USER], []],
      ['removing it with dual passwords', [DUAL], []],
      [
        "removing it beside another Login's entry",
        [WEB, { ...RENAMED, name: 'sales' }],
        [{ ...RENAMED, name: 'sales' }],
      ],
      ['renaming both it and the Login', [WEB], [{ ...RENAMED, name: 'sales' }]],
      ['removing deliverTo, which replaces its two users', [WEB], [{ ...WEB, deliverTo: undefined }]],
    ])('%s needs a confirmation', async (_, before, accounts) =>
      expectNeedsConfirmation(await create({ accounts: before }), { accounts }, ABANDONING),
    )

    test.each([
      ['renaming the Login', WEB, RENAMED],
      ['renaming the Login of one user', ONE_USER, { ...RENAMED, users: 1 }],
      ['renaming the Login of dual passwords', DUAL, { ...RENAMED, dualPassword: true }],
      ['renaming both with the same username', WEB, { ...RENAMED, name: 'sales', username: 'web' }],
      ['replacing it', WEB, { ...WEB, name: 'site' }],
      ['removing deliverTo from the same users', WEB, { ...WEB, deliverTo: undefined, users: 2 }],
    ])('%s needs no confirmation', async (_, before, after) => {
      expect(await attempt(await create({ accounts: [before] }), { accounts: [after] })).toEqual(ACCEPTED)
    })

    test('a failover does not excuse removing it', async () => {
      const name = await create({ accounts: [WEB] }, 'Unreachable')
      expect(await attempt(name, { accounts: [] })).toEqual(denied(ABANDONING))
    })
  })

  describe('during a failover', () => {
    const MOVE = { server: { host: 'standby', port: 3307 } }

    test.each([
      'Unreachable',
      'TimedOut',
      'ReadOnly',
      'LoginRefused',
      'CertificateRefused',
      'AdminSecretUnusable',
    ])('with the reason %s, only host and port need no confirmation', async (reason) => {
      const name = await create({}, reason)
      expect(await attempt(name, MOVE)).toEqual(ACCEPTED)
      for (const [spec, risk] of RISKY_EDITS.slice(2)) expect(await attempt(name, spec)).toEqual(denied(risk))
    })

    test.each(['UserPending', 'UserFailed', 'AddressPending', 'NotPrepared', 'CallFailed'])(
      'the reason %s is no failover',
      async (reason) => expect(await attempt(await create({}, reason), MOVE)).toEqual(denied('host')),
    )

    test('an AccountSet without a status, as after a restore, is not in one', async () => {
      await sets.apply('restored', manifestOf('restored'))
      expect(await attempt('restored', MOVE)).toEqual(denied('host'))
    })

    test('the status that the operator writes allows it', async () => {
      const served = appliedSets(plane, 'db')
      await served.commit('failing', { spec: SPEC })
      expect(await served.dryRun('failing', { spec: MOVE })).toEqual(ACCEPTED)
      expect(await served.dryRun('failing', { spec: TYPO })).toEqual(denied('database'))
    })
  })

  test('createDatabase needs a confirmation while the AccountSet is not ready', async () =>
    expectNeedsConfirmation(
      await create({}, 'AddressPending'),
      { server: { createDatabase: true } },
      changing('createDatabase'),
    ))

  describe('of TLS', () => {
    const inheriting = (inheritedClientTLS?: string) => () => ({ inheritedClientTLS })
    const clientTLS = (mode: string) => ({ server: { clientTLS: { mode } } })
    const OPERATOR_MODE = { server: { tls: { mode: 'require' } } }

    test('if clients inherit nothing, unspecified and the mode of the operator need no confirmation', async () => {
      const name = await create({}, 'Applied', inheriting())
      expect(await attempt(name, clientTLS('unspecified'))).toEqual(ACCEPTED)
      expect(await attempt(name, OPERATOR_MODE)).toEqual(ACCEPTED)
      await expectNeedsConfirmation(name, clientTLS('verify-full'), changing('clientTLS'))
    })

    test('if clients inherit a mode, going back to the default mode needs a confirmation', async () => {
      const name = await create(OPERATOR_MODE, 'Applied', inheriting('require'))
      await expectNeedsConfirmation(name, { server: { tls: null } }, changing('tls.mode'))
    })

    test.each(['verify-ca', 'unspecified'])(
      'with the mode %s, only clientTLS itself needs a confirmation',
      async (mode) => {
        const name = await create(clientTLS(mode), 'Applied', inheriting())
        expect(await attempt(name, OPERATOR_MODE)).toEqual(ACCEPTED)
        const other = mode === 'unspecified' ? 'require' : 'unspecified'
        for (const spec of [{ server: { clientTLS: null } }, clientTLS(other)])
          await expectNeedsConfirmation(name, spec, changing('clientTLS'))
      },
    )
  })

  describe('that removes an entry', () => {
    test.each([
      ['with two users', { deliverTo: 'shop/orders' }, 'legacy-b'],
      ['with dual passwords', { dualPassword: true }, 'legacy-a'],
      ['with one user for a Login', { deliverTo: 'shop/orders', users: 1 }, 'legacy'],
    ])('%s needs a confirmation only while it has its old password', async (_, changes, account) => {
      const status = (name: string) => ({ users: [withOtherPassword(`${name}.${account}`)] })
      const name = await create(withEntry(LEGACY, changes), 'Applied', status)
      const removal = withEntry(LEGACY, null)
      expect(await attempt(name, removal)).toEqual(
        denied(`removing the account ${name}.${account} ${ERASING}`),
      )
      await report(plane(), name, 'Applied', {
        users: [{ ...status(name).users[0], hasOtherPassword: undefined }],
      })
      expect(await attempt(name, removal)).toEqual(ACCEPTED)
    })

    test('needs no confirmation if the entry is not adopted', async () => {
      const name = await create(withEntry(LEGACY, { adopt: undefined }))
      expect(await attempt(name, withEntry(LEGACY, null))).toEqual(ACCEPTED)
    })
  })

  describe('on PostgreSQL', () => {
    const onPostgresql = (entry: object) => ({
      server: { engine: 'postgresql' },
      accounts: [{ ...WEB, access: undefined, ...entry }],
    })

    test.each([{}, { role: 'ap' }, { memberOf: ['app'] }])(
      'replacing role with %j needs a confirmation',
      async (entry) =>
        expectNeedsConfirmation(
          await create(onPostgresql({ role: 'app' })),
          onPostgresql(entry),
          reducing('web'),
        ),
    )

    test("the operator's advice on large objects names the annotation that it needs", async () => {
      const { manualStep = '' } = adviseOnOwnership(ADMIN_USER, WEB_USERS, LARGE_OBJECT, [LARGE_OBJECT])
      const [, role] = /set role: "(\w+)" in the entry in place of access/.exec(manualStep) ?? []
      const [, annotation = ''] = /annotation (\S+) a new value in the same edit/.exec(manualStep) ?? []
      const name = await create(onPostgresql({ access: 'write' }))
      const spec = onPostgresql({ role })
      expect(await attempt(name, spec)).toEqual(denied(reducing('web')))
      expect(await sets.apply(name, { metadata: { annotations: { [annotation]: 'photos' } }, spec })).toEqual(
        ACCEPTED,
      )
      expect((await sets.get(name)).spec.accounts).toMatchObject([{ role: 'app_write' }])
    })
  })

  // Helm 3 applies on the client, as Helm 4 does for the releases that it has inherited.
  test.each([true, false])(
    'can be confirmed with helm upgrade --server-side=%s, and undone with helm rollback',
    async (isServerSide) => {
      const name = `released-${isServerSide}`
      const chart = join(plane().folder, name)
      const flags = [
        `--namespace=${NAMESPACE}`,
        `--kubeconfig=${plane().kubeconfig}`,
        `--server-side=${isServerSide}`,
      ]
      async function helm(...args: readonly string[]) {
        await succeed(await program('helm'), [...args, ...flags])
        return (await sets.get(name)).spec
      }
      async function upgrade(manifest: object) {
        await writeFile(join(chart, 'templates/set.yaml'), JSON.stringify(manifest))
        return helm('upgrade', '--install', '--history-max=0', name, chart)
      }
      await mkdir(join(chart, 'templates'), { recursive: true })
      await writeFile(join(chart, 'Chart.yaml'), '{apiVersion: v2, name: released, version: 1.0.0}')
      await upgrade(manifestOf(name))
      await report(plane(), name)

      for (const [edit, risk] of IS_USUAL_RUN ? RISKY_EDITS.slice(-3) : RISKY_EDITS) {
        await expect(upgrade(manifestOf(name, edit))).rejects.toThrow(risk)
        const intended = manifestOf(name, edit, confirmed())
        expect(await upgrade(intended)).toEqual(intended.spec)
        expect(await helm('rollback', '--history-max=0', name, '1')).toEqual(SPEC)
      }
    },
    600_000,
  )

  test('is denied even with kubectl apply --force, which recreates an object after a validation error', async () => {
    const apply = (edit: object, metadata = {}) =>
      plane().kubectl(['apply', '--force', '-f', '-'], JSON.stringify(manifestOf('forced', edit, metadata)))
    expect(await apply({})).toMatchObject({ code: 0, stderr: '' })
    const { uid } = (await sets.get('forced')).metadata
    expect(await apply(TYPO)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(changing('database')),
    })
    expect(await apply(TYPO, confirmed())).toMatchObject({ code: 0, stderr: '' })
    expect(await apply({})).toMatchObject({ code: 0, stderr: '' })
    expect(await sets.get('forced')).toMatchObject({ metadata: { uid }, spec: SPEC })
  })

  test('the manifest also applies without kustomize, as doctor suggests', async () => {
    const args = 'apply --dry-run=server -o name -f deploy/operator/risky-edits.yaml'.split(' ')
    expect(await plane().kubectl(args)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('/mintonce-risky-edits'),
    })
  })

  test('deleting an AccountSet warns only if it has Logins', async () => {
    const remove = (name: string) => plane().kubectl(['-n', NAMESPACE, 'delete', 'accountset', name])
    expect(await remove(await create())).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(
        /^Warning: .* the passwords of the Login shop\/orders\. Unless you have revoked them, they keep working/,
      ),
    })
    expect(await remove(await create({ accounts: [JANE] }))).toMatchObject({ code: 0, stderr: '' })
  })

  describe('of the largest AccountSet', () => {
    const name = 'n'.repeat(63)
    const long = (count: number, length: number, toText = (index: number) => `${index}`) =>
      Array.from({ length: count }, (_, index) => toText(index).padStart(length, 'a'))
    const privileges = long(32, 32, (index) => 'b'.repeat(index + 1))
    // Every comparison runs to its end, and every entry has two users that are searched for.
    const accounts = long(100, 63).map((entry) => ({
      name: entry,
      username: entry.padStart(128, 'a'),
      adopt: true,
      memberOf: long(32, 63),
      privileges,
      deliverTo: `${entry}/${entry}`,
    }))
    const server = { additionalDatabases: long(16, 64) }

    beforeAll(async () => {
      expect(await sets.apply(name, manifestOf(name, { server, accounts }))).toMatchObject({ code: 201 })
      const users = accounts.flatMap((account) =>
        ['a', 'b'].map((suffix) => withOtherPassword(`${name}.${account.name}-${suffix}`)),
      )
      await report(plane(), name, 'Applied', { users })
    })

    test('stays within the cost limit if it is harmless', async () => {
      expect(await attempt(name, { accounts: accounts.toReversed() })).toEqual(ACCEPTED)
    })

    test('stays within the cost limit if every entry and Login is renamed', async () => {
      const renamed = accounts.map((account) => ({
        ...account,
        username: undefined,
        name: `b${account.name.slice(1)}`,
        deliverTo: `b${account.deliverTo.slice(1)}`,
      }))
      expect(await attempt(name, { accounts: renamed })).toEqual(
        denied('and other Logins revokes its password'),
      )
    })

    test('stays within the cost and message limits if everything is at risk', async () => {
      const renamed = accounts.map((account) => ({
        ...account,
        name: `b${account.name.slice(1)}`,
        privileges: privileges.slice(1),
      }))
      const response = await attempt(name, { ...TYPO, accounts: renamed })
      expect(response).toEqual(denied('(and 99 more) can break'))
      expect(response.message).toMatch(/and other Logins, and removing .* \(and 199 more\).*kubectl revoke/)
    })
  })
}
