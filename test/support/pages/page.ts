import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { anchorOf } from '../../../dev/reference/markdown.ts'
import type { Anything } from '../kube.ts'
import { ROOT } from '../root.ts'

export const readText = (path: string): Promise<string> => readFile(join(ROOT, path), 'utf8')

export const readObjects = async (path: string): Promise<readonly Anything[]> =>
  parseAllDocuments(await readText(path))
    .map((document) => document.toJS())
    .flatMap((object) => (object?.kind === 'List' ? object.items : [object]))

/** A page of the documentation. */
export interface Page {
  readonly text: string
}

/** The `##` sections of a page, by anchor. */
const sectionsOf = (page: string): ReadonlyMap<string, string> =>
  new Map(page.split(/^(?=## )/m).map((text) => [anchorOf(/^#+ (.*)/.exec(text)?.[1] ?? ''), text]))

/** Reads a page by its path in the checkout, or one section of it: `docs/mint-service/minting-with-curl.md#use-curl-in-a-script`. */
export async function readPage(path: string): Promise<Page> {
  const [file = '', anchor] = path.split('#')
  const whole = await readText(file)
  const text = anchor === undefined ? whole : sectionsOf(whole).get(anchor)
  if (text === undefined) throw new Error(`${file} has no section #${anchor}`)
  return { text }
}

/** The npm scripts that a page names. */
export const scriptsIn = ({ text }: Page): readonly string[] =>
  [...text.matchAll(/npm run ([\w:-]+)/g)].map(([, name = '']) => name)

/**
 * The rows, as cells, of every table in which a row matches the pattern. Throws if there is no such table. Match an
 * identifier or a value, so that the table can be reworded.
 */
export function rowsOf({ text }: Page, pattern: RegExp): readonly (readonly string[])[] {
  const tables = text
    .split('\n\n')
    .map((paragraph) => paragraph.trim())
    .filter((paragraph) => paragraph.startsWith('|'))
    .map((table) =>
      table
        .split('\n')
        .slice(2)
        .map((line) => line.slice(2, -2)),
    )
    .filter((rows) => rows.some((row) => pattern.test(row)))
  if (tables.length === 0) throw new Error(`the page has no table with a row that matches ${pattern}`)
  return tables.flat().map((row) => row.split(' | '))
}

/** The code spans of a text. */
export const codesIn = (text = ''): readonly string[] =>
  [...text.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code)

/** The code spans in the first column of such tables. */
export const keysOf = (page: Page, pattern: RegExp): readonly string[] =>
  rowsOf(page, pattern).flatMap(([first]) => codesIn(first))
