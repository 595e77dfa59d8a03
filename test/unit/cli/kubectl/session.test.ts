/** How the password of `kubectl mint -- COMMAND` ends. test/processes/kubectl/session.test.ts has the signals. */
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { account } from '../../../support/in-memory/one-account.ts'
import { socketFolder } from '../../../support/network/socket-folder.ts'
import { runAgainst } from './fake-credentials.ts'

type Api = ReturnType<typeof account>

const HOUR = 3600
const DAY = 24 * HOUR

/** `edit` may change a response before the plugin gets it. */
async function runCommand(api: Api, flags: readonly string[] = [], edit = (text: string) => text) {
  vi.stubEnv('TMPDIR', await socketFolder())
  onTestFinished(() => void vi.unstubAllEnvs())
  async function respond(request: Request): Promise<Response> {
    const [status, body] = api.respond(request.url, JSON.parse((await request.text()) || '{}').spec)
    return new Response(edit(JSON.stringify(body)), { status })
  }
  const { code, stderr } = await runAgainst(respond, 'mint', ['web', ...flags, '--', 'true'])
  return { code, stderr, writes: api.writes, ttl: api.requestedTtl }
}

const withLimit = (maxExpirationSeconds: number, api = account()) =>
  Object.assign(api, { maxExpirationSeconds })
const mayNotRead = () => account((call) => (call === 'get' ? 403 : undefined))

describe('the default TTL', () => {
  test('is a day, and is announced', async () => {
    expect(await runCommand(account())).toEqual({
      code: 0,
      stderr: 'The password expires at later, or when the command exits. For more time, set --ttl.\n',
      writes: ['mint', 'revoke'],
      ttl: DAY,
    })
  })

  test.each([
    [undefined, DAY],
    [HOUR, undefined],
  ])('before the account has a Credential, a limit of %s leads to %s', async (limit, ttl) => {
    const api: Api = account((call) => (call === 'get' && api.writes.length === 0 ? 404 : undefined))
    api.maxExpirationSeconds = limit
    expect(await runCommand(api)).toMatchObject({ code: 0, ttl })
  })

  test.each<[string, Api, string[], number?]>([
    ['a shorter limit', withLimit(HOUR), []],
    ['a longer limit', withLimit(7 * DAY), []],
    ['a shorter limit that the caller may not read', withLimit(HOUR, mayNotRead()), ['--wait=0']],
    ['a longer limit that the caller may not read', withLimit(7 * DAY, mayNotRead()), ['--wait=0']],
    ['--keep', account(), ['--keep']],
    ['--ttl', account(), ['--ttl=48h'], 2 * DAY],
  ])('does not apply with %s', async (_, api, flags, ttl) => {
    expect(await runCommand(api, flags)).toMatchObject({
      code: 0,
      stderr: expect.not.stringContaining('set --ttl'),
      ttl,
    })
  })

  const withoutExpiry = () => account((_, spec) => (spec?.expirationSeconds ? 422 : undefined))

  test('is dropped with a warning if the mint service cannot expire the password', async () => {
    expect(await runCommand(withoutExpiry())).toEqual({
      code: 0,
      stderr: expect.stringMatching(/^warning: the mint service cannot expire this password.*\n$/),
      writes: ['mint', 'revoke'],
      ttl: undefined,
    })
  })

  test('is the only TTL that is dropped', async () => {
    expect(await runCommand(withoutExpiry(), ['--ttl=24h'])).toMatchObject({ code: 1, writes: [] })
  })

  test('does not repeat a mint whose outcome is unknown', async () => {
    const refusals = [500]
    const api = account((call) => (call === 'mint' ? refusals.shift() : undefined))
    expect(await runCommand(api)).toMatchObject({ code: 6, writes: [] })
  })
})

describe('after a successful command, the exit code', () => {
  /** `react` runs before each read from the first revocation on, or from the read before it if `isEarly` is set. */
  function onReads(react: (api: Api, count: number) => unknown, isEarly = false): Api {
    let count = isEarly ? -1 : 0
    const api: Api = account((call) => {
      if (call === 'get' && api.writes.length > (isEarly ? 0 : 1) && ++count > 0) react(api, count)
      return undefined
    })
    return Object.assign(api, { accountSet: 'orders' })
  }
  const pending = (api: Api) => Object.assign(api, { applied: 'False' })

  test('is 8 if the revocation is not applied in time', async () => {
    expect(await runCommand(onReads(pending), ['--wait=1s'])).toMatchObject({
      code: 8,
      stderr: expect.stringContaining('error: the password may still work'),
      writes: ['mint', 'revoke'],
    })
  })

  test('is 0 with --wait=0', async () => {
    expect(await runCommand(onReads(pending), ['--wait=0'])).toMatchObject({ code: 0 })
  })

  test.each([
    ['after the revocation', false],
    ['before the revocation', true],
  ])('follows the password that another job has minted %s', async (_, isEarly) => {
    const appliedAt = (read: number) =>
      onReads(
        (api, count) =>
          Object.assign(api, { origin: 'Minted', id: 'next', applied: count < read ? 'False' : 'True' }),
        isEarly,
      )
    expect(await runCommand(appliedAt(4))).toMatchObject({
      code: 0,
      stderr: expect.not.stringContaining('may still work'),
    })
    expect(await runCommand(appliedAt(Number.POSITIVE_INFINITY), ['--wait=1s'])).toMatchObject({ code: 8 })
  })

  test('is 0, with a notice, if the engine never reports', async () => {
    const api = Object.assign(account(), { applied: 'Unknown' })
    expect(await runCommand(api, ['--wait=1s'])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('warning: the password may still work'),
    })
  })

  test('is 0, with a notice, if the caller of a parallel password may not read', async () => {
    const api = Object.assign(withLimit(HOUR, mayNotRead()), { accountSet: 'orders' })
    const inSlot = (text: string) => text.replace('"issuedAt"', '"slot":1,"issuedAt"')
    expect(await runCommand(api, ['--parallel', '--wait=1s'], inSlot)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('warning: the password may still work'),
      writes: ['mint', 'revoke'],
    })
  })

  test('is 8 at once if a listed replica may still accept the password', async () => {
    const api = Object.assign(account(), { accountSet: 'orders' })
    const withReplica = (text: string) => text.replace('"history"', '"uncheckedReplicas":["orders-2"],$&')
    expect(await runCommand(api, ['--wait=1h'], withReplica)).toMatchObject({
      code: 8,
      stderr: expect.stringMatching(/error: the password is revoked on the primary.*orders-2/),
    })
  })

  test('is 0 beside an unlisted standby', async () => {
    const api = Object.assign(withLimit(HOUR), { accountSet: 'orders' })
    const withStandby = (text: string) =>
      text
        .replace('"status":"True"', '$&,"reason":"UnlistedReplicas"')
        .replace('"history"', '"hasUnlistedReplicas":true,$&')
    expect(await runCommand(api, [], withStandby)).toMatchObject({
      code: 0,
      stderr: 'The password expires at later, or when the command exits.\n',
    })
  })
})
