/** The places in the manual to which messages, manifests and examples send their readers. */
import { globSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { anchorOf, anchorsOf } from '../../../dev/reference/markdown.ts'
import { ROOT } from '../../support/root.ts'

export interface Mention {
  readonly file: string
  readonly page: string
  readonly anchor?: string | undefined
  readonly heading?: string | undefined
  /** A field or a setting that the reader is told to look up. */
  readonly term?: string | undefined
}

const PAGE = /(?<page>(?:docs|examples|deploy)\/[\w/.-]+\.md|(?<![\w/])README\.md)(?:#(?<anchor>[\w-]+))?/
  .source
const quoted = (name: string) => `\\\\?"(?<${name}>[A-Z][^"\\\\]*)\\\\?"`
const TERM = /see (?<term>[a-z]+[A-Z_]\w+)/.source
const MENTION = new RegExp(
  `(?:(?:${quoted('before')}|${TERM}) in (?:mintonce\\\\?'s )?)?${PAGE}(?:(?:, | \\()${quoted('after')})?`,
  'g',
)

/** Writes out a constant that holds a page wherever it is used. */
function toMessages(code: string): string {
  let text = code
  for (const [, name, value = ''] of code.matchAll(/const (\w+) = '([^'\n]*docs\b[^'\n]*)'/g))
    text = text.replaceAll(`\${${name}}`, value)
  return text
}

export function findMentions(file: string, content: string): readonly Mention[] {
  const text = /\.tsx?$/.test(file) ? toMessages(content) : content
  const unwrapped = text.replace(/\n\s*(# )?/g, ' ')
  return [...unwrapped.matchAll(MENTION)].map(({ groups }) => {
    const { page = '', anchor, before, after, term } = groups ?? {}
    return { file, page, anchor, heading: before ?? after, term }
  })
}

/** Skips Markdown files, whose links have their own test. */
export function readMentions(): readonly Mention[] {
  return globSync('{src,controllers,cli,deploy,knative,examples}/**', { cwd: ROOT, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.md'))
    .map((entry) => join(entry.parentPath, entry.name))
    .flatMap((path) => findMentions(relative(ROOT, path), readFileSync(path, 'utf8')))
}

/** What a reader who follows the mention would not find. `text` is undefined if the page is gone. */
export function findMissing({ page, anchor, heading, term }: Mention, text: string | undefined) {
  if (text === undefined) return `the page ${page}`
  const prose = text.replace(/^```[\s\S]*?^```$/gm, '')
  const headings = [...prose.matchAll(/^#+ (.*)/gm)].map(([, title = '']) => anchorOf(title))
  if (anchor && !anchorsOf(prose).includes(anchor)) return `the anchor ${page}#${anchor}`
  // A long heading is quoted by its first words.
  const hasHeading = (quote: string) => headings.some((each) => `${each}-`.startsWith(`${anchorOf(quote)}-`))
  if (heading && !hasHeading(heading)) return `the heading "${heading}" in ${page}`
  if (term && !text.includes(term)) return `the word ${term} in ${page}`
  return undefined
}
