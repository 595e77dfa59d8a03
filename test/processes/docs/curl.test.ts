import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { codeOf, fencesOf } from '../../support/pages/code.ts'
import { readText } from '../../support/pages/page.ts'
import { type Ended, ended, type Served, serveCommand } from '../../support/processes/cli.ts'

const SCRIPT = await readText('examples/curl/mintonce.sh')
const WEB = 'postgres-orders.web'
const PASSWORD = /^[A-Za-z0-9]{32}$/
const SERVED = 'http://127.0.0.1:8080'
/** What the script's caller sets, here for the sandbox. */
const CALLER = `API=${SERVED}/apis/core.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials
AUTH=$(mktemp)
echo 'Authorization: Bearer tenant-admin' > "$AUTH"`

/** In place of the function's own answers: what some servers do in between. */
type Instead =
  { readonly code: number; readonly body: string; readonly location?: string } | 'nothing' | 'half'

let folder: string
let served: Served
let between: Server
let origin: string
let instead: Instead | undefined
/** These come before `instead`, one for each request. */
let queued: Instead[]
/** Of all calls: the paths, and the arguments of every process while they were under way. */
let asked: string[]
let seenByPs: string[]

/** What `ps` shows to everybody. */
async function commandLines(): Promise<readonly string[]> {
  const processes = (await readdir('/proc')).filter((name) => /^\d+$/.test(name))
  const read = (id: string) => readFile(`/proc/${id}/cmdline`, 'utf8').catch(() => '')
  return Promise.all(processes.map(read))
}

function answerInstead(now: Instead, request: IncomingMessage, response: ServerResponse): void {
  if (now === 'nothing') request.socket.destroy()
  else if (now === 'half') {
    response.writeHead(201, { 'Content-Length': '400' }).write('{"kind":')
    setImmediate(() => request.socket.destroy())
  } else {
    const { code, body, location } = now
    response.writeHead(code, location === undefined ? {} : { location }).end(body)
  }
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mintonce-curl.'))
  served = await serveCommand([])
  between = createServer(async (request, response) => {
    asked.push(`${request.method} ${request.url}`)
    seenByPs.push(...(await commandLines()))
    const body = await text(request)
    const scripted = queued.shift() ?? instead
    if (scripted !== undefined) return answerInstead(scripted, request, response)
    const { authorization = '', 'content-type': type = '' } = request.headers
    const answer = await fetch(`${served.origin}${request.url}`, {
      method: request.method ?? '',
      headers: { authorization, 'content-type': type },
      ...(body === '' ? {} : { body }),
    })
    response.writeHead(answer.status, { 'Content-Type': 'application/json' }).end(await answer.text())
  }).listen(0, '127.0.0.1')
  await new Promise((resolve) => between.once('listening', resolve))
  origin = `http://127.0.0.1:${Object(between.address()).port}`
})
afterAll(async () => {
  between?.close()
  await served?.stop()
  await rm(folder, { recursive: true, force: true })
})
beforeEach(() => {
  instead = undefined
  queued = []
  asked = []
  seenByPs = []
})

/** Pasted one after the other into one shell, which is a plain one and ends at the first mistake. */
const paste = (...blocks: readonly string[]): Promise<Ended> => pasteInto(['sh', '-eu'], blocks)

async function pasteInto(
  [shell, ...options]: readonly [string, ...string[]],
  blocks: readonly string[],
): Promise<Ended> {
  const script = blocks.join('\n').replaceAll(SERVED, origin)
  const env = { PATH: process.env.PATH, HOME: folder, TMPDIR: folder }
  return ended(spawn(shell, [...options, '-c', script], { cwd: folder, env }))
}

/** Of curl itself. */
const complaint = (code: number): string => `curl: (22) The requested URL returned error: ${code}\n`

