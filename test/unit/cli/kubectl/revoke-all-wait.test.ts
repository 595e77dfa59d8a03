/** The wait of `kubectl revoke --person` and `--everyone`. */
import { describe, expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { ENDED, member, mintedBy, revokeAmong, TEAM, team, write } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const JANE = ['--person', 'jane']
const two = () => [member('jane', 'a'), mintedBy('jane', 'b')]

const setApplied = (item: Anything, status: string, message = 'its words') => {
  item.status.conditions = [{ type: 'Applied', status, message }]
}

test('returns when all revocations are applied, and reports the state of the sessions', async () => {
  const items = two()
  items[0].status.keepsSessions = true
  setApplied(items[1], 'False')
  let lists = 0
  const onList = () => {
    lists += 1
    if (lists === 4) setApplied(items[1], 'True', ENDED)
    return lists === 3 ? statusOf(503, 'Unavailable', 'later') : undefined
  }
  const { code, stderr } = await revokeAmong(items, [...JANE, '--wait=1h'], { onList })
  expect([code, lists]).toEqual([9, 5])
  expect(stderr).toMatch(/^error: db\/a: the user is locked, but its open sessions stay/)
  expect(stderr).toContain(`\ndb/b: ${ENDED}.\n`)
})

test.each([
  ['False', 8, 'the engine has not applied it yet: its words'],
  ['Unknown', 9, 'mintonce cannot tell when the engine applies it: its words'],
])('fails if Applied stays %s, and so does a second run', async (status, code, but) => {
  const items = two()
  setApplied(items[1], status)
  const failure = { code, stderr: expect.stringContaining(`the revocation of db/b is stored, but ${but}`) }
  expect(await revokeAmong(items, [...JANE, '--wait=1ms'])).toMatchObject(failure)
  expect(await revokeAmong(items, [...JANE, '--wait=1ms'])).toMatchObject({ ...failure, stdout: '' })
})

describe.each([[JANE], [['--everyone', TEAM]]])('%j', (args) => {
  test('exits with 9 beside an unlisted standby, and so does a second run', async () => {
    const item = member('jane', 'a')
    item.status.hasUnlistedReplicas = true
    const failure = {
      code: 9,
      live: [],
      stderr: expect.stringMatching(/^error: db\/a: .*spec\.server\.replicas.*\[\]/),
    }
    expect(await revokeAmong([item], args)).toMatchObject(failure)
    expect(await revokeAmong([item], args)).toMatchObject(failure)
  })

  test.each([
    [{ isRemoved: true }, 0],
    [{ isRemoved: true, hasUnlistedReplicas: true }, 9],
    [{}, 9],
  ])('if the Credential is deleted after the response %j, exits with %i', async (response, code) => {
    const items = [member('jane', 'a')]
    const onList = beforeList(2, () => items.pop())
    expect(await revokeAmong(items, args, { onList, response })).toMatchObject({ code })
  })
})

test.each([
  [[], 0, 'note'],
  [['--wait'], 9, 'error'],
])('for an engine that never reports, %j exits with %i', async (flags, code, severity) => {
  const item = mintedBy('jane', 'a', { accountSet: undefined })
  setApplied(item, 'Unknown')
  expect(await revokeAmong([item], [...JANE, ...flags])).toMatchObject({
    code,
    stderr: expect.stringContaining(
      `${severity}: the revocation of db/a is stored, but mintonce cannot tell`,
    ),
  })
})

/** Runs `change` just before the list with this number. */
const beforeList = (number: number, change: () => unknown) => {
  let lists = 0
  return () => void (++lists === number && change())
}

describe.each([[JANE], [['--everyone', TEAM]]])('%j revokes a password that arrives', (args) => {
  const mintAgain = (items: Anything[]) => write(items[0], 'Mint', 'jane')
  const addSlot = (items: Anything[]) => items.push(member('jane', 'slot'))

  test.each([
    ['during the wait, for the same account', 2, mintAgain],
    ['during the wait, for a new account', 2, addSlot],
    ['after the engine has applied the first revocation', 3, mintAgain],
  ])('%s', async (_, list, mint) => {
    const items = [member('jane', 'a')]
    const onList = beforeList(list, () => mint(items))
    const { code, live, stdout, stderr } = await revokeAmong(items, [...args, '--wait=1h'], { onList })
    expect({ code, live }, stderr).toEqual({ code: 0, live: [] })
    expect(stdout.match(/ revoked for jane/g)).toHaveLength(2)
  })

  test('late, and waits for that revocation too', async () => {
    const items = [member('jane', 'a')]
    const onList = beforeList(2, () => addSlot(items) && setApplied(items[1], 'False'))
    expect(await revokeAmong(items, [...args, '--wait=1ms'], { onList })).toMatchObject({
      code: 8,
      live: [],
      stderr: expect.stringContaining('the revocation of db/slot is stored, but the engine has not'),
    })
  })
})

test('leaves a password alone that somebody else mints meanwhile', async () => {
  const item = mintedBy('jane', 'shared')
  const onList = beforeList(2, () => write(item, 'Mint', 'bob'))
  expect(await revokeAmong([item], [...JANE, '--wait=1h'], { onList })).toMatchObject({
    code: 8,
    live: ['shared'],
    stderr: expect.stringContaining('bob has replaced it since'),
  })
})

test('fails if the person mints again after every revocation', async () => {
  const [item] = two()
  const onList = () => void (item.status.password.origin === 'Revoked' && write(item, 'Mint', 'jane'))
  expect(await revokeAmong([item], [...JANE, '--wait=1h'], { onList })).toMatchObject({
    code: 8,
    stderr: expect.stringMatching(
      /^error: db\/a may still work: .*\n.*Remove the permission to mint from jane/,
    ),
  })
})

test.each([
  ['fails once', 503, '1h', 3, 0],
  ['fails until the time is over', 503, '1ms', Number.POSITIVE_INFINITY, 9],
  ['is denied', 403, '1h', 3, 9],
])('if the list after the wait %s', async (_, status, time, lastFailure, code) => {
  let lists = 0
  const onList = () => (++lists >= 3 && lists <= lastFailure ? statusOf(status, 'No', 'no') : undefined)
  const ended = await revokeAmong(two(), [...JANE, `--wait=${time}`], { onList })
  expect([ended.code, ended.stderr.includes('cannot tell whether a password was minted')]).toEqual([
    code,
    code !== 0,
  ])
})

test('--everyone exits with 9 beside an unlisted standby, even if no member has a Secret', async () => {
  const item = team()
  item.status.hasUnlistedReplicas = true
  expect(await revokeAmong([item], ['--everyone', TEAM])).toMatchObject({ code: 9 })
})
