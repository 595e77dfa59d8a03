import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { convertPage, linkOnSite, REPOSITORY, SOURCES } from '../../../site/pages.ts'
import { buildSidebar } from '../../../site/sidebar.ts'
import { splitWord } from '../../../site/table-breaks.ts'
import { PAGES } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'

test.each([
  [
    'README.md',
    'docs/operations/leaked-passwords.md#open-sessions',
    '/docs/operations/leaked-passwords.md#open-sessions',
  ],
  [
    'docs/operations/leaked-passwords.md',
    '../people/connecting-with-kubectl.md#installation',
    '/docs/people/connecting-with-kubectl.md#installation',
  ],
  ['docs/operations/leaked-passwords.md', '../../README.md', '/index.md'],
  ['docs/operations/leaked-passwords.md', '../reference', '/docs/reference/index.md'],
  ['docs/operations/leaked-passwords.md', '#limits', '#limits'],
  ['docs/operations/leaked-passwords.md', 'https://semver.org/', 'https://semver.org/'],
  [
    'docs/people/teams.md',
    '../../examples/getting-started',
    `${REPOSITORY}/tree/main/examples/getting-started`,
  ],
  ['README.md', 'docs/people/web-ui.png', './docs/people/web-ui.png'],
])('in %s, the link %s leads to %s', (page, link, expected) => {
  expect(linkOnSite(page, link)).toBe(expected)
})

test('code that looks like a link is unchanged', () => {
  const code = '`a[0](b)`\n\n```js\nc[1](d)\n```\n'
  expect(convertPage('docs/people/teams.md', `${code}[\`leak\`](../operations/leaked-passwords.md)`)).toBe(
    `${code}[\`leak\`](/docs/operations/leaked-passwords.md)`,
  )
})

test('the site has every page, and its sidebar lists each guide once', () => {
  expect(SOURCES).toEqual(expect.arrayContaining([...PAGES]))
  const links = buildSidebar().flatMap(({ items }) => items.map(({ link }) => link))
  expect(links).toEqual([...new Set(links)])
  for (const page of PAGES.filter((each) => /^docs\/(?!.*README|contributing)/.test(each)))
    expect(links).toContain(`/${page.replace(/\.md$/, '')}`)
})

test('the sidebar has its own label for a page with an ambiguous title', () => {
  expect(buildSidebar().flatMap(({ items }) => items)).toContainEqual({
    text: 'All reference pages',
    link: '/docs/reference/',
  })
})

test.each([
  ['spec.server.host', ['spec.server.host']],
  ['status.users[].sessions.addresses', ['status.', 'users[].', 'sessions.', 'addresses']],
  ['MINTONCE_AUTHENTICATION_CONFIG', ['MINTONCE_', 'AUTHENTICATION_', 'CONFIG']],
  ['ValidatingAdmissionPolicyBinding', ['Validating', 'Admission', 'Policy', 'Binding']],
  ['0'.repeat(25), ['0'.repeat(23), '00']],
])('in a table, %s can wrap as %j', (word, parts) => {
  expect(splitWord(word)).toEqual(parts)
})

test('CONTRIBUTING.md lists the pages in docs/contributing, which are not in the sidebar', async () => {
  const text = await readText('CONTRIBUTING.md')
  const pages = PAGES.filter((page) => dirname(page) === 'docs/contributing')
  expect(pages).not.toEqual([])
  for (const page of pages) expect(text).toContain(`](${page})`)
})

test('neither npm ci nor the package includes the site or its dependencies', async () => {
  const { files } = JSON.parse(await readText('package.json'))
  expect(files.filter((pattern: string) => pattern.includes('site'))).toEqual([])
  expect(await readText('package-lock.json')).not.toMatch(/rspress|mermaid/)
})
