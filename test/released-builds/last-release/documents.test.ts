/** What users have copied or generated from the last release: its examples, API documents, overlays and chart values. */
import { globSync, readFileSync } from 'node:fs'
import { cp, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { parse } from 'yaml'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { objectsIn } from '../../support/control-plane/shipped.ts'
import type { Anything } from '../../support/kube.ts'
import { succeed } from '../../support/processes/command.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf, PROGRAMS } from '../builds.ts'
import { startCluster } from '../installation.ts'

const CHART = 'deploy/charts/mintonce'
const API_DOCUMENTS = [
  '/openapi/v2',
  '/openapi/v3/apis/core.cozystack.io/v1alpha1',
  '/apis/core.cozystack.io/v1alpha1',
]

/** These fields must stay, but their values may change. */
const FREE = /\/(description|summary|info\/version)$/

const readYaml = (...path: readonly string[]): Anything => parse(readFileSync(join(...path), 'utf8'))

function without(lines: readonly string[], others: readonly string[]): readonly string[] {
  const excluded = new Set(others)
  return lines.filter((line) => !excluded.has(line))
}

/** One line for each value. A list item goes by its name, so that it may move. */
function flatten(value: Anything, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return [FREE.test(path) ? path : `${path}=${value}`]
  return Object.entries<Anything>(value).flatMap(([key, item]) =>
    flatten(item, `${path}/${Array.isArray(value) ? (item?.name ?? '*') : key}`),
  )
}

test("today's CRDs accept every AccountSet and Login of the examples", () => {
  const cwd = folderOf(LAST_RELEASE)
  // A patch is only a part of a resource, and Helm templates are not YAML.
  const resources: Anything[] = globSync('examples/**/!(*.patch).yaml', { cwd, exclude: ['**/templates/**'] })
    .flatMap((name) => objectsIn(readFileSync(join(cwd, name), 'utf8')))
    .filter(({ kind }) => ['AccountSet', 'Login'].includes(kind))
  expect(resources).not.toEqual([])
  expect(resources.flatMap((resource) => findRejections(resource.kind, resource))).toEqual([])
})

test('the API documents keep every field', async () => {
  const { serve } = await startCluster()
  const [released, today] = [await serve(LAST_RELEASE), await serve('today')]
  async function read({ port }: typeof today, path: string): Promise<readonly string[]> {
    const response = await fetch(`http://127.0.0.1:${port}${path}`)
    expect(response.status).toBe(200)
    return flatten(await response.json())
  }
  for (const path of API_DOCUMENTS)
    expect.soft(without(await read(released, path), await read(today, path)), path).toEqual([])
})

type Render = (version: Version, input: object) => Promise<readonly Anything[]>

const idOf = ({ kind, metadata }: Anything) => `${kind} ${metadata.namespace ?? ''}/${metadata.name}`

/**
 * Expects that `custom` adds and removes the same objects and fields as it did in the release, compared with `plain`.
 * Everything that it does not touch may change, and so may the contents of the objects that it adds.
 */
async function expectSameEffect(render: Render, plain: object, custom: object): Promise<void> {
  const before = await render(LAST_RELEASE, plain)
  const ids = new Set(before.map(idOf))
  const linesOf = (objects: readonly Anything[]) =>
    objects.flatMap((each) => [idOf(each), ...(ids.has(idOf(each)) ? flatten(each, idOf(each)) : [])])
  const after = linesOf(await render(LAST_RELEASE, custom))
  const today = linesOf(await render('today', custom))

  const added = without(after, linesOf(before))
  expect(added).not.toEqual([])
  expect(without(added, today), 'no longer added').toEqual([])
  const removed = without(linesOf(before), after)
  expect(without(removed, today), 'no longer removed').toEqual(removed)
}

const kustomize: Render = async (version, overlay) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-overlay.'))
  for (const name of ['deploy', 'knative'])
    await cp(join(folderOf(version), name), join(folder.path, name), {
      recursive: true,
      verbatimSymlinks: true,
    })
  await writeFile(join(folder.path, 'kustomization.yaml'), JSON.stringify(overlay))
  return objectsIn(await succeed(inject('kubectl'), ['kustomize', folder.path]))
}

test.each(globSync('overlays/*.yaml', { cwd: PROGRAMS }))('%s has the same effect', (file) => {
  const overlay = readYaml(PROGRAMS, file)
  return expectSameEffect(kustomize, { resources: overlay.resources }, overlay)
})

const helm: Render = async (version, values) => {
  const args = ['template', CHART, '--namespace=mintonce', '--kubeconfig=/dev/null', '--values=-']
  const options = { cwd: folderOf(version), stdin: JSON.stringify(values) }
  return objectsIn(await succeed(inject('helm'), args, options))
}

const valueFiles = globSync('values/*.yaml', { cwd: PROGRAMS })

test.each(valueFiles)('%s has the same effect', (file) => {
  const { variant = 'standalone', logins, operator, ...values } = readYaml(PROGRAMS, file)
  const plain = {
    variant,
    rbac: { allNamespaces: true },
    logins: { enabled: true },
    operator: { enabled: true },
  }
  return expectSameEffect(helm, plain, {
    ...values,
    variant,
    logins: { ...plain.logins, ...logins },
    operator: { ...plain.operator, ...operator },
  })
})

test('the values files set every value of the chart', () => {
  const pathsIn = (value: Anything, path = ''): string[] =>
    value?.constructor === Object
      ? [path, ...Object.entries(value).flatMap(([key, item]) => pathsIn(item, `${path}.${key}`))]
      : [path]
  const used = valueFiles.flatMap((file) => pathsIn(readYaml(PROGRAMS, file)))
  expect(without(pathsIn(readYaml(folderOf(LAST_RELEASE), CHART, 'values.yaml')), used)).toEqual([])
})
