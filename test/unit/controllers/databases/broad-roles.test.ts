import { expect, test } from 'vitest'
import { warnOfBroadRole } from '../../../../controllers/databases/broad-roles.ts'

test.each([
  ['pg_read_all_data', 'pg_authid'],
  ['pg_write_all_data', 'every database'],
  ['pg_read_server_files', "read the server's files"],
  ['pg_write_server_files', 'superuser'],
  ['pg_execute_server_program', 'run any program'],
])('the warning about %s explains what it grants', (role, power) => {
  expect(warnOfBroadRole(role)).toMatch(new RegExp(`^A member of ${role} can .*${power}.*\\. Use a role`))
})

test.each(['app_read', 'pg_monitor', 'constructor', ''])('the role "%s" gets no warning', (role) => {
  expect(warnOfBroadRole(role)).toBeUndefined()
})
