import { access, readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { LOG_EVENTS } from '../../../src/core/log-events.ts'
import { REASONS } from '../../../src/logins/status.ts'
import { exampleDefinitions } from '../../support/backends/manifests.ts'
import {
  anchorOf,
  codesIn,
  fencesIn,
  includesCommand,
  isForShell,
  keysOf,
  markedForCi,
  readPage,
  runByCi,
  scriptsIn,
  sectionsOf,
} from '../../support/pages/blocks.ts'
import { ROOT } from '../../support/root.ts'

const text = (path: string): Promise<string> => readFile(join(ROOT, path), 'utf8')

const pages = (await readdir(join(ROOT, 'docs'), { recursive: true }))
  .filter((name) => name.endsWith('.md'))
  .map((name) => join('docs', name))
  .concat(
    'README.md',
    'CONTRIBUTING.md',
    'SECURITY.md',
    'examples/gitops/README.md',
    'examples/rotation/README.md',
  )

/** Each section of this page has its own test. */
const CALLING = 'docs/calling.md'
const callers = [...sectionsOf(await text(CALLING)).keys()].map((anchor) => `${CALLING}#${anchor}`)

/** The anchors that a page has: its headings, as GitHub makes them. */
const anchorsOf = (page: string): readonly string[] =>
  [...page.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => anchorOf(heading))

test.each(pages)('%s: what is linked is there', async (page) => {
  const links = [...(await text(page)).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)]
  for (const [link, path = '', anchor] of links) {
    const linked = path === '' ? page : join(dirname(page), path)
    // It may be a folder.
    await access(join(ROOT, linked))
    if (anchor !== undefined) expect(anchorsOf(await text(linked)), link).toContain(anchor)
  }
})

test('the table of contents links to every page', async () => {
  const contents = await text('docs/README.md')
  for (const folder of ['', 'platform/'])
    for (const name of await readdir(join(ROOT, 'docs', folder)))
      if (name !== 'platform') expect(contents).toContain(`${folder}${name})`)
})

test('the npm scripts that pages name exist', async () => {
  const { scripts } = JSON.parse(await text('package.json'))
  for (const page of pages)
    for (const name of scriptsIn(await readPage(page))) expect(Object.keys(scripts), page).toContain(name)
})

test.each(['README.md', 'docs/worker.md'])('CI runs what %s marks for it', async (page) => {
  const run = await runByCi()
  for (const command of markedForCi(await readPage(page)))
    expect(includesCommand(run, command), command).toBe(true)
})

test('the blocks of engines are those that the engines are tested with', async () => {
  const page = await text('docs/platform/install-apiservice.md')
  const [, yaml = ''] = /```yaml\n(credentials:[\s\S]*?)```/.exec(page) ?? []
  const [, patch = ''] = /<<'EOF'\nspec:\n([\s\S]*?)^EOF$/m.exec(page) ?? []
  const shown = [patch, ...yaml.split('---\n')].map((block) => parse(block))
  const definitions = exampleDefinitions().map((definition) => Reflect.get(definition, 'spec'))
  expect(shown).toEqual(definitions.map(({ credentials }) => ({ credentials })))
})

test.each([
  ['README.md', 'postgres'],
  ['docs/accounts.md', 'traefik'],
])('%s shows the Secret of its example', async (page, example) => {
  expect(await text(page)).toContain((await text(`examples/any-cluster/${example}.yaml`)).split('---')[0])
})

test('the README shows the Login of its example', async () => {
  expect(await text('README.md')).toContain((await text('examples/logins/shop.yaml')).split('---\n')[1])
})

test("the GitOps example has the README's database", async () => {
  expect(await text('examples/gitops/database/postgres.yaml')).toBe(
    await text('examples/any-cluster/postgres.yaml'),
  )
})

test("the rotation example only adds to the README's Cluster", async () => {
  const [, cluster = ''] = (await text('examples/any-cluster/postgres.yaml')).split('---\n')
  expect(await text('examples/rotation/database.yaml')).toContain(`---\n${cluster}`)
})

test('docs/logins.md explains every reason of a Login', async () => {
  expect(keysOf(await readPage('docs/logins.md'), 'reason', 'what to do').toSorted()).toEqual(
    Object.keys(REASONS).sort(),
  )
})

test('docs/operations.md explains the log events of a plain cluster, and no others', async () => {
  const explained = keysOf(await readPage('docs/operations.md'), 'event', 'level', 'meaning')
  expect(explained.toSorted()).toEqual(LOG_EVENTS['docs/operations.md'].toSorted())
})

test.each(Object.entries(LOG_EVENTS))('%s names its log events', async (page, events) => {
  const named = (await text(page)).split('\n').flatMap((line) => codesIn(line))
  expect(events.filter((event) => !named.includes(event))).toEqual([])
})

test('an overlay that a page shows names the version that there is', async () => {
  const { version } = JSON.parse(await text('package.json'))
  for (const page of ['docs/platform/install-apiservice.md', 'docs/platform/install-knative.md']) {
    const [, ...tags] = /newTag: (.*)/.exec(await text(page)) ?? []
    expect(tags, page).toEqual([version])
    expect(await text(page)).toContain(`docker build -t registry.example.org/mintonce:${version} .`)
  }
})

test('CI runs every suite of docs/testing.md', async () => {
  const page = await readPage('docs/testing.md')
  const suites = scriptsIn(page)
    .filter((name) => name.startsWith('test:'))
    .map((name) => `npm run ${name}`)
  expect(await runByCi()).toEqual(expect.arrayContaining([...suites, ...markedForCi(page)]))
})

