/**
 * "Using the commands" in docs/mint-service/running-as-a-worker.md. The worker runs in workerd behind a TLS proxy, with
 * a real API server, both controllers and PostgreSQL, and without an APIService.
 */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { PATIENT } from '../support/backends/settings.ts'
import { build } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { makeClone } from '../support/pages/follow.ts'
import { readObjects } from '../support/pages/page.ts'
import { serveWorker } from '../support/processes/cli.ts'
import { command } from '../support/processes/command.ts'
import { NO_ABORT_TIMEOUT, startProgram } from '../support/processes/program.ts'
import { isRunning } from '../support/tools/cache.ts'
import { installEngines } from '../support/tools/debian.ts'
import { builtFile, ownBuild } from '../support/tools/own-build.ts'
import { type OidcIssuer, startIssuer } from './oidc-issuer.ts'
import { type QuickStart, startQuickStart } from './quick-start.ts'

const JANE = 'jane@example.org'
/** On a busy machine, the check of a named cluster could run out of time. */
const PATIENTLY = { NODE_OPTIONS: `--import "${NO_ABORT_TIMEOUT}"` }

let site: QuickStart
let plane: ControlPlane
let issuer: OidcIssuer
let clone: Awaited<ReturnType<typeof makeClone>>
let server: string
let env: Record<string, string>
const stops: (() => unknown)[] = []
/** Every token that the tests have used, and everything that the commands have printed as a message. */
const seen = { tokens: [] as string[], messages: '' }

const kubectl = (line: string, cluster = plane) => succeed(cluster, line.split(' '))
const get = async (line: string): Promise<Anything> => JSON.parse(await kubectl(`get ${line} -o json`))

async function saveToken(token: string): Promise<string> {
  const file = join(plane.folder, `token-${seen.tokens.push(token)}`)
  await writeFile(file, `${token}\n`)
  return file
}

const tokenOf = async (email: string, claims = {}) =>
  saveToken(
    await issuer.sign({
      aud: 'mintonce',
      sub: email,
      email,
      email_verified: true,
      exp: Math.floor(Date.now() / 1000) + 3600,
      ...claims,
    }),
  )

async function kubeconfigOf(serviceAccount: string): Promise<string> {
  const name = serviceAccount
  const file = join(plane.folder, `${name}.kubeconfig`)
  const config = {
    clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
    users: [{ name, user: { token: await plane.tokenOf('mintonce', name) } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  }
  await writeFile(file, JSON.stringify(config))
  return file
}

async function startTlsProxy(origin: string): Promise<Server> {
  const { certFile, keyFile } = await plane.serverCertificateFor(['localhost'])
  const proxy = createServer(
    { cert: await readFile(certFile), key: await readFile(keyFile) },
    (incoming, outgoing) => {
      const { method, headers } = incoming
      const onward = request(`${origin}${incoming.url}`, { method, headers, agent: false }, (answer) =>
        answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
      )
      incoming.pipe(onward.on('error', () => outgoing.destroy()))
    },
  )
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
  stops.push(() => proxy.close().closeAllConnections())
  return proxy
}

async function startLoginController(): Promise<void> {
  await plane.apply(await build('deploy/logins', plane))
  await kubectl('wait --for=condition=Established crd --all')
  const tokenFile = await saveToken(await plane.tokenOf('mintonce', 'mintonce-logins', ['mintonce']))
  const flags = {
    kubeconfig: await kubeconfigOf('mintonce-logins'),
    server,
    'token-file': tokenFile,
    'ca-file': plane.caFile,
  }
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
  const controller = await startProgram([process.execPath, await builtFile('cli.js'), 'deliver', ...args], {
    ready: /"event":"started"/,
  })
  stops.push(() => controller.stop())
  await plane.apply(await shop())
  await kubectl('-n shop wait --for=condition=Ready --timeout=2m login/orders')
}

/** Without its Deployment, because there is no node. */
const shop = async () =>
  (await readObjects('examples/getting-started/shop.yaml')).filter(({ kind }) => kind !== 'Deployment')

beforeAll(async () => {
  ;[site, clone] = await Promise.all([startQuickStart(), makeClone()])
  ;({ plane } = site)
  stops.push(clone.remove)
  await cp(await ownBuild(), join(clone.folder, 'dist'), { recursive: true })
  issuer = await startIssuer(plane)
  stops.push(issuer.stop)
  const jwt = [
    {
      issuer: { url: issuer.url, audiences: ['mintonce'] },
      claimMappings: { username: { claim: 'email', prefix: '' } },
    },
  ]
  const worker = await serveWorker(['--kubeconfig', await kubeconfigOf('mintonce')], {
    ...PATIENT,
    NODE_EXTRA_CA_CERTS: plane.caFile,
    MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'AuthenticationConfiguration',
      jwt,
    }),
  })
  stops.push(() => worker.stop('SIGTERM'))
  server = `https://localhost:${((await startTlsProxy(worker.origin)).address() as AddressInfo).port}`
  const { psql } = await installEngines()
  env = {
    KUBECONFIG: plane.kubeconfig,
    KUBECACHEDIR: join(clone.folder, '.kube/cache'),
    KUBERC: 'off',
    TMPDIR: clone.folder,
    MINTONCE_CA_FILE: plane.caFile,
    PATH: [dirname(plane.binaries.kubectl), dirname(psql), process.env.PATH].join(':'),
  }
  await startLoginController()
  expect((await inShell(codeOf('#worker-tasks-identity'))).code).toBe(0)
  for (const role of ['view', 'mint'])
    await kubectl(
      `create clusterrolebinding ada-${role} --clusterrole=mintonce:${role} --user=ada@example.org`,
    )
  const [role] = await readObjects('examples/account-sets/team-rbac.yaml')
  await plane.apply([role])
  await kubectl(`-n db create rolebinding jane --role=${role.metadata.name} --user=${JANE}`)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
  await site?.stop()
})

