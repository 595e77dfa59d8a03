import { expect, test } from 'vitest'
import { inTermsOfFlags } from '../../../../cli/import/flag-names.ts'
import { ExplainedError, fieldAt, joinSentences, message } from '../../../../controllers/core/message.ts'

test.each([
  ['server.host', '--host'],
  ['spec.server.adminUser', '--admin-user'],
  ['server.tls.caSecret', '--tls-ca-secret'],
  ['spec.server.clientTLS.mode', '--client-tls-mode'],
  ['spec.server.adminSecretKeys.password', '--admin-secret-keys password=KEY'],
])('the field %s is the flag %s', (path, flag) => {
  const error = new ExplainedError(message`Correct ${fieldAt(path)}.`)
  expect(error.message).toBe(`Correct ${path}.`)
  expect(inTermsOfFlags(error.explanation)).toBe(`Correct ${flag}.`)
})

test('a hostname or a server message that looks like a field is left as it is', () => {
  const said = 'no route to server.host for the operator'
  const sentences = joinSentences([
    message`The server said: ${said}.`,
    undefined,
    { inStatus: 'A.', inCommand: 'B.' },
  ])
  expect(inTermsOfFlags(sentences)).toBe(`The server said: ${said}. B.`)
})
