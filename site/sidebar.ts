/** The site's sidebar. It follows the manual's table of contents, so that a new page is listed only once. */
import { posix } from 'node:path'
import { fileOnSite, readSource, SOURCES } from './pages.ts'

interface Item {
  readonly text: string
  readonly link: string
}

interface Group {
  readonly text: string
  /** Whether the group starts collapsed. The theme expands the group of the current page. */
  readonly collapsed: boolean
  readonly items: readonly Item[]
}

const CONTENTS = 'docs/README.md'

/** Labels for the pages whose title is ambiguous in the sidebar. */
const LABELS: Readonly<Record<string, string>> = {
  'docs/reference/README.md': 'All reference pages',
}

/** The pages that a text links to, in order. A link to a folder stands for all its pages. */
function findPages(text: string): readonly string[] {
  const paths = [...text.matchAll(/\]\(([^)#]+)/g)].map(([, path = '']) => posix.join('docs', path))
  return paths.flatMap((path) => {
    const inFolder = SOURCES.filter((source) => source.startsWith(`${path}/`)).toSorted()
    return SOURCES.includes(path) ? [path] : inFolder
  })
}

function itemOf(source: string): Item {
  const [, title = source] = /^# (.*)$/m.exec(readSource(source)) ?? []
  // The theme recognizes the current page only by its route, which has no file extension.
  const route = `/${fileOnSite(source)}`.replace(/(?:(?<=\/)index)?\.md$/, '')
  return { text: LABELS[source] ?? title.replaceAll('`', ''), link: route }
}

/** A group for each section of the table of contents. A page stands in the first group that names it. */
export function buildSidebar(): readonly Group[] {
  const [, ...sections] = readSource(CONTENTS).split(/^## /m)
  const listed = new Set<string>()
  return sections.map((section) => {
    const pages = [...new Set(findPages(section))].filter((page) => !listed.has(page))
    for (const page of pages) listed.add(page)
    return { text: section.slice(0, section.indexOf('\n')), collapsed: true, items: pages.map(itemOf) }
  })
}
