import { describe, expect, test } from 'vitest'
import type { PluginVerb } from '../../../../cli/kubectl/flags.ts'
import { run } from '../../../../cli/kubectl/run.ts'
import { whenAborted } from '../../../../src/core/time-limit.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const NAME = 'postgres-orders.web'
const PASSWORD = 'tq6qwMeDXBl45ud6NjmG5ViDic4PMB0x'

const ISSUED = {
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  metadata: { name: NAME, namespace: 'tenant-acme' },
  status: { username: 'web', password: PASSWORD, issuedAt: '2026-10-02T09:14:07Z' },
}

interface Script {
  readonly verb?: PluginVerb
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly namespace?: string
  readonly isTerminal?: boolean
  readonly print?: (text: string, warned: readonly string[]) => Promise<void>
  readonly unseen?: string
}

/** A command whose calls are answered by `respond`. */
async function runWith(respond: (request: Request) => Response | Promise<Response>, script: Script = {}) {
  const { verb = 'mint', args = [NAME], env = {}, namespace = 'tenant-acme', isTerminal = false } = script
  const { open, opened, requests } = fakeKubectl(respond, namespace)
  const warned: string[] = []
  let stdout = ''
  let stderr = ''
  const code = await run(verb, args, {
    env,
    open,
    print: async (text) => {
      await script.print?.(text, warned)
      stdout += text
    },
    findStdoutProblem: () => script.unseen,
    isTerminal,
    say: (line) => {
      stderr += `${line}\n`
    },
    whenInterrupted: (line) => {
      warned.push(line)
      return () => void warned.push('')
    },
  })
  return { code, stdout, stderr, requests, opened, warned }
}

/** A revocation that does not wait. */
const STORE_REVOCATION: Script = { verb: 'revoke', args: [NAME, '--wait=0'] }

const answer = () => Response.json(ISSUED, { status: 201 })

const answerWith = (fields: object) => () =>
  Response.json({ ...ISSUED, status: { ...ISSUED.status, ...fields } }, { status: 201 })

const lost = (message: string, code?: string) => () =>
  Promise.reject(Object.assign(new Error(message), { code }))

const status = (code: number, reason: string, message: string) => () => statusOf(code, reason, message)
const text = (code: number, body: string) => () => new Response(body, { status: code })

