import { expect, test } from 'vitest'
import { isAdministrator } from '../../../../src/definitions/administrators.ts'
import { formats } from '../../../../src/formats/index.ts'

test.each([
  ['scram-sha-256', ['postgres', 'Postgres'], ['root', 'admin', 'postgres2']],
  ['mysql-native', ['root', 'mysql'], ['postgres', 'admin']],
  ['caching_sha2_password', ['root'], ['postgres']],
  ['sha256', ['default'], ['root']],
  ['redis-acl', ['default'], ['root']],
  ['rabbitmq-sha256', ['guest'], ['admin']],
  ['rabbitmq-sha512', ['guest'], ['admin']],
  ['bcrypt', ['admin'], ['root']],
  ['plaintext', ['root', 'postgres', 'default', 'admin'], ['web']],
])('the format %s reserves %j, but not %j', (name, reserved, free) => {
  const format = formats.get(name) ?? expect.unreachable()
  expect([...reserved, ...free].filter((username) => isAdministrator(username, format))).toEqual(reserved)
})
