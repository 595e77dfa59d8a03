import { access, readdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { anchorsOf } from '../../../dev/reference/markdown.ts'
import { exampleDefinitions } from '../../support/backends/manifests.ts'
import { codeOf, fencesOf, PAGES } from '../../support/pages/code.ts'
import { readObjects, readPage, readText, scriptsIn } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'

test.each(PAGES)('%s: every link resolves', async (page) => {
  const links = [...(await readText(page)).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)]
  for (const [link, path = '', anchor] of links) {
    const linked = path === '' ? page : join(dirname(page), path)
    // It may be a folder.
    await access(join(ROOT, linked))
    if (anchor !== undefined) expect(anchorsOf(await readText(linked)), link).toContain(anchor)
  }
})

// Outside a clone, npx would fetch a stranger's package. A pod has no such command, so `kubectl exec` names the file.
test.each(PAGES)('%s: the command is spelled mintonce', async (page) => {
  const otherSpelling = /(npx|npm exec)( -\S*)* mintonce|bin\/mintonce |node (cli\/cli\.ts|dist\/cli\.js)/
  const lines = (await readText(page)).split('\n').filter((line) => !/^kubectl .*exec /.test(line))
  expect(lines.filter((line) => otherSpelling.test(line))).toEqual([])
})

const HERE_DOCUMENT = /<<-? ?'?(\w+)'?.*\n[\s\S]*?^\1$/gm

// An interactive zsh treats a comment as a command or as arguments. The sed of macOS requires an argument after -i.
test.each(PAGES)('%s: shell blocks can be pasted into zsh on macOS', (page) => {
  const lines = fencesOf(page)
    .filter(({ language }) => language === 'sh')
    .flatMap(({ block }) => block.replace(HERE_DOCUMENT, '').split('\n'))
  expect(lines.filter((line) => /(^|\s)#|\bsed -i /.test(line))).toEqual([])
})

test('docs/ contains only its index and folders', async () => {
  const entries = await readdir(join(ROOT, 'docs'), { withFileTypes: true })
  expect(entries.filter((entry) => !entry.isDirectory()).map(({ name }) => name)).toEqual(['README.md'])
})

test.each(PAGES.filter((page) => /^docs\/[\w-]+\/[a-z-]+\.md$/.test(page)))(
  '%s is named after its title',
  async (page) => {
    const [, title = ''] = /^# (.*)/m.exec(await readText(page)) ?? []
    expect(basename(page, '.md')).toBe(title.toLowerCase().replace(/\W+/g, '-'))
  },
)

test('admin-user.sql transfers the users with the script of docs/reference/database-users.md', async () => {
  const script = codeOf('#login-postgresql-upgrade')
  const transfer = script.slice(script.indexOf('DO $$'))
  expect(transfer).toContain('GRANTED BY')
  expect(await readText('examples/account-sets/admin-user.sql')).toContain(transfer)
})

test('the npm scripts that pages name exist', async () => {
  const { scripts } = JSON.parse(await readText('package.json'))
  for (const page of PAGES)
    for (const name of scriptsIn(await readPage(page))) expect(Object.keys(scripts), page).toContain(name)
})

test('the documented engine definition matches the one in the engine tests', () => {
  const [, postgres = ''] = /<<'EOF'\n([\s\S]*?)^EOF$/m.exec(codeOf('#apiservice-accounts')) ?? []
  expect(JSON.parse(postgres)).toEqual(Object(exampleDefinitions()[0]).spec.credentials)
})

test('docs/mint-service/accounts-and-engines.md shows the Secret of its Traefik example', async () => {
  const [secret] = (await readText('examples/any-cluster/traefik.yaml')).split('---')
  expect(await readText('docs/mint-service/accounts-and-engines.md')).toContain(secret)
})

const yamlIn = (page: string) =>
  fencesOf(page).flatMap(({ language, block }) => (language === 'yaml' ? [parse(block)] : []))

test("the README and the quick start show their example's AccountSet, Login and variable", async () => {
  const [accountSet] = await readObjects('examples/getting-started/orders.yaml')
  const [, login, deployment] = await readObjects('examples/getting-started/shop.yaml')
  const [{ env }] = deployment.spec.template.spec.containers
  expect(yamlIn('README.md').slice(1)).toEqual([accountSet])
  expect(yamlIn('docs/getting-started/quick-start.md')).toEqual([accountSet, login, { env }])
})

test('the README shows an excerpt of the definition that the sandbox serves', () => {
  const [excerpt] = yamlIn('README.md')
  const { format, accounts } = Object(exampleDefinitions()[0]).spec.credentials
  expect(excerpt).toEqual({ credentials: { format: { name: format.name }, accounts: accounts.slice(0, 1) } })
})

test("docs/people/teams.md shows its example's team and RBAC", async () => {
  const [{ spec }] = await readObjects('examples/getting-started/orders.yaml')
  const [team, rbac] = fencesOf('docs/people/teams.md').filter(({ language }) => language === 'yaml')
  expect(parse(team?.block ?? '')).toEqual({ spec: { teams: spec.teams } })
  expect(rbac?.block).toBe(await readText('examples/account-sets/team-rbac.yaml'))
})

test('the tests build the version of oauth2-proxy that the web UI example runs', async () => {
  const [proxy] = await readObjects('examples/page/proxy.yaml')
  const [, version] = proxy.spec.template.spec.containers[0].image.split(':')
  expect(await readText('test/support/tools/go/oauth2-proxy/go.mod')).toContain(
    `/oauth2-proxy/v7 ${version} `,
  )
})

test('the GitOps example has the database of docs/databases/using-cloudnativepg.md', async () => {
  expect(await readText('examples/gitops/database/postgres.yaml')).toBe(
    await readText('examples/any-cluster/postgres.yaml'),
  )
})

test('the rotation example only adds to that Cluster', async () => {
  const cluster = (await readObjects('examples/rotation/database.yaml')).at(-1)
  const { managed } = cluster.spec
  managed.roles = managed.roles.filter(({ name }: { name: string }) => !['web-a', 'web-b'].includes(name))
  expect(cluster).toEqual((await readObjects('examples/any-cluster/postgres.yaml')).at(-1))
})

test('the documented overlays use the current version', async () => {
  const { version } = JSON.parse(await readText('package.json'))
  const page = await readText('docs/platform/installing-on-a-platform.md')
  expect(new Set(page.match(/(?<=newTag: ).*/g))).toEqual(new Set([version]))
  expect(page).toContain(`docker build -t registry.example.org/mintonce:${version} .`)
})
