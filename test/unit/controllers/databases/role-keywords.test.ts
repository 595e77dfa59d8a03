/** `test/engines/providers` also checks the statements that reach a server, and `account-sets/kit.ts` each status. */
import { globSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROLE_KEYWORD } from '../../../support/databases/role-keywords.ts'
import { ROOT } from '../../../support/root.ts'

test.each([
  'GRANT app TO SESSION_USER',
  'grant app to "other", current_role',
  "EXECUTE format('REVOKE %I FROM CURRENT_USER', owner)",
  'GRANT CONNECT ON DATABASE shop\n  TO SESSION_USER',
  "ALTER ROLE SESSION_USER PASSWORD 'verifier'",
])('finds the keyword in: %s', (sql) => {
  expect(sql).toMatch(ROLE_KEYWORD)
})

test.each([
  "EXECUTE format('GRANT %I TO %I', owner, session_user)",
  'SELECT FROM pg_roles WHERE rolname = session_user',
  'ALTER ROLE SESSION_USER SET role = app',
  'ALTER USER CURRENT_USER() DISCARD OLD PASSWORD',
])('accepts: %s', (sql) => {
  expect(sql).not.toMatch(ROLE_KEYWORD)
})

test('the source, the manual and the examples name the role in all SQL', () => {
  const files = globSync(['README.md', '{src,controllers,cli,docs,examples,deploy}/**/*'], {
    cwd: ROOT,
  }).filter((file) => statSync(join(ROOT, file)).isFile())
  expect(files).toContain('controllers/databases/postgresql/set-role.ts')
  const found = files.flatMap((file) => {
    const match = ROLE_KEYWORD.exec(readFileSync(join(ROOT, file), 'utf8'))
    return match ? `${file}: ${match[0]}` : []
  })
  expect(found).toEqual([])
})
