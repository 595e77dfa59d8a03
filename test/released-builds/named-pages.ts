/** The places in the manual to which a release's messages and manifests send their readers. */
import { anchorOf, anchorsOf } from '../../dev/reference/markdown.ts'
import { succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import type { Release } from '../support/tools/releases.ts'

export interface Mention {
  readonly file: string
  readonly page: string
  readonly anchor?: string | undefined
  readonly heading?: string | undefined
  /** A field or a setting that the reader is told to look up. */
  readonly term?: string | undefined
}

/** A Markdown file is left out, because its links lead to the pages of the same checkout. */
const SHIPPED = ['src', 'deploy', 'knative', 'dev/release/chart', 'examples', ':!*.md']

const PAGE = /(?<page>docs\/[\w/.-]+\.md|(?<![\w/])README\.md)(?:#(?<anchor>[\w-]+))?/.source
const quoted = (name: string) => `\\\\?"(?<${name}>[A-Z][^"\\\\]*)\\\\?"`
const TERM = /see (?<term>[a-z]+[A-Z_]\w+)/.source
const MENTION = new RegExp(
  `(?:(?:${quoted('before')}|${TERM}) in (?:mintonce\\\\?'s )?)?${PAGE}(?:(?:, | \\()${quoted('after')})?`,
  'g',
)

/** No user sees the comments of the code. A constant that holds a page is written out where it is used. */
function toMessages(code: string): string {
  let text = code.replace(/^\s*(\/\/|\/\*|\*).*/gm, '')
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

/** Reads the Git history, and builds nothing. */
export async function readMentions(release: Release): Promise<readonly Mention[]> {
  const git = (...args: string[]) => succeed('git', args, { cwd: ROOT })
  const found = await git('grep', '-lI', '-e', '\\.md', release, '--', ...SHIPPED)
  const mentions: Mention[] = []
  for (const file of found.trim().split('\n')) mentions.push(...findMentions(file, await git('show', file)))
  return mentions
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
