/** The admission policies of deploy/operator/risky-edits.yaml. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test, vi } from 'vitest'
import { PROTECTED_LABEL } from '../../src/core/labels.ts'
import type { Comparison } from '../../src/databases/comparison.ts'
import type { AdminUser } from '../../src/databases/postgresql/admin-user.ts'
import type { ObjectRow } from '../../src/databases/postgresql/differences/objects.ts'
import { adviseOnOwnership } from '../../src/databases/postgresql/differences/ownership.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { adminOf } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'
import { appliedSets } from './applied-sets.ts'
import { refusal, SOON } from './policy-objects.ts'

const SERVER = { engine: 'postgresql', adminSecret: 'admin', host: 'orders', database: 'app' }
const WEB = { name: 'web', access: 'write', deliverTo: 'shop/orders' }
const JANE = { name: 'jane', access: 'owner' }
const SPEC = { server: { ...SERVER, clientTLS: { mode: 'require' } }, accounts: [WEB, JANE] }
const TYPO = { server: { host: 'ordrs' } }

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

const labeled = (value: string | null) => ({ labels: { [PROTECTED_LABEL]: value } })
const accountSet = (metadata: object, spec: object) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { namespace: 'db', ...metadata },
  spec,
})

const ACCEPTED = { code: 200, warning: null }
const warned = (text: string) => ({ code: 200, warning: expect.stringContaining(text) })
const denied = (text: string) => ({ ...refusal(text, 403), warning: null })

/** Requires the operator to serve the namespace `db`, and not the namespace `other`. */
export function testRiskyEdits(plane: () => ControlPlane): void {
  const sets = appliedSets(plane, 'db')

  /** Creates the AccountSets NAME and NAME-protected. */
  async function createBoth(name: string, spec: object): Promise<void> {
    await sets.commit(name, { spec })
    await sets.commit(`${name}-protected`, { metadata: labeled('true'), spec })
  }
  const editBoth = (name: string, spec: object) =>
    Promise.all([sets.dryRun(name, { spec }), sets.dryRun(`${name}-protected`, { spec })])

  /** Runs the command that a denial suggests. */
  async function followDenial(message: unknown): Promise<void> {
    const [, command = ''] = /"kubectl (label .*?-)\\?"/.exec(String(message)) ?? []
    expect(await plane().kubectl(command.split(' '))).toMatchObject({
      stdout: expect.stringContaining('unlabeled'),
    })
  }

  beforeAll(async () => {
    await createBoth('used', SPEC)
    await vi.waitFor(
      async () => expect(await editBoth('used', TYPO)).toEqual([warned('host'), denied('host')]),
      SOON,
    )
  })

  const LOWERING = 'lowering the access of the account web'
  test.each([
    [TYPO, 'changing spec.server.host'],
    [{ server: { host: null } }, 'changing spec.server.host'],
    [{ server: { port: 5433 } }, 'changing spec.server.port'],
    [{ server: { database: 'ap' } }, 'changing spec.server.database'],
    [{ server: { clientHost: 'pooler' } }, 'changing spec.server.clientHost'],
    [{ server: { clientTLS: { mode: 'verify-full' } } }, 'changing spec.server.clientTLS'],
    [{ server: { clientTLS: null } }, 'changing spec.server.clientTLS'],
    [{ ...TYPO, accounts: null }, 'changing spec.server.host'],
    [{ accounts: [JANE, { ...WEB, access: 'read' }] }, LOWERING],
    [{ accounts: [{ ...WEB, access: undefined }] }, LOWERING],
    [{ accounts: [{ name: 'web', users: 2, access: 'read' }] }, LOWERING],
    [{ accounts: [{ ...WEB, name: 'site', username: 'web', access: 'read' }] }, LOWERING],
    [
      { server: { host: 'ordrs', port: 1 }, accounts: [{ ...WEB, access: 'read' }] },
      `changing spec.server.host, spec.server.port and ${LOWERING}`,
    ],
  ])('%j gets a warning, and is denied with the label', async (spec, change) => {
    const risk = `${change} can break the workloads that use the Login shop/orders.`
    expect(await editBoth('used', spec)).toEqual([warned(risk), denied(risk)])
  })

  test.each([
    SPEC,
    { server: { replicas: ['orders-ro'], adminSecret: 'other' } },
    { accounts: [{ ...WEB, access: 'owner' }] },
    { accounts: [{ ...JANE, access: 'read' }, WEB] },
    { accounts: [WEB, { ...WEB, name: 'reports', access: 'read' }] },
    { accounts: [{ ...WEB, name: 'site' }] },
    { accounts: null },
  ])('%j is accepted without a warning', async (spec) => {
    expect(await editBoth('used', spec)).toEqual([ACCEPTED, ACCEPTED])
  })

  test.each([
    ['empty', {}],
    ['people', { accounts: [JANE] }],
  ])('is accepted if the AccountSet does not deliver to a Login yet (%s)', async (name, spec) => {
    await createBoth(name, { server: SERVER, ...spec })
    expect(await editBoth(name, { ...TYPO, accounts: [WEB] })).toEqual([ACCEPTED, ACCEPTED])
  })

  test('counts createDatabase as risky only while the AccountSet is not ready', async () => {
    const creation = { server: { createDatabase: true } }
    expect(await editBoth('used', creation)).toEqual([warned('createDatabase'), denied('createDatabase')])

    // Without a database, the operator would never report that an AccountSet is ready.
    const unserved = appliedSets(plane, 'other')
    await unserved.apply('ready', { metadata: labeled('true'), spec: SPEC })
    await adminOf(plane().adminFetch).change(`${setsIn('other')}/ready/status`, ({ status }) => {
      const since = { observedGeneration: 1, lastTransitionTime: '2030-01-01T00:00:00Z' }
      status.conditions = [{ type: 'Ready', status: 'True', reason: 'Test', message: '', ...since }]
    })
    expect(await unserved.dryRun('ready', { spec: creation })).toEqual(ACCEPTED)
  })

  test.each([
    ['removes the label', 'used-protected', null],
    ['sets the label to false', 'used-protected', 'false'],
    ['adds the label', 'used', 'true'],
  ])('only gets a warning if it also %s', async (_, name, value) => {
    expect(await sets.dryRun(name, { metadata: labeled(value), spec: TYPO })).toEqual(warned('host'))
    expect(await sets.dryRun(name, { metadata: labeled(value) })).toEqual(ACCEPTED)
  })

  test("can replace access with a role by following the operator's advice on large objects", async () => {
    const { manualStep = '' } = adviseOnOwnership(ADMIN_USER, WEB_USERS, LARGE_OBJECT, [LARGE_OBJECT])
    const [, role] = /set role: "(\w+)" in the entry in place of access/.exec(manualStep) ?? []
    const [, label = ''] = /the label (\S+), remove it in the same edit/.exec(manualStep) ?? []
    const spec = { accounts: [{ ...WEB, access: undefined, role }] }
    await sets.commit('photos', { metadata: labeled('true'), spec: SPEC })
    expect(await sets.dryRun('photos', { spec })).toEqual(denied(LOWERING))

    await sets.commit('photos', { metadata: { labels: { [label]: null } }, spec })
    await sets.commit('photos', { metadata: { labels: { [label]: 'true' } } })
    expect((await sets.get('photos')).spec.accounts).toMatchObject([{ role: 'app_write' }])
    expect(await sets.dryRun('photos', { spec: TYPO })).toEqual(denied('host'))
  })

  test('is accepted after the command in the denial has removed a label that has no owner', async () => {
    await sets.commit('stuck', { metadata: labeled('true'), spec: SPEC })
    // Version 0.7.0 wrote the status without the labels.
    await adminOf(plane().adminFetch).change(`${setsIn('db')}/stuck/status`, ({ metadata }) => {
      metadata.labels = undefined
    })
    const confirmed = { metadata: labeled(null), spec: TYPO }
    const denial = await sets.dryRun('stuck', confirmed)
    expect(denial).toEqual(denied('host'))
    expect(denial.message).toContain(codeOf('#unprotect-accountset').trim().replace('orders', 'stuck'))
    await followDenial(denial.message)
    expect(await sets.dryRun('stuck', confirmed)).toEqual(warned('host'))
  })

  test('can be confirmed with helm upgrade, and undone with helm rollback', async () => {
    const chart = join(plane().folder, 'released')
    const flags = ['--namespace=db', `--kubeconfig=${plane().kubeconfig}`]
    const helm = async (...args: readonly string[]) => {
      await succeed(await program('helm'), [...args, ...flags])
      await sets.waitForStatus('released')
      const { metadata, spec } = await sets.get('released')
      return [spec.server.host, metadata.labels[PROTECTED_LABEL]]
    }
    async function upgrade(metadata: object, host: string) {
      const manifest = accountSet({ name: 'released', ...metadata }, { ...SPEC, server: { ...SERVER, host } })
      await writeFile(join(chart, 'templates/set.yaml'), JSON.stringify(manifest))
      return helm('upgrade', '--install', 'released', chart)
    }
    await mkdir(join(chart, 'templates'), { recursive: true })
    await writeFile(join(chart, 'Chart.yaml'), '{apiVersion: v2, name: released, version: 1.0.0}')

    expect(await upgrade(labeled('true'), 'old')).toEqual(['old', 'true'])
    await expect(upgrade(labeled('true'), 'new')).rejects.toThrow(`remove the label ${PROTECTED_LABEL}`)
    expect(await upgrade({}, 'new')).toEqual(['new', undefined])
    expect(await helm('rollback', 'released', '1')).toEqual(['old', 'true'])

    await upgrade({}, 'new')
    await upgrade(labeled('true'), 'new')
    await followDenial(await helm('rollback', 'released', '1').catch(String))
    expect(await helm('rollback', 'released', '1')).toEqual(['old', 'true'])
  })

  test('is denied even with kubectl apply --force, which recreates an object after a validation error', async () => {
    const apply = (metadata: object, server: object) =>
      plane().kubectl(
        ['apply', '--force', '-f', '-'],
        JSON.stringify(accountSet({ name: 'shop', ...metadata }, { ...SPEC, server })),
      )
    const moved = { ...SERVER, ...TYPO.server }
    expect(await apply(labeled('true'), SERVER)).toMatchObject({ code: 0, stderr: '' })
    expect(await apply(labeled('true'), moved)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('remove the label'),
    })
    expect(await apply({}, moved)).toMatchObject({ code: 0, stderr: expect.stringContaining('Warning:') })
    expect(await apply(labeled('true'), moved)).toMatchObject({ code: 0, stderr: '' })
  })

  test('the manifest also applies without kustomize, as doctor suggests', async () => {
    const args = 'apply --dry-run=server -o name -f deploy/operator/risky-edits.yaml'.split(' ')
    expect(await plane().kubectl(args)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('/mintonce-protected'),
    })
  })

  test('stays within the cost and message limits for the largest AccountSet', async () => {
    const accountsWith = (access: string) =>
      Array.from({ length: 100 }, (_, index) => {
        const name = String(index).padStart(63, 'a')
        return { name, username: name.padStart(128, 'a'), access, deliverTo: `${name}/${name}` }
      })
    const spec = { server: SERVER, accounts: accountsWith('owner') }
    await sets.commit('largest', { metadata: labeled('true'), spec })
    const response = await sets.dryRun('largest', { spec: { ...TYPO, accounts: accountsWith('write') } })
    expect(response).toEqual(denied('(and 99 more)'))
    expect(response.message).toContain('and other Logins')
  })
}
