/** Bounds the memory and the time that a YAML text can take. */
import {
  type Alias,
  CST,
  isAlias,
  isCollection,
  isNode,
  isPair,
  isScalar,
  Lexer,
  type LineCounter,
  type Node,
  Parser,
} from 'yaml'

/**
 * The most tokens in one document. The memory for parsing depends on the tokens, not on the bytes, and this many fit
 * into a container with 1 GiB.
 */
const MAX_TOKENS = 1_500_000
const TOO_MANY_TOKENS = `has a document with more than ${MAX_TOKENS / 1e6} million YAML tokens: if it is a List, split it into several documents or files`

/**
 * Counts the line breaks in a lexeme, but returns at least 1. The parser splits a scalar into lines, each of which
 * needs as much memory as a token.
 */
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

/**
 * Returns the collection in a list item. Returns undefined if the item has anything besides a dash or comma and a
 * collection, so that the composer gets to check it.
 */
function findObjectIn(item: CST.CollectionItem | undefined): CST.Token | undefined {
  const { start = [], key, sep = [], value } = item ?? {}
  const [mark, ...others] = [...start, ...sep].filter(
    ({ type }) => !['space', 'newline', 'comment'].includes(type),
  )
  // Until a flow sequence is closed, the parser takes each item for a key.
  const object = mark?.type === 'comma' && !value ? key : mark?.type === 'seq-item-ind' && value
  return object && others.length === 0 && CST.isCollection(object) ? object : undefined
}

/** The most aliases in one document. The parser takes quadratic time to resolve them. */
const MAX_ALIASES = 50_000
/** The most keys and values that aliases may repeat in one text. A few lines of nested aliases can stand for billions. */
const MAX_REPEATED_VALUES = 2_000_000
/** The most text that aliases may repeat. An alias shares its text only until the object is written as JSON. */
const MAX_REPEATED_MIB = 32
/**
 * The deepest nesting of a value that an alias repeats. A chain of aliases can nest values so deeply that copying them
 * overflows the stack.
 */
const MAX_REPEATED_DEPTH = 500

const TOO_MANY_ALIASES = `has a document with more than ${MAX_ALIASES.toLocaleString('en')} aliases (*): split it into several documents`
const TOO_MANY_VALUES = `has aliases (*) that repeat more than ${MAX_REPEATED_VALUES / 1e6} million keys and values: split it into several files`
const TOO_DEEP = `has an alias (*) of a value that is nested more than ${MAX_REPEATED_DEPTH} levels deep: flatten the value`
const TOO_MUCH_TEXT = `has aliases (*) that bring the repeated text in the input to more than ${MAX_REPEATED_MIB} MiB: use fewer aliases of long values, or pass fewer files`

/** The bytes that aliases have repeated so far. Files that are kept in memory together share one. */
export interface RepeatedText {
  bytes: number
}

interface Size {
  readonly values: number
  readonly bytes: number
  readonly depth: number
}

/** Returns a function that checks the contents of each document of one text. `onCycle` must throw. */
export function createAliasCheck(
  repeated: RepeatedText,
  onCycle: (offset: number) => never,
): (contents: unknown) => void {
  let repeatedValues = 0
  return (contents) => {
    // An anchor has no size until its value has ended.
    const anchors = new Map<string, { size?: Size }>()
    const total = { values: 0, bytes: 0 }
    let aliases = 0

    function countAlias({ source, range }: Alias): number {
      if (++aliases > MAX_ALIASES) throw new Error(TOO_MANY_ALIASES)
      const anchor = anchors.get(source)
      // The parser reports an unknown anchor.
      if (!anchor) return 0
      const { values, bytes, depth } = anchor.size ?? onCycle(range?.[0] ?? 0)
      total.values += values
      total.bytes += bytes
      repeatedValues += values
      repeated.bytes += bytes
      if (repeatedValues > MAX_REPEATED_VALUES) throw new Error(TOO_MANY_VALUES)
      if (repeated.bytes > MAX_REPEATED_MIB * 2 ** 20) throw new Error(TOO_MUCH_TEXT)
      if (depth > MAX_REPEATED_DEPTH) throw new Error(TOO_DEEP)
      return depth
    }

    function countValue(node: Node): number {
      const { values, bytes } = total
      const anchor: { size?: Size } = {}
      if (node.anchor) anchors.set(node.anchor, anchor)
      total.values++
      const items: readonly unknown[] = isCollection(node) ? node.items : []
      const depth = 1 + items.reduce<number>((deepest, item) => Math.max(deepest, count(item)), 0)
      if (isScalar(node) && typeof node.value === 'string') total.bytes += Buffer.byteLength(node.value)
      anchor.size = { values: total.values - values, bytes: total.bytes - bytes, depth }
      return depth
    }

    /** Adds a node to the totals, and returns its depth. */
    function count(node: unknown): number {
      if (isPair(node)) return Math.max(count(node.key), count(node.value))
      if (isAlias(node)) return countAlias(node)
      return isNode(node) ? countValue(node) : 0
    }
    count(contents)
  }
}
