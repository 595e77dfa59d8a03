import { describe, expect, test } from 'vitest'
import { codeOf } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'

describe('examples/ci/README.md', () => {
  test.each([
    ['#ci-github-authentication', 'authentication.yaml'],
    ['#ci-github-job', 'job.yaml'],
  ] as const)('%s equals %s of the example', async (id, file) => {
    expect(codeOf(id)).toBe(await readText(`examples/ci/github/${file}`))
  })

  test('shows the Role that the tests of the examples use, and the first binding of the example', async () => {
    const [, role] = /<<EOF\n(.*?)^EOF$/ms.exec(codeOf('#curl-team-role')) ?? []
    const [binding] = (await readText('examples/ci/github/rbac.yaml')).split('---\n')
    expect(codeOf('#ci-github-rbac')).toBe(`${role}---\n${binding}`)
  })
})