async function inShell(script: string, more: Record<string, string> = {}) {
  const finished = await command('bash', ['-ec', script], { cwd: clone.folder, env: { ...env, ...more } })
  seen.messages += finished.stderr
  return finished
}

/** The page's environment, with the ServiceAccount's token unless another file is given. */
const environment = (tokenFile?: string) =>
  `${codeOf('#worker-tasks-environment').replace('https://mintonce.example.org', server)}\n${tokenFile ? `MINTONCE_TOKEN_COMMAND='cat ${tokenFile}'\n` : ''}`

/** For a kubeconfig with which the page's command could not create a token. */
const withSavedToken = async () =>
  environment(await saveToken(await plane.tokenOf('db', 'on-call', ['mintonce'])))

async function delivered() {
  const { data } = await get('-n shop secret orders')
  return { username: decode(data.username), password: decode(data.password) }
}

const versionsOfSecrets = () => kubectl('get secrets -A -o jsonpath={.items[*].metadata.resourceVersion}')

describe.each([
  ['a ServiceAccount token', async () => undefined, 'on_call'],
  ['an OIDC token', () => tokenOf('ada@example.org'), 'ada'],
])('with %s', (_kind, createToken, shortName) => {
  const run = async (id: BlockId) => inShell(`${environment(await createToken())}${codeOf(id)}`)

  test('kubectl mint runs psql as the user of the token, not of the kubeconfig', async () => {
    const { code, stdout, stderr } = await run('#worker-tasks-psql')
    expect({ code, stdout }, stderr).toEqual({
      code: 0,
      stdout: expect.stringMatching(`^${shortName}_analysts_`),
    })
  })

  test('kubectl mint lists the accounts', async () => {
    const { code, stderr } = await run('#serverless-list')
    expect(code).toBe(2)
    expect(stderr).toMatch(/^db +orders\.analysts +team$/m)
  })

  test('offboarding revokes the password of a person, and blocks their token', async () => {
    const mint = `${environment(await tokenOf(JANE))}kubectl mint -n db orders.analysts --wait -o json`
    const minted = await inShell(mint)
    const credentials = JSON.parse(minted.stdout).status
    expect(await site.canLogIn(credentials)).toBe(true)
    const { code, stderr } = await run('#worker-tasks-offboard')
    expect(code, stderr).toBe(0)
    expect(await site.canLogIn(credentials)).toBe(false)
    expect(await inShell(mint)).toMatchObject({ code: 3, stderr: expect.stringContaining('was blocked') })
    expect((await inShell(/kubectl delete .*/.exec(stderr)?.[0] ?? 'false')).code).toBe(0)
  })

  test('rotate --leaked replaces the password of the application', async () => {
    const leaked = await delivered()
    const { code, stdout, stderr } = await run('#serverless-leak')
    expect(code, stdout + stderr).toBe(0)
    expect([await site.canLogIn(leaked), await site.canLogIn(await delivered())]).toEqual([false, true])
  })

  test('doctor checks the worker', async () => {
    const { stdout } = await run('#doctor-run')
    expect(stdout).toMatch(new RegExp(`^ok +api +the mint service at ${server}$`, 'm'))
    expect(stdout).not.toMatch(/^(error|skipped) +api/m)
  })

  test('the web UI mints as the user of the token', async () => {
    const script = `${environment(await createToken())}${codeOf('#serverless-ui').trim()} --no-browser`
    const ui = await startProgram(['bash', '-ec', script], {
      cwd: clone.folder,
      env,
      ready: /(http:\S+)\/ui\//,
    })
    onTestFinished(async () => void (await ui.stop('SIGINT')))
    const team = `${ui.found[1]}/apis/core.cozystack.io/v1alpha1/namespaces/db/credentials/orders.analysts`
    const minted: Anything = await (
      await fetch(`${team}/mint`, { method: 'POST', body: '{"spec":{"waitSeconds":30}}' })
    ).json()
    expect(minted.status.username).toMatch(`${shortName}_analysts_`)
    expect(await site.canLogIn(minted.status)).toBe(true)
  })
})

