import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { openKubeconfig } from '../../../../../cli/shared/k8s/node-kubeconfig.ts'
import type { Fetch } from '../../../../../src/core/deps.ts'
import { wasNeverSent } from '../../../../../src/core/error-code.ts'
import { kubeconfig } from '../../../../support/network/kubeconfig-file.ts'
import {
  answerJson,
  serve,
  sharedCertificates,
  temporaryFolder,
} from '../../../../support/network/loopback.ts'
import { kubeBy, secret, unreachable } from '../../../src/k8s/scripted-fetch.ts'

// The expected behaviour is that of `tools/clientcmd` and `transport` in client-go.

const VERSION = new Request('https://kubernetes.default.svc/version')
const EXEC = { apiVersion: 'client.authentication.k8s.io/v1' }
const EXPIRED = { expirationTimestamp: '2020-01-01T00:00:00Z' }

let folder: string
beforeEach(async () => {
  folder = await temporaryFolder()
})

const write = (name: string, text: string) => writeFile(join(folder, name), text, { mode: 0o755 })
const open = async (cluster: object, user: object = {}) =>
  openKubeconfig({ path: await kubeconfig(join(folder, 'config'), { cluster, user }) })
const ask = async ({ fetch }: { readonly fetch: Fetch }) => (await fetch(VERSION)).json()
const credential = (status: object) => JSON.stringify({ ...EXEC, kind: 'ExecCredential', status })

/** Connects to a TLS server that answers with the caller's token or certificate name. */
async function connect(user: object, cluster: object = {}) {
  const { ca, server: pair } = await sharedCertificates()
  const server = await serve(
    ({ headers }, response, { socket }) =>
      answerJson(
        response,
        headers.authorization ?? Object(socket).getPeerCertificate().subject?.CN ?? 'nobody',
      ),
    { ...pair, ca, requestCert: true, rejectUnauthorized: false },
  )
  await write('ca.crt', ca)
  return {
    ...server,
    ...(await open({ server: server.url, 'certificate-authority': 'ca.crt', ...cluster }, user)),
  }
}

test('an unused connection is closed after idleMs', async () => {
  const { url, connectionsOpen } = await serve((_, response) => answerJson(response, 'here'))
  const path = await kubeconfig(join(folder, 'config'), { cluster: { server: url }, user: {} })
  const access = await openKubeconfig({ path, idleMs: 1 })
  await ask(access)
  // By default, it would stay for 30 seconds.
  await expect.poll(connectionsOpen, { timeout: 25_000 }).toBe(0)
})

describe('a user', () => {
  test.each([
    ['a token', { token: 'right' }],
    ['a relative tokenFile, not the token', { token: 'wrong', tokenFile: 'token' }],
    ['a token, not the plugin', { token: 'right', exec: { command: '/nowhere' } }],
    ['a plugin at a relative path', { exec: { ...EXEC, command: './plugin' } }],
    ['a plugin on the PATH', { exec: { ...EXEC, command: 'echo', args: [credential({ token: 'right' })] } }],
  ])('logs in with %s, over one connection', async (_, user) => {
    await write('token', 'right\n')
    await write('plugin', `#!/bin/sh\necho '${credential({ token: 'right' })}'`)
    const access = await connect(user)
    expect([await ask(access), await ask(access)]).toEqual(['Bearer right', 'Bearer right'])
    expect(access.connectionsUsed()).toBe(1)
  })

  test('logs in with an embedded certificate', async () => {
    const { ca, jane } = await sharedCertificates()
    const user = { 'client-certificate-data': btoa(jane.cert), 'client-key-data': btoa(jane.key) }
    const cluster = { 'certificate-authority': undefined, 'certificate-authority-data': btoa(ca) }
    expect(await ask(await connect(user, cluster))).toBe('jane')
  })

  test('with a missing file is reported at once', async () => {
    await expect(connect({ tokenFile: '/nowhere' })).rejects.toThrow('cannot open /nowhere (ENOENT)')
  })

  test('can impersonate another', async () => {
    const { url } = await serve((_, response, { headersDistinct }) => answerJson(response, headersDistinct))
    const extra = { 'acme.example/team': ['x', 'y'], 'A%b': ['z'] }
    const user = { as: 'Jürgen', 'as-uid': '7', 'as-groups': ['a, b', 'c'], 'as-user-extra': extra }
    expect(await ask(await open({ server: url }, user))).toMatchObject({
      'impersonate-user': [Buffer.from('Jürgen').toString('latin1')],
      'impersonate-group': ['a, b', 'c'],
      'impersonate-uid': ['7'],
      'impersonate-extra-acme.example%2fteam': ['x', 'y'],
      'impersonate-extra-a%25b': ['z'],
    })
  })
})

