import { expect, test } from 'vitest'
import { resolveDeclared } from '../../../../../src/definitions/resolve.ts'
import { findAccount, nameAccounts } from '../../../../../src/platform/accounts/release-accounts.ts'
import { releaseWith, rulesOf } from '../../../../support/samples/definition.ts'

const rules = rulesOf({
  format: { name: 'sha256' },
  accounts: [
    { kind: 'Static', name: 'fine' },
    { kind: 'ValuesList', path: 'list' },
    { kind: 'ValuesMap', path: 'map' },
    // The last two collide, which is harmless: neither gets a Secret.
    ...['root', 'x.y', 'x_y'].map((name) => ({ kind: 'Static', name, owner: 'platform' })),
  ],
})
const declare = (values: object) => resolveDeclared(rules, releaseWith(values))

test.each<[object, string[][], string]>([
  [{ list: ['fine'] }, [], ''],
  [{ list: ['Root'] }, [['Root', 'root']], 'an account of the platform: rename your user'],
  [{ list: ['a b', 'a-b', 'A/B'] }, [['A/B', 'a b', 'a-b']], '"A/B" and "a b" and "a-b" map to one'],
  [{ list: ['a😀b', 'aéb', 'a!b'] }, [['a!b', 'aéb', 'a😀b']], 'rename one of them'],
  [{ list: ['-a', 'a ', 'ß'] }, [['-a'], ['a '], ['ß']], '"-a" does not map to a valid name'],
  [{ list: ['', '\0'] }, [[''], ['\0']], 'is empty'],
  [{ list: [7] }, [[]], 'must be a username'],
  [{ map: { root: 7 } }, [['root']], 'must be a map'],
  [{ list: ['web'], map: { web: 7 } }, [['web']], 'must be a map'],
  [{ list: ['Web'], map: { web: 7 } }, [['web'], ['Web', 'web']], 'rename one of them'],
])('%j has problems with %j, and other accounts are unaffected', async (values, usernames, message) => {
  const declared = await declare(values)
  const { accounts, problems } = nameAccounts(declared, 'r')
  expect(accounts).toMatchObject([{ username: 'fine', secretName: 'r.fine.account' }])
  expect(findAccount(declared, { release: 'r', account: 'fine' }).ok).toBe(true)
  expect(problems.map((problem) => problem.usernames)).toEqual(usernames)
  expect(problems.map(({ cause }) => cause.message).join()).toContain(message)
})

test('the name of an account Secret has at most 253 characters', async () => {
  const declared = await declare({ list: ['u'.repeat(63)] })
  expect(nameAccounts(declared, 'r'.repeat(181)).problems).toHaveLength(0)
  expect(nameAccounts(declared, 'r'.repeat(182)).problems).toHaveLength(1)
})