describe('the token decides who the caller is', () => {
  test('a member does not see what the administrator of the kubeconfig can mint', async () => {
    const { stderr } = await inShell(
      `${environment(await tokenOf('stranger@example.org'))}kubectl mint -n db`,
    )
    expect(stderr).toContain('Nothing that you can mint was found in the namespace db.')
  })

  test('a member who cannot list finds their team through the Roles of their kubeconfig', async () => {
    const KUBECONFIG = await plane.kubeconfigFor(JANE, [])
    const list = async (email: string) =>
      (
        await inShell(
          `export PATH=$PWD/bin:$PATH; kubectl mint -n db --server ${server} --token-file ${await tokenOf(email)}`,
          { KUBECONFIG },
        )
      ).stderr
    expect(await list(JANE)).toMatch(/^db +orders\.analysts +team$/m)
    expect(await list('stranger@example.org')).not.toContain('orders.analysts')
  })

  test('--as requires the permission of the token, and is recorded', async () => {
    const script = `${environment(await tokenOf('ada@example.org'))}kubectl mint -n db orders.analysts --as ${JANE} -o json`
    expect(await inShell(script)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('cannot impersonate'),
    })
    await kubectl('create clusterrole impersonate --verb=impersonate --resource=users')
    await kubectl(
      'create clusterrolebinding ada-impersonates --clusterrole=impersonate --user=ada@example.org',
    )
    await eventually(
      'the permission is in effect',
      async () => (await inShell(`${script} --dry-run=server`)).code === 0,
    )
    expect(JSON.parse((await inShell(script)).stdout).status.person).toBe(JANE)
  })

  test('two commands share a password only if their tokens name the same person', async () => {
    const mint = (file: string) => `kubectl mint -n db orders.analysts --token-file ${file}`
    const compare = async (outer: string, inner: string) => {
      const nested = `FIRST=$PGPASSWORD ${inner} -- sh -c 'test "$FIRST" = "$PGPASSWORD" && echo shared || echo separate'`
      const { stdout, stderr } = await inShell(`${environment()}${outer} -- sh -c "$NESTED"`, {
        NESTED: nested,
      })
      return stdout.trim() || stderr
    }
    const [jane, again, ada] = [await tokenOf(JANE), await tokenOf(JANE), await tokenOf('ada@example.org')]
    expect(await compare(mint(jane), mint(again))).toBe('shared')
    expect(await compare(mint(jane), mint(ada))).toBe('separate')

    await kubectl(
      'create clusterrolebinding bob-impersonates --clusterrole=impersonate --user=bob@example.org',
    )
    const asJane = (file: string) => `${mint(file)} --as ${JANE}`
    expect(await compare(asJane(ada), asJane(await tokenOf('ada@example.org')))).toBe('shared')
    expect(await compare(asJane(ada), asJane(await tokenOf('bob@example.org')))).toBe('separate')
  })
})

