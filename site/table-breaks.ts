/** Lets long identifiers in tables wrap between their parts. CSS alone would break them at any letter. */

/** A node of the HTML syntax tree (hast) that the site's generator passes to a plugin. */
interface HtmlNode {
  readonly type: string
  readonly tagName?: string
  readonly value?: string
  children?: readonly HtmlNode[]
}

/** The maximum length of an identifier that stays on one line. */
const LONGEST_UNBROKEN = 23

const AFTER_SPACE = /(?<= )/
const AFTER_PUNCTUATION = /(?<=[\w\])][./_=,:|]+)(?=[^\s./_=,:|])/
const BEFORE_CAPITAL = /(?<=[a-z])(?=[A-Z])/
const CHUNK = new RegExp(`.{1,${LONGEST_UNBROKEN}}`, 'gsu')

const WORD_BREAK = { type: 'element', tagName: 'wbr', properties: {}, children: [] }

const splitIfLong = (text: string, boundary: RegExp): readonly string[] =>
  text.trim().length > LONGEST_UNBROKEN ? text.split(boundary) : [text]

/** Splits a long word after its punctuation, then before its capital letters, and as a last resort by length. */
export const splitWord = (word: string): readonly string[] =>
  splitIfLong(word, AFTER_PUNCTUATION)
    .flatMap((part) => splitIfLong(part, BEFORE_CAPITAL))
    .flatMap((part) => part.match(CHUNK) ?? [])

function withBreaks(text: string): readonly HtmlNode[] {
  const toNodes = (value: string, index: number) => [
    ...(index > 0 ? [WORD_BREAK] : []),
    { type: 'text', value },
  ]
  const words = text.split(AFTER_SPACE).map(splitWord)
  if (words.every((parts) => parts.length === 1)) return [{ type: 'text', value: text }]
  return words.flatMap((parts) => parts.flatMap(toNodes))
}

/** Inserts `<wbr>` elements into the tables below `node`. They do not change the text that a reader copies. */
export function addBreaksToTables(node: HtmlNode): void {
  if (node.tagName === 'table') addBreaks(node)
  else node.children?.forEach(addBreaksToTables)
}

function addBreaks(node: HtmlNode): void {
  if (!node.children) return
  node.children.forEach(addBreaks)
  node.children = node.children.flatMap((child) =>
    child.type === 'text' ? withBreaks(child.value ?? '') : child,
  )
}
