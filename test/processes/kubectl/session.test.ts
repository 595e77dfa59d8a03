import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { account } from '../../support/in-memory/one-account.ts'
import { kubeconfig } from '../../support/network/kubeconfig-file.ts'
import { temporaryFolder } from '../../support/network/loopback.ts'
import { ended } from '../../support/processes/cli.ts'
import { freePorts } from '../../support/processes/ports.ts'
import { bareEnv } from '../../support/processes/program.ts'
import { builtFile } from '../../support/tools/own-build.ts'

// The real plug-in, with a small server for the API and a script for kubectl. test/plain-node/2-accounts/connect.test.ts has the real ones.
// The server is http://, so no proxy is used: test/control-plane/kubectl-proxy.test.ts has that.

/** Like `kubectl port-forward` with PostgreSQL, it exits after one connection. The far end is an echo. */
const PORT_FORWARD = `const server = require('net').createServer((socket) => socket.on('close', () => process.exit(1)).pipe(socket))
  server.listen(0, '127.0.0.1', () => {
    require('fs').appendFileSync('ports', server.address().port + '\\n')
    console.log('Forwarding from 127.0.0.1:' + server.address().port + ' -> 5432')
  })`

/** A Service without a selector, by the last segment of each path. */
const PATRONI: Readonly<Record<string, object>> = {
  patroni: { spec: { ports: [{ port: 5432 }] } },
  endpointslices: {
    items: [{ ports: [{ port: 7432 }], endpoints: [{ targetRef: { kind: 'Pod', name: 'patroni-1' } }] }],
  },
  'patroni-1': { metadata: { name: 'patroni-1' }, spec: { containers: [] }, status: { phase: 'Running' } },
}

/** Left out of every result. test/unit/cli/kubectl/session.test.ts checks it. */
const EXPIRY_NOTICE = /^The password expires at .* set --ttl\.\n/m

