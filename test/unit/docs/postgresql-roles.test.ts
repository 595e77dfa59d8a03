/** The examples follow the rules of docs/databases/using-cloudnativepg.md. */
import { globSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { codeOf, fencesOf, PAGES } from '../../support/pages/code.ts'
import { readObjects, readText } from '../../support/pages/page.ts'
import { ROOT } from '../../support/root.ts'

const EXAMPLES = globSync('examples/**/*.yaml', { cwd: ROOT })

test.each([
  'examples/any-cluster/postgres.yaml',
  'examples/gitops/database/postgres.yaml',
  'examples/logins/database.yaml',
  'examples/rotation/database.yaml',
])('in %s, no account is a member of a role that can log in', async (path) => {
  const { roles } = (await readObjects(path)).at(-1).spec.managed
  const owners: string[] = roles.flatMap(({ inRoles = [] }: Anything) => inRoles)
  expect(owners).not.toEqual([])
  for (const name of owners) expect(roles).toContainEqual({ name, login: false })
})

test("the example chart's owner cannot log in", async () => {
  expect(await readText('examples/postgres-chart/templates/cluster.yaml')).toMatch(/name: app\s+login: false/)
})

test('the page shows the roles of its example', async () => {
  const shown = fencesOf('docs/databases/using-cloudnativepg.md').find(({ language }) => language === 'yaml')
  expect(await readText('examples/logins/database.yaml')).toContain(shown?.block ?? 'a YAML block')
})

test('no example sets the role in a URI or in PGOPTIONS, or names a discontinued image tag', async () => {
  const blocks = PAGES.flatMap(fencesOf).map(({ block }) => block)
  for (const text of [...blocks, ...(await Promise.all(EXAMPLES.map(readText)))]) {
    expect(text).not.toMatch(/options=-c|PGOPTIONS/)
    expect(text).not.toMatch(/cloudnative-pg\/postgresql:[\d.]+\s/)
  }
})

// The lock closes a race, which the holder in the node's test does not always win without it.
test('the leak procedure revokes, locks both roles, and then terminates their sessions', () => {
  expect(codeOf('#leak-end-postgresql-sessions')).toMatch(
    /kubectl revoke.*"\$account" NOLOGIN.*"\$owner" NOLOGIN.*\$starting;.*\$sessions;.*PASSWORD NULL/s,
  )
})
