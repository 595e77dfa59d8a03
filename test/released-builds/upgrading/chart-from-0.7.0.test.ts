/**
 * Follows docs/installation/upgrading.md with Helm, from the chart of 0.7.0, and then sets the values that it lacks.
 * No pod runs: test/plain-node/1-install/from-a-release.test.ts covers that, and the rollback.
 */
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, inject, test, vi } from 'vitest'
import { VERSION } from '../../../src/version.ts'
import { read } from '../../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../../support/control-plane/start.ts'
import type { Anything } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { type Followed, follow } from '../../support/pages/follow.ts'
import { succeed } from '../../support/processes/command.ts'
import { buildReleases, folderOf } from '../builds.ts'

const OLD = '9a559da7'
await buildReleases([OLD])
vi.setConfig({ testTimeout: 300_000 })

const CHART = 'deploy/charts/mintonce'
const OLD_VALUES = '--set=logins.enabled=true,operator.enabled=true'

let plane: ControlPlane
let page: Followed

const helm = (cwd: string, ...args: readonly string[]) =>
  succeed(inject('helm'), [...args, '--namespace=mintonce', `--kubeconfig=${plane.kubeconfig}`], { cwd })

/** The mint service, the Login controller and the operator, in that order. */
async function readDeployments() {
  const { items } = await read(plane, '-n', 'mintonce', 'deployments')
  return items.map(({ spec: { replicas, template } }: Anything) => ({
    version: template.spec.containers[0].image.split(':').at(-1),
    replicas,
    team: template.metadata.labels['example.org/team'],
  }))
}

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  const withHelm = (block: string) => `PATH=${dirname(inject('helm'))}:$PATH\n${block}`
  page = await follow('docs/installation/upgrading.md', plane, withHelm, ['pods'])
  await writeFile(join(page.folder, 'new-values.yaml'), codeOf('#install-pod-values'))
  await helm(folderOf(OLD), 'install', 'mintonce', CHART, '--create-namespace', OLD_VALUES)
}, 900_000)

afterAll(() => Promise.all([page?.remove(), plane?.stop()]))

test('the upgrade keeps the old values, and the new ones can then be set', async () => {
  await page.run('#release-upgrading-with-helm')
  expect(await readDeployments()).toEqual([2, 1, 1].map((replicas) => ({ version: VERSION, replicas })))
  await helm(page.folder, 'upgrade', 'mintonce', CHART, '--reuse-values', '--values=new-values.yaml')
  expect(await readDeployments()).toEqual(Array(3).fill({ version: VERSION, replicas: 2, team: 'data' }))
})
