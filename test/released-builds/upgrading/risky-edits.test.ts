/** The admission policies for edits of an AccountSet through an upgrade from 0.11.0 and back, on a real API server. */
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { examine } from '../../../src/cli/doctor/doctor.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../src/k8s/crds/account-set.ts'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import { definitionsAreServed } from '../../support/control-plane/established.ts'
import { succeed } from '../../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'

vi.setConfig({ testTimeout: 300_000 })
const SOON = { timeout: 60_000, interval: 250 }

const LABELS = { plain: {}, labeled: { 'credentials.cozystack.io/protected': 'true' } }
type Name = keyof typeof LABELS

let plane: ControlPlane
beforeEach(async () => {
  plane = await startControlPlane({ isPlain: true })
  await plane.apply(
    ['db', 'mintonce'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  )
}, 300_000)
afterEach(() => plane?.stop())

const accountSet = (name: Name) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name, namespace: 'db', labels: LABELS[name] },
  spec: {
    server: { engine: 'postgresql', adminSecret: 'admin' },
    accounts: [{ name: 'web', access: 'read', deliverTo: 'shop/orders' }],
  },
})

/** Tries to write out a TLS mode, as the way back does, and returns the policy that objects. */
async function tryEdit(name: Name, metadata = {}): Promise<string> {
  const patch = JSON.stringify({ metadata, spec: { server: { clientTLS: { mode: 'verify-full' } } } })
  const args = ['-n', 'db', 'patch', 'accountset', name, '--dry-run=server', '--type=merge', '-p', patch]
  const { code, stderr } = await plane.kubectl(args)
  const [policy] = /mintonce-(risky-edits|protected)/.exec(stderr) ?? [stderr]
  return `${code === 0 ? 'accepted' : 'denied'} ${policy}`.trim()
}

/** A policy takes a moment to come into force. */
const expectEdit = (name: Name, metadata?: object) => expect.poll(() => tryEdit(name, metadata), SOON)

/** Without a mint service in the cluster, only `doctor --production` checks these policies. */
async function findObsoletePolicies() {
  const findings = await examine(plane.adminFetch, 'db', { isProduction: true })
  return findings.filter(({ reason }) => reason === 'PolicyLeftOver')
}

test.for([[], ['--server-side']].map((flags) => ({ flags })))(
  'with kubectl apply $flags',
  async ({ flags }) => {
    const install = (version: Version) =>
      succeed(plane, ['apply', ...flags, '-k', join(folderOf(version), 'deploy/operator')])
    async function expectReleasedPolicies(): Promise<void> {
      await expectEdit('plain').toBe('accepted mintonce-risky-edits')
      await expectEdit('labeled', confirmation()).toBe('denied mintonce-protected')
    }

    await install(LAST_RELEASE)
    await definitionsAreServed(plane)
    await plane.apply([accountSet('plain'), accountSet('labeled')])
    await expectReleasedPolicies()

    await install('today')
    await expectEdit('plain').toBe('denied mintonce-risky-edits')
    await expectEdit('plain', confirmation()).toBe('accepted')
    await expectEdit('labeled', confirmation()).toBe('denied mintonce-protected')

    const [obsolete] = await findObsoletePolicies()
    expect(obsolete?.remedy).toMatch(/^kubectl delete /)
    await succeed(plane, obsolete?.remedy?.split(' ').slice(1) ?? [])
    expect(await findObsoletePolicies()).toEqual([])
    await expectEdit('labeled', confirmation()).toBe('accepted')
    await expectEdit('labeled').toBe('denied mintonce-risky-edits')

    // The manifests of 0.11.0 restore both of its policies, and leave the warning about deletions in place.
    await install(LAST_RELEASE)
    await expectReleasedPolicies()
    expect(await plane.kubectl(['-n', 'db', 'delete', 'accountsets', '--all'])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('They keep working'),
    })
  },
)