describe('an exec plugin', () => {
  async function withPlugin(script: string) {
    await write('plugin', `#!/bin/sh\n${script}\n`)
    return connect({ exec: { ...EXEC, command: join(folder, 'plugin') } })
  }

  test('runs once for concurrent requests, and again when its token has expired', async () => {
    const format = credential({ ...EXPIRED, token: '%s' })
    const access = await withPlugin(`echo >> "$0.runs"; printf '${format}' $(wc -l < "$0.runs")`)
    expect(await Promise.all([ask(access), ask(access)])).toEqual(['Bearer 1', 'Bearer 1'])
    expect(await ask(access)).toBe('Bearer 2')
  })

  test('gets a new connection for a new certificate', async () => {
    const access = await withPlugin('cat "$0.json"')
    for (const name of ['jane', 'server'] as const) {
      const { cert, key } = (await sharedCertificates())[name]
      await write('plugin.json', credential({ ...EXPIRED, clientCertificateData: cert, clientKeyData: key }))
      expect(await ask(access)).toBe(name)
    }
  })

  test('gets the cluster with provideClusterInfo, and runs once while its token is valid', async () => {
    const script = `echo "$KUBERNETES_EXEC_INFO" >> "$SEEN"; echo '${credential({ token: 't' })}'`
    const seen = join(folder, 'seen')
    const exec = {
      command: 'sh',
      args: ['-c', script],
      env: [{ name: 'SEEN', value: seen }],
      provideClusterInfo: true,
    }
    const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'acme' } }]
    const access = await connect({ exec }, { extensions, 'tls-server-name': 'localhost' })
    await ask(access)
    await ask(access)
    expect(JSON.parse(await readFile(seen, 'utf8')).spec.cluster).toEqual({
      server: access.url,
      'tls-server-name': 'localhost',
      'certificate-authority-data': btoa((await sharedCertificates()).ca),
      config: { audience: 'acme' },
    })
  })

  test.each([
    [{ command: '/nowhere', installHint: 'ask IT' }, 'cannot be run (ENOENT): ask IT'],
    [{ command: 'sh', args: ['-c', 'echo hunter2; exit 3'] }, 'failed (exit code 3)'],
    [{ command: 'echo', args: ['hunter2'] }, 'printed no ExecCredential'],
    [{ command: 'echo', args: [credential({ clientKeyData: 'hunter2' })] }, 'printed no ExecCredential'],
  ])('%j is named in the error', async (exec, said) => {
    const error = await ask(await connect({ exec })).catch(String)
    expect(error).toContain(`the credential plugin ${exec.command} ${said}`)
    expect(error).not.toContain('hunter2')
  })

  test('that hangs can be stopped', async () => {
    const { credentials } = await withPlugin('exec sleep 600')
    await expect(credentials(AbortSignal.timeout(50))).rejects.toMatchObject({ code: 'NO_CREDENTIALS' })
  })

  test('that fails stops the request, and its output is not reported', async () => {
    const { send, received } = await withPlugin('echo "refused c3RvcmVk" >&2; exit 1')
    expect(await kubeBy(send, 60_000).updateSecret(secret)).toEqual(unreachable('NO_CREDENTIALS', false))
    expect(received).toEqual([])
  })
})

