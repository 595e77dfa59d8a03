import { describe, expect, expectTypeOf, test } from 'vitest'
import { createClient } from '../../../../src/client/client.ts'
import { NOTHING_STORED } from '../../../../src/client/failure.ts'
import type { Failure } from '../../../../src/core/failure.ts'
import { statusBody } from '../../../../src/handlers/answer.ts'
import { internal, toStatus, unavailable } from '../../../../src/handlers/status.ts'
import { malformedAnswer } from '../../../../src/node/rejections.ts'
import { keysOf, readPage } from '../../../support/pages/page.ts'
import { GROUP, kubeTable, NAME, table } from '../../../support/samples/status-rows.ts'

const sampled = [...kubeTable, ...table].map(({ failure }) => failure)
// A new failure needs a row in those tables.
expectTypeOf<(typeof sampled)[number]['reason']>().toEqualTypeOf<Failure['reason']>()

const call = 'get Secret'
const kubeFailures = [
  ...kubeTable.map(({ failure }) => failure),
  { reason: 'kube_invalid', call },
  { reason: 'kube_forbidden', call, closedNamespace: 'acme' },
] as const
const failures = new Set<Failure>([
  ...sampled,
  ...kubeFailures,
  ...kubeFailures.flatMap((cause) =>
    [false, true].map(
      (leftoverDeleted) => ({ reason: 'write_refused', name: NAME, cause, leftoverDeleted }) as const,
    ),
  ),
  { reason: 'credential_changed', name: NAME, message: 'changed', fields: [] },
])
const statuses = [
  ...[...failures].map((failure) => toStatus(failure, GROUP)),
  malformedAnswer('not HTTP'),
  unavailable('send this again'),
  internal('internal error'),
].map(statusBody)

const MAY_BE_STORED = ['OutcomeUnknown', 'ValueAltered', 'InternalError']

describe.each(statuses)('$code $message', (status) => {
  const failureCode = status.details.causes[0]?.reason ?? ''
  const outcome = MAY_BE_STORED.includes(failureCode) ? 'unknown' : 'unchanged'
  const mint = (changes: object) =>
    createClient({
      baseUrl: 'https://mintonce.test',
      fetch: async () => Response.json({ ...status, ...changes }, { status: status.code }),
    }).mint({ namespace: 'acme', name: NAME })

  test('the client decides by the code, regardless of the message', async () => {
    for (const message of ['reworded', 'nothing was stored'])
      expect(await mint({ message })).toMatchObject({ failure: { failureCode, outcome } })
  })
})

test('causes about fields get no further cause', () => {
  const causes = ['a', 'b'].map((field) => ({ reason: 'FieldValueRequired', field, message: 'is missing' }))
  const { details } = statusBody(toStatus({ reason: 'request_invalid', name: NAME, causes }, GROUP))
  expect(details.causes).toEqual(causes)
})

test('the server, the client and the reference have the same codes', async () => {
  const page = await readPage('docs/reference/failure-codes.md')
  expect(keysOf(page, /^`OutcomeUnknown`/)).toEqual(MAY_BE_STORED)
  expect(keysOf(page, /^`(BadRequest|CredentialNotFound|Overloaded|ReleaseNotFound)`/).toSorted()).toEqual(
    NOTHING_STORED,
  )
  const ours = (codes: readonly string[]) => new Set(codes.filter((code) => !code.startsWith('FieldValue')))
  expect(ours(statuses.map(({ details }) => details.causes[0]?.reason ?? ''))).toEqual(
    ours([...NOTHING_STORED, ...MAY_BE_STORED]),
  )
})
