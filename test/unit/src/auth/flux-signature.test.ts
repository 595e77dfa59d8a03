import { createHmac } from 'node:crypto'
import { expect, test } from 'vitest'
import { verifyFluxSignature } from '../../../../src/auth/flux-signature.ts'
import { utf8 } from '../../../../src/core/text.ts'

/** What openssl makes of it: `printf '%s' "$BODY" | openssl dgst -sha256 -hmac test-token`. */
const KEY = 'test-token'
const BODY = utf8(
  '{"involvedObject":{"kind":"HelmRelease","namespace":"tenant-acme","name":"postgres-orders"}}',
)
const SIGNATURE = 'sha256=a70a0de48c2fc5db106ff0a95c7318f0908d8eff86a70c24b8b2470efeaafc30'

const sign = (algorithm: string, key: string, body: Uint8Array = BODY): string =>
  `${algorithm}=${createHmac(algorithm, key).update(body).digest('hex')}`

test('accepts a signature by either key', async () => {
  expect(await verifyFluxSignature([KEY], BODY, SIGNATURE)).toBe(true)
  expect(await verifyFluxSignature(['new', KEY], BODY, SIGNATURE)).toBe(true)
  expect(await verifyFluxSignature([KEY, 'old'], BODY, SIGNATURE)).toBe(true)
  expect(await verifyFluxSignature(['new', 'old'], BODY, sign('sha256', 'old'))).toBe(true)
})

test.each<[what: string, header: string | null, keys?: readonly string[]]>([
  ['none', null],
  ['an empty one', ''],
  ['the hash alone', SIGNATURE.slice(7)],
  ['one of another algorithm', sign('sha512', KEY)],
  ['one of a weak algorithm', sign('sha1', KEY)],
  ['one by another key', sign('sha256', 'other')],
  ['one that is cut', SIGNATURE.slice(0, -2)],
  ['one with trailing characters', `${SIGNATURE}00`],
  ['one of which one digit is wrong', `${SIGNATURE.slice(0, -1)}1`],
  ['two', `${SIGNATURE}, ${SIGNATURE}`],
  ['one where there is no key', SIGNATURE, []],
])('rejects an invalid signature: %s', async (_, header, keys = [KEY]) => {
  expect(await verifyFluxSignature(keys, BODY, header)).toBe(false)
})

test('the signature covers the exact bytes', async () => {
  const spaced = utf8(new TextDecoder().decode(BODY).replace(':', ': '))
  expect(await verifyFluxSignature([KEY], spaced, SIGNATURE)).toBe(false)
  expect(await verifyFluxSignature([KEY], new Uint8Array(), SIGNATURE)).toBe(false)
  expect(await verifyFluxSignature([KEY], new Uint8Array(), sign('sha256', KEY, new Uint8Array()))).toBe(true)
})
