/** Overlays patch manifests, and generators read OpenAPI. Both rely on every field that a release had. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { cp, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, inject, test, vi } from 'vitest'
import { parse } from 'yaml'
import { findRejections } from '../../../src/cli/shared/manifests/crd/validate.ts'
import { objectsIn } from '../../support/control-plane/shipped.ts'
import type { Anything } from '../../support/kube.ts'
import { codeOf } from '../../support/pages/code.ts'
import { checkObjects } from '../../support/processes/check.ts'
import { succeed } from '../../support/processes/command.ts'
import { LAST_RELEASE, RELEASES, type Release, type Version } from '../../support/tools/releases.ts'
import { folderOf, programsOf } from '../builds.ts'
import { load, startCluster } from '../installation.ts'
import { findMovedItems } from '../moved-items.ts'
import { remember } from '../once.ts'

/** Prose, CEL and versions: these fields must stay, but their values may change. */
const FREE = /\/(description|summary|message|messageExpression|expression|rule|info\/version)$/

/**
 * One line for each value. A list item goes by its name, so that others can be added around it. With `byIndex`, that
 * holds only for whole objects and files: an item inside an object must keep its index.
 */
function flatten(value: Anything, byIndex: boolean, path = '', isInObject = false): string[] {
  // A ConfigMap holds the dashboard as text. It may get more panels.
  if (typeof value === 'string' && path.endsWith('.json'))
    return flatten(JSON.parse(value), byIndex, path, isInObject)
  if (typeof value !== 'object' || value === null)
    return [FREE.test(path) ? path : `${path}=${value}`.replace(/(ghcr\.io\/mintonce\/mintonce):.*/, '$1')]
  return Object.entries<Anything>(value).flatMap(([key, item]) => {
    const name = item?.metadata ? `${item.kind}:${item.metadata.name}` : (item?.name ?? '*')
    const step = Array.isArray(value) && !(byIndex && isInObject) ? name : key
    return flatten(item, byIndex, `${path}/${step}`, isInObject || 'apiVersion' in value)
  })
}

/** What differs from 0fe9416 in d68a1e7, and so cannot be as in both. The upgrade notes have the first two. */
const CHANGED_SINCE_0FE9416 = [
  /CredentialSpec\/required\/\*=application$/,
  /^\/Service:mintonce\/.*\/readinessProbe\//,
  // The released names were wrong.
  /MINTONCE_EVENTS_SENDERS\/value=/,
  // It reserves two more names. programs/0.1.0/convert.sh uses it.
  /^\/ConfigMap:mintonce-convert-definitions\/data\//,
]

/** OpenShift refuses a fixed user or fsGroup. The image still runs as 65532, and any user can now read the mounted key. */
const FIXED_USER =
  /\/securityContext\/(runAsUser|runAsGroup|fsGroup)=65532$|\/volumes\/tls\/secret\/defaultMode=288$/

/** Two of these timeouts exceeded the time that kube-apiserver allows for a write, so the webhooks could not fail open. */
const WEBHOOK_TIMEOUTS = /WebhookConfiguration:mintonce\/webhooks\/[^/]+\/timeoutSeconds=30$/

/** MintonceLoginDegraded also fires for healthy applications. MintonceLoginOutage pages in its place. */
const DEGRADED_SEVERITY = /PrometheusRule:mintonce\/spec\/groups\/1\/rules\/4\/labels\/severity=critical$/

/** kr8s took this optional field of the discovery document for the whole API version. `groupVersion` still has it. */
const RESOURCE_VERSION_IN_DISCOVERY = /^\/resources\/credentials\/version=v1alpha1$/

/** Only contributors and npm itself ran these scripts. Other scripts do their work. */
const REMOVED_SCRIPTS = [
  'docs:commands',
  ...['check', 'unused', 'package', 'prebuild', 'predemo', 'prerelease'],
  ...['runtime', 'compat', 'cluster', 'newest', 'plain', 'pods', 'node', 'release'].map(
    (name) => `test:${name}`,
  ),
  ...['start', 'watch', 'wait', 'logins', 'expiry', 'formats', 'in-step', 'convert'].map(
    (name) => `bench:${name}`,
  ),
]

