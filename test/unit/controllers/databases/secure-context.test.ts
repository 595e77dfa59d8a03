import { rootCertificates } from 'node:tls'
import { expect, test } from 'vitest'
import { findSecureContext } from '../../../../controllers/databases/postgresql/secure-context.ts'

const [one, another] = rootCertificates

test('connections share a TLS context only if they trust the same CAs', () => {
  const context = findSecureContext({ ca: one })
  expect(context).toBeDefined()
  expect(findSecureContext({ ca: one })).toBe(context)
  expect(findSecureContext({ ca: another })).not.toBe(context)
  expect(findSecureContext({})).not.toBe(context)
})

test('an invalid client key is left for the driver to report, and never gets the context without it', () => {
  findSecureContext({ ca: one })
  expect(findSecureContext({ ca: one, cert: another, key: 'not a key' })).toBeUndefined()
})
