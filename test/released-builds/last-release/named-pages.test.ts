/** A released message stays in clusters and logs for years. To move a section, leave its heading with a link. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/root.ts'
import { RELEASES } from '../../support/tools/releases.ts'
import { findMentions, findMissing, type Mention, readMentions } from '../named-pages.ts'

function readToday(page: string): string | undefined {
  return existsSync(join(ROOT, page)) ? readFileSync(join(ROOT, page), 'utf8') : undefined
}

const listMissing = (mentions: readonly Mention[], read: typeof readToday) =>
  mentions.flatMap((mention) => {
    const missing = findMissing(mention, read(mention.page))
    return missing ? `${mention.file} names ${missing}` : []
  })

test.each(RELEASES)('the manual has every page, heading and anchor that %s names', async (release) => {
  const mentions = await readMentions(release)
  expect(mentions).not.toEqual([])
  expect(listMissing(mentions, readToday)).toEqual([])
})

test('a manual that has lost a page, a heading or a word fails', async () => {
  const mentions = await readMentions('e474de5e')
  const readDamaged = (page: string) =>
    page === 'docs/dual-password.md'
      ? undefined
      : readToday(page)?.replace(/^#+ (When something is wrong|Open sessions)$|allowOpenSessions/gm, '')
  expect(listMissing(mentions, readDamaged)).toEqual(
    expect.arrayContaining([
      'e474de5e:deploy/monitoring/alerts.yaml names the anchor docs/operations.md#when-something-is-wrong',
      expect.stringMatching(/:src\/.* names the heading "Open sessions" in docs\/operations.md$/),
      expect.stringMatching(/:src\/.* names the word allowOpenSessions in docs\/account-sets-login.md$/),
      expect.stringMatching(/:src\/.* names the page docs\/dual-password.md$/),
    ]),
  )
})

test.each([
  ['a.ts', `const PAGE = 'docs/tls.md'\nconst advice = \`see \${PAGE}#gone\``, 'the anchor docs/tls.md#gone'],
  [
    'a.ts',
    `const DOCS = 'docs'\nconst advice = \`see "Gone" in \${DOCS}/tls.md\``,
    'the heading "Gone" in docs/tls.md',
  ],
  ['a.json', '"See docs/tls.md, \\"Gone\\"."', 'the heading "Gone" in docs/tls.md'],
  ['a.yaml', '# Follow "Long\n# gone" in\n# docs/tls.md.', 'the heading "Long gone" in docs/tls.md'],
  ['a.yaml', 'runbook_url: https://example.org/blob/main/docs/tls.md#gone', 'the anchor docs/tls.md#gone'],
])('finds the mention in %s: %j', (file, content, missing) => {
  const page = '# A\n\n```sh\n# Gone\n```\n'
  expect(listMissing(findMentions(file, content), () => page)).toEqual([`${file} names ${missing}`])
})
