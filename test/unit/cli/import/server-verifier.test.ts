import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import {
  MAX_SCRAM_ITERATIONS,
  MAX_SHA2_ROUNDS,
  matchesServerVerifier,
} from '../../../../cli/import/server-verifier.ts'
import { vectorsOf } from '../../src/formats/vectors.ts'

const check = (verifier: string, password: string, username = 'app') =>
  matchesServerVerifier(verifier, { username, password })

/** RFC 5802, section 3, with Node's own primitives. */
function scram(password: string, salt: Buffer, iterations: number): string {
  const salted = pbkdf2Sync(password, salt, iterations, 32, 'sha256')
  const keyOf = (name: string) => createHmac('sha256', salted).update(name).digest()
  const storedKey = createHash('sha256').update(keyOf('Client Key')).digest('base64')
  return `SCRAM-SHA-256$${iterations}:${salt.toString('base64')}$${storedKey}:${keyOf('Server Key').toString('base64')}`
}

const SCRAM = scram('secret', Buffer.from('a salt of twenty-three.'), 10_000)
/** From the MySQL 8 reference manual, "SHOW CREATE USER Statement". Its salt has a newline. */
const CACHING_SHA2 =
  '0x244124303035240C7745603626313D613C4C10633E0A104B1E14135A544A7871567245614F4872344643546336546F624F6C7861326932752F45622F4F473273597557627139'
const MD5 = `md5${createHash('md5').update('secretapp').digest('hex')}`
const NATIVE = '*14E65567ABDB5135D0CFD9A70B3032C179A49EE7'

const withRounds = (rounds: number) =>
  CACHING_SHA2.replace(
    '303035',
    Buffer.from((rounds / 1000).toString(16).toUpperCase().padStart(3, '0')).toString('hex'),
  )

describe.each([
  ['SCRAM with a long salt and 10,000 iterations', SCRAM],
  ['SCRAM with a short salt and one iteration', scram('secret', Buffer.from('x'), 1)],
  ['md5', MD5],
  ['mysql_native_password', NATIVE],
  ['mysql_native_password in lower case', NATIVE.toLowerCase()],
  ['caching_sha2_password with a binary salt', CACHING_SHA2],
  ['caching_sha2_password in lower case', CACHING_SHA2.toLowerCase()],
])('%s', (_, verifier) => {
  test('matches only its password', async () => {
    expect(await check(verifier, 'secret')).toBe(true)
    for (const other of ['Secret', '', 'secret\0', 'x'.repeat(100_000)])
      expect(await check(verifier, other)).toBe(false)
  })
})

test.each(['scram-sha-256', 'mysql-native', 'caching_sha2_password'])(
  'accepts the vectors of %s',
  async (format) => {
    for (const { stored, password } of vectorsOf(format)) expect(await check(stored, password)).toBe(true)
  },
)

test('md5 is salted with the username', async () => {
  expect(await check(MD5, 'secret', 'other')).toBe(false)
})

test('caching_sha2_password uses the round count of the verifier', async () => {
  expect(await check(withRounds(10_000), 'secret')).toBe(false)
})

test.each([
  ['an empty verifier', ''],
  ['a plaintext password', 'secret'],
  ["MariaDB's placeholder", 'invalid'],
  ['SCRAM without a server key', SCRAM.replace(/:[^:]*$/, '')],
  ['SCRAM with a malformed salt', SCRAM.replace(/:.*\$/, () => ':=a$')],
  ['SCRAM with zero iterations', SCRAM.replace('10000', '0')],
  ['SCRAM above the limit', SCRAM.replace('10000', String(MAX_SCRAM_ITERATIONS + 1))],
  ['a truncated md5', MD5.slice(0, -1)],
  ['a truncated mysql_native_password', NATIVE.slice(0, -1)],
  ['a truncated caching_sha2_password', CACHING_SHA2.slice(0, -2)],
  ['caching_sha2_password with another digest type', CACHING_SHA2.replace('0x2441', '0x2442')],
  ['caching_sha2_password with zero rounds', withRounds(0)],
  ['caching_sha2_password above the limit', withRounds(MAX_SHA2_ROUNDS + 1000)],
])('the result is unknown for %s', async (_, verifier) => {
  expect(await check(verifier, 'secret')).toBeUndefined()
})