describe('examples/curl/mintonce.sh', () => {
  test('minting prints only the password, and the token does not appear in ps', async () => {
    const done = await paste(CALLER, SCRIPT, `mint ${WEB}`)
    expect(done).toMatchObject({ code: 0, stderr: '' })
    expect(done.stdout.trim()).toMatch(PASSWORD)
    expect(asked).toHaveLength(1)
    expect(seenByPs.some((line) => line.startsWith('curl\0-q'))).toBe(true)
    expect(seenByPs.filter((line) => line.startsWith('curl\0') && line.includes('tenant-admin'))).toEqual([])
  })

  test('a .curlrc that retries is not read', async () => {
    await writeFile(join(folder, '.curlrc'), 'retry = 3\nverbose\n')
    instead = { code: 503, body: 'error trying to reach service: EOF' }
    const done = await paste(CALLER, SCRIPT, `mint ${WEB}`)
    await rm(join(folder, '.curlrc'))
    expect(done.stderr).toBe(`${complaint(503)}the password may have been replaced\n`)
    expect(asked).toHaveLength(1)
  })

  test.each(['sh', 'bash'])('in %s, set -x shows no token or password, and stays on', async (shell) => {
    const minted = { id: 'ours', password: 'top-secret', conditions: [{ reason: 'Applied' }] }
    instead = { code: 201, body: JSON.stringify({ status: minted }) }
    const calls = 'mint web > /dev/null; with_password team 60 use; : traced'
    for (const token of ['', 'AUTH=; print_token() { echo tenant-admin; }']) {
      const blocks = [CALLER, SCRIPT, token, 'use() { : "$DB_PASSWORD"; }', 'set -x']
      const done = await pasteInto([shell, '-eu'], [...blocks, calls])
      expect(done).toMatchObject({ code: 0, stderr: expect.stringContaining('+ : traced') })
      expect(done.stderr).not.toMatch(/tenant-admin|top-secret/)
    }
  })

  test.each(['http_proxy', 'all_proxy', 'ALL_PROXY'])(
    '%s is not used for an http:// address',
    async (name) => {
      const direct = CALLER.replace(SERVED, served.origin)
      const done = await paste(direct, `export ${name}=${origin}`, SCRIPT, `mint ${WEB}`)
      expect([done.code, asked]).toEqual([0, []])
    },
  )

  test('an https:// address is reached through https_proxy, which does not see the token', async () => {
    const tunnels: string[] = []
    between.once('connect', ({ url, rawHeaders }, socket) => {
      tunnels.push([url, ...rawHeaders].join(' '))
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    })
    const caller = CALLER.replace(SERVED, 'https://127.0.0.1:1')
    await paste(caller, `export https_proxy=${origin}`, SCRIPT, `mint ${WEB}`)
    expect(tunnels).toEqual([expect.not.stringContaining('tenant-admin')])
  })

  test.each([
    ['nobody may', 'tenant-viewer', WEB, 403, 'Forbidden', 'victor@example.org'],
    ['no such account', 'tenant-admin', 'postgres-orders.other', 404, 'NotFound', '"other"'],
    ['no such token', 'nobody', WEB, 401, 'Unauthorized', 'Unauthorized'],
  ])('%s: prints the Status and returns 1', async (_what, token, name, code, reason, says) => {
    const done = await paste(CALLER.replace('tenant-admin', token), SCRIPT, `mint ${name}`)
    expect(done).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(says) })
    const [line = '', ...rest] = done.stderr.replace(complaint(code), '').split('\n')
    expect(line.startsWith(`${code} ${reason}: `), done.stderr).toBe(true)
    expect(rest).toEqual([''])
  })

  const status = (code: number, message: string, more: object = {}): Instead => ({
    code,
    body: JSON.stringify({ kind: 'Status', status: 'Failure', code, reason: 'Any', message, ...more }),
  })
  const stored = (answer: unknown): Instead => ({ code: 201, body: JSON.stringify(answer) })
  const to = (code: number): Instead => ({ code, body: '', location: 'https://elsewhere.test/' })
  test.each<[string, Instead, number]>([
    ['the mint service reports that it is unavailable', status(503, 'the Kubernetes API did not answer'), 1],
    ['the answer to the write was lost', status(500, 'the password may have been replaced'), 2],
    ['kube-apiserver gave up waiting', status(504, 'request did not complete within 60s'), 2],
    ['a proxy answers', { code: 502, body: '<html>' }, 2],
    ['a proxy denies the request', { code: 403, body: '<html>' }, 2],
    ['the aggregation layer answers', { code: 503, body: 'error trying to reach service: EOF' }, 2],
    ['a Status that says no code', status(500, 'no', { code: undefined }), 2],
    ['a Status of another code than the answer', status(502, 'not found', { code: 404 }), 2],
    ['a Status whose code is a text', status(502, 'not found', { code: '502 or 404' }), 2],
    ['a gateway that wants https: 302', to(302), 1],
    ['a gateway that wants https: 308', to(308), 1],
    ['a redirect to nowhere', { code: 300, body: '' }, 2],
    ['stored, and no word of it', { code: 201, body: '' }, 2],
    ['stored, and a page', { code: 201, body: '<html>' }, 2],
    ['stored, and no password', stored({}), 2],
    ['stored, and no text', stored({ status: { password: { secret: 1 } } }), 2],
    ['stored, and an empty one', stored({ status: { password: '' } }), 2],
    ['a Status of success', stored({ kind: 'Status', status: 'Success', code: 201 }), 2],
    ['no answer', 'nothing', 2],
    ['half an answer', 'half', 2],
  ])('%s: %j returns %d, and nothing is sent again', async (_what, answer, code) => {
    instead = answer
    const done = await paste(CALLER, SCRIPT, `mint ${WEB}`)
    expect(done).toMatchObject({ code, stdout: '' })
    expect(done.stderr.includes('may have been replaced'), done.stderr).toBe(code === 2)
    expect(asked).toHaveLength(1)
    // As the runners of CI have it.
    const inCi = await pasteInto(['bash', '--norc', '-euo', 'pipefail'], [CALLER, SCRIPT, `mint ${WEB}`])
    expect(inCi).toEqual(done)
  })

  test.each([
    [{}, 0, ''],
    [{ applied: true, warnings: ['one', 'two'] }, 0, 'warning: one\nwarning: two\n'],
    [{ applied: false, warnings: ['why'] }, 3, 'warning: why\nthe password is stored, but was not applied\n'],
  ])(
    'a response with %j prints the password and its warnings, and returns %d',
    async (more, code, stderr) => {
      instead = stored({ status: { password: 'stored', ...more } })
      expect(await paste(CALLER, SCRIPT, `mint ${WEB}`)).toMatchObject({ code, stdout: 'stored\n', stderr })
    },
  )

  const saying = (reason: string, more: object = {}) =>
    stored({
      status: { id: 'ours', username: 'job', password: 'secret', conditions: [{ reason }], ...more },
    })
  const noticing = (reason: string, notice: string) => saying(reason, { notices: [{ reason: notice }] })
  const read = (reason: string, id: string, more: object = {}) =>
    saying(reason, { password: { id }, ...more })
  const failing = (code: number, reason: string) => status(code, 'no', { details: { causes: [{ reason }] } })
  const APPLIED = saying('Applied')
  const CONFLICT = failing(409, 'CredentialChanged')
  const REPLACED = failing(409, 'PasswordReplaced')
  const FORBIDDEN = status(403, 'may not get')
  const SHELLS = [
    ['sh', '-eu'],
    ['bash', '--norc', '-euo', 'pipefail'],
  ] as const
  const requests = () => asked.map((line) => line.split(/[/?]/).at(-1)).join(' ')

  const MANAGED = stored({ status: { id: 'ours', password: 'secret', accountSet: 'orders' } })
  const REVOKE = 'mintonce_revoke team ours'
  test.each<[string, string, Instead[], number, RegExp]>([
    [
      'mint web',
      'waits for an AccountSet',
      [MANAGED, read('Pending', 'ours'), read('Applied', 'ours')],
      0,
      /^$/,
    ],
    ['mint web', 'fails with the operator', [MANAGED, read('Failed', 'ours')], 3, /was not applied: Failed/],
    ['mint web', 'needs no permission to read', [MANAGED, FORBIDDEN], 0, /^note: .*may not get$/m],
    [`mint web '{"spec": {"waitSeconds": 0}}'`, 'does not wait', [MANAGED], 0, /^$/],
    [REVOKE, 'needs no report from another engine', [saying('NotReported')], 0, /^note: /],
    [
      REVOKE,
      'needs a report from an AccountSet',
      [saying('NotReported', { accountSet: 'orders' })],
      1,
      /may work/,
    ],
    [REVOKE, 'needs no permission to read', [REPLACED, FORBIDDEN], 0, /^note: /m],
    [REVOKE, 'fails beside an unlisted standby', [noticing('UnlistedReplicas', 'UnlistedReplicas')], 9, /^$/],
    [REVOKE, 'fails if sessions stay open', [noticing('Applied', 'SessionsKept')], 9, /^$/],
    [
      REVOKE,
      'names the remedy when it is repeated',
      [REPLACED, read('Applied', 'next', { hasUnlistedReplicas: true })],
      9,
      /spec\.server\.replicas/,
    ],
  ])('%s %s', async (line, _what, answers, code, stderr) => {
    for (const shell of SHELLS) {
      ;[queued, asked] = [[...answers], []]
      const done = await pasteInto(shell, [CALLER, SCRIPT, 'sleep() { :; }', line])
      const stdout = line === REVOKE ? '' : 'secret\n'
      expect(done).toMatchObject({ code, stdout, stderr: expect.stringMatching(stderr) })
      expect(asked).toHaveLength(answers.length)
    }
  })

  test('the server accepts a body that asks not to wait', async () => {
    expect(await paste(CALLER, SCRIPT, `mint ${WEB} '{"spec": {"waitSeconds": 0}}'`)).toMatchObject({
      code: 0,
    })
  })

  describe('with_password', () => {
    test.each<[string, Instead[], string, number, string]>([
      [
        'retries while no slot is free',
        [failing(429, 'NoFreeSlot'), APPLIED, APPLIED],
        'mint mint revoke',
        0,
        'ran',
      ],
      ['never repeats a mint whose outcome is unknown', ['nothing'], 'mint', 2, ''],
      [
        'polls after Busy',
        [saying('Busy'), read('Pending', 'ours'), read('Applied', 'ours'), APPLIED],
        'mint id=ours id=ours revoke',
        0,
        'ran',
      ],
      ['does not run after a failure', [saying('Failed'), APPLIED], 'mint revoke', 3, ''],
      [
        'does not run with a replaced password',
        [saying('Busy'), read('Applied', 'next'), APPLIED],
        'mint id=ours revoke',
        3,
        '',
      ],
      [
        'waits for a revocation by somebody else',
        [APPLIED, REPLACED, read('Pending', 'other'), read('Applied', 'other')],
        'mint revoke id=ours id=ours',
        0,
        'ran',
      ],
      [
        'fails if that revocation is not applied',
        [APPLIED, REPLACED, read('Failed', 'other')],
        'mint revoke id=ours',
        4,
        'ran',
      ],
      [
        'retries other failures',
        [APPLIED, CONFLICT, 'nothing', APPLIED],
        'mint revoke revoke revoke',
        0,
        'ran',
      ],
      [
        'fails if they persist',
        [APPLIED, ...Array(5).fill(CONFLICT)],
        `mint${' revoke'.repeat(5)}`,
        4,
        'ran',
      ],
      [
        'succeeds beside an unlisted standby',
        [APPLIED, noticing('UnlistedReplicas', 'UnlistedReplicas')],
        'mint revoke',
        0,
        'ran',
      ],
      ['fails if the revocation is not applied', [APPLIED, saying('Failed')], 'mint revoke', 4, 'ran'],
      [
        'lets the next job take the slot',
        [APPLIED, saying('Busy'), read('Applied', 'next')],
        'mint revoke id=ours',
        0,
        'ran',
      ],
    ])('%s', async (_what, answers, expected, code, stdout) => {
      for (const shell of SHELLS) {
        ;[queued, asked] = [[...answers], []]
        const done = await pasteInto(shell, [
          CALLER,
          SCRIPT,
          'sleep() { :; }',
          'with_password team 60 printf ran',
        ])
        expect(done, done.stderr).toMatchObject({ code, stdout })
        expect(requests()).toBe(expected)
      }
    })

    const UNKNOWN_ID = status(409, 'no record', {
      details: { causes: [{ reason: 'FieldValueInvalid', field: 'spec.preconditions.id' }] },
    })
    const failed = (message: string) =>
      saying('Failed', {
        conditions: [{ reason: 'Failed', message: `AccountSet orders reports: ${message}` }],
      })
    const MAY_WORK = 'the password may work until it expires'
    test.each<[string, Instead[], string, string]>([
      ['an unknown id', [APPLIED, UNKNOWN_ID], 'mint revoke', MAY_WORK],
      [
        'a replaced id whose Credential is gone',
        [APPLIED, REPLACED, status(404, 'no record')],
        'mint revoke id=ours',
        MAY_WORK,
      ],
      [
        'an unknown id of an expired password',
        [saying('Applied', { expiresAt: '2020-01-01T00:00:00Z' }), UNKNOWN_ID],
        'mint revoke',
        'the password expired at 2020-01-01T00:00:00Z, but its revocation is not confirmed',
      ],
      [
        'stored code',
        [APPLIED, failed('The user is locked and has no session. Minting will not unlock it')],
        'mint revoke',
        'unless the user is reported as locked',
      ],
    ])(
      'after %s, the cleanup fails at once and reports what is known',
      async (_what, answers, expected, last) => {
        for (const shell of SHELLS) {
          ;[queued, asked] = [[...answers], []]
          const done = await pasteInto(shell, [
            CALLER,
            SCRIPT,
            'sleep() { :; }',
            'with_password team 60 true',
          ])
          expect([done.code, requests()]).toEqual([4, expected])
          expect(done.stderr.trim().split('\n').at(-1)).toContain(last)
        }
      },
    )

    test.for(SHELLS)("in %s, the command sees the job's own variables and functions", async (shell) => {
      queued = [APPLIED, APPLIED]
      const names = [
        'team',
        'id',
        'username',
        'password',
        'reason',
        'code',
        'answer',
        'body',
        'http',
        'change',
      ]
      const done = await pasteInto(shell, [
        CALLER,
        SCRIPT,
        ...names.map((name) => `export ${name}=own`),
        'send() { printenv "$@"; }',
        `with_password team 60 send DB_PASSWORD ${names.join(' ')}`,
      ])
      expect(done).toMatchObject({ code: 0, stdout: `secret\n${'own\n'.repeat(names.length)}` })
    })

    /** Runs the recipe in its own process group. The command can cancel it with `kill 0`. */
    function runCancelable([shell, ...options]: (typeof SHELLS)[number], command: string) {
      queued = [APPLIED, APPLIED]
      const recipe = codeOf('#parallel-recipe')
        .replace('. examples/curl/mintonce.sh', () => SCRIPT)
        .replace('./report', command)
      const script = `${CALLER}\n${recipe}`.replaceAll(SERVED, origin)
      const env = { PATH: process.env.PATH, TMPDIR: folder }
      const job = spawn(shell, [...options, '-c', script], { cwd: folder, env, detached: true })
      // A runner kills what is left when the shell exits.
      const sentBeforeExit = once(job, 'exit').then(requests)
      return { cancel: () => process.kill(-Number(job.pid), 'SIGTERM'), sentBeforeExit, done: ended(job) }
    }

    test.for(SHELLS)(
      'in %s, a job that is canceled during the command revokes before it exits',
      async (shell) => {
        const { sentBeforeExit } = runCancelable(shell, `sh -c 'kill -TERM 0; sleep 600'`)
        expect(await sentBeforeExit).toBe('mint revoke')
      },
    )

    test.for(SHELLS)('in %s, a job that is canceled while it mints releases its slot', async (shell) => {
      const { cancel, sentBeforeExit, done } = runCancelable(shell, 'printf ran')
      between.prependOnceListener('request', cancel)
      expect([await sentBeforeExit, (await done).stdout]).toEqual(['mint revoke', ''])
    })

    test.each(['team 60', 'team 15m true', 'team "" true', 'team true', ''])(
      'prints its usage for the arguments %j',
      async (args) => {
        const done = await paste(CALLER, SCRIPT, `with_password ${args}`)
        expect([done.code, done.stderr, asked]).toEqual([1, expect.stringMatching(/^usage: /), []])
      },
    )

    test('reports that nothing changed if API is empty', async () => {
      const done = await paste(CALLER, SCRIPT, 'API=', 'with_password team 60 true')
      expect(done).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was changed') })
    })

    test('sends nothing without a token', async () => {
      const done = await paste(
        CALLER,
        SCRIPT,
        'AUTH=; print_token() { false; }',
        'with_password team 60 printf ran',
      )
      expect([done.code, done.stderr, asked]).toEqual([1, 'no token: nothing was changed\n', []])
    })
  })

  test('a refused connection reports that nothing changed', async () => {
    const done = await paste(CALLER.replace(SERVED, 'http://127.0.0.1:1'), SCRIPT, `mint ${WEB}`)
    expect(done).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was changed') })
  })

  test('a CA that cannot be read reports that nothing changed', async () => {
    const caller = CALLER.replace(SERVED, origin.replace('http:', 'https:'))
    const done = await paste(caller, 'CA=/dev/null', SCRIPT, `mint ${WEB}`)
    expect(done).toMatchObject({ code: 1, stderr: expect.stringContaining('nothing was changed') })
  })

  test('the body reaches the server: stale preconditions change nothing', async () => {
    const mint = (spec: object) => paste(CALLER, SCRIPT, `mint ${WEB} '${JSON.stringify({ spec })}'`)
    expect(await mint({})).toMatchObject({ code: 0 })
    const done = await mint({ preconditions: { resourceVersion: '1' } })
    expect(done).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('409 Conflict') })
  })
})

test('no block of docs/mint-service/minting-with-curl.md leaves the file of a token behind', async () => {
  const makes = fencesOf('docs/mint-service/minting-with-curl.md').filter(({ block }) =>
    block.includes('AUTH='),
  )
  expect(makes).not.toEqual([])
  for (const { block } of makes) expect(block).toMatch(/mktemp\)\ntrap 'rm -f "\$AUTH"/)
})
