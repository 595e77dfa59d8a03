/** The admission policy for edits of an AccountSet through an upgrade from 0.12.0 and back, on a real API server. */
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ACCOUNT_SET_API_VERSION } from '../../../src/k8s/crds/account-set.ts'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import { definitionsAreServed } from '../../support/control-plane/established.ts'
import { succeed } from '../../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'

vi.setConfig({ testTimeout: 300_000 })
const SOON = { timeout: 60_000, interval: 250 }

const EDITS = {
  removeEntry: { accounts: [{ name: 'guest', access: 'read' }] },
  renameSecret: { server: { adminSecret: 'admin-7f9c2' } },
  setHost: { server: { host: 'orders' } },
}

let plane: ControlPlane
beforeEach(async () => {
  plane = await startControlPlane({ isPlain: true })
  await plane.apply(
    ['db', 'mintonce'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  )
}, 300_000)
afterEach(() => plane?.stop())

const ACCOUNT_SET = {
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name: 'orders', namespace: 'db' },
  spec: {
    server: { engine: 'postgresql', adminSecret: 'admin' },
    accounts: [{ name: 'web', access: 'read', deliverTo: 'shop/orders' }, ...EDITS.removeEntry.accounts],
  },
}

function patchWith(spec: object, metadata = {}): readonly string[] {
  return [
    '-n',
    'db',
    'patch',
    'accountset',
    'orders',
    '--type=merge',
    '-p',
    JSON.stringify({ metadata, spec }),
  ]
}

/** Returns the edits that the policy denies. */
async function listDenied(metadata?: object): Promise<readonly string[]> {
  const denied: string[] = []
  for (const [name, spec] of Object.entries(EDITS)) {
    const { code, stderr } = await plane.kubectl([...patchWith(spec, metadata), '--dry-run=server'])
    if (code !== 0) denied.push(stderr.includes('mintonce-risky-edits') ? name : stderr)
  }
  return denied
}

/** A policy takes a moment to come into force. */
const expectDenied = (edits: readonly (keyof typeof EDITS)[], metadata?: object) =>
  expect.poll(() => listDenied(metadata), SOON).toEqual(edits)

test.for([[], ['--server-side']].map((flags) => ({ flags })))(
  'with kubectl apply $flags',
  async ({ flags }) => {
    const install = (version: Version) =>
      succeed(plane, ['apply', ...flags, '-k', join(folderOf(version), 'deploy/operator')])

    await install(LAST_RELEASE)
    await definitionsAreServed(plane)
    await plane.apply([ACCOUNT_SET])
    await expectDenied(['setHost'])

    await install('today')
    await expectDenied(['removeEntry', 'renameSecret', 'setHost'])
    await expectDenied([], confirmation())

    // The upgrade step for an admin Secret with a generated name.
    await succeed(plane, patchWith(EDITS.setHost, confirmation()))
    await expectDenied(['removeEntry'])

    await install(LAST_RELEASE)
    await expectDenied([])
  },
)
