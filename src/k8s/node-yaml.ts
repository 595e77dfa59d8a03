/**
 * Parses the YAML of manifests, kubeconfigs and configuration files. These files can hold credentials, so errors give a
 * position and never quote the parser's message. Each error is worded to follow the name of the file.
 */
import {
  Composer,
  type Document,
  type ErrorCode,
  isCollection,
  isScalar,
  LineCounter,
  type Pair,
  visit,
  type YAMLMap,
} from 'yaml'
import { isObject, own } from '../core/json.ts'
import { createAliasCheck, type RepeatedText, readSyntax } from './node-yaml-limits.ts'
import { KUBECTL_SCHEMA } from './node-yaml-scalars.ts'

type Options = NonNullable<ConstructorParameters<typeof Composer>[0]>
type Warn = (warning: string) => void

/** Parses manifests as kubectl reads them: `yes` is true and `010` is eight. Warns where that changes a name. */
export const parseManifests = (text: string, warn: Warn, repeated?: RepeatedText): readonly unknown[] =>
  parse(text, KUBECTL_SCHEMA, warn, repeated)

/** Parses a kubeconfig. As in kubectl, only the first document counts, and the last of two equal keys wins. */
export const parseKubeconfig = (text: string): unknown => parse(text, { uniqueKeys: false })[0]

/** Parses a configuration file. A second document is an error, because it would be silently ignored. */
export function parseSettings(text: string): unknown {
  const documents = parse(text, {})
  if (documents.length > 1) throw new Error(`has ${documents.length} YAML documents: merge them into one`)
  return documents[0]
}

const INDENTATION = 'check the indentation, and look for a missing colon or bracket'
const TEMPLATE = 'this looks like a template: render it first, for example with "helm template"'
const CYCLE =
  'this alias (*) is inside the value that it refers to: remove it, or refer to another anchor (&)'
const ADVICE: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'a backslash in double quotes starts an escape: use single quotes',
  BAD_SCALAR_START: 'quote a value that starts with a special character',
  BLOCK_AS_IMPLICIT_KEY: 'check the indentation, and quote a value that contains a colon',
  MISSING_CHAR: 'a quote, bracket, comma or colon is missing',
  TAB_AS_INDENT: 'indent with spaces, not tabs',
  TAG_RESOLVE_FAILED: 'kubectl cannot convert this key or value to JSON: quote it',
}

const describeDuplicate = (key: unknown): string =>
  `this key appears twice${key === 'apiVersion' || key === 'kind' ? ': if a new object starts here, add a line with "---" before it' : ''}`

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

/** Returns the documents that are not empty. */
function parse(
  text: string,
  options: Options,
  warn?: Warn,
  repeated: RepeatedText = { bytes: 0 },
): readonly unknown[] {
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
    if (!isScalar(name) || name.type !== 'PLAIN' || name.tag !== undefined) return
    if (name.value === null || name.source === '<<' || String(name.value) === name.source) return
    const { line } = lineCounter.linePos(name.range?.[0] ?? 0)
    warn?.(`line ${line}: kubectl reads ${name.source} as ${name.value}: quote it to keep the name`)
  }
  // The parser's own check takes quadratic time.
  const checkKeys = ({ items }: YAMLMap) => {
    if (options.uniqueKeys === false) return
    const seen = new Set<unknown>()
    for (const { value, range } of items.map(({ key }) => key).filter(isScalar)) {
      if (seen.has(value)) throw invalid(range?.[0] ?? 0, describeDuplicate(value))
      seen.add(value)
    }
  }
  const checkAliases = createAliasCheck(repeated, (offset) => {
    throw invalid(offset, CYCLE)
  })
  function toValue(document: Document.Parsed): unknown {
    const [error] = document.errors
    if (error !== undefined) throw invalid(error.pos[0], ADVICE[error.code] ?? INDENTATION)
    visit(document, { Map: (_, map) => checkKeys(map), Pair: (_, pair) => check(pair) })
    checkAliases(document.contents)
    try {
      // The parser's own limit rejects an anchor that is used 100 times, whatever its size.
      return document.toJS({ maxAliasCount: -1 })
    } catch {
      throw new Error(
        'is not valid YAML: an alias (*) or a merge key (<<) cannot be resolved: quote a value that starts with *',
      )
    }
  }

  const createComposer = () => new Composer({ ...options, merge: true, uniqueKeys: false })
  const itemsByList = new Map<number, unknown[]>()
  const syntax = readSyntax(text, lineCounter, (item, listOffset) => {
    const items = itemsByList.get(listOffset) ?? []
    items.push(...Array.from(createComposer().compose([item]), toValue))
    itemsByList.set(listOffset, items)
  })
  const documents = Array.from(createComposer().compose(syntax, true, text.length), (document) =>
    withItems(toValue(document), itemsByList.get(document.range[0])),
  ).filter((value) => value !== null)
  // Damaged text can be valid YAML: one long comment, or one long string.
  const damage = documents.every((each) => typeof each === 'string') && findDamage(text)
  if (damage) throw new Error(`is not valid YAML: ${damage}`)
  return documents
}

/** Puts back the items that `readSyntax` has taken out of a List. */
function withItems(list: unknown, taken: readonly unknown[] | undefined): unknown {
  const items = own(list, 'items')
  if (!taken || !isObject(list) || !Array.isArray(items)) return list
  return { ...list, items: [items[0], ...taken, ...items.slice(1)] }
}
