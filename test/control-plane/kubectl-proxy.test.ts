import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdir, readFile, stat, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { basename, delimiter, join } from 'node:path'
import { pipeline } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { type WebSocket, WebSocketServer } from 'ws'
import { shellQuote } from '../../src/core/text.ts'
import { account } from '../support/in-memory/one-account.ts'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import { answerJson, serve, sharedCertificates, temporaryFolder } from '../support/network/loopback.ts'
import { ended } from '../support/processes/cli.ts'
import { command } from '../support/processes/command.ts'
import { REPORT_FETCH_API } from '../support/processes/loaded-files.ts'
import { bareEnv } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { program } from '../support/tools/programs.ts'

// The plug-in and the real `kubectl proxy`, in front of a scripted server. test/plain-node/2-accounts/connect.test.ts has a real kubelet.

const SOON = { timeout: 90_000 }
const BOTH = ['mint', 'revoke']
const POD = { metadata: { name: 'db' }, spec: { containers: [] }, status: { phase: 'Running' } }
/** The server is behind a gateway. */
const PREFIX = '/k8s/c-1'

/** Like a kubelet in front of a server that greets, and then repeats what it gets. */
function echo(webSocket: WebSocket): void {
  for (const channel of [0, 1]) webSocket.send(Buffer.of(channel, 0x38, 0x15))
  webSocket.send(Buffer.from('\0welcome'))
  webSocket.on('error', () => undefined)
  webSocket.on('message', (message: Buffer) => {
    if (`${message}` === '\0bye') webSocket.close()
    else if (message.length > 0) webSocket.send(message)
  })
}

async function startServer() {
  const { ca, server: pair } = await sharedCertificates()
  const state = { api: account(), token: 'first', breaksMint: false, allowsUpgrade: true }
  const upgrades: IncomingMessage[] = []
  const isAllowed = ({ url = '', headers }: IncomingMessage) =>
    url.startsWith(`${PREFIX}/`) && headers.authorization === `Bearer ${state.token}`
  const served = await serve(({ url, body }, response, incoming) => {
    if (!isAllowed(incoming)) return answerJson(response, { kind: 'Status', code: 401 }, 401)
    if (url.endsWith('/pods/db')) return answerJson(response, POD)
    // A watch that stays silent.
    if (url.includes('watch=1')) return response.flushHeaders()
    const [code, answer] = state.api.respond(url, JSON.parse(body || '{}').spec)
    if (url.endsWith('/mint?fieldValidation=Strict')) response.setHeader('Warning', '299 - "suspended"')
    return state.breaksMint && url.endsWith('/mint?fieldValidation=Strict')
      ? response.destroy()
      : answerJson(response, answer, code)
  }, pair)
  const webSockets = new WebSocketServer({ noServer: true })
  served.server.on('upgrade', (request, socket, head) => {
    upgrades.push(request)
    if (state.allowsUpgrade && isAllowed(request)) webSockets.handleUpgrade(request, socket, head, echo)
    else socket.end('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n')
  })
  const cluster = { server: served.url + PREFIX, 'certificate-authority-data': btoa(ca) }
  return Object.assign(state, { ...served, cluster, upgrades })
}

interface Setup {
  readonly cluster?: object
  /** A command that the credential plug-in runs first. */
  readonly login?: string
  /** A user without a credential plug-in. */
  readonly user?: object
  /** The command runs in a terminal, which the credential plugin may use. */
  readonly hasTerminal?: boolean
}

const CREDENTIAL = {
  apiVersion: 'client.authentication.k8s.io/v1',
  kind: 'ExecCredential',
  status: { token: '%s' },
}

