import { describe, expect, test } from 'vitest'
import { EXIT } from '../../../src/kubectl/exit-codes.ts'
import { flagsOf } from '../../../src/kubectl/flags.ts'
import { keysOf, readPage, rowsOf } from '../../support/pages/page.ts'

const page = await readPage('docs/people/connecting-with-kubectl.md')
const details = await readPage('docs/reference/how-the-kubectl-plugins-work.md')

describe('docs/people/connecting-with-kubectl.md', () => {
  test('lists every exit code', () => {
    expect(rowsOf(page, /^0 \|/).map(([code]) => Number(code))).toEqual(Object.values(EXIT))
  })

  test('lists every output format', () => {
    const [output] = flagsOf('mint').filter(({ name }) => name === 'output')
    const forms = keysOf(page, /^`json`/)
    expect(forms.toSorted()).toEqual((output?.values ?? []).toSorted())
  })

  test('mentions only flags that the plugins, kubectl or mintonce rotate support', () => {
    const ours = [...flagsOf('mint'), ...flagsOf('revoke')].map(({ name }) => `--${name}`)
    const ofKubectl = ['--name-only', '--raw']
    const ofRotate = ['--leaked']
    const named = new Set(`${page.text}${details.text}`.match(/(?<![\w-])--[a-z][a-z-]+/g))
    expect(named.size).toBeGreaterThan(10)
    for (const flag of named) expect([...ours, ...ofKubectl, ...ofRotate]).toContain(flag)
  })
})