describe('exit codes', () => {
  // test/unit/src/client/advice.test.ts has every response that leaves the outcome unknown.
  test.each([
    ['stored', answer, 0],
    ['malformed', status(400, 'BadRequest', 'unknown field'), 1],
    ['plain HTTP to a TLS port', text(400, ''), 1],
    ['a redirect to a login page', text(302, ''), 1],
    ['not logged in', status(401, 'Unauthorized', 'Unauthorized'), 3],
    ['not allowed', status(403, 'Forbidden', 'cannot create'), 3],
    ['no such API', text(404, '404 page not found\n'), 4],
    ['a conflict', status(409, 'Conflict', 'changed'), 5],
    ['an internal error', status(500, 'InternalError', 'internal error'), 6],
    ['a timeout in a proxy', text(504, '<html>Gateway Timeout'), 6],
    ['a truncated response', text(201, `{"password":"${PASSWORD}`), 6],
    ['an error that quotes a header', lost(`Bearer ${PASSWORD}`), 6],
    ['a slow upload', status(408, 'Timeout', 'the body did not come in time'), 7],
    ['overload', text(429, 'Too many requests'), 7],
    ['no backend', text(503, 'service unavailable\n'), 7],
  ])('%s', async (_what, respond, code) => {
    const { stdout, stderr, requests, ...ended } = await runWith(respond)
    const calls = requests.filter(({ url }) => url.includes('/credentials/')).length
    expect({ code: ended.code, calls }, stderr).toEqual({ code, calls: 1 })
    if (code === 0) return
    expect(stdout).toBe('')
    expect(stderr).toMatch(/^(error|Error from server \(\w+\)): ./)
    expect(stderr.includes('Mint again: the newest password is the one that counts.')).toBe(code === 6)
    expect(stderr).not.toContain(PASSWORD)
  })

  test.each([
    ['a command line', { args: [NAME, NAME] }, 'error: one credential at a time'],
    ['an API group', { env: { MINTONCE_API_GROUP: 'a/b' } }, 'error: MINTONCE_API_GROUP: a/b'],
    ['a namespace of the context', { namespace: 'A' }, 'error: the kubeconfig: A is not a valid'],
  ])('an invalid %s exits with 2, and nothing is sent', async (_what, script, said) => {
    const { code, stderr, stdout, requests } = await runWith(answer, script)
    expect({ code, stdout, requests }).toEqual({ code: 2, stdout: '', requests: [] })
    expect(stderr).toContain(said)
    expect(stderr).toContain("See 'kubectl mint --help'.")
  })

  test('nothing is sent if nobody would see the password', async () => {
    const unseen = 'standard output is closed'
    const { code, stderr, requests, opened } = await runWith(answer, { unseen })
    expect({ code, requests, opened }).toEqual({ code: 2, requests: [], opened: [] })
    expect(stderr).toBe(
      "error: standard output is closed: the password would be lost. Nothing was sent\nSee 'kubectl mint --help'.\n",
    )
    expect((await runWith(answer, { unseen, args: [NAME, '--dry-run=server'] })).code).toBe(0)
    expect((await runWith(answer, { unseen, ...STORE_REVOCATION })).code).toBe(0)
    expect(await runWith(answer, { unseen, args: [NAME, '--hold'] })).toMatchObject({ code: 2, requests: [] })
  })

  test('a dry run never has an unknown outcome', async () => {
    const { code, stderr } = await runWith(lost('socket hang up', 'ECONNRESET'), {
      args: [NAME, '--dry-run=server'],
    })
    expect(code).toBe(7)
    expect(stderr).not.toContain('Mint again')
  })

  test('suggests revoking again if the response to a revoke request is lost', async () => {
    const { code, stderr } = await runWith(lost('socket hang up', 'ECONNRESET'), { verb: 'revoke' })
    expect({ code, stderr }).toEqual({
      code: 6,
      stderr: `error: no response: socket hang up\nThe password of ${NAME} may have been revoked. Revoke again: it does no harm.\n`,
    })
  })

  test('a malformed response during --wait still reports that the change is stored', async () => {
    const respond = () => Response.json({ ...ISSUED, metadata: undefined }, { status: 201 })
    expect(await runWith(respond, { args: [NAME, '--wait'] })).toMatchObject({
      code: 9,
      stderr: expect.stringContaining('the change is stored'),
    })
  })

  test('a stalled read before --wait does not block the revocation', async () => {
    async function respond({ method, signal }: Request) {
      if (method !== 'GET') return answer()
      await whenAborted(signal)
      throw signal.reason
    }
    expect(await runWith(respond, { verb: 'revoke', args: [NAME, '--wait=20ms'] })).toMatchObject({
      stderr: expect.stringContaining('the change is stored'),
    })
  })

  test('a password that cannot be written is lost, and is not written elsewhere', async () => {
    const print = lost('write ENOSPC', 'ENOSPC') as () => Promise<void>
    const { code, stderr } = await runWith(answer, { args: [NAME, '-o', 'password'], print })
    expect(code).toBe(6)
    expect(stderr).toMatch(/could not be written \(ENOSPC\): the password is lost\. .* Mint again/)
    expect(stderr).not.toContain(PASSWORD)
  })
})

describe('the request', () => {
  test('kubectl mint sends --force, and kubectl revoke does not accept it', async () => {
    const args = [NAME, '--force']
    const { requests } = await runWith(answer, { args })
    expect(await requests[0]?.json()).toHaveProperty('spec.force', true)
    expect(await runWith(answer, { args, verb: 'revoke' })).toMatchObject({ code: 2, requests: [] })
  })

  test('is a single call to the subresource, with a body', async () => {
    const args = [NAME, '-n', 'tenant-b', '--resource-version', '7', '--uid', 'u']
    const { requests } = await runWith(answer, { args })
    const [request] = requests
    expect(requests).toHaveLength(1)
    expect(`${request?.method} ${request?.url}`).toBe(
      `POST https://kubectl.invalid/apis/credentials.cozystack.io/v1alpha1/namespaces/tenant-b/credentials/${NAME}/mint?fieldValidation=Strict`,
    )
    expect(request?.headers.has('Authorization')).toBe(false)
    expect(await request?.json()).toEqual({
      apiVersion: 'credentials.cozystack.io/v1alpha1',
      kind: 'CredentialRequest',
      spec: { preconditions: { resourceVersion: '7', uid: 'u' } },
    })
  })

  test.each([
    [['--group=a.example'], {}, 'a.example'],
    [[], { MINTONCE_API_GROUP: 'b.example' }, 'b.example'],
    [['--group=a.example'], { MINTONCE_API_GROUP: 'b.example' }, 'a.example'],
    [[], { MINTONCE_API_GROUP: '' }, 'credentials.cozystack.io'],
  ])('%j and %j: the group is %s', async (flags, env, group) => {
    const { requests } = await runWith(answer, { args: [NAME, ...flags], env })
    expect(requests[0]?.url).toContain(`/apis/${group}/v1alpha1/namespaces/tenant-acme/`)
  })

  test('marks a dry run', async () => {
    const { requests } = await runWith(answer, { args: [NAME, '--dry-run=server'], verb: 'revoke' })
    expect(requests[0]?.url).toMatch(/\/revoke\?dryRun=All&fieldValidation=Strict$/)
  })

  test('an interruption prints a warning until the password is printed', async () => {
    const { warned } = await runWith(answer)
    const line = expect.stringMatching(/^interrupted\. .* may have been replaced\. Mint again/)
    expect(warned).toEqual([line, ''])
    // Not before it is printed: until then it can be lost.
    let whilePrinting: readonly string[] = []
    await runWith(answer, {
      print: async (_text, soFar) => {
        whilePrinting = [...soFar]
      },
    })
    expect(whilePrinting).toEqual([line])
    expect((await runWith(answer, { args: [NAME, '--dry-run=server'] })).warned).toEqual([])
  })
})

