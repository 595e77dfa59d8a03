import { describe, expect, test } from 'vitest'
import { EXIT } from '../../../cli/kubectl/exit-codes.ts'
import { flagsOf } from '../../../cli/kubectl/flags.ts'
import { helpOf } from '../../../cli/kubectl/help.ts'
import { fencesOf, PAGES } from '../../support/pages/code.ts'
import { readPage, readText } from '../../support/pages/page.ts'

const page = await readPage('docs/people/connecting-with-kubectl.md')

describe('the documentation of the kubectl plugins', () => {
  test('lists every exit code in --help', () => {
    const [, list = ''] = helpOf('mint').split('\nExit codes:\n')
    expect([...list.matchAll(/^ +(\d+) /gm)].map(([, code]) => Number(code))).toEqual(Object.values(EXIT))
  })

  test('mentions only flags that the plugins or the other programs on the page support', () => {
    const ours = [...flagsOf('mint'), ...flagsOf('revoke')].map(({ name }) => `--${name}`)
    const ofOthers = [
      ...['--audience', '--raw', '--global'],
      ...['--format', '--file', '--clean', '--no-owner', '--no-privileges'],
      ...['--single-transaction', '--no-tablespaces', '--set-gtid-purged', '--skip-force'],
    ]
    const named = new Set(page.text.match(/(?<![\w-])--[a-z][a-z-]*[a-z]/g))
    expect(named.size).toBeGreaterThan(10)
    for (const flag of named) expect([...ours, ...ofOthers]).toContain(flag)
  })
})

// The changelog also describes earlier versions.
describe.each(PAGES.filter((path) => path !== 'CHANGELOG.md'))('%s', (path) => {
  test('does not pass --wait to kubectl revoke, which waits by default', async () => {
    expect((await readText(path)).match(/kubectl revoke [^`\n]*--wait(?!=)/g)).toBeNull()
  })

  test('stores each revocation before a wait that could stop the script', () => {
    for (const { block } of fencesOf(path).filter(({ language }) => language === 'sh')) {
      const lines = block.split('\n')
      const firstWait = lines.findIndex((line) => /^kubectl revoke (?!.*--wait=0)/.test(line))
      if (firstWait === -1) continue
      const isStored = (line: string) => lines.slice(0, firstWait).includes(`${line} --wait=0`)
      const later = lines.slice(firstWait + 1).filter((line) => /^kubectl revoke |kubectl .*exec /.test(line))
      expect(later.filter((line) => !isStored(line))).toEqual([])
    }
  })
})