async function start(
  server: { cluster: object },
  args: readonly string[],
  { cluster, user, hasTerminal, login = ':' }: Setup = {},
) {
  const cwd = await temporaryFolder()
  const script = `echo >> logins; ${login}; printf '${JSON.stringify(CREDENTIAL)}' "$(cat token)"`
  const exec = {
    apiVersion: CREDENTIAL.apiVersion,
    interactiveMode: hasTerminal ? 'IfAvailable' : 'Never',
    command: 'sh',
    args: ['-c', script],
  }
  const KUBECONFIG = await kubeconfig(join(cwd, 'config'), {
    cluster: { ...server.cluster, ...cluster },
    user: user ?? { exec },
  })
  const counting = `#!/bin/sh
    echo "$1" >> started
    [ "$1" = port-forward ] && { echo 'error: no tunnel, says kubectl' >&2; exit 1; }
    VERB=$1 exec '${await program('kubectl')}' "$@"`
  await writeFile(join(cwd, 'kubectl'), counting, { mode: 0o755 })
  await writeFile(join(cwd, 'token'), 'first')
  const plugin = [process.execPath, REPORT_FETCH_API, await builtFile('kubectl-mint.js'), 'web', ...args]
  const [file = '', ...rest] = hasTerminal
    ? ['script', '-qec', plugin.map(shellQuote).join(' '), '/dev/null']
    : plugin
  const child = spawn(file, rest, {
    cwd,
    detached: true,
    env: bareEnv({ PATH: [cwd, process.env.PATH].join(delimiter), KUBECONFIG, HOME: cwd, TMPDIR: cwd }),
  })
  onTestFinished(() => {
    child.stdin.destroy()
    child.kill('SIGKILL')
  })
  const lines = async (name: string) =>
    (await readFile(join(cwd, name), 'utf8').catch(() => '')).split('\n').slice(0, -1)
  const folders = async () => (await readdir(cwd)).filter((name) => name.startsWith('mintonce-'))
  return {
    child,
    cwd,
    lines,
    folders,
    result: ended(child),
    async port() {
      await expect.poll(() => lines('running'), SOON).toHaveLength(1)
      return Number(await lines('running'))
    },
    async leavesNothing() {
      await expect
        .poll(() => command('pgrep', ['--full', `unix-socket=${cwd}`]), SOON)
        .toMatchObject({ stdout: '' })
      await expect.poll(folders, SOON).toEqual([])
    },
  }
}

const MINTED =
  'Warning: suspended\nThe password expires at later, or when the command exits. For more time, set --ttl.\n'
const TUNNEL = ['--forward=pod/db:5432', '--', 'sh', '-c', "trap '' INT; echo $PGPORT > running; read line"]

async function open(port: number) {
  const socket = connect(port, '127.0.0.1')
  onTestFinished(() => void socket.destroy())
  expect(`${await once(socket, 'data')}`).toBe('welcome')
  const ask = async () => {
    socket.write('hello')
    expect(`${await once(socket, 'data')}`).toBe('hello')
  }
  return { socket, ask }
}

test('a command with many connections and a Ctrl-C starts three kubectl processes, and logs in once', async () => {
  const server = await startServer()
  const { child, cwd, port, lines, folders, result, leavesNothing } = await start(server, [
    '--as=jane',
    '--context=one',
    ...TUNNEL,
  ])
  const at = await port()
  const connections = await Promise.all(Array.from({ length: 10 }, () => open(at)))
  const [folder = ''] = await folders()
  expect((await stat(join(cwd, folder))).mode & 0o777).toBe(0o700)

  // The pod ends one connection, and the others go on.
  const { socket } = await open(at)
  socket.write('bye')
  await once(socket, 'close')
  process.kill(-Number(child.pid), 'SIGINT')
  for (const { ask } of [...connections, await open(at)]) await ask()

  // More than the buffers hold, and the answer comes after the client has closed its side.
  const much = randomBytes(4_000_000)
  expect(much.equals(await buffer((await open(at)).socket.end(much)))).toBe(true)

  child.stdin.end('\n')
  expect(await result).toEqual({ code: 0, stdout: '', stderr: MINTED })
  expect(server.api.writes).toEqual(BOTH)
  // Only a gateway's path needs `version`.
  expect((await lines('started')).toSorted()).toEqual(['config', 'proxy', 'version'])
  expect(await lines('logins')).toHaveLength(1)
  const requests = [...server.received, ...server.upgrades]
  expect(new Set(requests.map(({ headers }) => headers['impersonate-user']))).toEqual(new Set(['jane']))
  expect(server.upgrades[0]?.url).toBe(`${PREFIX}/api/v1/namespaces/default/pods/db/portforward?ports=5432`)
  await leavesNothing()
})