/** bccfe7f moved some list items of these releases. Since then, a list may only grow at its end. */
const BEFORE_FIXED_INDEXES: readonly Version[] = ['0fe9416', 'd68a1e7']

async function expectNothingLost(
  release: Version,
  read: (version: Version) => Promise<unknown>,
  byIndex = !BEFORE_FIXED_INDEXES.includes(release),
) {
  const [before, now] = [await read(release), await read('today')]
  // The lines below cannot tell a new rule from a reworded one. Each earlier release was the last one once.
  if (byIndex && release === LAST_RELEASE) expect(findMovedItems(before, now)).toEqual([])

  const released = flatten(before, byIndex)
  const today = new Set(flatten(now, byIndex))
  const excused = [
    WEBHOOK_TIMEOUTS,
    DEGRADED_SEVERITY,
    RESOURCE_VERSION_IN_DISCOVERY,
    ...(BEFORE_FIXED_INDEXES.includes(release) ? [FIXED_USER] : []),
    ...(release === '0fe9416' ? CHANGED_SINCE_0FE9416 : []),
  ]
  expect(released).not.toEqual([])
  expect(released.filter((line) => !today.has(line) && !excused.some((each) => each.test(line)))).toEqual([])
}

const scratch = await mkdtempDisposable(join(tmpdir(), 'mintonce-overlays.'))
afterAll(scratch.remove)

const CRD = join(import.meta.dirname, '../../support/control-plane/crd-applicationdefinition.yaml')
const valueFilesOf = (release: Release) => globSync(join(programsOf(release), 'values*.yaml')).sort()

/** Builds an overlay that has a version's manifests beside it. */
const kustomize = (version: Version, overlay: object): Promise<readonly Anything[]> =>
  remember(version, { key: overlay, files: [import.meta.filename, CRD] }, () =>
    buildOverlay(version, overlay),
  )

async function buildOverlay(version: Version, overlay: object) {
  const folder = join(scratch.path, version)
  if (!existsSync(folder)) {
    for (const name of ['deploy', 'knative'])
      await cp(join(folderOf(version), name), join(folder, name), { recursive: true, verbatimSymlinks: true })
    await cp(CRD, join(folder, 'crd.yaml'))
  }
  await writeFile(join(folder, 'kustomization.yaml'), JSON.stringify(overlay))
  return objectsIn(await succeed(inject('kubectl'), ['kustomize', folder]))
}

