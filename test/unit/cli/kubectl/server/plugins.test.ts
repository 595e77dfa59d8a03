/** The plugins with `--server`, against servers on loopback. */

import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { PluginVerb } from '../../../../../cli/kubectl/flags.ts'
import { run } from '../../../../../cli/kubectl/run.ts'
import { connectToServer } from '../../../../../cli/kubectl/server/connect.ts'
import { toFetch } from '../../../../../src/client/exchange.ts'
import type { Anything } from '../../../../support/kube.ts'
import { answerJson, createAuthority, serve, temporaryFolder } from '../../../../support/network/loopback.ts'
import { WINDOWS_ENCODINGS } from '../../../../support/samples/encodings.ts'
import { fakeKubectl, statusOf } from '../fake-kubectl.ts'

const TOKEN = 'secret-token-of-the-caller'
const PATH = '/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials/orders.web'
const apiVersion = 'core.cozystack.io/v1alpha1'
const address = 'postgresql://orders.db.svc:5432/app'
const metadata = { name: 'orders.web', namespace: 'db', uid: 'uid-1', resourceVersion: '1' }
const MINTED = {
  apiVersion,
  kind: 'CredentialRequest',
  metadata,
  status: { username: 'web', password: 'hunter2', issuedAt: 'now', address },
}
const CREDENTIAL = {
  apiVersion,
  kind: 'Credential',
  metadata,
  spec: { user: 'web', address },
  status: { password: { origin: 'NotIssued' }, history: [] },
}

const mintService = (tls?: object) =>
  serve(
    ({ method }, response) =>
      answerJson(response, method === 'GET' ? CREDENTIAL : MINTED, method === 'GET' ? 200 : 201),
    tls,
  )

async function fileWith(content: string | Buffer): Promise<string> {
  const file = join(await temporaryFolder(), 'file')
  await writeFile(file, content)
  return file
}

interface Setting {
  readonly env?: Record<string, string>
  readonly cluster?: (request: Request) => Response
  readonly verb?: PluginVerb
}

async function runPlugin(args: readonly string[], { env = {}, cluster, verb = 'mint' }: Setting = {}) {
  const kubectl = fakeKubectl(cluster ?? (() => statusOf(500, 'InternalError', 'unexpected')), 'of-context')
  const [printed, said]: [string[], string[]] = [[], []]
  const code = await run(verb, args, {
    env,
    open: kubectl.open,
    print: async (text) => void printed.push(text),
    say: (line) => void said.push(`${line}\n`),
    findStdoutProblem: () => undefined,
    isTerminal: false,
    whenInterrupted: () => () => undefined,
  })
  const [stdout, stderr] = [printed.join(''), said.join('')]
  expect(stderr).not.toContain(TOKEN)
  expect(stderr).not.toContain('hunter2')
  return { code, stdout, stderr, kubectl }
}

const mintAt = async (url: string, more: readonly string[] = [], setting?: Setting) =>
  runPlugin(
    ['orders.web', '-n', 'db', `--server=${url}`, `--token-file=${await fileWith(`${TOKEN}\r\n`)}`, ...more],
    setting,
  )

test('mints with the token, and does not open the kubeconfig', async () => {
  const { url, received } = await mintService()
  const { code, stdout, kubectl } = await mintAt(`${url}/prefix/`, ['-o', 'password'])
  expect({ code, stdout, opened: kubectl.opened }).toEqual({ code: 0, stdout: 'hunter2\n', opened: [] })
  expect(received).toMatchObject([
    {
      method: 'POST',
      url: `/prefix${PATH}/mint?fieldValidation=Strict`,
      headers: { authorization: `Bearer ${TOKEN}` },
    },
  ])
})

test.each([
  [[], { MINTONCE_API_GROUP: 'a.example.org' }, 'a.example.org'],
  [['--group=b.example.org'], { MINTONCE_API_GROUP: 'a.example.org' }, 'b.example.org'],
])('%j and %j choose the API group', async (flags, env, group) => {
  const { url, received } = await mintService()
  await mintAt(url, flags, { env })
  expect(received[0]?.url).toContain(`/apis/${group}/`)
})

test('the default namespace comes from the kubeconfig, the pod, or is "default"', async () => {
  const { url, received } = await mintService()
  const env = { MINTONCE_SERVER: url, MINTONCE_TOKEN_FILE: await fileWith(TOKEN) }
  for (const more of [
    { KUBECONFIG: await fileWith('') },
    { KUBERNETES_SERVICE_HOST: 'a', POD_NAMESPACE: 'of-pod' },
    {},
  ])
    await runPlugin(['orders.web'], { env: { ...env, ...more } as Anything })
  expect(received.map((request) => request.url.split('/')[5])).toEqual(['of-context', 'of-pod', 'default'])
})

