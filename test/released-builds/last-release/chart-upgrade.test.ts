/** `helm upgrade` from the chart of the last release. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, inject, test } from 'vitest'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import { command } from '../../support/processes/command.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'

const CONTROLLERS = '--set=logins.enabled=true,operator.enabled=true'
const SOME = "--set 'rbac.namespaces={db}' --set 'logins.namespaces={shop}'"
const ALL = '--set rbac.allNamespaces=true'

let plane: ControlPlane

/** `flags` go through a shell, as in the manual. */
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

/** The kind and the namespace of each binding of the operator's role. */
async function listOperatorBindings(): Promise<string> {
  const list = 'get clusterrolebindings,rolebindings -A --field-selector=metadata.name=mintonce:operator'
  const format = 'jsonpath={range .items[*]}{.kind} {.metadata.namespace}{end}'
  return (await plane.kubectl([...list.split(' '), '-o', format])).stdout.trim()
}

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  await plane.apply(
    ['mintonce', 'db', 'shop'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  )
})
afterAll(() => plane?.stop())

test.each([
  [SOME, 'RoleBinding db'],
  [ALL, 'ClusterRoleBinding'],
])(
  'a release that was installed with %s keeps that choice, and needs no new value',
  async (flags, binding) => {
    for (const reuse of ['--reset-then-reuse-values', '--reuse-values']) {
      const installed = await upgrade(LAST_RELEASE, `--install --reset-values ${CONTROLLERS} ${flags}`)
      expect(installed).toMatchObject({ code: 0 })
      expect(await upgrade('today', reuse)).toMatchObject({ code: 0 })
      expect(await listOperatorBindings()).toBe(binding)
    }
  },
)
