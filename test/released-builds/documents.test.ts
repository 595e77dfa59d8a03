/** Overlays patch manifests, and generators read OpenAPI. Both rely on every field that a release had. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { cp, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, inject, test, vi } from 'vitest'
import { parse } from 'yaml'
import { objectsIn } from '../support/control-plane/shipped.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { RELEASES, type Version } from '../support/tools/releases.ts'
import { load, startCluster } from './installation.ts'

/** Prose, CEL and versions: these fields must stay, but their values may change. */
const FREE = /\/(description|summary|message|messageExpression|expression|rule|info\/version)$/

/** One line for each value. A list item goes by its name, so that others can be added around it. */
function flatten(value: Anything, path = ''): string[] {
  if (typeof value !== 'object' || value === null)
    return [FREE.test(path) ? path : `${path}=${value}`.replace(/(ghcr\.io\/mintonce\/mintonce):.*/, '$1')]
  return Object.entries<Anything>(value).flatMap(([key, item]) => {
    const name = item?.metadata ? `${item.kind}:${item.metadata.name}` : (item?.name ?? '*')
    return flatten(item, `${path}/${Array.isArray(value) ? name : key}`)
  })
}

/** What differs from 0fe9416 in d68a1e7, and so cannot be as in both. docs/platform/upgrade-and-uninstall.md has the first two. */
const CHANGED_SINCE_0FE9416 = [
  /CredentialSpec\/required\/\*=application$/,
  /^\/Service:mintonce\/.*\/readinessProbe\//,
  // The released names were wrong.
  /MINTONCE_EVENTS_SENDERS\/value=/,
  // It reserves two more names. programs/0fe9416/convert.sh uses it.
  /^\/ConfigMap:mintonce-convert-definitions\/data\//,
]

/** OpenShift refuses a fixed user or fsGroup. The image still runs as 65532, and any user can now read the mounted key. */
const FIXED_USER =
  /\/securityContext\/(runAsUser|runAsGroup|fsGroup)=65532$|\/volumes\/tls\/secret\/defaultMode=288$/

async function expectNothingLost(release: Version, read: (version: Version) => Promise<unknown>) {
  const [released, today] = [flatten(await read(release)), new Set(flatten(await read('today')))]
  const excused = [FIXED_USER, ...(release === '0fe9416' ? CHANGED_SINCE_0FE9416 : [])]
  expect(released).not.toEqual([])
  expect(released.filter((line) => !today.has(line) && !excused.some((each) => each.test(line)))).toEqual([])
}

const scratch = await mkdtempDisposable(join(tmpdir(), 'mintonce-overlays.'))
afterAll(scratch.remove)

/** Builds an overlay that has a version's manifests beside it. */
async function kustomize(version: Version, overlay: object): Promise<readonly Anything[]> {
  const folder = join(scratch.path, version)
  if (!existsSync(folder)) {
    for (const name of ['deploy', 'knative'])
      await cp(join(inject(version), name), join(folder, name), { recursive: true, verbatimSymlinks: true })
    await cp(
      join(import.meta.dirname, '../support/control-plane/crd-applicationdefinition.yaml'),
      join(folder, 'crd.yaml'),
    )
  }
  await writeFile(join(folder, 'kustomization.yaml'), JSON.stringify(overlay))
  return objectsIn(await succeed(inject('kubectl'), ['kustomize', folder]))
}