describe('a command that outlasts its token', () => {
  /** Runs a command that saves its credentials, and ends once the worker rejects the first token. */
  async function outlast(renewal: string) {
    // The worker accepts a token for 30 seconds after it has expired.
    const first = await tokenOf('ada@example.org', { exp: Math.floor(Date.now() / 1000) + 15 })
    const isAccepted = `kubectl mint -n db orders.analysts --dry-run=server --token-file ${first} > /dev/null 2>&1`
    const tokenCommand = `: secret-of-the-command; if mkdir ${first}.used; then cat ${first}; else ${renewal}; fi`
    const script = `${environment()}kubectl mint -n db orders.analysts --token-command "$COMMAND" -- sh -c "$WORK"`
    const WORK = `printenv PGUSER PGPASSWORD; while ${isAccepted}; do sleep 2; done`
    const { code, stdout, stderr } = await inShell(script, { COMMAND: tokenCommand, WORK })
    const [username = '', password = ''] = stdout.split('\n')
    expect(username, stderr).toMatch(/^ada_analysts_/)
    expect(stderr).not.toContain('secret-of-the-command')
    return { code, stderr, works: await site.canLogIn({ username, password }) }
  }

  test('is revoked with a new token', async () => {
    const { code, stderr, works } = await outlast(`cat ${await tokenOf('ada@example.org')}`)
    expect([code, works, stderr]).toEqual([0, false, expect.not.stringMatching(/error|warning/)])
  })

  test('says why it is not revoked if the token command fails', async () => {
    const { code, stderr, works } = await outlast('echo secret-of-the-command >&2; exit 4')
    expect([code, works]).toEqual([8, true])
    expect(stderr).toMatch(/failed \(exit code 4\).*REVOCATION FAILED.*--token-command=TOKEN_COMMAND/s)
  })
})

test('only the first run of a token command can use the terminal', async () => {
  const [expired, valid] = [await tokenOf('ada@example.org', { exp: 1 }), await tokenOf('ada@example.org')]
  const prompt = (text: string) => `echo ${text} >&2; echo ${text} > /dev/tty;`
  const COMMAND = `if mkdir ${valid}.used; then ${prompt('FIRST')} cat ${expired}; else ${prompt('LATER')} cat ${valid}; fi`
  const mint = 'kubectl mint -n db orders.analysts --dry-run=server --token-command "$COMMAND"'
  // `script` provides a terminal.
  const { code, stdout } = await inShell(`${environment()}script -qec '${mint}' /dev/null`, { COMMAND })
  expect([code, stdout.match(/FIRST|LATER/g)], stdout).toEqual([0, ['FIRST', 'FIRST']])
})

describe('nothing is minted or revoked', () => {
  const COMMANDS = [
    'kubectl mint -n db orders.analysts -- true',
    `kubectl revoke -A --person ${JANE}`,
    'mintonce rotate orders -n shop --leaked',
    'mintonce ui --no-browser',
  ]

  test.each<[string, () => Promise<string>, RegExp]>([
    [
      'an expired OIDC token',
      () => tokenOf('ada@example.org', { exp: 1_700_000_000 }),
      /expired at 2023-11-14T22:13:20Z/,
    ],
    [
      'an OIDC token for another audience',
      () => tokenOf('ada@example.org', { aud: 'grafana' }),
      /a token with audience "mintonce"/,
    ],
    [
      'a token for the Kubernetes API',
      async () => saveToken(await plane.tokenOf('db', 'on-call')),
      /kubectl create token NAME --audience mintonce/,
    ],
  ])('with %s', async (_what, createToken, cause) => {
    const [file, before] = [await createToken(), await versionsOfSecrets()]
    for (const line of COMMANDS) {
      const { code, stderr } = await inShell(`${environment(file)}${line}`)
      expect(stderr, line).toMatch(cause)
      expect(code, line).toBe(line.startsWith('kubectl') ? 3 : 1)
    }
    expect(await versionsOfSecrets()).toBe(before)
  })

  test('with the kubeconfig of a cluster that was restored from this one', async () => {
    const other = await startControlPlane({ isPlain: true })
    onTestFinished(other.stop)
    await other.apply(await readObjects('deploy/logins/crd.yaml'))
    await kubectl('wait --for=condition=Established crd --all', other)
    await other.apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } }, ...(await shop())])
    const { status } = await get('-n shop login orders')
    await succeed(other, [
      '-n',
      'shop',
      'patch',
      'login/orders',
      '--subresource=status',
      '--type=merge',
      '-p',
      JSON.stringify({ status }),
    ])
    const { items } = await get('-n db secrets -l credentials.cozystack.io/account')
    await other.apply(
      items.map(({ metadata: { name, namespace, labels, annotations }, ...secret }: Anything) => ({
        ...secret,
        metadata: { name, namespace, labels, annotations },
      })),
    )

    const before = await versionsOfSecrets()
    for (const line of [
      'mintonce rotate orders -n shop --leaked',
      'mintonce rotate orders -n shop',
      'kubectl mint -n db orders.analysts --forward svc/orders:5432 -- true',
      'kubectl mint -n db orders.analysts --to-secret analyst',
      'mintonce doctor',
    ]) {
      const { code, stdout, stderr } = await inShell(
        `${await withSavedToken()}KUBECONFIG=${other.kubeconfig} ${line}`,
      )
      expect(stdout + stderr, line).toContain(`${server} belongs to another cluster than your kubeconfig`)
      expect(code, line).not.toBe(0)
    }
    for (const line of [
      'kubectl revoke -n db orders.web-a',
      `kubectl revoke -A --person ${JANE} --wait`,
      'kubectl revoke -n db --everyone orders.analysts',
      'kubectl mint -n db orders.analysts',
      'mintonce ui -n db --no-browser',
    ]) {
      const { code, stderr } = await inShell(
        `${environment()}${line} --kubeconfig=${other.kubeconfig}`,
        PATIENTLY,
      )
      expect(stderr, line).toContain(
        `${server} (from MINTONCE_SERVER) does not belong to the cluster of --kubeconfig`,
      )
      expect(code, line).toBe(2)
    }
    expect(await versionsOfSecrets()).toBe(before)
    expect(await kubectl('-n shop get login orders -o jsonpath={.metadata.generation}', other)).toBe('1')
  })
})

