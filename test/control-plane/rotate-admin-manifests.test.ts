/** The chart's value and the overlay of docs/databases/admin-user.md. test/plain-node/4-operator/admin-password.test.ts runs the CronJob. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { parseCommandLine } from '../../cli/command-line.ts'
import { writeManifests } from '../../dev/release/manifests.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { program } from '../support/tools/programs.ts'

const IMAGE = 'registry.example.org/mintonce:tried'
const ENTRY = { namespace: 'db', accountSet: 'orders', adminSecret: 'admin' }

let plane: ControlPlane

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  const tools = [plane.binaries.kubectl, await program('helm')].map(dirname)
  vi.stubEnv('PATH', [...tools, process.env.PATH].join(':'))
  vi.stubEnv('KUBECONFIG', plane.kubeconfig)
  vi.stubEnv('KUBECACHEDIR', join(plane.folder, 'helm-cache'))
  await writeManifests(plane.folder, IMAGE)
  await plane.apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } }])
})
afterAll(() => {
  vi.unstubAllEnvs()
  return plane?.stop()
})

async function render(values: object): Promise<Anything[]> {
  const options = { cwd: plane.folder, stdin: JSON.stringify({ rbac: { allNamespaces: true }, ...values }) }
  const yaml = await succeed('helm', 'template mintonce-chart.tgz -n mintonce -f -'.split(' '), options)
  return objectsIn(yaml).filter(({ metadata }) => metadata.name.includes('rotate-admin'))
}

const ofKind = (objects: readonly Anything[], kind: string): Anything =>
  objects.find((each) => each.kind === kind)

function readCommand(objects: readonly Anything[]) {
  const [{ command, args }] = ofKind(objects, 'CronJob').spec.jobTemplate.spec.template.spec.containers
  return parseCommandLine([...command.slice(2), ...args])
}

test('the chart creates nothing without the value', async () => {
  expect(await render({ operator: { enabled: true } })).toEqual([])
})

test("the chart's objects grant the same permissions as the overlay with a CA Secret", async () => {
  const objects = await render(parse(codeOf('#admin-password-values')))
  await plane.apply(objects)
  expect(readCommand(objects)).toMatchObject({ name: 'orders', usesTunnel: false, allowSuperuser: false })
  const { schedule, jobTemplate } = ofKind(objects, 'CronJob').spec
  expect([schedule, jobTemplate.spec.template.spec.containers[0].image]).toEqual(['0 9 * * 1', IMAGE])

  const folder = join(plane.folder, 'overlay')
  const [, overlay = ''] = /<<'EOF'\n(.*)EOF/s.exec(codeOf('#admin-password-cronjob')) ?? []
  await mkdir(folder)
  await writeFile(
    join(folder, 'kustomization.yaml'),
    `${overlay.replace('..', relative(folder, ROOT))}      ${codeOf('#admin-password-ca-rule')}`,
  )
  const built = objectsIn(await succeed('kubectl', ['kustomize', folder]))
  for (const kind of ['ServiceAccount', 'Role', 'RoleBinding'])
    expect(ofKind(objects, kind)).toEqual(ofKind(built, kind))
})

test('a long name is shortened to one that a CronJob can have', async () => {
  const accountSet = 'a-long-name-'.repeat(4).concat('1')
  const objects = await render({
    operator: { enabled: true, rotateAdmin: [{ ...ENTRY, accountSet, allowSuperuser: true }] },
  })
  await plane.apply(objects)
  expect(readCommand(objects)).toMatchObject({ name: accountSet, allowSuperuser: true })
})

test.each([
  [{ rotateAdmin: [ENTRY] }, 'needs operator.enabled=true'],
  [{ enabled: true, rotateAdmin: [{ ...ENTRY, adminSecret: undefined }] }, 'adminSecret'],
])('rejects the values %j', async (operator, words) => {
  await expect(render({ operator })).rejects.toThrow(words)
})
