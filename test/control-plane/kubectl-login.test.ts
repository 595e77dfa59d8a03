import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { delimiter, dirname, join } from 'node:path'
import { pipeline } from 'node:stream'
import { beforeAll, describe, expect, test } from 'vitest'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import {
  answerJson,
  createAuthority,
  rawServer,
  serve,
  temporaryFolder,
} from '../support/network/loopback.ts'
import { type Ended, ended } from '../support/processes/cli.ts'
import { bareEnv } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { program } from '../support/tools/programs.ts'
import { reportRetry } from '../support/vitest/retries.ts'

// The plug-in and the real kubectl, in front of a scripted server.

let kubectl: string
beforeAll(async () => {
  kubectl = await program('kubectl')
})

const PASSWORD = 'tq6qwMeDXBl45ud6NjmG5ViDic4PMB0x'
const ISSUED = {
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  status: { username: 'web', password: PASSWORD, issuedAt: '2026-10-02T09:14:07Z' },
}
const MINTED = { code: 0, stdout: `${PASSWORD}\n`, stderr: '' }

type Answer = (response: ServerResponse) => unknown

interface Setup {
  readonly cluster?: object
  readonly user?: object
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  readonly isUtf16?: boolean
}

async function server(answer: Answer = (response) => answerJson(response, ISSUED, 201)) {
  const folder = await temporaryFolder()
  const { caFile, issue } = await createAuthority(folder, 'ca')
  const served = await serve((_, response) => answer(response), await issue('server'))
  const run = async (verb: 'mint' | 'revoke', setup: Setup) => {
    const { cluster, user = { token: 'token-1' }, args = [], env, isUtf16 } = setup
    const file = await kubeconfig(join(folder, 'config'), {
      cluster: { server: served.url, 'certificate-authority': caFile, ...cluster },
      user,
    })
    if (isUtf16) await writeFile(file, `\ufeff${await readFile(file, 'utf8')}`, 'utf16le')
    const PATH = [dirname(kubectl), process.env.PATH].join(delimiter)
    const script = join(dirname(await builtFile('kubectl-mint.js')), `kubectl-${verb}.js`)
    const command = [script, 'web', ...args]
    return ended(
      spawn(process.execPath, command, { env: bareEnv({ PATH, HOME: folder, KUBECONFIG: file, ...env }) }),
    )
  }
  const mint = (setup: Setup = {}) => run('mint', { ...setup, args: ['-o=password', ...(setup.args ?? [])] })
  const revoke = () => run('revoke', { args: ['--wait=0'] })
  return { ...served, mint, revoke }
}

const plugin = (command: string, ...args: readonly string[]) => ({
  exec: {
    apiVersion: 'client.authentication.k8s.io/v1',
    interactiveMode: 'Never',
    provideClusterInfo: true,
    command,
    args,
  },
})

/** A credential plug-in that runs a command, and returns a new token each time. */
function login(command = ':', shell = 'sh') {
  const type = { apiVersion: 'client.authentication.k8s.io/v1', kind: 'ExecCredential' }
  const credential = JSON.stringify({ ...type, status: { token: 'token-%s' } })
  return plugin(shell, '-c', `${command}; printf '${credential}' $$`)
}

