/** The manual and the tests must agree. A mismatch fails here, and not half an hour later on a real node. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { includesCommand, runByCi } from '../../support/pages/ci-steps.ts'
import { type Fence, fencesIn, fencesOf, PAGES, STEPS } from '../../support/pages/code.ts'
import { readPage, readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'

const MARKS = ['ci', 'shell', 'sandbox', 'cluster', 'served', 'pods', 'sample']
const SHELLS = ['', 'sh', 'bash', 'shell', 'console', 'zsh']

const sources = globSync('{test,bench}/**/*.ts', { cwd: ROOT })
  .filter((file) => join(ROOT, file) !== import.meta.filename)
  .map((file) => ({ file, text: readFileSync(join(ROOT, file), 'utf8') }))

/** Every string literal of the tests that matches, with its file. */
const literals = (pattern: RegExp) =>
  sources.flatMap(({ file, text }) =>
    [...text.matchAll(new RegExp(`'(${pattern.source})'`, 'g'))].map(([, value = '']) => ({ file, value })),
  )

const askedFor = literals(/#\w+(?:-\w+)+/)
const FILES = [...PAGES, ...STEPS]
const fences = FILES.flatMap((page) => fencesOf(page).map((fence) => ({ ...fence, page })))

describe('the tests', () => {
  test('refer only to block IDs that exist in the manual', () => {
    expect(askedFor).not.toEqual([])
    const missing = askedFor.filter(({ value }) => !fences.some(({ id }) => id === value))
    expect(missing, 'give the block its id back, or change the test').toEqual([])
  })

  test('read only pages and sections that exist', async () => {
    const paths = literals(/(?:docs|examples|deploy)\/[\w/-]+\.md(?:#[\w-]+)?/)
    expect(paths).not.toEqual([])
    for (const { file, value } of paths)
      await expect(readPage(value), `${file} reads ${value}`).resolves.toBeDefined()
  })
})

describe.each(FILES)('%s', (page) => {
  const own = fences.filter((fence) => fence.page === page)
  const saysWhyNot = ({ mark = '' }: Fence) => /^not run: .{10,}$/.test(mark)

  test('every code block is found', async () => {
    expect(own.length * 2).toBe((await readText(page)).match(/^ *```/gm)?.length ?? 0)
  })

  test('a command has a mark and an id, or a reason why it is not run', () => {
    const commands = own.filter((fence) => SHELLS.includes(fence.language) && !saysWhyNot(fence))
    const unmarked = commands.filter(({ mark = '', id }) => id === undefined || !MARKS.includes(mark))
    const advice =
      'put <!-- MARK #topic-name --> or <!-- not run: a reason in a few words --> above it (docs/contributing/testing.md)'
    expect(unmarked, advice).toEqual([])
  })

  test('a test refers to each id, and no other page has it', () => {
    for (const { id, mark } of own.filter((fence) => fence.id !== undefined)) {
      const isRun = mark === 'ci' || askedFor.some(({ value }) => value === id)
      expect(isRun, `no test asks for ${id}: run it with page.run('${id}'), or mark it "not run: why"`).toBe(
        true,
      )
      const elsewhere = fences.filter(
        (other) => other.id === id && (other.page !== page || other.mark !== mark),
      )
      expect(elsewhere, `blocks that share ${id} need the same page and mark`).toEqual([])
    }
  })
})

test('CI runs the commands that are marked for it', () => {
  const commands = fences.flatMap(({ mark, block }) => (mark === 'ci' ? block.trim().split(/\n| && /) : []))
  expect(commands).toContain('npm test')
  expect(commands.filter((command) => !includesCommand(runByCi(), command))).toEqual([])
})

test.each([
  ['<!-- pods #a-b -->\n', { mark: 'pods', id: '#a-b' }],
  ['<!-- not run: it needs Docker -->\n', { mark: 'not run: it needs Docker', id: undefined }],
  ['<!-- pods #a-b -->\n\n', { mark: undefined, id: undefined }],
])('parses the comment %j above a block', (comment, expected) => {
  expect(fencesIn(`${comment}\`\`\`sh\nls\n\`\`\`\n`)).toEqual([
    { ...expected, language: 'sh', block: 'ls\n' },
  ])
})