/** What a component is applied to: a resource, then other components. The first match counts. */
const BASES: readonly (readonly [RegExp, ...string[]])[] = [
  [/^deploy\/crd/, 'crd.yaml'],
  [/^deploy\/logins\//, 'deploy/logins'],
  [/^deploy\/operator\//, 'deploy/operator'],
  [/^deploy\/standalone\/(?!rights)/, 'deploy/standalone'],
  [/^knative\/eventing\//, 'knative', 'knative/eventing'],
  [/^knative/, 'knative'],
  [/^deploy/, 'deploy/apiserver'],
]

const images = [
  { name: 'ghcr.io/mintonce/mintonce', newName: 'registry.example.org/mintonce', newTag: 'ours' },
]

const API_DOCUMENTS = [
  '/openapi/v2',
  '/openapi/v3/apis/core.cozystack.io/v1alpha1',
  '/apis/core.cozystack.io/v1alpha1',
]

const readApiDocuments = (release: Release, version: Version) =>
  remember(version, { key: API_DOCUMENTS, files: [import.meta.filename], needsCode: true }, async () => {
    const { serve } = await startCluster(release)
    const { port } = await serve(version)
    const documents: Record<string, unknown> = {}
    for (const path of API_DOCUMENTS) {
      const answer = await fetch(`http://127.0.0.1:${port}${path}`)
      expect(answer.status).toBe(200)
      documents[path] = await answer.json()
    }
    return documents
  })

function checkManifests(release: Release): void {
  const files = globSync('{deploy,knative}/**/*.*', {
    cwd: folderOf(release),
    exclude: ['deploy/charts'],
  }).sort()
  const read = (version: Version, file: string) => readFileSync(join(folderOf(version), file), 'utf8')
  const folders = files.filter((file) => file.endsWith('/kustomization.yaml')).map((file) => dirname(file))

  test('every manifest is at its path, with its objects', () =>
    expectNothingLost(release, async (version) =>
      files
        .filter((file) => existsSync(join(folderOf(version), file)))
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

  test.each(API_DOCUMENTS)('%s keeps every field', (path) =>
    expectNothingLost(release, async (version) => (await readApiDocuments(release, version))[path], false),
  )

  const overlays = globSync('overlays/*.yaml', { cwd: programsOf(release) })
  test.each(overlays)('%s patches the same items', (file) => {
    const overlay = parse(readFileSync(join(programsOf(release), file), 'utf8'))
    return expectNothingLost(release, (version) => kustomize(version, overlay))
  })

  test('every npm script still exists', () =>
    expectNothingLost(release, async (version) =>
      Object.keys(load(version, 'package.json').scripts).filter((name) => !REMOVED_SCRIPTS.includes(name)),
    ))
}

/** The first releases have neither Logins nor AccountSets. */
const BEFORE_RESOURCES: readonly Version[] = ['0fe9416', 'd68a1e7']

/** "Retired examples" in docs/upgrade-notes/from-0-7-0.md. */
const RETIRED_EXAMPLES = [
  'quick-start/*',
  'account-sets/empty-postgresql/*',
  'account-sets/empty-mariadb/*',
  'account-sets/postgresql/*',
  'account-sets/cloudnative-pg',
]

/** Helm templates are not YAML. */
const readExamples = (version: Version, pattern: string): readonly Anything[] =>
  globSync(`examples/${pattern}.yaml`, { cwd: folderOf(version), exclude: ['**/templates/**'] })
    .sort()
    .flatMap((name) => objectsIn(readFileSync(join(folderOf(version), name), 'utf8')))

/** The files of the examples may change or go, but the manifests that users have copied must keep working. */
function checkExamples(release: Release): void {
  test("today's CRDs accept every AccountSet and Login", () => {
    // A patch is only a part of a resource.
    const resources = readExamples(release, '**/!(*.patch)').filter(({ kind }) =>
      ['AccountSet', 'Login'].includes(kind),
    )
    expect(resources).not.toEqual([])
    expect(resources.flatMap((resource) => findRejections(resource.kind, resource))).toEqual([])
  })

  const retired = RETIRED_EXAMPLES.filter((pattern) => readExamples(release, pattern).length > 0)
  test.each(retired)('%s passes the check without a warning', async (pattern) => {
    expect(await checkObjects(readExamples(release, pattern))).toMatchObject({ code: 0, stderr: '' })
  })

  if (release === '9a559da7')
    test.each([
      ['getting-started', 'quick-start'],
      ['wordpress', 'account-sets/empty-mariadb'],
    ])('%s can replace %s, and omits only the admin Login and its account', (current, former) => {
      const kept = readExamples(release, `${former}/*`).filter(
        ({ metadata }) => !metadata.name.includes('-admin'),
      )
      expect(readExamples('today', `${current}/*`)).toEqual(kept)
    })
}

/** The folder with a version's install files and chart, which it writes on the first call. */
async function releaseFiles(version: Version): Promise<string> {
  const out = join(scratch.path, `${version}-files`)
  if (existsSync(join(out, 'mintonce-chart.tgz'))) return out
  vi.stubEnv('PATH', [dirname(inject('kubectl')), dirname(inject('helm')), process.env.PATH].join(':'))
  const { writeManifests, IMAGE } = load(version, 'dev/release/manifests.ts')
  await writeManifests(out, IMAGE)
  return out
}

const readInstallFiles = (version: Version) =>
  remember(version, { key: 'install files', files: [import.meta.filename] }, async () => {
    const cwd = await releaseFiles(version)
    return globSync('*.yaml', { cwd }).map((name) => ({
      name,
      objects: objectsIn(readFileSync(join(cwd, name), 'utf8')),
    }))
  })

/** For the later releases, which accept the same values. */
const VALUES_OF_E474DE5E = [
  '--set logins.enabled=true --set operator.enabled=true',
  '-f ../0.4.0/values.yaml',
  '-f ../0.4.0/values-everything.yaml',
  '--set variant=platform -f ../0.4.0/values-everything.yaml',
  '--set variant=platform -f ../0.4.0/values-gke.yaml',
]

const VALUES_OF_0E549BDC = [
  ...VALUES_OF_E474DE5E,
  '-f ../0.6.0/values.yaml',
  '-f ../0.8.0/values.yaml -f ../0.8.0/values-controllers.yaml',
]

/** Values that not every variant accepts, or that exclude those of values.yaml. */
const MORE_VALUES: Partial<Record<Release, readonly string[]>> = {
  bccfe7f: [
    '--set logins.enabled=true',
    '--set variant=platform -f values-gke.yaml',
    '-f values-host-network.yaml',
    '-f values-monitoring.yaml',
  ],
  d0388ec: ['--set operator.enabled=true', '-f values-page.yaml', '-f values-monitoring.yaml'],
  e474de5e: [
    '--set logins.enabled=true --set operator.enabled=true',
    '-f values-everything.yaml',
    '--set variant=platform -f values-everything.yaml',
    '--set variant=platform -f values-gke.yaml',
  ],
  '4e1a3021': VALUES_OF_E474DE5E,
  c45c12a7: VALUES_OF_E474DE5E,
  '9a559da7': [...VALUES_OF_E474DE5E, '-f ../0.6.0/values.yaml'],
  '0e549bdc': VALUES_OF_0E549BDC,
  '23262934': VALUES_OF_0E549BDC,
  '2c7f5ceb': VALUES_OF_0E549BDC,
}

const LEFT_OUT_SINCE_9A559DA7 = [
  ['', '-f ../0.4.0/values-everything.yaml'],
  ['-f ../0.4.0/values.yaml', '--set logins.enabled=true --set operator.enabled=true'],
  ['--set logins.enabled=true --set operator.enabled=true', '-f ../0.6.0/values.yaml'],
]

/** Flags that must leave out objects, and the flags to compare them with. */
const LEFT_OUT: Partial<Record<Release, readonly string[][]>> = {
  bccfe7f: [
    ['', '-f values-monitoring.yaml'],
    ['--set variant=standalone -f values.yaml', '--set logins.enabled=true'],
    ['--set variant=platform -f values-gke.yaml', '--set variant=platform'],
  ],
  d0388ec: [
    ['', '--set operator.enabled=true'],
    ['--set variant=standalone -f values.yaml', '--set operator.enabled=true'],
    ['-f values-monitoring.yaml --set operator.enabled=false', '-f values-monitoring.yaml'],
  ],
  e474de5e: [
    ['', '-f values-everything.yaml'],
    ['--set variant=standalone -f values.yaml', '--set logins.enabled=true --set operator.enabled=true'],
  ],
  '4e1a3021': [
    ['', '-f ../0.4.0/values-everything.yaml'],
    ['-f ../0.4.0/values.yaml', '--set logins.enabled=true --set operator.enabled=true'],
  ],
  c45c12a7: [
    ['', '-f ../0.4.0/values-everything.yaml'],
    ['-f ../0.4.0/values.yaml', '--set logins.enabled=true --set operator.enabled=true'],
    ['--set logins.enabled=true --set operator.enabled=true', '--set variant=standalone -f values.yaml'],
  ],
  '9a559da7': LEFT_OUT_SINCE_9A559DA7,
  '0e549bdc': LEFT_OUT_SINCE_9A559DA7,
  '23262934': LEFT_OUT_SINCE_9A559DA7,
  '2c7f5ceb': LEFT_OUT_SINCE_9A559DA7,
}

/** Since 0.7.0, users install the chart from this path in a clone. */
const CHART = 'deploy/charts/mintonce'

function checkReleaseFiles(release: Release): void {
  test('the install files keep every field', () => expectNothingLost(release, readInstallFiles))

  // A release that adds no value reuses the files of earlier ones.
  const valueFiles = RELEASES.slice(0, RELEASES.indexOf(release) + 1).flatMap(valueFilesOf)
  const variants = Object.keys(load(release, 'dev/release/manifests.ts').VARIANTS)
  test.each([
    '',
    '--set rbac.allNamespaces=false',
    ...variants.flatMap((variant) => [`--set variant=${variant}`, `--set variant=${variant} -f values.yaml`]),
    ...(MORE_VALUES[release] ?? []),
  ])('the chart keeps every field with "%s"', (flags) =>
    expectNothingLost(release, (version) => helm(version, flags)),
  )

  if (existsSync(join(folderOf(release), CHART)))
    test(`the chart in ${CHART} keeps every field`, () =>
      expectNothingLost(release, async (version) => {
        const args = ['template', CHART, '-n', 'mintonce', '--set=logins.enabled=true,operator.enabled=true']
        return objectsIn(await succeed(inject('helm'), args, { cwd: folderOf(version) }))
      }))

  const switches = ['rbac.engines', 'rbac.allNamespaces', 'networkPolicy']
  test.each([...switches.map((value) => [`--set ${value}=false`, '']), ...(LEFT_OUT[release] ?? [])])(
    '"%s" still leaves out objects that "%s" has',
    (fewer = '', more = '') =>
      expectNothingLost(release, async (version) => {
        const names = async (flags: string) =>
          new Set((await helm(version, flags)).map(({ kind, metadata }) => `${kind}:${metadata.name}`))
        const left = await names(fewer)
        return [...(await names(more))].filter((name) => !left.has(name))
      }),
  )

  if (release in MORE_VALUES)
    test('the values files, with those of earlier releases, set every value of the chart', () => {
      const pathsIn = (value: Anything, path = ''): string[] =>
        value?.constructor === Object
          ? [path, ...Object.entries(value).flatMap(([key, item]) => pathsIn(item, `${path}.${key}`))]
          : [path]
      const read = (file: string) => pathsIn(parse(readFileSync(file, 'utf8')))
      const used = new Set(['.variant', ...valueFiles.flatMap(read)])
      // Up to 0.6.0, the chart was in dev/release.
      const [defaults = ''] = globSync(`{${CHART},dev/release/chart}/values.yaml`, {
        cwd: folderOf(release),
      })
      expect(read(join(folderOf(release), defaults)).filter((path) => !used.has(path))).toEqual([])
    })

  function helm(version: Version, flags: string) {
    // Without a file of values, today's chart is rendered once for all releases.
    const inputs = flags.includes('-f ') ? valueFiles : []
    return remember(version, { key: flags, files: [import.meta.filename, ...inputs] }, async () => {
      const chart = join(await releaseFiles(version), 'mintonce-chart.tgz')
      const args = ['template', chart, ...`-n mintonce ${flags}`.trim().split(' ')]
      return objectsIn(await succeed(inject('helm'), args, { cwd: programsOf(release) }))
    })
  }
}

/** What the first two releases need beyond `checkDocuments`. */
export function checkKnativeOverlays(): void {
  test.each([
    ['0fe9416', 'knative/service.yaml'],
    ['d68a1e7', 'knative/serving/service.yaml'],
  ] as const)('an overlay for %s can name %s', (release, file) =>
    expectNothingLost(release, (version) => kustomize(version, { resources: ['deploy/base', file] })),
  )

  test('with the patch from the upgrade guide, an overlay that tunes the readiness probe builds as in 0fe9416', async () => {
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
}

export function checkDocuments(release: Release): void {
  describe('the manifests', () => checkManifests(release))
  if (!BEFORE_RESOURCES.includes(release)) describe('the examples', () => checkExamples(release))
  if (release !== '0fe9416') describe('the release files', () => checkReleaseFiles(release))
}
