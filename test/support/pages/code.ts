/**
 * The code blocks of the manual. A comment above a block says what it needs, and gives it an id that is unique in the
 * manual: `<!-- pods #install-try-it -->`. Tests ask for the id, so a block may move and its heading may change.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

/**
 * Two or more words, of which the first names the page or the topic.
 * Write it as a literal, so that test/unit/docs/commands.test.ts can check it without running your test.
 */
export type BlockId = `#${string}-${string}`

export interface Fence {
  /** What the block needs, such as `pods`, or `not run: why`. */
  readonly mark: string | undefined
  /** Blocks that belong together share an id. */
  readonly id: BlockId | undefined
  readonly language: string
  readonly block: string
}

/** The paths of the manual's pages. */
export const PAGES: readonly string[] = globSync(
  [
    '{README,CHANGELOG,CONTRIBUTING,SECURITY}.md',
    'docs/**/*.md',
    '{examples,deploy}/*/README.md',
    '{bench,src,controllers,cli}/README.md',
  ],
  { cwd: ROOT },
).toSorted()

/** Commands and expected output that tests need besides those of the pages. They have the same marks and IDs. */
export const STEPS: readonly string[] = globSync('test/support/steps/*.md', { cwd: ROOT }).toSorted()

const FENCE =
  /^(?:<!-- (?<mark>.*?)(?: (?<id>#\w+(?:-\w+)+))? -->\n)?```(?<language>\w*)\n(?<block>[\s\S]*?)^```$/gm

/** All code blocks of a text, in order. */
export const fencesIn = (text: string): readonly Fence[] =>
  [...text.matchAll(FENCE)].map(([, mark, id, language = '', block = '']) => ({
    mark,
    id: id as BlockId | undefined,
    language,
    block,
  }))

export const fencesOf = (page: string): readonly Fence[] => fencesIn(readFileSync(join(ROOT, page), 'utf8'))

let manual: readonly Fence[] | undefined

/** The blocks with this id, in order. Throws if there is none. */
export function blocksOf(id: BlockId): readonly string[] {
  manual ??= [...PAGES, ...STEPS].flatMap(fencesOf)
  const blocks = manual.filter((fence) => fence.id === id).map(({ block }) => block)
  if (blocks.length === 0) throw new Error(`no page has a code block with the id ${id}`)
  return blocks
}

/** The blocks with these ids, as one text. */
export const codeOf = (...ids: readonly BlockId[]): string => ids.flatMap(blocksOf).join('\n')
