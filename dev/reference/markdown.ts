/** The Markdown of a page in docs/reference. */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

export interface Page {
  readonly file: string
  readonly title: string
  /** What the page has, for the table of contents. */
  readonly subject: string
  /** The paths in the repository from which the page is generated. */
  readonly sources: readonly string[]
  /** Headings, paragraphs and tables. */
  readonly blocks: readonly string[]
}

export const code = (text: string): string => `\`${text}\``

export const listOf = (items: readonly string[], type: 'conjunction' | 'disjunction'): string =>
  new Intl.ListFormat('en-GB', { type }).format(items)

export function render({ title, sources, blocks }: Omit<Page, 'subject'>): string {
  const from = listOf(sources, 'conjunction')
  const notice = `<!-- Do not edit: "npm run docs:reference" generates this page from ${from}. -->`
  return `${[`# ${title}`, notice, ...contentsOf(blocks), ...blocks].join('\n\n')}\n`
}

/** A line of links to the page's sections, if it has several. */
function contentsOf(blocks: readonly string[]): readonly string[] {
  const headings = blocks.filter((block) => block.startsWith('## ')).map((block) => block.slice('## '.length))
  const links = headings.map((heading) => `[${heading}](#${anchorOf(heading)})`)
  return links.length > 1 ? [links.join(' · ')] : []
}

/** The anchor that a Git host gives to a heading. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-')

const headingsOf = (page: string): readonly string[] =>
  Array.from(page.matchAll(/^#+ (.*)$/gm), ([, heading = '']) => heading)

export const anchorsOf = (page: string): readonly string[] => headingsOf(page).map(anchorOf)

export function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  // A bar ends a cell even inside a code span.
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  const headers = columns.map((column) => column.charAt(0).toUpperCase() + column.slice(1))
  return [line(headers), `|${'---|'.repeat(columns.length)}`, ...rows.map(line)].join('\n')
}

/** A table with a row for each key. A key's value is the rest of its row. */
export function tableByName(
  columns: readonly string[],
  entries: Readonly<Record<string, string | readonly string[]>>,
): string {
  const rows = Object.entries(entries).map(([name, cells]) => [code(name), cells].flat())
  return table(columns, rows)
}

const CODE_SPAN = /(`[^`]*`)/
const MARKUP = /[\\<*_[]/g
const PAGE_PATH = /(?:docs|examples|deploy)\/[\w/-]+\.md(#[\w-]+)?/g

/** Returns the title of the page at `path`, followed by the heading of the section if the path has an anchor. */
function labelOf(path: string): string {
  const [file, anchor] = path.split('#')
  const page = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
  const [title = path, ...headings] = headingsOf(page)
  const section = headings.find((heading) => anchorOf(heading) === anchor)
  return section ? `${title}: ${section}` : title
}

/** Converts text that is written for a terminal. Code spans stay, and the path of a page becomes a link. */
export function fromPlainText(text: string): string {
  const link = (path: string) => `[${labelOf(path)}](${posix.relative('docs/reference', path)})`
  const convert = (part: string) => part.replace(MARKUP, '\\$&').replace(PAGE_PATH, link)
  const parts = text.replaceAll('\n', ' ').split(CODE_SPAN)
  return parts.map((part) => (CODE_SPAN.test(part) ? part : convert(part))).join('')
}
