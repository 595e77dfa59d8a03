/** The exit codes of `kubectl mint NAME` and `kubectl revoke NAME` once the change is stored. */
import { describe, expect, test } from 'vitest'
import type { PluginVerb } from '../../../../cli/kubectl/flags.ts'
import type { Anything } from '../../../support/kube.ts'
import { credential, ENDED, member, runAgainst, TEAM, team, write } from './fake-credentials.ts'
import { statusOf } from './fake-kubectl.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const UNMANAGED = { accountSet: undefined }

type Read = () => Response

const showing =
  (status: string, reason: string, more: object = {}): Read =>
  () => {
    const item = write(credential('web'), 'Revoke', 'jane')
    Object.assign(item.status, { conditions: [{ type: 'Applied', status, reason, message: ENDED }] }, more)
    return Response.json({ apiVersion, kind: 'Credential', ...item })
  }
const rejecting = (code: number) => () => statusOf(code, 'No', 'may not get')
const listing =
  (...items: Anything[]) =>
  () =>
    Response.json({ apiVersion, kind: 'CredentialList', metadata: {}, items })

const APPLIED = showing('True', 'Applied')
const PENDING = showing('False', 'Pending')
const FAILED = showing('False', 'Failed')
const SILENT = showing('Unknown', 'NotReported')
const UNLISTED = showing('True', 'UnlistedReplicas', { hasUnlistedReplicas: true })

/** `response` has more fields for the status of the write. The last of `reads` is repeated. */
async function runWith(verb: PluginVerb, line: string, response: object, ...reads: Read[]) {
  const status = {
    username: 'web',
    issuedAt: 'now',
    accountSet: 'orders',
    ...(verb === 'mint' && { password: 'pw' }),
    ...response,
  }
  const metadata = { name: 'web', namespace: 'db' }
  const respond = ({ method }: Request) =>
    method === 'POST'
      ? Response.json({ apiVersion, kind: 'CredentialRequest', metadata, status }, { status: 201 })
      : ((reads.length > 1 ? reads.shift() : reads[0]) as Read)()
  const ended = await runAgainst(respond, verb, line.split(' '))
  return { ...ended, methods: ended.requests.map(({ method }) => method).join(' ') }
}

describe.each(['mint', 'revoke'] as const)('kubectl %s', (verb) => {
  test('writes first, and then waits until the change is applied', async () => {
    expect(await runWith(verb, 'web', {}, PENDING, APPLIED)).toMatchObject({
      code: 0,
      methods: 'POST GET GET',
    })
  })

  test('prints the result, and exits with 8 if the change fails', async () => {
    expect(await runWith(verb, 'web', {}, FAILED)).toMatchObject({
      code: 8,
      stdout: expect.stringContaining(verb === 'mint' ? 'password: pw' : 'revoked at'),
    })
  })

  test('does not wait with --wait=0', async () => {
    expect(await runWith(verb, 'web --wait=0', {}, FAILED)).toMatchObject({ code: 0, methods: 'POST' })
  })

  test('exits with 0 and a note if the caller may not read the Credential', async () => {
    expect(await runWith(verb, 'web', {}, rejecting(403))).toMatchObject({
      code: 0,
      methods: 'POST GET',
      stderr: expect.stringMatching(/^note: the change is stored, but .*may not get\n$/m),
    })
  })

  test.each<[string, string, object, Read[]]>([
    ['--wait is explicit, and the caller may not read', 'web --wait', {}, [rejecting(403)]],
    ['--wait is explicit, and the engine never reports', 'web --wait', UNMANAGED, [SILENT]],
    ['an AccountSet does not report', 'web', {}, [SILENT]],
    ['the permission is lost while the change is pending', 'web', {}, [PENDING, rejecting(403)]],
    ['the token expires', 'web', {}, [rejecting(401)]],
    ['the Credential is deleted', 'web', {}, [rejecting(404)]],
  ])('exits with 9 if %s', async (_, line, response, reads) => {
    expect(await runWith(verb, line, response, ...reads)).toMatchObject({ code: 9 })
  })
})

