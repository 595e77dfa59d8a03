/** The manual's Markdown, as the site's generator needs it. The pages themselves are written for a Git host. */
import { globSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'

export const ROOT = join(import.meta.dirname, '..')

/** Where a link leads if its target is not a page, such as an example's YAML. */
export const REPOSITORY = 'https://github.com/mintonce/mintonce'

/** The paths of the pages in the repository. */
export const SOURCES: readonly string[] = globSync(
  [
    '{README,CHANGELOG,CONTRIBUTING,SECURITY}.md',
    'docs/**/*.md',
    '{bench,examples}/**/README.md',
    'deploy/*/README.md',
    '{src,controllers,cli}/README.md',
  ],
  { cwd: ROOT },
).map((path) => path.replaceAll('\\', '/'))

export const readSource = (source: string): string => readFileSync(join(ROOT, source), 'utf8')

/** A Git host shows a folder's README.md, and a web server its index. */
export const fileOnSite = (source: string): string => source.replace(/README\.md$/, 'index.md')

/** Where a link in the page `from` leads on the site. */
export function linkOnSite(from: string, link: string): string {
  const [path = '', anchor] = link.split('#')
  const isLocal = path !== '' && !/^\w+:/.test(path)
  if (!isLocal) return link
  const target = posix.join(posix.dirname(from), path)
  if (target.endsWith('.png')) return link.startsWith('.') ? link : `./${link}`

  const page = [target, posix.join(target, 'README.md')].find((each) => SOURCES.includes(each))
  const address = page ? `/${fileOnSite(page)}` : `${REPOSITORY}/tree/main/${target}`
  return anchor === undefined ? address : `${address}#${anchor}`
}

const FENCE = /(^```\w*\n[\s\S]*?^```$)/m
const DIAGRAM = /^```mermaid\n([\s\S]*)```$/
const CODE_OR_LINK = /`[^`\n]*`|\]\(([^)\s]+)\)/g

/** Rewrites a page's links and diagrams. All other code stays as it is. */
export function convertPage(source: string, text: string): string {
  const convertProse = (prose: string) =>
    prose.replace(CODE_OR_LINK, (code, link?: string) => (link ? `](${linkOnSite(source, link)})` : code))
  const convert = (part: string) => (FENCE.test(part) ? convertFence(part) : convertProse(part))
  return text.split(FENCE).map(convert).join('')
}

/** diagrams.js draws these elements in the browser. */
function convertFence(fence: string): string {
  const [, diagram] = DIAGRAM.exec(fence) ?? []
  return diagram === undefined ? fence : `<div data-diagram="${encodeURIComponent(diagram)}"></div>`
}