describe('kubectl logs in', () => {
  test('with a UTF-16 kubeconfig', async () => {
    expect(await (await server()).mint({ isUtf16: true })).toEqual(MINTED)
  })

  test.each([[[]], [['--cluster=one-cluster']]])('below the path of a gateway, with %j', async (args) => {
    const { mint, url, received } = await server()
    expect(await mint({ cluster: { server: `${url}/k8s/c-1` }, args })).toEqual(MINTED)
    expect(received[0]?.url).toBe(
      `/k8s/c-1/apis/${ISSUED.apiVersion}/namespaces/default/credentials/web/mint?fieldValidation=Strict`,
    )
  })

  test('through HTTPS_PROXY', async () => {
    const { mint, port } = await server()
    const proxy = await serve(() => undefined)
    proxy.server.on('connect', (_, socket) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined)
    })
    // Go never uses a proxy for "localhost" itself.
    const cluster = { server: 'https://kube.localhost:1', 'tls-server-name': 'localhost' }
    expect(await mint({ cluster, env: { HTTPS_PROXY: proxy.url } })).toEqual(MINTED)
  })

  test('with a credential plugin, which receives the cluster extension and can prompt the user', async () => {
    const { mint, received } = await server()
    const user = login('printf %s "$KUBERNETES_EXEC_INFO" >&2')
    const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'acme' } }]
    const { stderr } = await mint({ user, cluster: { extensions } })
    expect(JSON.parse(stderr).spec.cluster.config).toEqual({ audience: 'acme' })
    expect(received[0]?.headers.authorization).toMatch(/^Bearer token-\d+$/)
  })

  test('once, and does not repeat the mint after a 401', async () => {
    const { mint, received } = await server(status(401, 'Unauthorized', 'Unauthorized'))
    expect(await mint({ user: login() })).toMatchObject({ code: 3, stdout: '' })
    expect(received.map(({ method }) => method)).toEqual(['POST'])
  })
})

// These need kubectl 1.35.
if (process.env.TEST_KUBERNETES === 'newest') {
  test.each([
    ['DenyAll', false],
    ['Allowlist\ncredentialPluginAllowlist: [{command: cat}]', false],
    ['Allowlist\ncredentialPluginAllowlist: [{command: sh}]', true],
  ])('the credentialPluginPolicy %j of kuberc is obeyed', async (policy, isAllowed) => {
    const { mint, received } = await server()
    const KUBERC = join(await temporaryFolder(), 'kuberc')
    const header = 'apiVersion: kubectl.config.k8s.io/v1beta1\nkind: Preference'
    await writeFile(KUBERC, `${header}\ncredentialPluginPolicy: ${policy}`)
    const { code, stderr } = await mint({ user: login('echo LOGIN >&2'), env: { KUBERC } })
    expect([code, received.length, stderr.includes('LOGIN')], stderr).toEqual(
      isAllowed ? [0, 1, true] : [3, 0, false],
    )
  })

  test('--as-user-extra reaches the server', async () => {
    const { mint, received } = await server()
    expect(await mint({ args: ['--as=jane', '--as-user-extra=team=a'] })).toEqual(MINTED)
    expect(received[0]?.headers['impersonate-extra-team']).toBe('a')
  })
}

test('warnings are shown', async () => {
  const { mint } = await server((response) =>
    answerJson(response.setHeader('Warning', '299 - "suspended"'), ISSUED, 201),
  )
  expect(await mint()).toEqual({ ...MINTED, stderr: 'Warning: suspended\n' })
})

test('a warning about a revocation is shown once, and replaces "The password stops working"', async () => {
  const { revoke } = await server((response) =>
    answerJson(response.setHeader('Warning', '299 - "\\"web\\" may still work"'), ISSUED, 201),
  )
  const { stderr } = await revoke()
  expect(stderr.match(/^Warning: .*/gm)).toEqual(['Warning: "web" may still work'])
  expect(stderr).not.toContain('The password stops working')
})

test.each<[string, Setup, number, string]>([
  ['an unknown context', { args: ['--context=other'] }, 2, 'other'],
  ['an unknown user', { args: ['--user=other'] }, 2, 'other'],
  ['a missing kubeconfig', { args: ['--kubeconfig=/nowhere'] }, 2, 'is missing'],
  ['an empty kubeconfig', { args: ['--kubeconfig=/dev/null'] }, 2, 'no current context'],
  ['a missing CA file', { cluster: { 'certificate-authority': '/nowhere' } }, 2, '/nowhere'],
  ['a missing token file', { user: { tokenFile: '/nowhere' } }, 2, '/nowhere'],
  ['a token with a line break', { user: { token: `${PASSWORD}\nx` } }, 2, 'invalid header'],
  ['no credentials', { user: {} }, 3, 'no credentials'],
  ['a credential plugin that is not installed', { user: plugin('no-such-login') }, 3, 'not found\n'],
  ['an untrusted server', { cluster: { 'certificate-authority': '' } }, 1, 'x509'],
  ['a closed port', { cluster: { server: 'https://127.0.0.1:1' } }, 7, 'refused'],
])('nothing is sent with %s', async (_what, setup, code, said) => {
  const { mint, received } = await server()
  const result = await mint(setup)
  expect(result).toEqual({ code, stdout: '', stderr: expect.stringContaining(said) })
  expect(result.stderr).not.toContain(PASSWORD)
  expect(received).toEqual([])
})