describe('--reason', () => {
  test.each(['mint', 'revoke'] as const)('is sent with a %s', async (verb) => {
    const { requests } = await runWith(answer, { verb, args: [NAME, '--reason', 'INC-1 "é"', '--wait=0'] })
    expect(await requests[0]?.json()).toHaveProperty('spec.reason', 'INC-1 "é"')
  })

  test.each([
    [' ', '--reason is empty'],
    ['a\nb', '--reason must be one line'],
    ['a'.repeat(201), '--reason must have at most 200 characters, not 201'],
  ])('%j is rejected before anything is sent', async (reason, says) => {
    expect(await runWith(answer, { args: [NAME, '--reason', reason] })).toMatchObject({
      code: 2,
      requests: [],
      stderr: expect.stringContaining(says),
    })
  })

  test("has no hint that repeats the server's message", async () => {
    const { stderr } = await runWith(status(422, 'Invalid', 'spec.reason: say why, as with --reason'))
    expect(stderr.match(/--reason/g)).toHaveLength(1)
  })
})

test.each([
  [{ person: 'jane', unchanged: true }, 'unchanged: jane has no password in this team'],
  [{ person: 'jane' }, 'revoked'],
])('a dry run of kubectl revoke with %j prints "%s"', async (fields, result) => {
  const { stdout } = await runWith(answerWith(fields), { verb: 'revoke', args: [NAME, '--dry-run=server'] })
  expect(stdout).toBe(`credential/${NAME} ${result} (server dry run)\n`)
})

const NOT_ENDED =
  /does not terminate open sessions.*PostgreSQL.*set a new password.*"Open sessions" in .*leaked-passwords\.md/s

test('the help explains what survives a revocation', async () => {
  expect((await runWith(answer, { verb: 'revoke', args: ['--help'] })).stdout).toMatch(NOT_ENDED)
})

