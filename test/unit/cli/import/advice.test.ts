/** Advice that depends on what the clients already have. */
import { expect, test } from 'vitest'
import { HOST, importWith, PASSWORD, postgresql, role } from './findings.ts'
import { plan, VARIABLES, web } from './planning.ts'

test('lists the users with clients first when --strategy names an unknown user', async () => {
  const roles = ['a1', 'a2', 'a3', 'a4', 'a5', 'app'].map((name) => role(name))
  const { stderr } = await importWith(postgresql(roles, ['app']), web(VARIABLES), ['--strategy', 'who=keep'])
  expect(stderr).toContain('no user "who", only app, ')
})

test.each([
  [{}, ' and set PGUSER=app.'],
  [{ PGUSER: 'app' }, '.'],
])('advises setting PGUSER only if it is missing from %j', async (variables, ending) => {
  const command = ['sh', '-c', 'pg_dump -U app shop']
  const { text } = await plan(web({ PGHOST: HOST, PGPASSWORD: PASSWORD, ...variables }, { command }))
  expect(text).toContain(`remove the username from the command${ending}`)
})