const text =
  (code: number, body: string): Answer =>
  (response) =>
    response.writeHead(code, { 'content-type': 'text/plain', 'retry-after': '0', location: '/' }).end(body)
const status =
  (code: number, reason: string, message: string, failureCode?: string): Answer =>
  (response) =>
    answerJson(
      response,
      {
        apiVersion: 'v1',
        kind: 'Status',
        status: 'Failure',
        code,
        reason,
        message,
        details: failureCode && { causes: [{ reason: failureCode, message }] },
      },
      code,
    )

test.each<[string, Answer, number, string]>([
  ['an invalid request', status(422, 'Invalid', 'uid is wrong'), 1, 'uid is wrong'],
  // Not with a real server: it also resets the connection, and kubectl sees whichever comes first.
  [
    'http:// in place of https://',
    text(400, 'Client sent an HTTP request to an HTTPS server.\n'),
    1,
    'starts with https://',
  ],
  ['a redirect', text(307, ''), 1, 'redirect'],
  ['a timeout in kube-apiserver', status(504, 'Timeout', 'request did not complete'), 6, 'Mint again'],
  ['the code KubeTimeout', status(504, 'Timeout', 'reworded', 'KubeTimeout'), 7, 'reworded'],
  ['the code OutcomeUnknown', status(500, 'InternalError', 'namespace x', 'OutcomeUnknown'), 6, 'Mint again'],
  ['overload', text(429, 'Too many requests'), 7, '429'],
  ['no backend', text(503, 'service unavailable\n'), 7, 'nothing was changed'],
  ['a broken connection to the backend', text(503, 'error trying to reach service: EOF\n'), 6, 'Mint again'],
  ['a broken connection', (response) => response.destroy(), 6, 'Mint again'],
  ['half a response', (response) => response.write(PASSWORD, () => response.destroy()), 6, 'Mint again'],
])('%s has its exit code, and the request is sent once', async (_what, answer, code, said) => {
  const { mint, received } = await server(answer)
  const result = await mint()
  expect(result).toEqual({ code, stdout: '', stderr: expect.stringContaining(said) })
  expect(result.stderr).not.toMatch(new RegExp(`${PASSWORD}|\\.go:`))
  expect(received).toHaveLength(1)
})

const NO_KUBECTL = { PATH: '/nowhere' }

/** Doubles --request-timeout until a run gets far enough, so that a busy machine passes too. */
async function withEnoughTime(
  run: (args: string[], seconds: number) => Promise<Ended>,
  isEnough: (result: Ended) => boolean,
) {
  for (let seconds = 0.5; ; seconds *= 2) {
    const result = await run([`--request-timeout=${seconds}s`], seconds)
    if (isEnough(result) || seconds >= 16) return result
    reportRetry(`--request-timeout=${seconds}s expired too early`)
  }
}

