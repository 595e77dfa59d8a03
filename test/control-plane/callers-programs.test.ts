import { readFile, writeFile } from 'node:fs/promises'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { succeed as kubectl } from '../support/control-plane/stand-ins.ts'
import { type Admin, adminOf, decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { declareReadmeAccount } from '../support/pages/readme-account.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command, type Finished, succeed } from '../support/processes/command.ts'
import { FAST_BUILD } from '../support/tools/go.ts'
import { requirePython } from '../support/tools/python.ts'

/** The Go and the Python example, as their pages say to run them, through the aggregation layer of a real kube-apiserver. */

const WEB = 'orders.web'
const PASSWORD = /^[A-Za-z0-9]{32}$/

const CALLERS = [
  {
    topic: 'go',
    blocks: { build: '#go-build-it', run: '#go-run-it' },
    program: ['./go-client'],
    folder: 'examples/go-client',
    // Above it client-go says on its own account what broke.
    unknown: /^the password may have been replaced: /m,
    refused: /^(?!.*may have been replaced)/s,
  },
  {
    topic: 'python',
    blocks: { build: '#python-build-it', run: '#python-run-it' },
    program: ['.venv/bin/python', 'credentials.py'],
    folder: 'examples/python-client',
    unknown: /^Unknown: /,
    refused: /^Refused: /,
  },
] as const

let aggregated: Aggregated
let admin: Admin
const kubeconfigs = { jane: '', bob: '' }

beforeAll(async () => {
  // The Go example has the same client-go as other programs that the tests compile.
  Object.assign(process.env, FAST_BUILD)
  await requirePython()
  aggregated = await startAggregated()
  admin = adminOf(aggregated.plane.adminFetch)
  await declareReadmeAccount(admin)
  for (const role of ['view', 'mint']) {
    const subjects = '--user=jane --serviceaccount=default:default'
    await kubectl(
      aggregated.plane,
      `create rolebinding ${role} --clusterrole=mintonce:${role} ${subjects}`.split(' '),
    )
  }
  for (const who of ['jane', 'bob'] as const) {
    kubeconfigs[who] = await aggregated.plane.kubeconfigFor(who, [])
  }
})
afterAll(async () => {
  await aggregated?.stop()
})

async function isStored(password: string): Promise<boolean> {
  const { data } = await admin.get(`/api/v1/namespaces/default/secrets/${WEB}.account`)
  return accepts(decode(data.password), password)
}

/** How often the function has stored something so far. */
const stored = (): number =>
  [...aggregated.entry.output().matchAll(/"operation":"(?:Mint|Revoke)".*"code":201/g)].length

describe.each(CALLERS)('$topic', ({ topic, blocks, program, folder, unknown, refused }) => {
  let page: Followed
  let server: Server
  /** What the server in place of kube-apiserver was asked, and how it answers. */
  let asked: string[]
  let answer: (response: ServerResponse) => void
  let standIn: string

  beforeAll(async () => {
    page = await follow('examples/libraries/README.md', {
      ...aggregated.plane,
      kubeconfig: kubeconfigs.jane,
    })
    server = createServer(async (request, response) => {
      asked.push(`${request.method} ${await text(request)}`)
      answer(response)
    }).listen(0, '127.0.0.1')
    await new Promise((resolve) => server.once('listening', resolve))
    const { port } = server.address() as AddressInfo
    const kubeconfig = JSON.parse(await readFile(kubeconfigs.jane, 'utf8'))
    kubeconfig.clusters[0].cluster = { server: `http://127.0.0.1:${port}` }
    kubeconfig.users[0].user = { token: 'a-token' }
    standIn = join(page.folder, 'stand-in.kubeconfig')
    await writeFile(standIn, JSON.stringify(kubeconfig))
  })
  afterAll(async () => {
    server?.close()
    await page?.remove()
  })

  const run = (kubeconfig: string, ...args: readonly string[]): Promise<Finished> => {
    const [file, ...before] = program
    return command(file, [...before, ...args], {
      cwd: join(page.folder, folder),
      env: { KUBECONFIG: kubeconfig },
    })
  }
  const mint = (kubeconfig: string, name = WEB) => run(kubeconfig, '-n', 'default', 'mint', name)

  /** One call to the server in place of kube-apiserver. */
  async function against(how: (response: ServerResponse) => void): Promise<Finished> {
    asked = []
    answer = how
    return mint(standIn)
  }

  // On a new machine, Go first compiles client-go.
  test('the documented commands mint and revoke', { timeout: 900_000 }, async () => {
    const before = stored()
    await page.run(blocks.build)
    const [minted = '', ...more] = (await page.run(blocks.run)).trim().split('\n')
    const answered = JSON.parse(minted)
    expect(answered).toEqual({
      username: 'web',
      password: expect.stringMatching(PASSWORD),
      issuedAt: expect.stringMatching(/^\d{4}-.*Z$/),
    })
    expect(more.map((line) => Object.keys(JSON.parse(line)).toSorted())).toEqual([['issuedAt', 'username']])
    expect(stored()).toBe(before + 2)
    expect(await isStored(answered.password)).toBe(false)
  })

  test('a ServiceAccount mints with its token', async () => {
    const { plane } = aggregated
    const who = 'system:serviceaccount:default:default'
    const kubeconfig = JSON.parse(await readFile(kubeconfigs.jane, 'utf8'))
    kubeconfig.users[0].user = { token: await plane.tokenOf('default', 'default') }
    const file = join(page.folder, 'pod.kubeconfig')
    await writeFile(file, JSON.stringify(kubeconfig))
    const { code, stdout, stderr } = await mint(file)
    expect([code, stderr]).toEqual([0, ''])
    expect(await isStored(JSON.parse(stdout).password)).toBe(true)
    const { status } = await admin.get(`/apis/${GROUP}/v1alpha1/namespaces/default/credentials/${WEB}`)
    expect(status.history[0]).toMatchObject({ operation: 'Mint', by: who })
  })

  test.each([
    ['nobody may', 'bob', WEB, 'User "bob" cannot create resource "credentials/mint"'],
    ['no such account', 'jane', 'orders.nobody', 'orders.nobody.account'],
  ] as const)('%s: stores nothing and reports the reason', async (_what, who, name, says) => {
    const before = stored()
    const { code, stdout, stderr } = await mint(kubeconfigs[who], name)
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
    expect(stderr).toMatch(refused)
    expect(stderr).toContain(says)
    expect(stored()).toBe(before)
  })

  const status = (code: number) =>
    JSON.stringify({ kind: 'Status', apiVersion: 'v1', code, message: 'later' })
  const RETRY = { 'Retry-After': '0', 'Content-Type': 'application/json' }
  test.each<[string, (response: ServerResponse) => void]>([
    ['500 with Retry-After', (response) => response.writeHead(500, RETRY).end(status(500))],
    ['503 with Retry-After', (response) => response.writeHead(503, RETRY).end(status(503))],
    ['504', (response) => response.writeHead(504).end('gave up')],
    ['no answer', (response) => response.destroy()],
    ['half an answer', half],
    ['something else', (response) => response.writeHead(200).end('{"password":"not-to-be-quoted"}')],
    ['a redirection', (response) => response.writeHead(307, { Location: '/again' }).end()],
  ])('%s: one request, and the outcome is reported as unknown', async (_what, how) => {
    const { code, stdout, stderr } = await against(how)
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
    expect(stderr).toMatch(unknown)
    expect(stderr).not.toContain('not-to-be-quoted')
    expect(asked.map((call) => call.replaceAll(' ', ''))).toEqual(['POST{"kind":"CredentialRequest"}'])
  })

  test('429 with Retry-After: one request, and nothing was stored', async () => {
    const { code, stderr } = await against((response) => response.writeHead(429, RETRY).end(status(429)))
    expect(code).toBe(1)
    expect(stderr).toMatch(refused)
    expect(asked).toHaveLength(1)
  })

  test.each([
    ['a name that is another path', ['-n', 'default', 'mint', '../x']],
    ['a name that is the folder above', ['-n', 'default', 'mint', '..']],
    ['a namespace that is another path', ['-n', '../x', 'mint', WEB]],
    ['no name', ['-n', 'default', 'mint']],
    ['an option that there is not', ['--nope']],
  ])('%s: nothing is sent, and the exit code is 1', async (_what, args) => {
    asked = []
    const { code, stdout, stderr } = await run(standIn, ...args)
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
    expect(stderr).not.toMatch(unknown)
    expect(asked).toEqual([])
  })

  test('a refused connection is not an unknown outcome', async () => {
    const kubeconfig = JSON.parse(await readFile(standIn, 'utf8'))
    kubeconfig.clusters[0].cluster = { server: 'http://127.0.0.1:1' }
    const file = join(page.folder, 'nobody.kubeconfig')
    await writeFile(file, JSON.stringify(kubeconfig))
    const { code, stderr } = await mint(file)
    expect(code).toBe(1)
    expect(stderr).not.toMatch(unknown)
  })

  test.each(['named', 'in the environment'])(
    "a missing kubeconfig (%s) does not fall back to the pod's identity",
    async (how) => {
      asked = []
      const { port } = server.address() as AddressInfo
      const [file, ...before] = program
      const there = how === 'named' ? ['--kubeconfig', '/nonexistent'] : []
      const env = {
        KUBECONFIG: how === 'named' ? '' : '/nonexistent',
        HOME: page.folder,
        // As in a pod.
        KUBERNETES_SERVICE_HOST: '127.0.0.1',
        KUBERNETES_SERVICE_PORT: String(port),
      }
      const args = [...before, ...there, '-n', 'default', 'mint', WEB]
      const { code, stdout, stderr } = await command(file, args, { cwd: join(page.folder, folder), env })
      expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
      expect(stderr).toMatch(/^(?:NotSent: |stat )?\/nonexistent: /m)
      expect(stderr).not.toContain('Traceback')
      expect(asked).toEqual([])
    },
  )

  test('reports a missing kubeconfig outside a pod', async () => {
    const [file, ...before] = program
    const env = { KUBECONFIG: '', HOME: join(page.folder, 'docs'), KUBERNETES_SERVICE_HOST: '' }
    const args = [...before, '-n', 'default', 'mint', WEB]
    const { code, stderr } = await command(file, args, { cwd: join(page.folder, folder), env })
    expect(code).toBe(1)
    expect(stderr).toContain('no kubeconfig')
    expect(stderr).not.toContain('Traceback')
  })

  if (topic === 'python') test('debug logs do not contain the password', () => expectQuietDebugLogs(page))
})

function half(response: ServerResponse): void {
  response.writeHead(201, { 'Content-Type': 'application/json', 'Content-Length': '400' })
  response.write('{"kind":"CredentialRequest","status":{"password":"not-to-be-quoted"', () =>
    response.destroy(),
  )
}

/** Needs the virtual environment that the page's commands have made. */
async function expectQuietDebugLogs(page: Followed): Promise<void> {
  const code = `
import logging
import credentials
logging.basicConfig(level=logging.DEBUG)
api = credentials.connect()
api.configuration.debug = True
issued = credentials.issue(api, "${GROUP}", "default", "${WEB}", "mint")
print(issued.password)
`
  const cwd = join(page.folder, 'examples/python-client')
  const env = { KUBECONFIG: kubeconfigs.jane }
  const { stdout, stderr } = await command('.venv/bin/python', ['-c', code], { cwd, env })
  const lines = stdout.trim().split('\n')
  const password = lines.pop() ?? ''
  const logs = [...lines, stderr].join('\n')
  expect(password).toMatch(PASSWORD)
  expect(logs).toMatch(/\/mint HTTP\/1\.1" 201/)
  expect(logs).not.toContain(password)
}

test('Go: go vet passes', async () => {
  const page = await follow('examples/libraries/README.md', aggregated.plane)
  try {
    await succeed('go', ['vet', './...'], { cwd: join(page.folder, 'examples/go-client') })
  } finally {
    await page.remove()
  }
})
