import {
  Composer,
  type CST,
  type ErrorCode,
  isCollection,
  isScalar,
  Lexer,
  LineCounter,
  type Pair,
  Parser,
  visit,
  type YAMLMap,
} from 'yaml'

// These files can hold credentials, so errors give a position and never quote the parser's message.

type Options = NonNullable<ConstructorParameters<typeof Composer>[0]>
type Warn = (warning: string) => void

/** Manifests as kubectl reads them, in YAML 1.1: `yes` is true and `010` is eight. Warns where that changes a name. */
export const parseManifests = (text: string, warn: Warn): readonly unknown[] =>
  parse(
    text,
    {
      version: '1.1',
      customTags: (tags) => tags.filter((tag) => typeof tag === 'string' || !tag.tag.endsWith(':timestamp')),
    },
    warn,
  )

/** As in kubectl, only the first document counts, and the last of two equal keys wins. */
export const parseKubeconfig = (text: string): unknown => parse(text, { uniqueKeys: false })[0]

/** A configuration file. A second document is an error, because it would be silently ignored. */
export function parseSettings(text: string): unknown {
  const documents = parse(text, {})
  if (documents.length > 1) throw new Error(`has ${documents.length} YAML documents: merge them into one`)
  return documents[0]
}

const INDENTATION = 'check the indentation, and look for a missing colon or bracket'
const TEMPLATE = 'this looks like a template: render it first, for example with "helm template"'
const ADVICE: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash in double quotes starts an escape: use single quotes',
  BAD_SCALAR_START: 'quote a value that starts with a special character',
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation, and quote a value that contains a colon',
  MISSING_CHAR: 'a quote, bracket, comma or colon is missing',
  TAB_AS_INDENT: 'indent with spaces, not tabs',
}

const NO_BREAK_SPACE = 'has a no-break space (U+00A0), as text from a web page often does: type a space there'

/** Detects damage from an editor or a clipboard, which the parser would report as an indentation error. */
function findDamage(text: string): string | undefined {
  if (text.includes('\r') && !text.includes('\n'))
    return 'its lines end in a lone carriage return: save it with LF or CRLF line ends'
  const lines = text.split('\n')
  const fence = lines.findIndex((line) => line.startsWith('```'))
  if (fence >= 0) return `line ${fence + 1} is a Markdown fence: keep only what is between the fences`
  const space = lines.findIndex((line) => /^[ -]*(?:[\w./-]+:)?\u00a0/.test(line))
  return space >= 0 ? `line ${space + 1} ${NO_BREAK_SPACE}` : undefined
}

/** The memory that a document needs depends on its tokens, not on its bytes. This many fit into a container with 1 GiB. */
const MAX_TOKENS = 1_500_000
const TOO_MANY_TOKENS = `has a document with more than ${MAX_TOKENS / 1e6} million YAML tokens: if it is a List, split it into several documents or files`

/** The parser splits a scalar into lines, each of which needs as much memory as a token. */
function countLines(lexeme: string): number {
  let lines = 0
  for (let at = lexeme.indexOf('\n'); at >= 0; at = lexeme.indexOf('\n', at + 1)) lines++
  return Math.max(lines, 1)
}

/** Yields one document at a time, so that only its syntax tree is in memory. */
function* readSyntax(text: string, lineCounter: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lineCounter.addNewLine)
  lineCounter.addNewLine(0)
  let count = 0
  for (const lexeme of new Lexer().lex(text)) {
    count += countLines(lexeme)
    if (count > MAX_TOKENS) throw new Error(TOO_MANY_TOKENS)
    for (const token of parser.next(lexeme)) {
      yield token
      // In text that is not YAML, such as an SQL dump, every further token would be another error.
      if (token.type === 'error') return
      if (token.type === 'document') count = 0
    }
  }
  yield* parser.end()
}

/** Returns the documents that are not empty. */
function parse(text: string, options: Options, warn?: Warn): readonly unknown[] {
  const lineCounter = new LineCounter()
  const invalid = (offset: number, advice: string) => {
    const damage = findDamage(text)
    if (damage) return new Error(`is not valid YAML: ${damage}`)
    const { line, col } = lineCounter.linePos(offset)
    const isTemplate = text.split('\n')[line - 1]?.includes('{{')
    return new Error(`is not valid YAML: line ${line}, column ${col}: ${isTemplate ? TEMPLATE : advice}`)
  }
  const check = ({ key, value }: Pair) => {
    if (isCollection(key)) throw invalid(key.range?.[0] ?? 0, 'a key must be a string')
    if (isScalar(key) && String(key.value).includes('\u00a0'))
      warn?.(`line ${lineCounter.linePos(key.range?.[0] ?? 0).line} ${NO_BREAK_SPACE}`)
    const name = isScalar(key) && key.value === 'name' ? value : key
    if (!isScalar(name) || !['boolean', 'number'].includes(typeof name.value)) return
    if (String(name.value) === name.source) return
    const { line } = lineCounter.linePos(name.range?.[0] ?? 0)
    warn?.(`line ${line}: kubectl reads ${name.source} as ${name.value}: quote it to keep the name`)
  }
  // The parser's own check takes quadratic time.
  const checkKeys = ({ items }: YAMLMap) => {
    if (options.uniqueKeys === false) return
    const seen = new Set<unknown>()
    for (const { value, range } of items.map(({ key }) => key).filter(isScalar)) {
      if (seen.has(value)) throw invalid(range?.[0] ?? 0, 'this key appears twice')
      seen.add(value)
    }
  }
  const composer = new Composer({ ...options, merge: true, uniqueKeys: false })
  const parsed = composer.compose(readSyntax(text, lineCounter), true, text.length)
  const documents = Array.from(parsed, (document): unknown => {
    const [error] = document.errors
    if (error !== undefined) throw invalid(error.pos[0], ADVICE[error.code] ?? INDENTATION)
    visit(document, { Map: (_, map) => checkKeys(map), Pair: (_, pair) => check(pair) })
    try {
      return document.toJS()
    } catch {
      throw new Error('is not valid YAML: an alias (*) or a merge key (<<) cannot be resolved')
    }
  }).filter((value) => value !== null)
  // Damaged text can be valid YAML: one long comment, or one long string.
  const damage = documents.every((each) => typeof each === 'string') && findDamage(text)
  if (damage) throw new Error(`is not valid YAML: ${damage}`)
  return documents
}