describe('standard error', () => {
  test('warns about the scroll-back only for a password on a terminal', async () => {
    const args = [NAME, '-o', 'password']
    expect((await runWith(answer, { args, isTerminal: true })).stderr).toMatch(/^.*scroll-back.*\n$/)
    expect((await runWith(answer, { args })).stderr).toBe('')
    const other = { args: [NAME, '--dry-run=server'], isTerminal: true }
    expect((await runWith(answer, other)).stderr).toBe('')
    expect((await runWith(answer, { ...STORE_REVOCATION, isTerminal: true })).stderr).not.toContain(
      'scroll-back',
    )
  })

  test('explains what happens next only with the default output', async () => {
    expect((await runWith(answer)).stderr).toMatch(/^The password is shown only once\. /)
    expect((await runWith(answer, { args: [NAME, '-o', 'json'] })).stderr).toBe('')
  })

  test.each([[['--wait=0']], [['-o=json', '--wait=0']], [['--wait=1ms']]])(
    'explains what survives a revocation with %j',
    async (flags) => {
      const { stdout, stderr } = await runWith(answerWith({ format: 'scram-sha-256' }), {
        verb: 'revoke',
        args: [NAME, ...flags],
      })
      expect(stderr).toMatch(NOT_ENDED)
      expect(stdout).not.toContain('sessions')
    },
  )

  test.each([
    [
      { format: 'mysql-native' },
      ' On MySQL and MariaDB, they can even set a new password for their account.',
    ],
    [
      { format: 'plaintext', address: 'postgresql://orders/app' },
      ' On PostgreSQL, they can even set a new password for their account.',
    ],
    [{ format: 'scram-sha-256', address: 'mongodb://orders' }, ''],
    [{ format: 'bcrypt' }, ''],
    [{}, ''],
  ])('gives advice that fits the engine after a revocation with %j', async (fields, risk) => {
    const { stderr } = await runWith(answerWith(fields), STORE_REVOCATION)
    expect(stderr).toContain(`\nRevoking a password does not terminate open sessions.${risk}\n`)
  })

  test('mentions the pooler after a revocation', async () => {
    const { stderr } = await runWith(
      answerWith({ accountSet: 'orders', clientHost: 'pooler' }),
      STORE_REVOCATION,
    )
    expect(stderr).toMatch(/^The password stops working.*\nIf pooler is a connection pooler, restart it.*\n$/)
  })

  test('does not treat the warning about a Login as a doubt about the revocation', async () => {
    const message = 'revoking it locks the application out until you run: mintonce rotate orders -n shop'
    const headers = { Warning: `299 - "${message}"` }
    const issued = { ...ISSUED, status: { ...ISSUED.status, notices: [{ reason: 'LoginLockout', message }] } }
    const { stderr } = await runWith(() => Response.json(issued, { status: 201, headers }), STORE_REVOCATION)
    expect(stderr).toMatch(/^Warning: .*mintonce rotate orders -n shop\nThe password stops working/)
  })

  test('does not claim that logins will fail if the server has warned about the revocation', async () => {
    const headers = { Warning: '299 - "this revoke has no effect"' }
    const warned = await runWith(() => Response.json(ISSUED, { status: 201, headers }), STORE_REVOCATION)
    expect(warned.stderr).toContain('Warning: this revoke has no effect')
    expect(warned.stderr).not.toContain('The password stops working')
    expect((await runWith(answer, STORE_REVOCATION)).stderr).toContain('The password stops working')
  })

  test.each([403, 404])(
    'suggests after a %i that a command may have been mistaken for the name',
    async (code) => {
      const refuse = () => statusOf(code, 'No', 'why')
      expect((await runWith(refuse, { args: ['--', 'psql'] })).stderr).toContain('If psql is a command')
      expect((await runWith(refuse, { args: ['psql'] })).stderr).not.toContain('is a command')
      expect((await runWith(answer, { args: ['--', NAME] })).stderr).not.toContain('is a command')
    },
  )

  test('does not mention sessions after a dry run', async () => {
    expect((await runWith(answer, { verb: 'revoke', args: [NAME, '--dry-run=server'] })).stderr).toBe('')
  })

  // k8s.io/apiserver/pkg/endpoints/filters/impersonation, by the old verb and by those of KEP-5284.
  test.each(['impersonate resource "users"', 'impersonate-on:user-info:create resource "credentials/mint"'])(
    'has a hint about impersonation for "cannot %s"',
    async (what) => {
      const { stderr } = await runWith(
        status(403, 'Forbidden', `User "victor" cannot ${what} in API group ""`),
      )
      expect(stderr).toMatch(/\nRBAC has to let you impersonate them: .*\n$/)
      expect(stderr).not.toContain('"create"')
    },
  )

  test.each([
    [
      403,
      [],
      /^You gave no -n, so the namespace was tenant-acme\..*\n"kubectl mint" without.*\n.*whoami"\.\n$/,
    ],
    [403, ['-n', 'db'], /^"kubectl mint -n db" lists .*\n.*send an administrator .*whoami"\.\n$/],
    [404, [], /^You gave no -n, so the namespace was tenant-acme\..*\n"kubectl mint" without.*\n$/],
    [404, ['-n', 'db'], /^"kubectl mint -n db" lists .*\n$/],
  ])('advises the caller after a %i with the flags %j', async (code, flags, advice) => {
    const { stderr } = await runWith(status(code, 'No', 'no'), { args: [NAME, ...flags] })
    expect(stderr.replace('Error from server (No): no\n', '')).toMatch(advice)
  })
})

test.each(['mint', 'revoke'] as const)('the help of %s fits in 112 columns', async (verb) => {
  const { stdout } = await runWith(answer, { verb, args: ['--help'] })
  expect(stdout).toContain(`kubectl ${verb} NAME`)
  expect(stdout).not.toMatch(/.{113}/)
})
