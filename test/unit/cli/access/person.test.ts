/** `mintonce access --person`, and the sessions that may remain. */
import { describe, expect, test } from 'vitest'
import { toCsv } from '../../../../cli/access/export.ts'
import { toTable } from '../../../../cli/access/table.ts'
import {
  AT,
  accountSet,
  applied,
  binding,
  block,
  credential,
  EVERYTHING,
} from '../../../support/samples/access.ts'
import {
  ANALYSTS,
  CLUSTER,
  member,
  mintedBy,
  reasonsOf,
  review,
  SPEC,
  subjectsIn,
  usersIn,
} from './cluster.ts'

describe('--person', () => {
  test.each(['maria', 'maria_1'])('%s selects the member, and every group', async (person) => {
    const own = binding('db', 'own', EVERYTHING, { kind: 'User', name: 'maria' })
    const report = await review([...CLUSTER, own, block('db', { person: 'maria' })], { person })
    expect([usersIn(report), subjectsIn(report)]).toEqual([['maria_1'], ['analysts', 'maria']])
    expect(report).toMatchObject({ blocks: [{ person: 'maria' }], otherUsers: [{ kind: 'Unnamed' }] })
    expect(report.notes.join()).toContain('who is in a group')
  })

  test('selects an unmanaged MySQL user without its host', async () => {
    const set = accountSet('db', {}, { otherUsers: { count: 2, names: ['etl@%', 'etl2@%'] } })
    expect((await review([set], { person: 'etl' })).otherUsers).toMatchObject([{ username: 'etl@%' }])
  })

  test('selects the account of an entry by who has minted it', async () => {
    expect(usersIn(await review(CLUSTER, { person: 'carl' }))).toEqual(['contractor'])
  })

  describe('whose password somebody has replaced', () => {
    const LATER = '2026-03-01T13:00:00Z'
    const OF_EVE = { operation: 'Mint', at: AT, by: 'eve', reason: 'INC-7' }
    const OF_BOB = { operation: 'Mint', at: LATER, by: 'bob' }
    const reviewEve = (history: readonly object[], more: object = {}) =>
      review([credential('db', 'orders.vendor', {}, { history, ...more })], { person: 'eve' })

    test('may have a session', async () => {
      expect(await reviewEve([OF_BOB, OF_EVE])).toMatchObject({
        passwords: [],
        sessions: [{ state: 'Ended', mintedBy: 'eve', mintedAt: AT, endedAt: LATER, reason: 'INC-7' }],
        notes: expect.not.arrayContaining([expect.stringContaining('No password')]),
      })
    })

    test('may have a password until the replacement is applied', async () => {
      expect(await reviewEve([OF_BOB, OF_EVE], { conditions: applied('False', 'Pending') })).toMatchObject({
        passwords: [{ state: 'MayWork', mintedBy: 'eve', endedAt: undefined }],
        sessions: [],
      })
    })

    test('is in the full report until then, unless they have replaced it themselves', async () => {
      async function holders(history: readonly object[], conditions: object) {
        const { passwords } = await review([credential('db', 'orders.vendor', {}, { history, conditions })])
        return passwords.map(({ mintedBy, state }) => `${mintedBy} ${state}`)
      }
      const PENDING = applied('False', 'Pending')
      expect(await holders([OF_BOB, OF_EVE], PENDING)).toEqual(['bob MayWork', 'eve MayWork'])
      const sinceOutage = [
        OF_BOB,
        { ...OF_BOB, by: 'lee' },
        { operation: 'Revoke', at: AT, by: 'sam' },
        OF_EVE,
      ]
      expect(await holders(sinceOutage, PENDING)).toEqual(['bob MayWork', 'lee MayWork', 'eve MayWork'])
      expect((await reviewEve(sinceOutage, { conditions: PENDING })).passwords).toHaveLength(1)
      expect(await holders([OF_BOB, OF_BOB], PENDING)).toEqual(['bob MayWork'])
      expect(await holders([OF_BOB, OF_EVE], applied('True', 'Applied'))).toEqual(['bob Works'])
    })

    test('may have the password whose Secret was deleted', async () => {
      const { notes } = await reviewEve([], { password: { origin: 'NotIssued', setElsewhere: true } })
      expect(notes).toContainEqual(expect.stringContaining('who has the password of db/orders.vendor'))
    })

    test('has neither after a revocation, and is not suggested as another name', async () => {
      const report = await reviewEve([OF_BOB, { operation: 'Revoke', at: AT, by: 'sam' }, OF_EVE])
      expect([report.passwords, report.sessions]).toEqual([[], []])
      expect(report.notes[0]).toBe('No password, binding or block names eve.')
    })

    test('may have dropped out of the history', async () => {
      expect((await reviewEve(Array(10).fill(OF_BOB))).notes[1]).toMatch(/db\/orders\.vendor is too short/)
    })
  })

  test('the username of an application selects everybody who can get that password', async () => {
    const report = await review(CLUSTER, { person: 'web' })
    expect(usersIn(report)).toEqual(['web'])
    expect(subjectsIn(report)).toEqual(expect.arrayContaining(['olga', 'mallory']))
  })

  test('a database username leads to its owner after the revocation', async () => {
    const report = await review([member('maria', { password: { origin: 'Revoked' } })], { person: 'maria_1' })
    expect(report.notes[0]).toMatch(/db\/orders\.analysts\.maria-1, which belongs to maria/)
  })

  test('a ServiceAccount is only in its own groups', async () => {
    const groups = ['ci', 'other'].map((name) => ({ kind: 'Group', name: `system:serviceaccounts:${name}` }))
    const person = 'system:serviceaccount:ci:deploy'
    const report = await review([...CLUSTER, binding('db', 'ci', ANALYSTS, ...groups)], { person })
    expect(subjectsIn(report)).toEqual(['system:serviceaccounts:ci'])
  })

  test('names each similar username that has a password, even if the given one is known', async () => {
    const person = 'maria.lopez@example.org'
    const { passwords, warnings } = await review(
      [
        accountSet('db', SPEC),
        block('db', { person }),
        member('Maria.Lopez@Example.org'),
        member('MARIA.LOPEZ@example.org', { password: { origin: 'Revoked' } }),
        member('joe@example.org'),
        credential('db', 'orders.contractor', {}, mintedBy('oidc:maria.lopes@example.org')),
      ],
      { person },
    )
    expect(passwords).toEqual([])
    expect(warnings).toMatchObject(
      ['Maria.Lopez@Example.org', 'oidc:maria.lopes@example.org'].map((subject) => ({
        reason: 'SimilarName',
        subject,
      })),
    )
  })

  const foreign = (name: string) => ({
    otherUsers: { count: 1, orphaned: [{ name, accountSet: 'eu/db/orders' }] },
  })
  test.each<[string, object, readonly string[]]>([
    ['shares the users', { cluster: { isShared: true } }, ['SharedUsers']],
    [
      'holds them',
      { conditions: [{ type: 'Ready', status: 'False', reason: 'OtherCluster' }] },
      ['NotReady', 'SharedUsers'],
    ],
    ['has members of the same team', foreign('maria_analysts_0123abcd@%'), ['ForeignMembers']],
    ['has members of another team', foreign('maria_support_0123abcd'), []],
    ['has an application', foreign('web-a'), []],
  ])('the warnings if another cluster %s', async (_, status, reasons) => {
    const { warnings } = await review([accountSet('db', SPEC, status)], { person: 'maria' })
    expect(reasonsOf(warnings)).toEqual(reasons)
  })

  test('an unknown name gets a suggestion', async () => {
    expect((await review(CLUSTER, { person: 'marai' })).notes[0]).toMatch(/names marai\. Did you mean maria/)
  })
})

