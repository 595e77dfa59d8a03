import { expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { MAX_ENTRIES, SHARD_NAMES } from '../../../cli/conversion/conversion-record.ts'
import { exampleDefinitions } from '../../support/backends/manifests.ts'
import { readObjects, readPage, readText } from '../../support/pages/page.ts'

const page = await readPage('docs/platform/converting-applications.md')

test('the shipped definitions match those in the engine tests', async () => {
  const configMap = parse(await readText('deploy/convert/common/definitions.yaml'))
  const shipped = parseAllDocuments(configMap.data['definitions.yaml']).map((each) => each.toJS().spec)
  const kinds = shipped.map(({ application }) => application.kind)
  expect(kinds).toEqual(['Postgres', 'MariaDB', 'ClickHouse'])
  const tested = exampleDefinitions().map((definition) => Reflect.get(definition, 'spec'))
  for (const { application, credentials } of shipped) {
    const [example] = tested.filter((each) => each.application.kind === application.kind)
    expect(credentials).toEqual(example.credentials)
  }
})

test('each Job runs a command of the page, under its own ServiceAccount', async () => {
  for (const part of ['hook', 'job']) {
    const [job] = await readObjects(`deploy/convert/${part}/job.yaml`)
    const { serviceAccountName, containers } = job.spec.template.spec
    expect(serviceAccountName).toBe(`mintonce-convert-${part}`)
    expect(containers[0].command.slice(0, 5)).toEqual([
      'node',
      'dist/cli.js',
      'convert',
      part,
      '--platform-namespace=mintonce',
    ])
    expect(page.text).toContain(`mintonce convert ${part} --kubeconfig`)
  }
})

test('both roles name every ConfigMap that a record may have, and the page states how many releases they hold', async () => {
  for (const part of ['hook', 'job']) {
    const documents = await readObjects(`deploy/convert/${part}/rbac.yaml`)
    const [{ resourceNames }] = documents.find(({ kind }) => kind === 'Role').rules
    expect(resourceNames, part).toEqual(SHARD_NAMES)
  }
  const most = (MAX_ENTRIES * SHARD_NAMES.length).toLocaleString('en-US')
  expect(page.text.match(/\d+(,\d{3})*/g)).toEqual(expect.arrayContaining([String(MAX_ENTRIES), most]))
})

test('Helm runs the hook before an upgrade, and after the objects that it needs', async () => {
  const files = [
    'common/definitions',
    'common/record-policy',
    'hook/rbac',
    'hook/admission-policy',
    'hook/job',
  ]
  const objects = (await Promise.all(files.map((file) => readObjects(`deploy/convert/${file}.yaml`)))).flat()
  const weights = objects.map(({ kind, metadata }) => {
    expect(metadata.annotations, `${kind} ${metadata.name}`).toMatchObject({
      'helm.sh/hook': 'pre-upgrade',
      'helm.sh/hook-delete-policy': 'before-hook-creation',
    })
    return [kind, Number(metadata.annotations['helm.sh/hook-weight'])] as const
  })
  const [[, last] = ['', 0], ...more] = weights.filter(([kind]) => kind === 'Job')
  expect(more).toEqual([])
  expect(weights.filter(([kind, weight]) => kind !== 'Job' && weight >= last)).toEqual([])
})
