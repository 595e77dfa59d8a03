/** The admission policies of deploy/operator/risky-edits.yaml. */
import { beforeAll, expect, test, vi } from 'vitest'
import { PROTECTED_LABEL } from '../../src/core/labels.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { adminOf } from '../support/kube.ts'
import { DRY, refusal, SOON } from './policy-objects.ts'

const SERVER = { engine: 'postgresql', adminSecret: 'admin', host: 'orders', database: 'app' }
const WEB = { name: 'web', access: 'write', deliverTo: 'shop/orders' }
const JANE = { name: 'jane', access: 'owner' }
const SPEC = { server: { ...SERVER, clientTLS: { mode: 'require' } }, accounts: [WEB, JANE] }
const TYPO = { server: { host: 'ordrs' } }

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

/** Requires deploy/operator and the namespace `db`. */
export function testRiskyEdits(plane: () => ControlPlane): void {
  /** Creates the AccountSets NAME and NAME-protected. */
  const createBoth = (name: string, spec: object) =>
    plane().apply([
      accountSet({ name }, spec),
      accountSet({ name: `${name}-protected`, ...labeled('true') }, spec),
    ])

  async function edit(name: string, patch: object) {
    const response = await plane().adminFetch(
      new Request(`${plane().url}${setsIn('db')}/${name}${DRY}`, {
        method: 'PATCH',
        headers: { 'Content-Type': 'application/merge-patch+json' },
        body: JSON.stringify(patch),
      }),
    )
    const { message } = Object(await response.json())
    return { code: response.status, message, warning: response.headers.get('Warning') }
  }
  const editBoth = (name: string, spec: object) =>
    Promise.all([edit(name, { spec }), edit(`${name}-protected`, { spec })])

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
    [{ server: { database: 'ap', createDatabase: true } }, 'changing spec.server.database'],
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
    async function reportReady(status: string): Promise<void> {
      const ready = {
        type: 'Ready',
        status,
        reason: 'Test',
        message: '',
        lastTransitionTime: '2030-01-01T00:00:00Z',
      }
      for (const name of ['waiting', 'waiting-protected'])
        await adminOf(plane().adminFetch).change(`${setsIn('db')}/${name}/status`, (set) => {
          set.status.conditions = [{ ...ready, observedGeneration: 1 }]
        })
    }
    await createBoth('waiting', SPEC)
    await reportReady('True')
    expect(await editBoth('waiting', creation)).toEqual([ACCEPTED, ACCEPTED])
    await reportReady('False')
    expect(await editBoth('waiting', creation)).toEqual([warned('createDatabase'), denied('createDatabase')])
  })

  test('is denied only if the new object has the label', async () => {
    for (const value of [null, 'false'])
      expect(await edit('used-protected', { metadata: labeled(value), spec: TYPO })).toEqual(warned('host'))
    expect(await edit('used', { metadata: labeled('true'), spec: TYPO })).toEqual(
      denied(`remove the label ${PROTECTED_LABEL}`),
    )
    expect(await edit('used', { metadata: labeled('true') })).toEqual(ACCEPTED)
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
    await plane().apply([
      accountSet(
        { name: 'largest', ...labeled('true') },
        { server: SERVER, accounts: accountsWith('owner') },
      ),
    ])
    const response = await edit('largest', { spec: { ...TYPO, accounts: accountsWith('write') } })
    expect(response).toEqual(denied('(and 99 more)'))
    expect(response.message).toContain('and other Logins')
  })
}