test('--as reaches the mint service', async () => {
  const { url, received } = await mintService()
  await mintAt(url, ['--as=jane', '--as-group=analysts', '--as-user-extra=scope=a'])
  expect(received[0]?.headers).toMatchObject({
    'impersonate-user': 'jane',
    'impersonate-group': 'analysts',
    'impersonate-extra-scope': 'a',
  })
})

test('reads a regular file before each call, and keeps the last token while the file is unusable', async () => {
  const { url, received } = await mintService()
  const tokenFile = await fileWith('first')
  const server = await connectToServer(
    { url, tokenFile, caFile: undefined },
    { env: {}, cluster: {} as Anything },
  )
  for (const change of [
    () => writeFile(tokenFile, 'second'),
    () => writeFile(tokenFile, ''),
    () => rm(tokenFile),
  ]) {
    await change()
    await (await toFetch(server.exchange)(new Request(`${url}${PATH}`))).text()
  }
  server.close()
  expect(received.map(({ headers }) => headers.authorization)).toEqual(Array(3).fill('Bearer second'))
})

test.each<[string, (pem: string) => string]>([
  ['is indented', (pem) => pem.replace(/^/gm, '    ')],
  ['is on one line', (pem) => pem.replaceAll('\n', ' ')],
  ['has lost its line breaks', (pem) => pem.replaceAll('\n', '')],
  ['is a JSON string', (pem) => JSON.stringify(pem)],
])('rejects a CA file that %s, which TLS would ignore', async (_what, edit) => {
  const authority = await createAuthority(await temporaryFolder(), 'ca')
  const caFile = await fileWith(edit(await readFile(authority.caFile, 'utf8')))
  expect(await mintAt('https://127.0.0.1:1', [`--ca-file=${caFile}`])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/no certificate in PEM format.*line breaks/),
  })
})

test.each(WINDOWS_ENCODINGS)('trusts a CA file in %s, with CRLF and a comment', async (_what, encode) => {
  const authority = await createAuthority(await temporaryFolder(), 'ca')
  const { url } = await mintService(await authority.issue('server'))
  const caFile = await fileWith(encode(`# Our CA\n${await readFile(authority.caFile, 'utf8')}`))
  expect(await mintAt(url, [`--ca-file=${caFile}`, '-o', 'password'])).toMatchObject({ code: 0, stderr: '' })
})

describe('sends nothing', () => {
  test.each([
    ['an empty token', '\n', 3, 'it is empty'],
    ['a header instead of a token', `Bearer ${TOKEN}`, 3, 'only the token'],
    ['a JSON document', `{\n"token": "${TOKEN}"\n}`, 3, 'it is a JSON document'],
    ['JSON on one line', `{"value":"${TOKEN}"}`, 3, 'it is a JSON document'],
    ['a token in quotes', `"${TOKEN}"\n`, 3, 'it is in quotes'],
    ['what jq prints for a missing field', 'null\n', 3, 'it is the word "null"'],
  ])('with %s', async (_what, content, exitCode, cause) => {
    const { url, received } = await mintService()
    const { code, stderr } = await mintAt(url, [`--token-file=${await fileWith(content)}`])
    expect({ code, stderr, received }).toEqual({
      code: exitCode,
      stderr: expect.stringContaining(cause),
      received: [],
    })
  })

  test('with a token in place of its path, which it does not repeat', async () => {
    const { code, stderr } = await mintAt('http://127.0.0.1:1', [
      `--token-file=eyJhbGciOiJub25lIn0.${TOKEN}.signature`,
    ])
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining('a token instead of a path'),
    })
  })

  test('to a server whose certificate does not verify', async () => {
    const folder = await temporaryFolder()
    const [right, wrong] = [await createAuthority(folder, 'right'), await createAuthority(folder, 'wrong')]
    const { url, received } = await mintService(await right.issue('server'))
    expect(await mintAt(url)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/is not trusted.*Give its CA with --ca-file/),
    })
    expect(await mintAt(url, [`--ca-file=${wrong.caFile}`])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`Check that ${wrong.caFile} has the CA`),
    })
    expect(await mintAt(url, [`--ca-file=${await fileWith('')}`])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('no certificate'),
    })
    expect(received).toEqual([])
    expect((await mintAt(url, [`--ca-file=${right.caFile}`])).code).toBe(0)
  })

  test('to a server that is down', async () => {
    const { url, server } = await mintService()
    server.close()
    expect(await mintAt(url)).toMatchObject({
      code: 7,
      stderr: expect.stringContaining(`cannot connect to ${url} (ECONNREFUSED)`),
    })
  })

  test.each([301, 302, 307, 308])('to the target of a redirect with %i', async (status) => {
    const target = await mintService()
    const { url } = await serve((_, response) =>
      response.writeHead(status, { location: `${target.url}/login?state=hunter2` }).end(),
    )
    const { code, stderr } = await mintAt(url)
    expect({ code, received: target.received }).toEqual({ code: 1, received: [] })
    expect(stderr).toContain(`a redirect (${status}) to ${target.url}, and a token never follows one`)
  })
})

