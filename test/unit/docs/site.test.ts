import { expect, test } from 'vitest'
import { convertPage, linkOnSite, REPOSITORY, SOURCES } from '../../../site/pages.ts'
import { buildSidebar } from '../../../site/sidebar.ts'
import { PAGES } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'
import { MOVED } from './moved-pages.ts'

test.each([
  ['README.md', 'docs/leak.md#open-sessions', '/docs/leak.md#open-sessions'],
  ['docs/leak.md', 'kubectl.md#the-tunnel', '/docs/kubectl.md#port-forwarding'],
  ['docs/leak.md', '../README.md', '/index.md'],
  ['docs/leak.md', 'reference', '/docs/reference/index.md'],
  ['docs/leak.md', '#limits', '#limits'],
  ['docs/leak.md', 'https://semver.org/', 'https://semver.org/'],
  ['docs/teams.md', '../examples/quick-start', `${REPOSITORY}/tree/main/examples/quick-start`],
  ['README.md', 'docs/images/page.png', './docs/images/page.png'],
])('in %s, the link %s leads to %s', (page, link, expected) => {
  expect(linkOnSite(page, link)).toBe(expected)
})

test('code that looks like a link is unchanged', () => {
  const code = '`a[0](b)`\n\n```js\nc[1](d)\n```\n'
  expect(convertPage('docs/teams.md', `${code}[\`leak\`](leak.md)`)).toBe(`${code}[\`leak\`](/docs/leak.md)`)
})

test('the site has every page, and its sidebar lists each guide once', () => {
  expect(SOURCES).toEqual(expect.arrayContaining([...PAGES]))
  const links = buildSidebar().flatMap(({ items }) => items.map(({ link }) => link))
  expect(links).toEqual([...new Set(links)])
  for (const page of PAGES.filter((each) => /^docs\/(?!.*README)/.test(each))) {
    const hasMoved = MOVED.some((name) => page === `docs/${name}`)
    expect(links.includes(`/${page}`), page).toBe(!hasMoved)
  }
})

test('neither npm ci nor the package includes the site or its dependencies', async () => {
  const { files } = JSON.parse(await readText('package.json'))
  expect(files.filter((pattern: string) => pattern.includes('site'))).toEqual([])
  expect(await readText('package-lock.json')).not.toMatch(/rspress|mermaid/)
})