async function start(args: readonly string[], api = account(), env: Record<string, string> = {}) {
  const server = createServer(async (request, response) => {
    const object = PATRONI[request.url?.split('?')[0]?.split('/').at(-1) ?? '']
    if (object) return void response.end(JSON.stringify(object))
    const [code, body] = api.respond(request.url ?? '', JSON.parse((await text(request)) || '{}').spec)
    response.writeHead(code).end(JSON.stringify(body))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const cwd = await temporaryFolder()
  const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  const KUBECONFIG = await kubeconfig(join(cwd, 'config'), { cluster, user: { token: 't' } })
  const scripts = {
    kubectl: `case "$*" in
      config*) cat config;;
      proxy*) exit 1;;
      *svc/closed*) echo 'error: pods "db" is forbidden' >&2; exit 1;;
      *svc/patroni*) echo "error: invalid service 'patroni': Service is defined without a selector" >&2; exit 1;;
      *) echo "$@" > forwarded; exec '${process.execPath}' forward.cjs;;
    esac`,
    psql: 'echo "$@"',
    mariadb: 'echo "$@"; cat /dev/fd/3',
    'redis-cli': 'echo "$@" $REDISCLI_AUTH',
  }
  for (const [name, script] of Object.entries(scripts))
    await writeFile(join(cwd, name), `#!/bin/sh\n${script}`, { mode: 0o755 })
  await writeFile(join(cwd, 'forward.cjs'), PORT_FORWARD)
  const child = spawn(process.execPath, [await builtFile('kubectl-mint.js'), 'web', ...args], {
    cwd,
    detached: true,
    env: bareEnv({ PATH: `${cwd}:${process.env.PATH}`, KUBECONFIG, HOME: cwd, TMPDIR: cwd, ...env }),
  })
  onTestFinished(() => {
    child.stdin.destroy()
    child.kill('SIGKILL')
    server.close()
  })
  const read = (name: string) => readFile(join(cwd, name), 'utf8').catch(() => '')
  const running = async () => {
    await expect.poll(() => read('running')).toMatch(/\n$/)
    return read('running')
  }
  const result = ended(child).then((end) => ({
    ...end,
    stderr: end.stderr.replace(EXPIRY_NOTICE, ''),
    writes: api.writes,
  }))
  return { child, cwd, read, running, result }
}

const session = async (...args: Parameters<typeof start>) => (await start(...args)).result
const sh = (script: string) => ['--', 'sh', '-c', script]
const UNTIL_INPUT = 'echo $PGPORT > running; read line'
const BOTH = ['mint', 'revoke']

describe('the credentials', () => {
  test('are passed in environment variables, and the exit code is propagated', async () => {
    const args = [
      '--prefix=X_',
      '--forward=svc/db:5432',
      ...sh('echo $PGUSER $PGPASSWORD $X_PASSWORD $X_HOST $PGHOST $PGSERVICE$PGHOSTADDR; exit 42'),
    ]
    expect(await session(args, account(), { PGSERVICE: 'other', PGHOSTADDR: '127.0.0.2' })).toEqual({
      code: 42,
      stdout: 'web hunter2 hunter2 127.0.0.1 127.0.0.1\n',
      stderr: expect.stringMatching(
        /^warning: nothing connected to the tunnel at 127.0.0.1:\d+\. If sh .*\n$/,
      ),
      writes: BOTH,
    })
  })

  test.each([
    ['another server', ['--forward=svc/db:5432'], 'require\n', true],
    ["that command's server", [], 'require report\n', false],
  ])('keep the TLS mode of an outer command if they lead to %s', async (_, flags, settings, warns) => {
    const variables = { PGSSLMODE: 'require', PGAPPNAME: 'report' }
    const outer = { ...variables, KUBECTL_MINT_SETTINGS: JSON.stringify(variables) }
    const { stdout, stderr } = await session(
      [...flags, ...sh('echo $PGSSLMODE $PGAPPNAME')],
      account(),
      outer,
    )
    expect([stdout, stderr.includes('"env -u PGSSLMODE"')]).toEqual([settings, warns])
  })

  test('are passed to mariadb in an unlinked file', async () => {
    const { result, cwd } = await start(['--', './mariadb', 'app'])
    expect((await result).stdout).toMatch(
      /^--defaults-file=\/dev\/fd\/3 app\n(!include .*\n)*\[client\]\nuser="web"\npassword="hunter2"\n$/,
    )
    expect((await readdir(cwd)).join()).not.toContain('mintonce')
  })

  test('are passed to redis-cli in an environment variable', async () => {
    const { stdout } = await session(['--forward=pod/db:6379', '--', 'redis-cli', 'ping'])
    expect(stdout).toMatch(/^--user web -h 127.0.0.1 -p \d+ ping hunter2\n$/)
  })
})

test('a password is revoked even if its value was removed from the Secret', async () => {
  const api = account()
  const { child, running, result } = await start(sh(UNTIL_INPUT), api)
  await running()
  Object.assign(api, { origin: 'NotIssued', id: undefined })
  child.stdin.end('\n')
  expect((await result).writes).toEqual(BOTH)
})

test.each([
  [
    'Minted',
    /^warning: this replaced the password of web, which jane set at now\. .*one account for each\n$/,
  ],
  ['Revoked', /^$/],
])('a command warns if it replaces a password that works: %s', async (origin, says) => {
  expect(await session(['--wait=0', '--', 'true'], Object.assign(account(), { origin }))).toMatchObject({
    code: 0,
    writes: BOTH,
    stderr: expect.stringMatching(says),
  })
})

const forbids = (what: string) => account((call) => (call.startsWith(what) ? 403 : undefined))

test.each([
  ['a missing program', ['--', 'nothing'], '-', 2, 'not an executable program'],
  ['an empty command', ['--ttl=1h', '--'], '-', 2, 'no command follows'],
  ['a file that is not executable', ['--', './config'], '-', 2, 'not an executable program'],
  ['another option file', ['--', 'mariadb', '--no-defaults'], '-', 2, 'would hide the credentials'],
  ['a denied tunnel', ['--forward=svc/closed:1', '--', 'true'], '-', 3, 'is forbidden'],
  ['no permission to read', ['--', 'true'], 'get', 3, 'Add --ttl or --keep'],
  ['no permission to revoke', ['--', 'true'], 'revoke', 3, 'Add --ttl or --keep'],
  ['no permission to mint', ['--forward=svc/db:1', '--', 'true'], 'mint', 3, 'no mint'],
  ['a host beside a tunnel', ['--forward=svc/db:1', '--', 'psql', '-hlocalhost'], '-', 2, 'name a server'],
  ['a host and --keep', ['--keep', '--forward=svc/db:1', '--', 'mariadb', '-hdb'], 'get', 2, 'name a server'],
  ['a dry run', ['--forward=svc/db:1', '--dry-run=server', '--', 'false'], '-', 0, ''],
])('nothing is minted with %s', async (_what, args, forbidden, code, says) => {
  expect(await session(args, forbids(forbidden))).toMatchObject({
    code,
    writes: [],
    stderr: expect.stringContaining(says),
  })
})

describe('the revocation', () => {
  test.each(['--keep', '--ttl=1h'])('requires no permission with %s', async (flag) => {
    expect(await session([flag, '--', 'true'], forbids('revoke'))).toMatchObject({
      code: 0,
      writes: ['mint'],
    })
  })

  test.each([
    ['a newer password', { id: 'newer' }, /^Nothing was revoked/],
    ['an expired password', { id: 'expiry', origin: 'Revoked' }, /^$/],
  ])('leaves %s alone', async (_what, change, says) => {
    const api: ReturnType<typeof account> = account((call) => {
      // Between the read and the revoke.
      if (call === 'revoke') Object.assign(api, change, { version: 9 })
      return undefined
    })
    expect(await session(['--', 'true'], api)).toMatchObject({
      code: 0,
      writes: ['mint'],
      stderr: expect.stringMatching(says),
    })
  })

  test('is retried after a conflict and an outage', async () => {
    const refusals = [409, 503]
    const api = account((call) => (call === 'revoke' ? refusals.shift() : undefined))
    expect(await session(['--', 'true'], api)).toMatchObject({ stderr: '', writes: BOTH })
  })

  test('is checked again if its dry run conflicts with a parallel command', async () => {
    const conflicts = [409]
    const api = account((call) => (call === 'revoke?dryRun' ? conflicts.shift() : undefined))
    expect(await session(['--', 'true'], api)).toMatchObject({ code: 0, stderr: '', writes: BOTH })
  })

  test('prints the command to run if it fails', async () => {
    const api = account((call) => (call === 'revoke' ? 401 : undefined))
    expect(await session(['--as=a b', '--', 'true'], api)).toMatchObject({
      code: 8,
      stderr: expect.stringMatching(/REVOCATION FAILED.*\n {2}kubectl revoke web -n default '--as=a b'\n$/),
    })
  })

  test('does not hide the exit code of a failed command if it fails too', async () => {
    const api = account((call) => (call === 'revoke' ? 401 : undefined))
    expect((await session(sh('exit 42'), api)).code).toBe(42)
  })

  test('follows a wait that fails', async () => {
    const api = Object.assign(account(), { applied: 'False' })
    expect(await session(['--wait=1s', '--', 'echo'], api)).toMatchObject({
      code: 8,
      stdout: '',
      writes: BOTH,
    })
  })

  test('follows a wait that is interrupted', async () => {
    const api: ReturnType<typeof account> = account((call) => {
      if (call === 'get' && api.id === 'mint' && !child.killed) child.kill('SIGINT')
      return undefined
    })
    api.applied = 'False'
    const { child, result } = await start(['--wait=1h', '--', 'echo'], api)
    expect(await result).toMatchObject({ code: 130, stdout: '', writes: BOTH })
  })

  test('reports an interruption of the subsequent wait', async () => {
    const api: ReturnType<typeof account> = account((call) => {
      if (call !== 'get' || !api.writes.includes('revoke')) return undefined
      api.applied = 'False'
      if (!child.killed) child.kill('SIGINT')
      return undefined
    })
    const { child, result } = await start(['--wait=1h', '--', 'true'], api)
    expect(await result).toMatchObject({
      code: 8,
      stderr: expect.stringMatching(/may still work\. .* was interrupted\n$/),
      writes: BOTH,
    })
  })

  test.each([
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const)('follows %s, which is forwarded to the command', async (signal, code) => {
    const { child, running, result } = await start(sh(UNTIL_INPUT))
    await running()
    child.kill(signal)
    expect(await result).toMatchObject({ code, writes: BOTH })
  })
})

describe('--forward', () => {
  async function echoes(port: number) {
    const socket = connect(port, '127.0.0.1')
    onTestFinished(() => void socket.destroy())
    const ask = async () => {
      socket.write('hello')
      expect(`${await once(socket, 'data')}`).toBe('hello')
    }
    await ask()
    return { ask, socket }
  }
  /** Asks the system, because a connection would end the fake tunnel. */
  async function isFree(port: number) {
    const server = createServer().listen(port, '127.0.0.1')
    return once(server, 'listening').then(
      () => Boolean(server.close()),
      () => false,
    )
  }

  test('listens on the local port that it is given, and mints nothing if that is taken', async () => {
    const [port] = await freePorts(1)
    const forward = `--forward=svc/db:${port}:5432`
    const { running, read } = await start([forward, ...sh(UNTIL_INPUT)])
    expect(Number(await running())).toBe(port)
    await echoes(Number(port))
    expect(await read('forwarded')).toMatch(/ svc\/db :5432\n$/)

    expect(await session([forward, '--', 'true'])).toMatchObject({
      code: 1,
      writes: [],
      stderr: expect.stringMatching(`127.0.0.1:${port} is already in use. .* leave it out to get a free one`),
    })
  })

  test.each(['ends', 'is killed'])(
    'survives Ctrl-C and closed connections, and closes when the plugin %s',
    async (how) => {
      const { child, running, read, result } = await start([
        '--forward=svc/db:5432',
        '--context=one',
        ...sh(`trap '' INT; ${UNTIL_INPUT}`),
      ])
      const port = Number(await running())
      const [first, second] = [await echoes(port), await echoes(port)]
      await once(first.socket.end(), 'close')
      process.kill(-Number(child.pid), 'SIGINT')
      await second.ask()
      await echoes(port)
      expect(await read('forwarded')).toBe(
        'port-forward --address=127.0.0.1 --namespace=default --context=one svc/db :5432\n',
      )

      if (how === 'ends') child.stdin.end('\n')
      else child.kill('SIGKILL')
      expect(await result).toMatchObject(
        how === 'ends' ? { code: 0, stderr: '', writes: BOTH } : { code: null },
      )
      const ports = [port, ...(await read('ports')).trim().split('\n').map(Number)]
      await expect.poll(() => Promise.all(ports.map(isFree))).toEqual(Array(5).fill(true))
    },
  )

  test('gives kubectl the pod of a Service without a selector', async () => {
    const { result, read } = await start(['--forward=svc/patroni:5432', '--', 'true'])
    expect(await result).toMatchObject({ code: 0, writes: BOTH })
    expect(await read('forwarded')).toMatch(/ pod\/patroni-1 :7432\n$/)
  })
})

describe('--hold', () => {
  test.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
    ['SIGHUP', 129],
  ] as const)('keeps running without a tunnel, and revokes on %s', async (signal, code) => {
    const api = Object.assign(account(), { address: 'postgresql://db.example.org/app' })
    const { child, result } = await start(['--hold'], api)
    await once(child.stdout, 'data')
    expect(api.writes).toEqual(['mint'])
    child.kill(signal)
    expect(await result).toEqual({
      code,
      stdout: 'host: db.example.org\nport: 5432\ndatabase: app\nusername: web\npassword: hunter2\n',
      stderr: expect.stringMatching(/Press Ctrl-C to revoke the password\.\nThe password is revoked\.\n$/),
      writes: BOTH,
    })
  })

  test('revokes immediately if the credentials cannot be shown', async () => {
    const api = account((call) => void (call === 'mint' && child.stdout.destroy()))
    const { child, result } = await start(['--hold'], api)
    result.catch(() => undefined)
    expect(await once(child, 'exit')).toEqual([6, null])
    expect(api.writes).toEqual(BOTH)
  })
})

describe('an account with an address', () => {
  const at = (address: string, api = account()) => Object.assign(api, { address })
  const SHOW = sh('echo $PGHOST $PGPORT $PGDATABASE $DB_NAME')

  test('gives the command its host and database', async () => {
    expect(await session(SHOW, at('postgresql://db.example.org/app'))).toMatchObject({
      stdout: 'db.example.org 5432 app app\n',
      writes: BOTH,
    })
    expect((await session(['--', 'mariadb'], at('mariadb://db.example.org/app'))).stdout).toMatch(
      /host=db.example.org\nport=3306\n.*\[mysql\]\ndatabase="app"/s,
    )
  })

  test.for([undefined, 403])('opens a tunnel to its Service, when a read gets %s', async (refusal) => {
    const api = account((call) => (call === 'get' ? refusal : undefined))
    const { result, read } = await start(
      ['--ttl=1h', '--wait=0', ...SHOW],
      at('postgresql://orders.db.svc/app', api),
    )
    expect((await result).stdout).toMatch(/^127\.0\.0\.1 \d+ app app\n$/)
    expect(await read('forwarded')).toMatch(/^(?=.*svc\/orders)(?=.*[= ]db\b)(?=.*:5432)/)
  })

  test.each([
    ['its own host through a tunnel', 'postgresql://orders.db.svc/app', 'orders.db.svc'],
    ['any host without a tunnel', 'postgresql://db.example.org/app', 'replica.example.org'],
  ])('lets a tool name %s', async (_, address, host) => {
    expect(await session(['--', 'psql', '-h', host], at(address))).toMatchObject({
      code: 0,
      stdout: `-h ${host}\n`,
    })
  })

  test('does not repeat a connection string that names another host', async () => {
    const args = ['--', 'psql', 'postgresql://me:private@localhost/app']
    expect(await session(args, at('postgresql://orders.db.svc/app'))).toMatchObject({
      code: 2,
      stderr: expect.not.stringContaining('private'),
      writes: [],
    })
  })

  test('forwards its options, and reports those that it cannot forward', async () => {
    expect(
      await session(sh('echo $PGSSLMODE'), at('postgresql://db.example.org?sslmode=require&keepalives=1')),
    ).toMatchObject({
      stdout: 'require\n',
      stderr: expect.stringContaining("sh does not get these options of the account's address: keepalives."),
    })
  })

  test('needs no template for -o uri; without an address, nothing is minted', async () => {
    expect((await session(['-o', 'uri'], at('postgresql://orders.db.svc/app'))).stdout).toBe(
      'postgresql://web:hunter2@orders.db.svc/app\n',
    )
    expect(await session(['-o', 'uri'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('-o uri needs --template'),
      writes: [],
    })
  })
})

describe('an account with a CA', () => {
  const at = (address: string) =>
    Object.assign(account(), { address, tls: { mode: 'verify-full', ca: 'the CA' } })

  test('gives the command a temporary CA file, and the hostname to verify through a tunnel', async () => {
    const show = 'echo $PGSSLMODE $PGHOST $PGHOSTADDR $DB_SSLMODE; cat $PGSSLROOTCERT $DB_SSLROOTCERT'
    const { result, cwd } = await start(sh(show), at('postgresql://orders.db.svc/app'))
    expect((await result).stdout).toBe('verify-full orders.db.svc 127.0.0.1 verify-ca\nthe CAthe CA')
    expect((await readdir(cwd)).join()).not.toContain('mintonce')
  })

  test('has its mode in -o uri, and warns if a program cannot get it', async () => {
    expect((await session(['-o', 'uri'], at('postgresql://db/app'))).stdout).toBe(
      'postgresql://web:hunter2@db/app?sslmode=verify-full\n',
    )
    const { stderr } = await session(['--', 'redis-cli'], at('redis://cache:6379'))
    expect(stderr).toContain("redis-cli does not get the account's TLS mode and CA")
  })
})

test('a Credential that disappears during the command leaves the password in doubt', async () => {
  const api: ReturnType<typeof account> = account((call) =>
    call === 'get' && api.writes.length > 0 ? 404 : undefined,
  )
  const { code, stderr } = await session(
    ['--wait=0', '--', 'true'],
    Object.assign(api, { accountSet: 'orders' }),
  )
  expect([code, stderr]).toEqual([8, expect.stringMatching(/^Nothing was revoked: .* AccountSet orders/)])
})