test('a rejection that quotes the token is printed without it', async () => {
  const status = { kind: 'Status', code: 401, reason: 'Unauthorized', message: `bad token ${TOKEN}` }
  const { url } = await serve((_, response) => answerJson(response, status, 401))
  expect(await mintAt(url)).toMatchObject({ code: 3, stderr: expect.stringContaining('bad token [token]') })
})

test("a gateway's 404 does not point to an APIService", async () => {
  const { url } = await serve((_, response) => response.writeHead(404).end())
  expect(await mintAt(url)).toMatchObject({
    code: 4,
    stderr: expect.stringMatching(/^[^\n]*not as a mint service does[^\n]*\n$/),
  })
})

test('a lost response leaves the outcome unknown', async () => {
  const { url, received } = await serve((_, response) => response.destroy())
  expect(await mintAt(url)).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('the port of --server'),
  })
  expect(received).toHaveLength(1)
})

describe('a tunnel to the database', () => {
  const writesIn = (received: readonly Anything[]) =>
    received.filter(({ method, url }) => method === 'POST' && !url.includes('dryRun'))

  test.each([
    ['has another UID', () => Response.json({ metadata: { uid: 'uid-2' } })],
    ['does not have the Secret', () => statusOf(404, 'NotFound', 'not found')],
  ])('is not opened if the cluster %s', async (why, cluster) => {
    const { url, received } = await mintService()
    const { code, stderr } = await mintAt(url, ['--', 'true'], {
      cluster,
      env: { KUBECONFIG: await fileWith('') },
    })
    expect(stderr).toMatch(new RegExp(`belongs to another cluster than your kubeconfig: .*${why}`))
    expect({ code, writes: writesIn(received) }).toEqual({ code: 2, writes: [] })
  })

  test('is left out without a kubeconfig', async () => {
    const { url } = await mintService()
    const { code, stderr, kubectl } = await mintAt(url, [
      '--wait=0',
      '--keep',
      '--',
      'sh',
      '-c',
      'test "$PGHOST" = orders.db.svc',
    ])
    expect(stderr).toContain('continuing without a tunnel to svc/orders:5432: there is no kubeconfig')
    expect({ code, opened: kubectl.opened }).toEqual({ code: 0, opened: [] })
  })
})

describe('without --server', () => {
  const KNATIVE = { name: 'serving.knative.dev' }
  const SERVICE = {
    spec: {
      template: {
        spec: { containers: [{ env: [{ name: 'MINTONCE_AUDIENCES', value: 'passwords, other' }] }] },
      },
    },
    status: { url: 'https://mintonce.example.org' },
  }

  async function advise(
    groups: readonly object[],
    service: Response,
    rejection = new Response('', { status: 404 }),
  ) {
    const cluster = ({ url }: Request) => {
      if (url.endsWith('/apis')) return Response.json({ groups })
      return url.includes('serving.knative.dev') ? service : rejection.clone()
    }
    return (
      await runPlugin(['orders.web', '-n', 'db', '--context', 'prod', '--', 'sh', '-c', 'exit 0'], {
        cluster,
      })
    ).stderr
  }

  test('a Knative installation gets the same command with its address and audience', async () => {
    expect(await advise([KNATIVE], Response.json(SERVICE))).toContain(
      "\n  kubectl mint orders.web -n db --context prod --server https://mintonce.example.org --token-command 'kubectl create token SERVICE_ACCOUNT -n NAMESPACE --audience passwords --context=prod' -- sh -c 'exit 0'\n",
    )
  })

  test('a user who may read neither the API nor the Knative Service gets the shipped address', async () => {
    const forbidden = () => statusOf(403, 'Forbidden', 'no')
    expect(await advise([KNATIVE], forbidden(), forbidden())).toMatch(
      /probably runs on Knative.*\n.*--server http:\/\/mintonce\.mintonce\.svc/,
    )
  })

  test.each([
    ['Knative is not installed', [], 200],
    ['mintonce does not run on Knative', [KNATIVE], 404],
    ['the APIService exists too', [KNATIVE, { name: 'credentials.cozystack.io' }], 200],
  ])('there is no advice if %s', async (_what, groups, status) => {
    expect(await advise(groups, Response.json(SERVICE, { status }))).not.toContain('--server')
  })
})
