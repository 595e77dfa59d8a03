/** `doctor` on the installations that test/plain-node/7-repair/doctor.test.ts does not have. Nothing runs pods here. */
import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join, relative, resolve } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { examine } from '../../cli/doctor/doctor.ts'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { issueCertificate, succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { follow } from '../support/pages/follow.ts'
import { command } from '../support/processes/command.ts'

let plane: ControlPlane

beforeAll(async () => {
  plane = await startControlPlane()
  await applyForeignCrds(plane)
  await succeed(plane, ['apply', '-f', 'examples/any-cluster/nginx.yaml'])
})
afterAll(() => plane?.stop())

/** The checks that are not ok. The API server has a random port, which no shipped NetworkPolicy allows. */
async function complaints() {
  const findings = await examine((await openKubeconfig({ path: plane.kubeconfig })).fetch, undefined)
  expect(findings).toContainEqual(expect.objectContaining({ level: 'ok', object: 'accounts: 1' }))
  return findings.filter(({ level, check }) => level !== 'ok' && check !== 'network')
}

async function runRemedy(remedy: string): Promise<void> {
  const env = {
    KUBECONFIG: plane.kubeconfig,
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    PATH: [dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }
  expect(await command('sh', ['-c', remedy], { env })).toMatchObject({ code: 0 })
}

const setStatus = (object: string, status: object) =>
  succeed(plane, [
    '-n',
    'mintonce',
    'patch',
    object,
    '--subresource=status',
    '--type=merge',
    '-p',
    JSON.stringify({ status }),
  ])

test.each(['knative/standalone', 'knative'])(
  '%s is healthy, and its API is not checked without a server',
  async (folder) => {
    await succeed(plane, ['apply', '-k', folder])
    await setStatus('ksvc/mintonce', { conditions: [{ type: 'Ready', status: 'True' }] })
    await setStatus('cronjob/mintonce-expiry', { lastSuccessfulTime: '2100-01-01T00:00:00Z' })
    await expect.poll(complaints, { timeout: 60_000 }).toMatchObject([{ level: 'skipped', check: 'api' }])
  },
)

test('--production fails for a user without permissions, and reports none missing for an administrator', async () => {
  async function listDenials(user: string | undefined, isProduction: boolean) {
    function fetch(request: Request) {
      if (user) request.headers.set('Impersonate-User', user)
      return plane.adminFetch(request)
    }
    const findings = await examine(fetch, undefined, { isProduction })
    return [...new Set(findings.filter(({ reason }) => reason === 'Forbidden').map(({ level }) => level))]
  }
  expect(await listDenials('nobody', true)).toEqual(['error'])
  expect(await listDenials('nobody', false)).toEqual(['skipped'])
  expect(await listDenials(undefined, true)).toEqual([])
})

test('with cert-manager, it names the missing certificate, and then only the missing pods', async () => {
  await succeed(plane, ['apply', '-k', 'deploy/apiserver'])
  await setStatus('cronjob/mintonce-sweep', { lastSuccessfulTime: '2100-01-01T00:00:00Z' })
  const errors = async () =>
    (await complaints()).flatMap(({ level, check }) => (level === 'error' ? check : []))
  await expect.poll(errors, { timeout: 60_000 }).toEqual(['certificate'])

  await issueCertificate(plane)
  for (const kind of ['validating', 'mutating']) {
    const object = `${kind}webhookconfiguration/mintonce`
    const { webhooks } = JSON.parse(await succeed(plane, ['get', object, '-o', 'json']))
    for (const { clientConfig } of webhooks) clientConfig.caBundle = btoa(plane.ca)
    await succeed(plane, ['patch', object, '--type=merge', '-p', JSON.stringify({ webhooks })])
  }
  await succeed(plane, ['-n', 'mintonce', 'delete', 'networkpolicies', '--all'])
  expect(await complaints()).toMatchObject([
    { level: 'error', check: 'pods', problem: 'has no ready pod' },
    { level: 'warning', check: 'api' },
  ])
})

test("after an overlay's namespace has moved the operator, the remedy makes its policy guard it again", async () => {
  const overlay = join(plane.folder, 'moved')
  await mkdir(overlay)
  const kustomization = { namespace: 'tools', resources: [relative(overlay, resolve('deploy/operator'))] }
  await writeFile(join(overlay, 'kustomization.yaml'), JSON.stringify(kustomization))
  await succeed(plane, ['create', 'namespace', 'tools'])
  await succeed(plane, ['apply', '-k', overlay])

  const asOperator = '--as=system:serviceaccount:tools:mintonce-operator'
  const writeOtherSecret = () =>
    succeed(plane, ['create', 'secret', 'generic', 'other', '--dry-run=server', asOperator]).catch(String)
  await expect.poll(writeOtherSecret, { timeout: 60_000 }).toContain('secret/other created')

  const aboutPolicies = async () => (await complaints()).filter(({ check }) => check === 'policies')
  const found = await aboutPolicies()
  expect(found).toMatchObject([
    { level: 'error', object: 'validatingadmissionpolicy/mintonce-operator-secrets' },
  ])

  await runRemedy(found[0]?.remedy ?? '')
  expect(await aboutPolicies()).toEqual([])
  await expect.poll(writeOtherSecret, { timeout: 60_000 }).toContain("'mintonce-operator-secrets'")
})

test('with a default-deny policy, the guide and the printed patches allow every connection', async () => {
  await succeed(plane, ['apply', '-k', 'deploy/operator'])
  await succeed(plane, ['wait', '--for=condition=Established', 'crd', '--all'])
  await succeed(plane, ['create', 'namespace', 'db'])
  await plane.apply([
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'default-deny', namespace: 'mintonce' },
      spec: { podSelector: {}, policyTypes: ['Egress'] },
    },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'admin', namespace: 'db' },
      stringData: { username: 'admin', password: 'hunter2', host: 'db.example.org' },
    },
    {
      apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
      kind: 'AccountSet',
      metadata: { name: 'orders', namespace: 'db' },
      spec: { server: { engine: 'postgresql', adminSecret: 'admin' }, accounts: [{ name: 'web' }] },
    },
  ])
  async function findBlocked() {
    const findings = await examine((await openKubeconfig({ path: plane.kubeconfig })).fetch, undefined)
    return findings.filter(({ level, check }) => level !== 'ok' && check === 'network')
  }
  expect(JSON.stringify(await findBlocked())).toContain(
    'resolving hostnames, reaching databases on port 5432',
  )

  const page = await follow('docs/installation/production-checklist.md', plane)
  onTestFinished(page.remove)
  await page.run('#network-allow-controllers')
  await page.run('#network-allow-database')
  expect(page.left('network')).toEqual([])

  // The random port of this API server is in no example.
  const remaining = await findBlocked()
  expect(JSON.stringify(remaining)).not.toMatch(/hostnames|databases on/)
  expect(remaining).not.toEqual([])
  for (const { remedy } of remaining) await runRemedy(remedy)
  expect(await findBlocked()).toEqual([])
})