describe('a cluster', () => {
  test.each([
    [{ 'certificate-authority': '' }, 'SELF_SIGNED_CERT_IN_CHAIN'],
    [{ 'certificate-authority': '', 'insecure-skip-tls-verify': true }, 'nobody'],
    [{ 'tls-server-name': 'localhost' }, 'nobody'],
    [{ 'tls-server-name': 'other.example' }, 'ERR_TLS_CERT_ALTNAME_INVALID'],
    [{ 'tls-server-name': '127.0.0.1' }, 'nobody'],
    [{ 'tls-server-name': '192.0.2.1' }, 'ERR_TLS_CERT_ALTNAME_INVALID'],
    [{ 'tls-server-name': '[2001:db8::1]' }, 'ERR_TLS_CERT_ALTNAME_INVALID'],
  ])('is verified according to %j', async (cluster, outcome) => {
    expect(await ask(await connect({}, cluster)).catch(({ code }) => code)).toBe(outcome)
  })

  /** An HTTP proxy that tunnels for the user `me`, and records the targets. */
  async function startProxy() {
    const targets: string[] = []
    const proxy = createServer().on('connect', ({ url = '', headers }, socket) => {
      if (headers['proxy-authorization'] !== `Basic ${btoa('me:right')}`)
        return void socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n')
      targets.push(url)
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      pipeline(socket, createConnection(Number(url.split(':')[1]), '127.0.0.1'), socket, () => undefined)
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void proxy.close())
    return {
      targets,
      urlWith: (password: string) => `http://me:${password}@127.0.0.1:${Object(proxy.address()).port}`,
    }
  }

  test('is reached and verified through its proxy-url', async () => {
    const { targets, urlWith } = await startProxy()
    const cluster = { 'proxy-url': urlWith('right') }
    const access = await connect({ token: 'mine' }, cluster)
    expect([await ask(access), await ask(access)]).toEqual(['Bearer mine', 'Bearer mine'])
    expect(targets).toEqual([new URL(access.url).host])
    await expect(
      ask(await connect({}, { ...cluster, 'tls-server-name': 'other.example.org' })),
    ).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
  })

  test('gets no request if the proxy denies the tunnel, and the error has no password', async () => {
    const access = await connect({}, { 'proxy-url': (await startProxy()).urlWith('hunter2') })
    const error = await ask(access).catch((caught) => caught)
    expect([wasNeverSent(error), access.connectionsUsed()]).toEqual([true, 0])
    expect(String(error)).not.toContain('hunter2')
  })

  test.each([
    { 'proxy-url': 'socks5://proxy.invalid' },
    { 'proxy-url': 'proxy.invalid' },
    { 'proxy-url': 'http://proxy.invalid', server: 'http://127.0.0.1:1' },
  ])('with %j is rejected', async (cluster) => {
    await expect(connect({}, cluster)).rejects.toThrow(/proxy-url of cluster one-cluster/)
  })

  test('may be plain HTTP below a path, as with `kubectl proxy`', async () => {
    const { url } = await serve((request, response) => answerJson(response, request.url))
    expect(await ask(await open({ server: `${url}/k8s/c-1` }))).toBe('/k8s/c-1/version')
  })

  test('that hangs can be aborted, even after a garbage collection', async () => {
    const arrived = Promise.withResolvers<void>()
    const { fetch } = await open({ server: (await serve(() => arrived.resolve())).url })
    const caller = new AbortController()
    const call = fetch(new Request(VERSION, { signal: caller.signal }))
    await arrived.promise
    setFlagsFromString('--expose-gc')
    runInNewContext('gc')()
    caller.abort()
    await expect(call).rejects.toMatchObject({ code: 'ABORT_ERR' })
  })
})

describe('loading', () => {
  const file = (name: string, context = 'one') =>
    kubeconfig(join(folder, name), { cluster: { server: `https://${name}.invalid` }, context })

  test('merges the files in KUBECONFIG: the first wins, and a missing one is skipped', async () => {
    const files = [join(folder, 'missing'), await file('a'), await file('b'), await file('c', 'two')]
    const load = (context?: string) => openKubeconfig({ env: { KUBECONFIG: files.join(':') }, context })
    expect(await load()).toMatchObject({ context: 'one', server: 'https://a.invalid', namespace: 'default' })
    expect(await load('two')).toMatchObject({ context: 'two', server: 'https://c.invalid' })
    await expect(load('three')).rejects.toThrow('no context three')
  })

  test('reads UTF-16 with a repeated key, a second document and a namespace', async () => {
    const path = await file('a')
    const text = (await readFile(path, 'utf8'))
      .replace('{', '{"current-context": "old", ')
      .replace('"context":{', '$&"namespace":"acme",')
    await writeFile(path, `\ufeff${text}\r\n---\r\nkind: Other\r\n---\r\n`, 'utf16le')
    expect(await openKubeconfig({ path })).toMatchObject({ context: 'one', namespace: 'acme' })
  })

  test('never guesses a cluster', async () => {
    const path = await file('a')
    for (const text of [(await readFile(path, 'utf8')).replace('"current-context":"one",', ''), '']) {
      await writeFile(path, text)
      await expect(openKubeconfig({ path, env: {} })).rejects.toThrow('no current context')
    }
    for (const env of [{ KUBECONFIG: join(folder, 'missing') }, { KUBECONFIG: '', HOME: folder }])
      await expect(openKubeconfig({ env })).rejects.toThrow(`there is no kubeconfig at ${folder}`)
  })
})