describe('kubectl mint', () => {
  test('does not wait for an account outside an AccountSet', async () => {
    expect(await runWith('mint', 'web', UNMANAGED, PENDING)).toMatchObject({ code: 0, methods: 'POST' })
  })

  test('succeeds beside an unlisted standby', async () => {
    expect(await runWith('mint', 'web -o password', {}, UNLISTED)).toMatchObject({ code: 0, stderr: '' })
  })
})

describe('kubectl revoke', () => {
  test('reports what became of the sessions', async () => {
    expect(await runWith('revoke', 'web', {}, APPLIED)).toMatchObject({ code: 0, stderr: `${ENDED}.\n` })
  })

  test('exits with 0 and a note if the engine never reports', async () => {
    expect(await runWith('revoke', 'web', UNMANAGED, SILENT)).toMatchObject({
      code: 0,
      methods: 'POST GET',
      stderr: expect.stringMatching(/^note: the change is stored, but mintonce cannot tell/m),
    })
  })

  test('waits for another engine that reports', async () => {
    expect(await runWith('revoke', 'web', UNMANAGED, PENDING, APPLIED)).toMatchObject({
      code: 0,
      methods: 'POST GET GET',
    })
  })

  const OUTAGE = {
    conditions: [{ type: 'Applied', status: 'False', reason: 'Pending', message: 'an outage' }],
  }
  const REMEDY = /^error: .*spec\.server\.replicas.*\[\]/m
  test.each<[string, object, Read, number, RegExp]>([
    ['an unlisted standby', {}, UNLISTED, 9, REMEDY],
    ['allowOpenSessions', {}, showing('True', 'Applied', { keepsSessions: true }), 9, /open sessions stay/],
    [
      'an unlisted standby, without permission to read',
      { hasUnlistedReplicas: true },
      rejecting(403),
      9,
      REMEDY,
    ],
    ['an outage, without permission to read', OUTAGE, rejecting(403), 8, /^error: .*an outage/m],
    ['a removed entry', { isRemoved: true }, rejecting(404), 0, /has applied the revocation/],
    [
      'a removed entry and an unlisted standby',
      { isRemoved: true, hasUnlistedReplicas: true },
      rejecting(404),
      9,
      REMEDY,
    ],
    [
      "a removed team, whose name is deleted before its members' accounts",
      { isRemoved: true, person: 'jane' },
      rejecting(404),
      9,
      /is gone/,
    ],
  ])('judges %s', async (_, response, read, code, stderr) => {
    expect(await runWith('revoke', 'web', response, read)).toMatchObject({
      code,
      stderr: expect.stringMatching(stderr),
    })
  })
})

describe('kubectl revoke TEAM, by a caller who has no account in it', () => {
  const revoke = (read: Read, flags = '') =>
    runWith('revoke', `${TEAM}${flags}`, { person: 'admin', unchanged: true }, read)

  test.each(['', ' --wait=0', ' --dry-run=server'])(
    'exits with 4 and names --everyone if a member has a password:%s',
    async (flags) => {
      expect(await revoke(listing(team(), member('jane', 'a')), flags)).toMatchObject({
        code: 4,
        stderr: expect.stringContaining(`\n  kubectl revoke --everyone ${TEAM} -n db\n`),
      })
    },
  )

  test.each<[string, Read, number]>([
    ['all passwords are revoked', listing(team(), write(member('jane', 'a'), 'Revoke', 'jane')), 0],
    ["only the caller's slots have passwords", listing(team(), member('admin', 'slot')), 0],
    [
      'only another team has passwords',
      listing(team(), write(credential('a', { team: 'other', person: 'jane' }), 'Mint', 'jane')),
      0,
    ],
    ['the caller may not list', rejecting(403), 0],
    ['the list fails', rejecting(503), 7],
  ])('if %s', async (_, read, code) => {
    expect(await revoke(read)).toMatchObject({ code, stdout: expect.stringContaining('unchanged') })
  })
})