test.each([[['--wait']], [['-o=uri']], [['--', 'true']]])(
  '%j runs a non-interactive credential plugin once, and shows its output',
  async (args) => {
    const server = await startServer()
    server.api.address = 'postgresql://db.example.org/app'
    const { result, lines } = await start(server, args, { login: 'echo "Open your browser" >&2' })
    expect(await result).toMatchObject({ code: 0, stderr: expect.stringContaining('Open your browser\n') })
    expect(await lines('logins')).toHaveLength(1)
  },
)

test('a confirmed mint starts no kubectl for a request, and does not load the Fetch API', async () => {
  const server = await startServer()
  server.api.accountSet = 'orders'
  const { result, lines } = await start(server, ['-o=password'], { user: { token: server.token } })
  expect(await result).toEqual({ code: 0, stdout: 'hunter2\n', stderr: 'Warning: suspended\n' })
  const requests = server.received.filter(({ url }) => !url.includes('watch=1'))
  expect(requests.map(({ url }) => basename(url))).toEqual(['mint?fieldValidation=Strict', 'web'])
  expect((await lines('started')).toSorted()).toEqual(['config', 'proxy', 'version'])
})

test('reports a credential plugin that fails, and sends nothing', async () => {
  const server = await startServer()
  const { result } = await start(server, ['--wait'], { login: 'exit 1' })
  expect(await result).toMatchObject({ code: 3, stderr: expect.stringContaining('getting credentials') })
  expect(server.received).toEqual([])
})

test('an interactive credential plugin gets the terminal before the proxy logs in', async () => {
  const { result, lines } = await start(await startServer(), ['--wait'], {
    hasTerminal: true,
    login: 'echo $VERB $([ -t 0 ] && echo terminal) >> verbs',
  })
  expect(await result).toMatchObject({ code: 0 })
  expect(await lines('verbs')).toEqual(['create terminal', 'proxy'])
})

test('with --request-timeout, an ordinary kubectl logs in first, and prompts once', async () => {
  // Like a real one, it keeps its token. It prompts until the proxy listens, which is the worst case.
  const prompt = 'echo "$VERB prompts" >&2; until [ -S mintonce-*/api ]; do sleep 0.1; done; : > cached'
  const { result, lines } = await start(await startServer(), ['--request-timeout=5m', '--', 'true'], {
    login: `echo $VERB >> verbs; [ -e cached ] || { ${prompt}; }`,
  })
  expect(await result).toEqual({ code: 0, stdout: '', stderr: `get prompts\n${MINTED}` })
  expect(await lines('verbs')).toEqual(['get', 'proxy'])
})

test('without a credential plugin, the proxy sends every request, and the checks run before minting', async () => {
  const server = await startServer()
  const calls: string[] = []
  server.server.prependListener('request', ({ url = '' }) => calls.push(basename(url)))
  server.server.prependListener('upgrade', ({ url = '' }) => calls.push(basename(url)))
  const { result, lines } = await start(server, ['--wait=0', '--forward=pod/db:5432', '--', 'true'], {
    user: { token: server.token },
  })
  expect(await result).toMatchObject({ code: 0 })
  expect(calls.slice(0, 4).toSorted()).toEqual([
    'db',
    'portforward?ports=5432',
    'revoke?dryRun=All&fieldValidation=Strict',
    'web',
  ])
  expect(calls.slice(4)).toEqual(['mint?fieldValidation=Strict', 'web', 'revoke?fieldValidation=Strict'])
  expect((await lines('started')).toSorted()).toEqual(['config', 'proxy', 'version'])
})