/** What a component is applied to: a resource, then other components. The first match counts. */
const BASES: readonly (readonly [RegExp, ...string[]])[] = [
  [/^deploy\/crd/, 'crd.yaml'],
  [/^deploy\/standalone\/(?!rights)/, 'deploy/standalone'],
  [/^knative\/eventing\//, 'knative', 'knative/eventing'],
  [/^knative/, 'knative'],
  [/^deploy/, 'deploy/apiserver'],
]

const images = [
  { name: 'ghcr.io/mintonce/mintonce', newName: 'registry.example.org/mintonce', newTag: 'ours' },
]

describe.each(RELEASES)('of %s', (release) => {
  const files = globSync('{deploy,knative}/**/*.*', { cwd: inject(release) }).sort()
  const read = (version: Version, file: string) => readFileSync(join(inject(version), file), 'utf8')
  const folders = files.filter((file) => file.endsWith('/kustomization.yaml')).map((file) => dirname(file))

  test('every manifest is at its path, with its objects', () =>
    expectNothingLost(release, async (version) =>
      files
        .filter((file) => existsSync(join(inject(version), file)))
        .map((name) => ({
          name,
          objects:
            name.endsWith('.yaml') &&
            objectsIn(read(version, name)).map(({ kind, metadata }) => `${kind}:${metadata?.name}`),
        })),
    ))

  test.each(folders)('an overlay with %s keeps every field', (folder) => {
    const isComponent = parse(read(release, `${folder}/kustomization.yaml`)).kind === 'Component'
    const [, ...base] = (isComponent && BASES.find(([pattern]) => pattern.test(folder))) || []
    const [resource, ...components] = [...base, folder]
    return expectNothingLost(release, (version) =>
      kustomize(version, { resources: [resource], components, images }),
    )
  })

  test.each([
    '/openapi/v2',
    '/openapi/v3/apis/core.cozystack.io/v1alpha1',
    '/apis/core.cozystack.io/v1alpha1',
  ])('%s keeps every field', async (path) => {
    const { serve } = await startCluster(release)
    await expectNothingLost(release, async (version) => {
      const answer = await fetch(`http://127.0.0.1:${(await serve(version)).port}${path}`)
      expect(answer.status).toBe(200)
      return answer.json()
    })
  })

  test('every npm script is there', () =>
    expectNothingLost(release, async (version) => Object.keys(load(version, 'package.json').scripts)))
})

test.each([
  ['0fe9416', 'knative/service.yaml'],
  ['d68a1e7', 'knative/serving/service.yaml'],
] as const)('an overlay for %s can name %s', (release, file) =>
  expectNothingLost(release, (version) => kustomize(version, { resources: ['deploy/base', file] })),
)

test('with the step of the upgrade page, an overlay that tunes the readiness probe builds as in 0fe9416', async () => {
  const step = parse(codeOf('#platform-probe')).patches
  const tuning = {
    target: { kind: 'Service', name: 'mintonce' },
    patch:
      '[{"op":"replace","path":"/spec/template/spec/containers/0/readinessProbe/timeoutSeconds","value":7}]',
  }
  async function probe(version: Version, patches: readonly object[]) {
    const objects = await kustomize(version, { resources: ['knative'], patches })
    return objects.find(({ kind }) => kind === 'Service').spec.template.spec.containers[0].readinessProbe
  }
  expect(await probe('today', [...step, tuning])).toEqual(await probe('0fe9416', [tuning]))
})

describe.each(RELEASES.filter((release) => release !== '0fe9416'))('the release files of %s', (release) => {
  const out = (version: Version) => join(scratch.path, `${version}-files`)
  beforeAll(async () => {
    vi.stubEnv('PATH', [dirname(inject('kubectl')), dirname(inject('helm')), process.env.PATH].join(':'))
    for (const version of [release, 'today'] as const) {
      const { writeManifests, IMAGE } = load(version, 'dev/release/manifests.ts')
      await writeManifests(out(version), IMAGE)
    }
  })

  test('the install files keep every field', () =>
    expectNothingLost(release, async (version) =>
      globSync('*.yaml', { cwd: out(version) }).map((name) => ({
        name,
        objects: objectsIn(readFileSync(join(out(version), name), 'utf8')),
      })),
    ))

  const variants = Object.keys(load(release, 'dev/release/manifests.ts').VARIANTS)
  test.each([
    '',
    '--set rbac.allNamespaces=false',
    ...variants.flatMap((variant) => [`--set variant=${variant}`, `--set variant=${variant} -f values.yaml`]),
  ])('the chart keeps every field with "%s"', (flags) =>
    expectNothingLost(release, (version) => helm(version, flags)),
  )

  test.each(['rbac.engines', 'rbac.allNamespaces', 'networkPolicy'])(
    '%s=false still leaves its objects out',
    (value) =>
      expectNothingLost(release, async (version) => {
        const names = async (flags: string) =>
          new Set((await helm(version, flags)).map(({ kind, metadata }) => `${kind}:${metadata.name}`))
        const left = await names(`--set ${value}=false`)
        return [...(await names(''))].filter((name) => !left.has(name))
      }),
  )

  async function helm(version: Version, flags: string) {
    const args = [
      'template',
      join(out(version), 'mintonce-chart.tgz'),
      ...`-n mintonce ${flags}`.trim().split(' '),
    ]
    return objectsIn(
      await succeed(inject('helm'), args, { cwd: join(import.meta.dirname, 'programs', release) }),
    )
  }
})
