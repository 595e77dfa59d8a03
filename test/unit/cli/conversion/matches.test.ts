import { describe, expect, test } from 'vitest'
import { matches } from '../../../../cli/conversion/matches.ts'
import type { NamedFormat } from '../../../../src/formats/format.ts'
import { formats } from '../../../../src/formats/index.ts'
import { randomBytes } from '../../src/formats/vectors.ts'

const table = [...formats.values()].map((format) => ({ name: format.name, format }))
const ofUser = (password: string) => ({ username: 'web', password })

describe.each(table)('a stored value of $name', ({ format }) => {
  test('matches its password and no other', async () => {
    const password = 'p\u00e4ssw\u00f6rd'
    const stored = await format.derive(ofUser(password), { randomBytes })
    expect(await matches(format, stored, ofUser(password))).toBe(true)
    expect(await matches(format, stored, ofUser(`${password} `))).toBe(false)
  })

  test('matches no password if it is truncated or made up', async () => {
    const stored = await format.derive(ofUser('hunter2'), { randomBytes })
    for (const other of ['', stored.slice(0, -1), `${stored}\n`, 'md5']) {
      expect(await matches(format, other, ofUser('hunter2')), other).toBe(false)
    }
  })
})

test('a password that the format cannot encode has no stored value', async () => {
  for (const name of ['scram-sha-256', 'bcrypt', 'sha512-crypt']) {
    const format = formats.get(name)
    const stored = (await format?.derive(ofUser('a'), { randomBytes })) ?? ''
    expect(format && (await matches(format, stored, ofUser('a\0b')))).toBe(false)
  }
})

test('a webhook format cannot be checked', async () => {
  const odd: NamedFormat = {
    name: 'odd',
    storesPlaintext: false,
    canonical: /^/,
    derive: async () => 'x',
  }
  expect(await matches(odd, 'x', ofUser('hunter2'))).toBe(false)
})