test('a login that hangs neither prompts nor holds up a revocation, and does not outlive it', async () => {
  const plugin = join(plane.folder, 'login')
  const [file, pidFile] = [`${plugin}.kubeconfig`, `${plugin}.pid`]
  const script = `#!/bin/sh\necho $$ > ${pidFile}\necho PROMPT >&2\necho PROMPT > /dev/tty\nexec sleep 600\n`
  await writeFile(plugin, script, { mode: 0o700 })
  const config = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))
  config.users[0].user = {
    exec: { apiVersion: 'client.authentication.k8s.io/v1', command: plugin, interactiveMode: 'IfAvailable' },
  }
  await writeFile(file, JSON.stringify(config))
  const minted = await inShell(`${environment()}kubectl mint -n db orders.analysts --wait -o json`)

  // `script` provides a terminal.
  const revoke = `kubectl revoke -n db orders.analysts --wait --kubeconfig=${file}`
  const { code, stdout } = await inShell(`${environment()}script -qec '${revoke}' /dev/null`)
  expect([code, stdout]).toEqual([0, expect.stringContaining(`warning: using the server ${server}`)])
  expect(stdout).not.toContain('PROMPT')
  expect(await site.canLogIn(JSON.parse(minted.stdout).status)).toBe(false)
  const pid = await readFile(pidFile, 'utf8').catch(() => '')
  if (pid) await expect.poll(() => isRunning(Number(pid))).toBe(false)
})

test('without permission to read Secrets, rotate --leaked relies on the password that the Login recorded', async () => {
  await kubectl('-n shop create rolebinding logins --clusterrole=mintonce:logins:edit --user=ada@example.org')
  const KUBECONFIG = await plane.kubeconfigFor('ada@example.org', [])
  const leaked = await delivered()
  const { code, stdout, stderr } = await inShell(
    `${await withSavedToken()}KUBECONFIG=${KUBECONFIG} ${codeOf('#serverless-leak')}`,
  )
  expect(code, stdout + stderr).toBe(0)
  expect(await site.canLogIn(leaked)).toBe(false)
})

test('--account-set ends every password, and its advice brings the application back', async () => {
  const minted = await inShell(`${environment()}kubectl mint -n db orders.analysts --wait -o json`)
  const old = [await delivered(), JSON.parse(minted.stdout).status]
  const { code, stderr } = await inShell(`${environment()}${codeOf('#leak-database')}`)
  expect([code, stderr]).toEqual([0, expect.stringContaining('cannot revoke the admin user')])
  expect(await Promise.all(old.map((login) => site.canLogIn(login)))).toEqual([false, false])
  expect(await inShell(`${environment()}${/mintonce rotate .*/.exec(stderr)?.[0]}`)).toMatchObject({
    code: 0,
  })
  expect(await site.canLogIn(await delivered())).toBe(true)
})

test('the Login controller notices a revocation long before its resync', async () => {
  const { active } = (await get('-n shop login orders')).status
  expect((await inShell(`${environment()}kubectl revoke -n db ${active.name}`)).code).toBe(0)
  await eventually(
    'the Login reports the revocation',
    async () => (await get('-n shop login orders')).status.conditions[0].reason === 'Revoked',
  )
})

test('no message contains a token', () => {
  expect(seen.messages).toContain('expired')
  for (const token of seen.tokens) expect(seen.messages).not.toContain(token.split('.')[2])
  expect(seen.messages).not.toMatch(/eyJ[\w-]+\./)
})