describe('commands are run, or the page says why they are not', () => {
  /** Who runs the blocks with these marks: the test asks for each mark by its name. */
  const RUN_BY: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    'README.md': { ci: 'test/unit/docs/pages.test.ts', pods: 'test/plain-node/accounts.test.ts' },
    'docs/api.md': {
      sandbox: 'test/processes/docs/reference.test.ts',
      cluster: 'test/platform-node/knative.test.ts',
    },
    'docs/calling.md#kubectl': { served: 'test/platform-node/install.test.ts' },
    'docs/applied.md': { pods: 'test/plain-node/applied.ts' },
    'docs/engines.md': { pods: 'test/plain-node/engines.ts' },
    'docs/doctor.md': { pods: 'test/plain-node/doctor.ts' },
    'docs/expiry.md': { pods: 'test/plain-node/expiry.ts' },
    'docs/logins.md': { pods: 'test/plain-node/logins.ts' },
    'docs/accounts.md': { pods: 'test/plain-node/accounts.test.ts' },
    'docs/worker.md': {
      ci: 'test/unit/docs/pages.test.ts',
      sandbox: 'test/processes/docs/worker.test.ts',
      worker: 'test/processes/docs/worker.test.ts',
      beside: 'test/processes/docs/worker.test.ts',
      cluster: 'test/platform-node/knative.test.ts',
      workerd: 'test/control-plane/worker.test.ts',
      'workerd-certificate': 'test/control-plane/worker.test.ts',
    },
    'docs/testing.md': { ci: 'test/unit/docs/pages.test.ts' },
    'docs/kubectl.md': {
      sandbox: 'test/control-plane/kubectl-plugins.test.ts',
      served: 'test/control-plane/kubectl-plugins.test.ts',
      pods: 'test/plain-node/connect.ts',
    },
    'docs/platform/keeping-in-step.md': {
      cluster: 'test/control-plane/keeping-in-step.test.ts',
      sandbox: 'test/processes/docs/keeping-in-step.test.ts',
    },
    'docs/platform/definitions.md': { check: 'test/processes/docs/adding-an-engine.test.ts' },
    'docs/operations.md': { cluster: 'test/control-plane/operations.test.ts' },
    'docs/platform/restore.md': {
      cluster: 'test/control-plane/restore.test.ts',
      pods: 'test/platform-node/install.test.ts',
    },
    'docs/platform/converting.md': { cluster: 'test/newest-control-plane/convert-docs.test.ts' },
    'docs/platform/trust-anchor.md': {
      cluster: 'test/control-plane/trust-anchor-docs.test.ts',
      served: 'test/control-plane/trust-anchor-docs.test.ts',
    },
    'docs/calling.md#external-secrets': {
      cluster: 'test/engines/external-secrets.test.ts',
      served: 'test/engines/external-secrets.test.ts',
    },
    'examples/rotation/README.md': {
      cluster: 'test/engines/rotation.test.ts',
      served: 'test/engines/rotation.test.ts',
    },
    'docs/calling.md#go': { served: 'test/control-plane/callers-programs.test.ts' },
    'docs/calling.md#python': { served: 'test/control-plane/callers-programs.test.ts' },
    'examples/gitops/README.md': { served: 'test/control-plane/callers-gitops.test.ts' },
    'docs/calling.md#terraform': { served: 'test/control-plane/callers-terraform.test.ts' },
    'docs/calling.md#curl': { served: 'test/control-plane/callers-ci.test.ts' },
    'docs/calling.md#typescript': {
      package: 'test/processes/client-package.test.ts',
      install: 'test/processes/client-package.test.ts',
    },
    'docs/install.md': {
      pods: 'test/plain-node/install.test.ts',
      cluster: 'test/control-plane/standalone.test.ts',
    },
    'docs/install-release.md': { pods: 'test/support/node/install.ts' },
    'docs/releasing.md': { release: 'test/release-tools/release.test.ts' },
    'docs/platform/install-apiservice.md': { pods: 'test/support/node/install.ts' },
    'docs/platform/install-knative.md': {
      pods: 'test/support/node/install.ts',
      'in a pod': 'test/platform-node/knative.test.ts',
    },
    'docs/platform/upgrade-and-uninstall.md': {
      cluster: 'test/control-plane/docs.test.ts',
      served: 'test/control-plane/docs.test.ts',
      pods: 'test/platform-node/disruption.test.ts',
    },
  }
  const shellBlocksOf = async (page: string) => fencesIn((await readPage(page)).text).filter(isForShell)

  test.each(pages.flatMap((page) => (page === CALLING ? callers : page)))('%s', async (page) => {
    for (const { mark = '', block } of await shellBlocksOf(page)) {
      const [, reason] = /^not run: (.{10,})$/.exec(mark) ?? []
      const runner = RUN_BY[page]?.[mark]
      expect(reason ?? runner, `${page}, marked "${mark}":\n${block}`).toBeDefined()
    }
  })

  test.each(Object.entries(RUN_BY))(
    'what is said to run the blocks of %s reads that page',
    async (page, runners) => {
      const marks = new Set((await shellBlocksOf(page)).map(({ mark }) => mark))
      for (const [mark, runner] of Object.entries(runners)) {
        expect(marks, page).toContain(mark)
        expect(await text(runner), runner).toContain(`'${page}'`)
      }
    },
  )

  test('every code block of a page is found, and under its heading', async () => {
    for (const page of pages) {
      const fences = (await text(page)).match(/^ *```/gm) ?? []
      expect(fencesIn(await text(page)).length * 2, page).toBe(fences.length)
    }
    const [first] = fencesIn(await text('docs/platform/install-apiservice.md'))
    expect(first).toMatchObject({ heading: '1. What you need', mark: 'pods', language: 'sh' })
  })
})