describe.each([
  ['with', {}],
  ['without', NO_KUBECTL],
])('%s kubectl', (_, env) => {
  describe.each([
    ['a token', { token: 't' }],
    ['a credential plugin', login(':', '/bin/sh')],
  ])('and %s, --request-timeout', (_what, user) => {
    test('exits with 7 before the TLS handshake', async () => {
      const { mint } = await server()
      const { url, requests } = await rawServer(() => undefined)
      const cluster = { server: url.replace('http', 'https') }
      const result = await withEnoughTime(
        (args) => mint({ env, user, cluster, args }),
        () => requests().length > 0,
      )
      expect(result).toEqual({
        code: 7,
        stdout: '',
        stderr: expect.stringMatching(/^error: .*--request-timeout.*\n$/),
      })
    })

    test('exits with 6 once the request has arrived', async () => {
      const { mint, received } = await server(() => undefined)
      const result = await withEnoughTime(
        (args) => mint({ env, user, args }),
        () => received.length > 0,
      )
      expect(result).toMatchObject({ code: 6, stdout: '' })
    })

    test('does not affect a rejection or its warning', async () => {
      const { mint, received } = await server((response) =>
        status(
          429,
          'TooManyRequests',
          'busy',
        )(response.setHeader('Warning', '299 - "w"').setHeader('Retry-After', 0)),
      )
      const stderr = 'Warning: w\nError from server (TooManyRequests): busy\n'
      expect(await mint({ env, user, args: ['--request-timeout=5m', '--uid=u'] })).toEqual({
        code: 7,
        stdout: '',
        stderr,
      })
      expect(received.map(({ body }) => JSON.parse(body).spec.preconditions)).toEqual([{ uid: 'u' }])
    })
  })

  test('a login may take longer than --request-timeout', async () => {
    const { mint } = await server()
    const result = await withEnoughTime(
      (args, seconds) =>
        mint({ env, args, user: login(`echo LOGIN >&2; /bin/sleep ${seconds + 0.5}`, '/bin/sh') }),
      ({ code }) => code === 0,
    )
    expect(result).toEqual({ ...MINTED, stderr: 'LOGIN\n' })
  })

  test('a token goes to http:// on loopback, and flags override the impersonation of the kubeconfig', async () => {
    const { url, received } = await serve((_request, response) => answerJson(response, ISSUED, 201))
    const user = { token: 't', as: 'bob', 'as-uid': '7', 'as-groups': ['old'] }
    const args = ['--user=one-user', '--as=jane', '--as-group=a', '--as-group=b']
    expect(await (await server()).mint({ env, cluster: { server: url }, user, args })).toEqual(MINTED)
    expect(received[0]?.headers).toMatchObject({
      authorization: 'Bearer t',
      'impersonate-user': 'jane',
      'impersonate-uid': '7',
      'impersonate-group': 'a, b',
    })
  })
})

describe('without kubectl', () => {
  test.each<[string, Setup, number, string]>([
    ['an unknown user', { args: ['--user=other'] }, 2, 'no user other'],
    ['an unknown cluster', { args: ['--cluster=other'] }, 2, 'no cluster other'],
    ['a missing token file', { user: { tokenFile: '/nowhere' } }, 2, '/nowhere'],
    ['a token with a line break', { user: { token: `${PASSWORD}\nx` } }, 2, 'INVALID_CHAR'],
    ['a token for another http:// host', { cluster: { server: 'http://kube.localhost:1' } }, 2, 'https://'],
    ['a failed login', { user: login('exit 4', '/bin/sh') }, 3, 'plugin /bin/sh failed'],
    ['an untrusted server', { cluster: { 'certificate-authority': '' } }, 1, 'certificate'],
    ['a closed port', { cluster: { server: 'https://127.0.0.1:1' } }, 7, 'ECONNREFUSED'],
  ])('nothing is sent with %s', async (_what, setup, code, said) => {
    const { mint, received } = await server()
    const result = await mint({ ...setup, env: NO_KUBECTL })
    expect(result).toEqual({ code, stdout: '', stderr: expect.stringContaining(said) })
    expect(result.stderr).not.toContain(PASSWORD)
    expect(received).toEqual([])
  })

  test('--as-user-extra may be repeated', async () => {
    const { mint, received } = await server()
    await mint({ env: NO_KUBECTL, args: ['--as=jane', '--as-user-extra=team=a', '--as-user-extra=team=b=c'] })
    expect(received[0]?.headers['impersonate-extra-team']).toBe('a, b=c')
  })

  test.each([
    ['DenyAll', 3],
    ['AllowAll', 0],
  ])('the credentialPluginPolicy %s is obeyed', async (policy, expected) => {
    const KUBERC = join(await temporaryFolder(), 'kuberc')
    await writeFile(KUBERC, `credentialPluginPolicy: ${policy}`)
    const { mint } = await server()
    const { code, stderr } = await mint({
      user: login('echo LOGIN >&2', '/bin/sh'),
      env: { ...NO_KUBECTL, KUBERC },
    })
    expect([code, stderr.includes('LOGIN')]).toEqual([expected, expected === 0])
  })
})
