/** `helm upgrade` from the chart of the last release, which served all namespaces by default. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, inject, test } from 'vitest'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import { command } from '../../support/processes/command.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'

const CONTROLLERS = '--set=logins.enabled=true,operator.enabled=true'
const SOME = "--set 'rbac.namespaces={db}' --set 'logins.namespaces={shop}'"
const ALL = '--set rbac.allNamespaces=true'
const SUCCESS = { code: 0 }

let plane: ControlPlane

/** `flags` go through a shell, as they would when they are copied from the message. */
function upgrade(version: Version, flags: string) {
  const chart = join(folderOf(version), 'deploy/charts/mintonce')
  const args = [
    inject('helm'),
    'upgrade',
    'mintonce',
    chart,
    '-n',
    'mintonce',
    `--kubeconfig=${plane.kubeconfig}`,
  ]
  const env = { KUBECACHEDIR: join(plane.folder, 'helm-cache') }
  return command('sh', ['-c', `"$@" ${flags}`, 'sh', ...args], { env })
}

/** Helm's records of the release, and the objects that an upgrade would change. */
async function readVersions(): Promise<string> {
  const columns = 'custom-columns=:kind,:metadata.name,:metadata.resourceVersion'
  const kinds = 'secrets,clusterrolebindings,rolebindings,crds,deployments'
  const { code, stdout, stderr } = await plane.kubectl(['get', kinds, '-A', '-o', columns])
  expect(code, stderr).toBe(0)
  return stdout
}

/** The kind and the namespace of each binding of the operator's role. */
async function listOperatorBindings(): Promise<string> {
  const list = 'get clusterrolebindings,rolebindings -A --field-selector=metadata.name=mintonce:operator'
  const format = 'jsonpath={range .items[*]}{.kind} {.metadata.namespace}{end}'
  return (await plane.kubectl([...list.split(' '), '-o', format])).stdout.trim()
}

async function resetToRelease(flags = ''): Promise<void> {
  const all = `--install --reset-values ${CONTROLLERS} ${flags}`
  expect(await upgrade(LAST_RELEASE, all)).toMatchObject(SUCCESS)
}

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  await plane.apply(
    ['mintonce', 'db', 'shop'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  )
  await resetToRelease()
})
afterAll(() => plane?.stop())

test.each(['', CONTROLLERS, '--reuse-values', '--reset-then-reuse-values'])(
  'an upgrade with the flags "%s" prints both forms, and changes nothing',
  async (flags) => {
    const before = await readVersions()
    expect(before).toContain('sh.helm.release.v1.mintonce.v1')
    const { code, stderr } = await upgrade('today', flags)
    expect(code).toBe(1)
    for (const form of [SOME, ALL]) expect(stderr).toContain(form)
    expect(await readVersions()).toBe(before)
  },
)

test('--reuse-values cannot tell the choice of all namespaces from the old default, and names the other flag', async () => {
  expect(await upgrade('today', `--reuse-values ${ALL}`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('replace --reuse-values with --reset-then-reuse-values'),
  })
})

test.each([
  [`--reset-then-reuse-values ${ALL}`, 'ClusterRoleBinding'],
  [`--reset-then-reuse-values ${SOME}`, 'RoleBinding db'],
  [`--reuse-values ${SOME}`, 'RoleBinding db'],
])('an upgrade with %s passes, and later upgrades keep that choice', async (flags, binding) => {
  await resetToRelease()
  for (const each of [flags, '--reuse-values']) {
    expect(await upgrade('today', each)).toMatchObject(SUCCESS)
    expect(await listOperatorBindings()).toBe(binding)
  }
})

test.each([
  [SOME, 'RoleBinding db'],
  [ALL, 'ClusterRoleBinding'],
])('a release that was installed with %s needs no new value', async (flags, binding) => {
  await resetToRelease(flags)
  expect(await upgrade('today', '--reset-then-reuse-values')).toMatchObject(SUCCESS)
  expect(await listOperatorBindings()).toBe(binding)
})
