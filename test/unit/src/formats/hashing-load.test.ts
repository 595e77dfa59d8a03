/** What concurrent hashes do to the event loop. The hash itself is replaced, so that the test can see when it runs. */
import { hash } from 'bcryptjs'
import { beforeEach, expect, test, vi } from 'vitest'
import { bcrypt } from '../../../../src/formats/bcrypt.ts'
import { deriveStored } from '../../../../src/formats/derive.ts'
import type { Format } from '../../../../src/formats/format.ts'
import { randomBytes } from './vectors.ts'

vi.mock('bcryptjs', async (original) => ({ ...(await original()), hash: vi.fn() }))

const GONE = { ok: false, failure: { reason: 'caller_gone' } }

const hashed: string[] = []
let onHash: () => void

beforeEach(() => {
  hashed.length = 0
  onHash = () => undefined
  vi.mocked(hash).mockImplementation(async (password) => {
    hashed.push(password)
    onHash()
    return ''
  })
})

/** The password is the username, so that `hashed` shows the accounts. */
const derive = (username: string, signal = new AbortController().signal, format: Format = bcrypt) =>
  deriveStored(format, { username, password: username }, { randomBytes, signal }, { valuesPath: undefined })

test('the event loop turns between any two bcrypt hashes', async () => {
  const seen: number[] = []
  onHash = () => void setImmediate(() => seen.push(hashed.length))
  await Promise.all(['a', 'b', 'c', 'd'].map((username) => derive(username)))
  await expect.poll(() => seen).toEqual([1, 2, 3, 4])
})

test('requests for one account do not delay another account', async () => {
  await Promise.all(['busy', 'busy', 'busy', 'other'].map((username) => derive(username)))
  expect(hashed).toEqual(['busy', 'other', 'busy', 'busy'])
})

test('requests that time out while they wait are not hashed', async () => {
  const deadline = new AbortController()
  onHash = () => deadline.abort()
  const [, ...late] = await Promise.all(['a', 'b', 'c'].map((username) => derive(username, deadline.signal)))
  expect([hashed, late]).toEqual([['a'], [GONE, GONE]])
})

test('no format is called after the deadline', async () => {
  const format = { ...bcrypt, derive: vi.fn() }
  expect(await derive('a', AbortSignal.abort(), format)).toEqual(GONE)
  expect(format.derive).not.toHaveBeenCalled()
})
