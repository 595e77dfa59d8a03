/** Bounds the memory and the time that a YAML text can take. */
import { CST, isAlias, isCollection, isNode, isPair, Lexer, type LineCounter, Parser } from 'yaml'

/** The memory that parsing needs depends on the tokens, not on the bytes. This many fit into a container with 1 GiB. */
const MAX_TOKENS = 1_500_000
const TOO_MANY_TOKENS = `has a document with more than ${MAX_TOKENS / 1e6} million YAML tokens: if it is a List, split it into several documents or files`

/** The parser splits a scalar into lines, each of which needs as much memory as a token. */
function countLines(lexeme: string): number {
  let lines = 0
  for (let at = lexeme.indexOf('\n'); at >= 0; at = lexeme.indexOf('\n', at + 1)) lines++
  return Math.max(lines, 1)
}

/**
 * Yields one document at a time, so that only its syntax tree is in memory. The tree of a List would still be too large.
 * Its items from the second on therefore go to `onItem` as soon as they are complete, each as a document of its own,
 * together with the offset of the List. That stops at the first anchor, to which a later item could refer.
 */
export function* readSyntax(
  text: string,
  lineCounter: LineCounter,
  onItem: (item: CST.Document, listOffset: number) => void,
): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine)
  lineCounter.addNewLine(0)
  let count = 0
  let countAfterFirstItem = 0
  let hasAnchor = false
  for (const lexeme of new Lexer().lex(text)) {
    count += countLines(lexeme)
    if (count > MAX_TOKENS) throw new Error(TOO_MANY_TOKENS)
    for (const token of parser.next(lexeme)) {
      yield token
      // In text that is not YAML, such as an SQL dump, every further token would be another error.
      if (token.type === 'error') return
      if (token.type === 'document') [count, hasAnchor] = [0, false]
    }

    hasAnchor ||= lexeme.startsWith('&')
    const items = hasAnchor ? [] : findOpenItems(parser.stack)
    if (items.length === 1) countAfterFirstItem = count
    const value = items.length === 3 && findObjectIn(items[1])
    if (!value) continue
    items.splice(1, 1)
    count = countAfterFirstItem
    onItem({ type: 'document', offset: value.offset, start: [], value }, parser.stack[0]?.offset ?? 0)
  }
  yield* parser.end()
}

/** The items so far, while the parser is within the `items` of a List. */
function findOpenItems([, root, list]: readonly CST.Token[]): CST.CollectionItem[] {
  const isSequence =
    list?.type === 'block-seq' || (list?.type === 'flow-collection' && list.start.type === 'flow-seq-start')
  const key = isSequence && CST.isCollection(root) ? root.items.at(-1)?.key : undefined
  return isSequence && CST.isScalar(key) && /^(["']?)items\1$/.test(key.source) ? list.items : []
}

/** Undefined if the item has anything besides a dash or comma and a collection, so that the composer gets to check it. */
function findObjectIn(item: CST.CollectionItem | undefined): CST.Token | undefined {
  const { start = [], key, sep = [], value } = item ?? {}
  const [mark, ...others] = [...start, ...sep].filter(
    ({ type }) => !['space', 'newline', 'comment'].includes(type),
  )
  // Until a flow sequence is closed, the parser takes each item for a key.
  const object = mark?.type === 'comma' && !value ? key : mark?.type === 'seq-item-ind' && value
  return object && others.length === 0 && CST.isCollection(object) ? object : undefined
}

/** The parser takes quadratic time to resolve aliases. */
const MAX_ALIASES = 50_000
/** A few lines of nested aliases can stand for billions of values. */
const MAX_REPEATED_VALUES = 2_000_000

const TOO_MANY_ALIASES = `has a document with more than ${MAX_ALIASES.toLocaleString('en')} aliases (*): split it into several documents`
const TOO_MANY_VALUES = `has aliases (*) that repeat more than ${MAX_REPEATED_VALUES / 1e6} million keys and values: split it into several files`

/** Returns a function that checks the contents of each document of one text. */
export function createAliasCheck(): (contents: unknown) => void {
  let repeatedValues = 0
  return (contents) => {
    const sizeByAnchor = new Map<string, number>()
    let aliases = 0

    function countAlias(size: number): number {
      repeatedValues += size
      if (++aliases > MAX_ALIASES) throw new Error(TOO_MANY_ALIASES)
      if (repeatedValues > MAX_REPEATED_VALUES) throw new Error(TOO_MANY_VALUES)
      return size
    }

    function sizeOf(node: unknown): number {
      if (isPair(node)) return sizeOf(node.key) + sizeOf(node.value)
      if (isAlias(node)) return countAlias(sizeByAnchor.get(node.source) ?? 1)
      const size = isCollection(node) ? node.items.reduce<number>((sum, item) => sum + sizeOf(item), 1) : 1
      if (isNode(node) && node.anchor) sizeByAnchor.set(node.anchor, size)
      return size
    }
    sizeOf(contents)
  }
}