describe('sessions that may remain', () => {
  const revoked = (by: string, more: object = {}) => ({
    password: { origin: 'Revoked', at: AT },
    ...mintedBy(by),
    ...more,
  })
  const ENDED = [
    accountSet('db', SPEC),
    ...['maria', 'joe'].map((person) => member(person, revoked(person, { keepsSessions: true }))),
    credential('db', 'billing.a', {}, revoked('maria', { hasUnlistedReplicas: true })),
    credential('db', 'clean.a', {}, revoked('maria')),
    ...['db', 'web'].map((namespace) =>
      credential(namespace, 'cache', { accountSet: undefined }, revoked('maria')),
    ),
  ]

  test('a full report names each setup once', async () => {
    const { passwords, sessions, warnings, notes } = await review(ENDED)
    expect([passwords, sessions, warnings]).toEqual([[], [], []])
    expect(notes.filter((note) => note.startsWith('Sessions'))).toEqual([
      expect.stringMatching(/AccountSet db\/orders .*maria-1.*joe-1.*allowOpenSessions/),
      expect.stringMatching(/AccountSet db\/billing .*spec\.server\.replicas/),
      expect.stringMatching(/outside an AccountSet \(db\/cache, web\/cache\)/),
    ])
  })

  const OPEN = { server: { ...SPEC.server, allowOpenSessions: true } }
  const UNLISTED = { replicas: { unlisted: 1 } }
  test.each([
    ['allowOpenSessions', OPEN, {}, 1],
    ['allowOpenSessions and an entry', OPEN, { users: [{ credential: 'orders.a', keepsSessions: true }] }, 1],
    ['an admin user that does not need allowOpenSessions', OPEN, { users: [{ credential: 'orders.a' }] }, 0],
    ['an unlisted standby', {}, UNLISTED, 1],
    ['an unlisted MySQL replica', { server: { ...SPEC.server, engine: 'mysql' } }, UNLISTED, 1],
    ['the defaults', {}, {}, 0],
  ])('the sessions of removed accounts, with %s', async (_, spec, status, count) => {
    for (const options of [{}, { person: 'maria' }]) {
      const { notes } = await review([accountSet('db', spec, status), credential('db', 'orders.a')], options)
      expect(notes.filter((note) => note.startsWith('Sessions may remain'))).toHaveLength(count)
    }
  })

  test('a report on one person lists each of their accounts, in every format', async () => {
    const report = await review(ENDED, { person: 'maria' })
    expect(report.passwords).toEqual([])
    expect(report.sessions).toMatchObject(
      ['SessionsKept', 'UnlistedReplicas', 'SessionsNotManaged', 'SessionsNotManaged'].map((cause) => ({
        state: 'Ended',
        cause,
        endedAt: AT,
      })),
    )
    expect(toTable(report)).toMatch(
      /^Whose sessions may remain:\n.*\nmaria +db\/orders\.analysts +maria_1 +read /m,
    )
    expect(toCsv(report).match(/^"Session"/gm)).toHaveLength(4)
  })
})
