/** The site's sidebar. It follows the manual's table of contents, so that a new page is listed only once. */
import { posix } from 'node:path'
import { fileOnSite, readSource, SOURCES } from './pages.ts'

interface Item {
  readonly text: string
  readonly link: string
}

interface Group {
  readonly text: string
  readonly items: readonly Item[]
}

const CONTENTS = 'docs/README.md'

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
  return { text: title.replaceAll('`', ''), link: `/${fileOnSite(source)}` }
}

/** A group for each section of the table of contents. A page stands in the first group that names it. */
export function buildSidebar(): readonly Group[] {
  const [, ...sections] = readSource(CONTENTS).split(/^## /m)
  const listed = new Set<string>()
  return sections.map((section) => {
    const pages = [...new Set(findPages(section))].filter((page) => !listed.has(page))
    for (const page of pages) listed.add(page)
    return { text: section.slice(0, section.indexOf('\n')), items: pages.map(itemOf) }
  })
}
