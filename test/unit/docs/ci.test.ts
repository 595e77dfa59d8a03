import { describe, expect, test } from 'vitest'
import { codeOf } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'

describe('examples/ci/README.md', () => {
  test('shows the authentication settings of the example', async () => {
    expect(codeOf('#ci-github-authentication')).toBe(await readText('examples/ci/github/authentication.yaml'))
  })

  test('shows the Role that the tests of the examples use, and the first binding of the example', async () => {
    const [, role] = /<<EOF\n(.*?)^EOF$/ms.exec(codeOf('#curl-team-role')) ?? []
    const [binding] = (await readText('examples/ci/github/rbac.yaml')).split('---\n')
    expect(codeOf('#ci-github-rbac')).toBe(`${role}---\n${binding}`)
  })
})
