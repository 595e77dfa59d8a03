import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/root.ts'
import { findMentions, findMissing, type Mention, readMentions } from './named-pages.ts'

function readIfExists(page: string): string | undefined {
  return existsSync(join(ROOT, page)) ? readFileSync(join(ROOT, page), 'utf8') : undefined
}

const listMissing = (mentions: readonly Mention[], read: typeof readIfExists) =>
  mentions.flatMap((mention) => {
    const missing = findMissing(mention, read(mention.page))
    return missing ? `${mention.file} names ${missing}` : []
  })

test('every page, heading and anchor that a message, manifest or example names exists', () => {
  const mentions = readMentions()
  expect(mentions).not.toEqual([])
  expect(listMissing(mentions, readIfExists)).toEqual([])
})

test('reports a missing page', () => {
  const mentions = findMentions('a.yaml', '# See docs/gone.md.')
  expect(listMissing(mentions, readIfExists)).toEqual(['a.yaml names the page docs/gone.md'])
})

test.each([
  [
    'a.ts',
    `const PAGE = 'docs/databases/tls-for-clients.md'\nconst advice = \`see \${PAGE}#gone\``,
    'the anchor docs/databases/tls-for-clients.md#gone',
  ],
  [
    'a.ts',
    `const DOCS = 'docs'\nconst advice = \`see "Gone" in \${DOCS}/databases/tls-for-clients.md\``,
    'the heading "Gone" in docs/databases/tls-for-clients.md',
  ],
  [
    'a.json',
    '"See docs/databases/tls-for-clients.md, \\"Gone\\"."',
    'the heading "Gone" in docs/databases/tls-for-clients.md',
  ],
  [
    'a.yaml',
    '# Follow "Long\n# gone" in\n# docs/databases/tls-for-clients.md.',
    'the heading "Long gone" in docs/databases/tls-for-clients.md',
  ],
  [
    'a.yaml',
    'runbook_url: https://example.org/blob/main/docs/databases/tls-for-clients.md#gone',
    'the anchor docs/databases/tls-for-clients.md#gone',
  ],
])('finds the mention in %s: %j', (file, content, missing) => {
  const page = '# A\n\n```sh\n# Gone\n```\n'
  expect(listMissing(findMentions(file, content), () => page)).toEqual([`${file} names ${missing}`])
})