test.each<[string, Setup, number, RegExp]>([
  ['no credentials', { user: {} }, 3, /the kubeconfig has no credentials for this context\n$/],
  [
    'a missing token file',
    { user: { tokenFile: '/nowhere' } },
    2,
    /^error: .*\/nowhere.*\nNothing was sent\.\n$/,
  ],
  [
    'a closed port',
    { user: { token: 't' }, cluster: { server: 'https://127.0.0.1:1' } },
    7,
    /^[^\n]* was refused/,
  ],
])('a proxy that starts with %s leaves the explanation to kubectl', async (_what, setup, code, said) => {
  const server = await startServer()
  const { result, leavesNothing } = await start(server, TUNNEL, setup)
  expect(await result).toEqual({ code, stdout: '', stderr: expect.stringMatching(said) })
  expect(server.received).toEqual([])
  await leavesNothing()
})

test('a token may expire during the command: open connections stay, new ones work, and the password is revoked afterwards', async () => {
  const server = await startServer()
  const { child, cwd, port, result, leavesNothing } = await start(server, TUNNEL)
  const expire = async (token: string) => {
    await writeFile(join(cwd, 'token'), token)
    server.token = token
  }
  const older = await open(await port())
  await expire('second')
  await (await open(await port())).ask()
  await older.ask()
  await expire('third')
  child.stdin.end('\n')
  expect(await result).toEqual({ code: 0, stdout: '', stderr: MINTED })
  expect(server.api.writes).toEqual(BOTH)
  await leavesNothing()
})

test('a killed plugin leaves behind neither the proxy nor its socket', async () => {
  const { child, port, folders, leavesNothing } = await start(await startServer(), TUNNEL)
  await port()
  expect(await folders()).toHaveLength(1)
  child.kill('SIGKILL')
  await leavesNothing()
})

test('a mint request whose response is lost is sent once, and its outcome is unknown', async () => {
  const server = Object.assign(await startServer(), { breaksMint: true })
  const { result, lines } = await start(server, ['--', 'true'])
  expect(await result).toEqual({
    code: 6,
    stdout: '',
    stderr: expect.stringMatching(/^error: .*\n.*Mint again.*\n$/),
  })
  expect(server.api.writes).toEqual(['mint'])
  expect(await lines('started')).not.toContain('create')
})

test('falls back to ordinary kubectl processes if a credential plugin fails without a terminal', async () => {
  const server = await startServer()
  const { result, lines } = await start(server, ['--wait=0', '--keep', '--', 'true'], {
    login: '[ $VERB != proxy ] || exit 1',
  })
  expect(await result).toEqual({ code: 0, stdout: '', stderr: 'Warning: suspended\n' })
  expect((await lines('started')).toSorted()).toEqual([
    'config',
    'create',
    'get',
    'proxy',
    'proxy',
    'version',
  ])
})

const LEFT_TO_KUBECTL = {
  code: 1,
  stdout: '',
  stderr: 'error: cannot open a tunnel to pod/db:5432: no tunnel, says kubectl\n',
}

test('falls back to kubectl port-forward if the WebSocket is rejected', async () => {
  const server = Object.assign(await startServer(), { allowsUpgrade: false })
  expect(await (await start(server, TUNNEL)).result).toEqual(LEFT_TO_KUBECTL)
  expect([server.upgrades.length, server.api.writes]).toEqual([1, []])
})

test('no WebSocket bypasses the proxy-url of the kubeconfig', async () => {
  const server = await startServer()
  const proxy = await serve(() => undefined)
  proxy.server.on('connect', (_, socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(socket, connect(server.port, '127.0.0.1'), socket, () => undefined)
  })
  expect(await (await start(server, TUNNEL, { cluster: { 'proxy-url': proxy.url } })).result).toEqual(
    LEFT_TO_KUBECTL,
  )
  expect(server.upgrades).toEqual([])
})
