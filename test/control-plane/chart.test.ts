/** The Helm chart as it is committed. Other tests cover its values, using the archive of a release. */
import { readdir, readFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { scratchFolder } from '../../dev/release/common.ts'
import { CHART, IMAGE, writeChartManifests } from '../../dev/release/manifests.ts'
import { VERSION } from '../../src/version.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'

beforeAll(async () => {
  const tools = [await program('kubectl'), await program('helm')].map(dirname)
  vi.stubEnv('PATH', [...tools, process.env.PATH].join(delimiter))
})
afterAll(() => void vi.unstubAllEnvs())

const helm = (verb: string, ...flags: readonly string[]) =>
  succeed('helm', [verb, CHART, '--namespace=mintonce', '--kubeconfig=/dev/null', ...flags])

/** Parses the files, because their formatting depends on the version of kubectl. */
async function readManifests(chart: string) {
  const folder = join(chart, 'manifests')
  const read = async (name: string) => [name, objectsIn(await readFile(join(folder, name), 'utf8'))]
  return Object.fromEntries(await Promise.all((await readdir(folder)).map(read)))
}

test('is up to date with the kustomize directories', async () => {
  await using fresh = await scratchFolder()
  await writeChartManifests(fresh.path, IMAGE)
  expect(await readManifests(CHART), 'run "npm run chart"').toEqual(await readManifests(fresh.path))
})

test('has the version of the package', async () => {
  const metadata = parse(await readFile(join(CHART, 'Chart.yaml'), 'utf8'))
  expect(metadata).toMatchObject({ version: VERSION, appVersion: VERSION })
})

const ALL = '--set=rbac.allNamespaces=true'

test('passes helm lint', async () => {
  expect(await helm('lint', '--strict', ALL)).toContain('0 chart(s) failed')
})

test.each([
  ['', IMAGE],
  ['registry.example.org/other:1', 'registry.example.org/other:1'],
])('with image=%j, all three components use %s', async (value, image) => {
  const yaml = await helm('template', ALL, `--set=logins.enabled=true,operator.enabled=true,image=${value}`)
  expect(yaml.match(/(?<= image: ).*/g)).toEqual([image, image, image])
})

const CHOICE = /rbac\.namespaces=\{db\}.*rbac\.allNamespaces=true/s
const PLATFORMS = ['platform', 'platform-cert-manager', 'platform-knative']

test.each(['standalone', 'knative', 'cozystack'])(
  'the variant %s requires a choice of namespaces',
  (variant) => expect(helm('template', `--set=variant=${variant}`)).rejects.toThrow(CHOICE),
)

test.each([
  '{"namespaces": []}',
  '{"namespaces": [], "allNamespaces": true}',
  '{"namespaces": null, "allNamespaces": null}',
])('rbac: %s is not a choice of namespaces', (rbac) =>
  expect(helm('template', `--set-json=rbac=${rbac}`)).rejects.toThrow(CHOICE),
)

test.each([...PLATFORMS.map((name) => `variant=${name}`), 'rbac.allNamespaces=true,rbac.namespaces=null'])(
  'with %s, the components serve all namespaces',
  async (values) => {
    const objects = objectsIn(
      await helm('template', `--set=logins.enabled=true,operator.enabled=true,${values}`),
    )
    const bindings = objects.filter(({ kind }) => kind === 'ClusterRoleBinding')
    expect(bindings.map(({ metadata }) => metadata.name)).toEqual(
      expect.arrayContaining(['mintonce:engines', 'mintonce:logins:applications', 'mintonce:operator']),
    )
  },
)
