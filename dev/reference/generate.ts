/** `npm run docs:reference` writes the generated pages of the manual. A test fails if they are stale. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ALERTS_PAGE } from './alerts-page.ts'
import { CHARTS_PAGE, chartsPage } from './charts-page.ts'
import { commandsPage } from './commands-page.ts'
import { KIND_PAGES } from './kind-pages.ts'
import { type Page, render, table } from './markdown.ts'
import { TABLE_PAGES } from './table-pages.ts'

export const FOLDER = 'docs/reference'

const PAGES = [...KIND_PAGES, ...TABLE_PAGES, ALERTS_PAGE]

const CONTENTS: Omit<Page, 'subject'> = {
  file: 'README.md',
  title: 'Reference',
  sources: ['dev/reference'],
  blocks: [
    table(
      ['page', 'contents'],
      PAGES.map(({ file, title, subject }) => [`[${title}](${file})`, subject]),
    ),
    '`kubectl explain` shows the same descriptions of fields, as in `kubectl explain accountset.spec.server.host`.',
    'You can also look up [the commands](commands.md), [the routes of the API](api.md), [the settings](configuration.md), and [the fields of an account Secret](../mint-service/accounts-and-engines.md#fields).',
  ],
}

/** The text of each page, by its path in the repository. */
export function generatePages(): ReadonlyMap<string, string> {
  const reference = [CONTENTS, ...PAGES].map((page) => [`${FOLDER}/${page.file}`, render(page)] as const)
  return new Map([...reference, ['docs/reference/commands.md', commandsPage()], [CHARTS_PAGE, chartsPage()]])
}

if (import.meta.main) {
  // In a terminal, commander would wrap the help at the window's width.
  process.stdout.isTTY = false
  const pages = generatePages()
  const root = join(import.meta.dirname, '../..')
  for (const [path, text] of pages) await writeFile(join(root, path), text)
}
