/**
 * Follows docs/installation/upgrading.md with Helm, from the chart of 0.7.0 and back, with the values that it lacks.
 * No pod runs: test/plain-node/1-install/from-a-release.test.ts covers that. The tests build on each other.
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
const NEW_VALUES = [
  'podLabels.team=data',
  'podAnnotations.team=data',
  'affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1',
  'topologySpreadConstraints[0].maxSkew=1',
  'logins.podLabels.team=data',
  'logins.replicas=2',
  'operator.replicas=2',
]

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

const withDefaults = (version: string) => [2, 1, 1].map((replicas) => ({ version, replicas }))

async function upgradeAndSetNewValues(): Promise<void> {
  await page.run('#release-upgrading-with-helm')
  expect(await readDeployments()).toEqual(withDefaults(VERSION))
  await helm(page.folder, 'upgrade', 'mintonce', CHART, '--reuse-values', '--values=new-values.yaml')
  expect(await readDeployments()).toEqual(Array(3).fill({ version: VERSION, replicas: 2, team: 'data' }))
}

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  // The guide says to append the revision if the release has changed since the upgrade.
  const toFirstRevision = (block: string) => block.replace(/^helm rollback .*/m, '$& 1')
  const withHelm = (block: string) => `PATH=${dirname(inject('helm'))}:$PATH\n${toFirstRevision(block)}`
  page = await follow('docs/installation/upgrading.md', plane, withHelm, ['pods'])
  await writeFile(join(page.folder, 'new-values.yaml'), codeOf('#install-pod-values'))
  await helm(folderOf(OLD), 'install', 'mintonce', CHART, '--create-namespace', OLD_VALUES)
}, 900_000)

afterAll(() => Promise.all([page?.remove(), plane?.stop()]))

test('the upgrade keeps the old values, and the new ones can then be set', upgradeAndSetNewValues)

test('helm rollback removes the new values', async () => {
  await page.run('#release-rolling-back')
  expect(await readDeployments()).toEqual(withDefaults('0.7.0'))
  expect(page.left()).toEqual([])
})

test.each(NEW_VALUES)('the chart of 0.7.0 rejects %s', (value) =>
  expect(helm(folderOf(OLD), 'template', CHART, `--set=${value}`)).rejects.toThrow(/additional properties/i),
)

test('the chart of 0.7.0 can be applied once the new values are removed', async () => {
  await upgradeAndSetNewValues()
  const applyOldChart = (values: string) => helm(folderOf(OLD), 'upgrade', 'mintonce', CHART, values)
  await expect(applyOldChart('--reset-then-reuse-values')).rejects.toThrow('podLabels')
  await applyOldChart(OLD_VALUES)
  expect(await readDeployments()).toEqual(withDefaults('0.7.0'))
})
