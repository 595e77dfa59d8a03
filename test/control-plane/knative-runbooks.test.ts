/**
 * The runbooks for leaks, offboarding and access reviews, without an APIService. Each person has only the permissions
 * that the pages name, a token from an identity provider, and a kubeconfig.
 */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { type AddressInfo, connect } from 'node:net'
import { dirname } from 'node:path'
import { createServer } from 'node:tls'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import { type Login, newPassword } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type BlockId, codeOf, fencesOf } from '../support/pages/code.ts'
import { readText } from '../support/pages/page.ts'
import { command, type Finished } from '../support/processes/command.ts'
import { CLUSTER_LOCAL, type KnativePlace, startKnativePlace } from './knative-place.ts'
import { lockByHand, logsIn, runSql, SOON, startHolder } from './leak-holder.ts'
import { type OidcIssuer, startIssuer } from './oidc-issuer.ts'

const RUNBOOKS = ['docs/operations/leaked-passwords.md', 'docs/people/offboarding-and-access-reviews.md']
/** The prefix of groups in the reference's example of a token issuer. */
const PREFIX = 'id:'

type Variables = Readonly<Record<string, string>>

const stops: (() => unknown)[] = []
const ran = new Set<BlockId>()
let place: KnativePlace
let issuer: OidcIssuer
let owner: Variables
let onCall: Variables
let auditor: Variables

/** The environment of a person's shell. */
async function logIn(email: string, group: string): Promise<Variables> {
  const exp = Math.floor(Date.now() / 1000) + 3600
  const claims = { sub: email, email, email_verified: true, hd: 'example.org', groups: [group] }
  const file = await place.save(`${await issuer.sign({ aud: 'mintonce', exp, ...claims })}\n`)
  return {
    PATH: `${place.bin}:${dirname(place.plane.binaries.kubectl)}:${process.env.PATH}`,
    KUBECONFIG: await place.plane.kubeconfigFor(email, [group]),
    KUBECACHEDIR: `${file}.cache`,
    KUBERC: 'off',
    MINTONCE_SERVER: place.server,
    MINTONCE_TOKEN_COMMAND: `cat ${file}`,
    MINTONCE_TOKEN_FILE: file,
  }
}

/** Without `pipefail`, as in a terminal. The plugins accept only one source of tokens. */
function attempt(person: Variables, script: string): Promise<Finished> {
  const { MINTONCE_TOKEN_FILE: _file, ...env } = person
  return command('sh', ['-ec', `${codeOf('#direct-credentials')}\n${script}`], { env })
}

async function succeed(person: Variables, script: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(person, script)
  expect(code, `${script}\n${stdout}${stderr}`).toBe(0)
  return stdout
}

function run(person: Variables, id: BlockId, adapt = (block: string) => block): Promise<string> {
  ran.add(id)
  return succeed(person, adapt(codeOf(id)))
}

const list = async (person: Variables): Promise<readonly Anything[]> =>
  (await run(person, '#direct-list'))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

async function mint(person: Variables, args: string): Promise<Login> {
  const printed = await succeed(person, `kubectl mint -n db ${args} --wait=90s`)
  const [, username = '', password = ''] = /username: (.*)\npassword: (.*)/.exec(printed) ?? []
  return { username, password }
}
const hold = (credentials: Login) => startHolder(place.database, credentials)
const holdMember = async (name: string) =>
  hold(await mint(await logIn(`${name}@example.org`, 'analysts'), 'orders.analysts --reason INC-2041'))
const liftBlocks = () => place.kubectl('-n db delete configmap -l credentials.cozystack.io/block')
const holdJane = async () => hold(await mint(onCall, 'orders.jane'))
const holdApplication = async () => hold(await place.credentialsIn('shop', 'orders'))
const expectApplicationWorks = async () =>
  expect(await logsIn(place.database, await place.credentialsIn('shop', 'orders'))).toBe(true)

beforeAll(async () => {
  place = await startKnativePlace(stops, async (plane) => {
    issuer = await startIssuer(plane)
    stops.push(issuer.stop)
    const config = parse(codeOf('#settings-authentication'))
    config.jwt[0].issuer.url = issuer.url
    return { MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify(config), NODE_EXTRA_CA_CERTS: plane.caFile }
  })
  const resources = ['', '/mint', '/revoke'].map((subresource) => `credentials${subresource}`)
  for (const line of [
    'create namespace db',
    'create namespace shop',
    `create clusterrolebinding on-call-view --clusterrole=mintonce:view --group=${PREFIX}on-call`,
    `create clusterrolebinding on-call-mint --clusterrole=mintonce:mint --group=${PREFIX}on-call`,
    '-n shop create role logins --verb=get,list,watch,patch --resource=logins',
    '-n shop create rolebinding logins --role=logins --group=on-call',
    `-n db create rolebinding orders-analysts --role=orders-analysts --group=${PREFIX}analysts`,
  ])
    await place.kubectl(line)
  await place.plane.apply([
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'Role',
      metadata: { namespace: 'db', name: 'orders-analysts' },
      rules: [
        {
          apiGroups: ['core.cozystack.io'],
          resources,
          resourceNames: ['orders.analysts'],
          verbs: ['get', 'create'],
        },
      ],
    },
  ])
  await place.createSet('db', {
    accounts: [
      { name: 'web', role: 'app', deliverTo: 'shop/orders' },
      { name: 'jane', role: 'app' },
    ],
    teams: [{ name: 'analysts', role: 'app', maxTTL: '1h' }],
  })
  await place.createLogin('shop', { namespace: 'db', names: ['orders.web-a', 'orders.web-b'] })
  onCall = await logIn('sam@example.org', 'on-call')
  auditor = await logIn('ada@example.org', 'auditors')
  owner = { ...onCall, KUBECONFIG: place.plane.kubeconfig }
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

describe('the replacement for kubectl get credentials', () => {
  test('is needed', async () => {
    const { stderr } = await attempt(owner, 'kubectl -n db get credentials.credentials.cozystack.io')
    expect(stderr).toContain('doesn\'t have a resource type "credentials"')
  })

  test.each([
    ...RUNBOOKS.filter((page) => page.startsWith('docs/operations/')),
    'docs/people/offboarding-and-access-reviews.md',
    'docs/databases/tls-for-clients.md',
  ])('is linked from %s', async (page) => {
    expect(await readText(page)).toContain('#without-an-apiservice)')
  })

  test('accepts a command that prints an ExecCredential', async () => {
    const token = (await readFile(onCall.MINTONCE_TOKEN_FILE ?? '', 'utf8')).trim()
    const file = await place.save(JSON.stringify({ kind: 'ExecCredential', status: { token } }, null, 2))
    expect(await list({ ...onCall, MINTONCE_TOKEN_COMMAND: `cat ${file}` })).toEqual(await list(onCall))
  })

  test('accepts kubectl create token', async () => {
    await place.kubectl('-n db create serviceaccount viewer')
    await place.kubectl(
      '-n db create rolebinding viewer --clusterrole=mintonce:view --serviceaccount=db:viewer',
    )
    const MINTONCE_TOKEN_COMMAND = 'kubectl create token viewer -n db --audience mintonce'
    expect(await list({ ...owner, MINTONCE_TOKEN_COMMAND })).toEqual(await list(onCall))
  })

  test('reaches a cluster-local name through a forwarded port', async () => {
    const forwarded = { MINTONCE_SERVER: `${CLUSTER_LOCAL}/`, GATEWAY: `127.0.0.1:${place.service.port}` }
    expect(await list({ ...onCall, ...forwarded })).toEqual(await list(onCall))
  })

  test('verifies the certificate of the server with MINTONCE_CA_FILE', async () => {
    const { certFile, keyFile } = await place.plane.serverCertificateFor(['localhost'])
    const pair = { cert: await readFile(certFile), key: await readFile(keyFile) }
    const gateway = createServer(pair, (socket) => {
      const upstream = connect(place.service.port, '127.0.0.1')
      socket.on('error', () => upstream.destroy())
      socket.pipe(upstream).pipe(socket)
    })
    await once(gateway.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void gateway.close())
    const MINTONCE_SERVER = `https://localhost:${(gateway.address() as AddressInfo).port}`
    const untrusted = await attempt({ ...onCall, MINTONCE_SERVER }, 'credentials db')
    expect(untrusted).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('curl: (60)') })
    const trusted = await list({ ...onCall, MINTONCE_SERVER, MINTONCE_CA_FILE: place.plane.caFile })
    expect(trusted).toEqual(await list(onCall))
  })

  test.each([
    [
      'the token command fails',
      () => ({ ...onCall, MINTONCE_TOKEN_COMMAND: 'false' }),
      'the token command failed',
    ],
    ['the caller has no role', () => auditor, 'cannot list'],
  ])('fails instead of printing an empty list if %s', async (_, person, message) => {
    const { code, stdout, stderr } = await attempt(person(), codeOf('#direct-list'))
    expect([code === 0, stdout, stderr]).toEqual([false, '', expect.stringContaining(message)])
  })
})

describe('access reviews', () => {
  test('an auditor sees who has a password and who can get one, and cannot mint', async () => {
    await run(owner, '#teams-reviewer', (block) => `${block.trim()} --group=${PREFIX}auditors`)
    const maria = await logIn('maria@example.org', 'analysts')
    const { username } = await mint(maria, 'orders.analysts --reason INC-2041')
    const review = await run(auditor, '#teams-review')
    expect(review).toMatch(
      new RegExp(`^maria@example.org +orders.analysts +${username} +role app +\\S+Z +INC-2041$`, 'm'),
    )
    expect(review).toMatch(/^Login shop\/orders +orders\.web-[ab] /m)
    expect(review).toMatch(
      /^Group id:analysts +mint orders\.analysts +orders\/my_app +role app +db +orders-analysts$/m,
    )
    expect(review).toMatch(/^orders +Unmanaged +.*postgres/m)

    const ofUser = await run(auditor, '#teams-review-person', (block) => block.replace(/maria_\w+/, username))
    expect(ofUser).toMatch(/^maria@example.org /m)
    expect(ofUser).not.toContain('Login shop/orders')
    expect((await attempt(auditor, 'kubectl mint -n db orders.jane')).code).toBe(3)
  })

  test('the log shows who has minted what', async () => {
    const log = await place.save(place.service.output())
    const adapt = (block: string) =>
      block.replace('mintonce.log', log).replace(/from \S+ --arg to \S+/, 'from 2000 --arg to 3000')
    expect(await run(auditor, '#teams-review-log', adapt)).toMatch(
      /"user":"maria@example.org".*"reason":"INC-2041"/,
    )
  })
})

describe('offboarding', () => {
  test('revokes the passwords of one person, and then of the whole team', async () => {
    const [maria, li] = [await holdMember('maria'), await holdMember('li')]
    await run(owner, '#teams-block-role')
    await place.kubectl(
      '-n db create role confirm-cluster --verb=get --resource=secrets --resource-name=orders.analysts.account',
    )
    await place.kubectl('-n db create rolebinding confirm-cluster --role=confirm-cluster --group=on-call')
    await run(onCall, '#teams-offboard', (block) => `${block.trim()} --dry-run=server`)
    expect(await maria.isIn()).toBe(true)

    await run(onCall, '#teams-offboard')
    await maria.expectOut()
    expect(await li.isIn()).toBe(true)
    expect(await list(onCall)).toContainEqual(
      expect.objectContaining({ person: 'maria@example.org', password: 'Revoked', applied: 'True' }),
    )
    const report = JSON.parse(await succeed(auditor, 'mintonce access -A --person maria@example.org -o json'))
    expect(report).toMatchObject({ passwords: [], blocks: [{ namespace: 'db', reason: 'left the company' }] })
    await liftBlocks()

    await run(onCall, '#teams-everyone')
    await li.expectOut()
  })
})

describe('leaks', () => {
  test.each<BlockId>(['#leak-login', '#leak-login-by-hand'])(
    'an application password is replaced with %s',
    async (id) => {
      const holder = await holdApplication()
      await run(onCall, id)
      await holder.expectOut()
      await expectApplicationWorks()
    },
  )

  test('an application password is rotated without downtime', async () => {
    const old = await place.credentialsIn('shop', 'orders')
    await run(onCall, '#leak-login', (block) => block.replace('--leaked', '--wait'))
    await succeed(onCall, `kubectl revoke -n db orders.${old.username}`)
    expect(await logsIn(place.database, old)).toBe(false)
    await expectApplicationWorks()
  })

  test('the password of a team member is revoked', async () => {
    const holder = await holdMember('jane')
    await run(onCall, '#leak-member')
    await holder.expectOut()
  })

  test('a single account is revoked, and its history shows by whom', async () => {
    const holder = await holdJane()
    await run(onCall, '#leak-person', (block) => block.replace(/^kubectl .* get credentials.*/m, ''))
    await holder.expectOut()
    expect(JSON.parse(await run(onCall, '#direct-history'))).toMatchObject([
      { operation: 'Revoke', by: 'sam@example.org' },
      { operation: 'Mint', by: 'sam@example.org' },
    ])
  })

  test('the list and the account Secret have the username for a manual lock', async () => {
    const holder = await holdMember('li')
    const { name, user } = (await list(onCall)).find(({ person }) => person === 'li@example.org')
    expect((await place.credentialsIn('db', `${name}.account`)).username).toBe(user)
    await lockByHand(place.database, user)
    await holder.expectOut()
  })

  test('leaked admin credentials are replaced, and every account is revoked', async () => {
    const { database, admin } = place
    const stolen = { username: 'mintonce', password: database.endpoint.password ?? '' }
    const holders = [await holdJane(), await holdMember('maria'), await holdApplication(), await hold(stolen)]
    await database.asAdmin('CREATE ROLE backdoor LOGIN')

    await lockByHand(database, 'mintonce')
    const known = (await list(onCall)).map(({ user }) => user)
    const names = (await runSql(database, '#leak-list-postgresql')).map(({ name }) => name)
    expect(names.filter((name) => !known.includes(name))).toEqual(['backdoor', 'postgres'])
    const password = newPassword()
    await runSql(database, '#leak-new-password-postgresql', (sql) => sql.replace('CHANGE-ME', password))
    await admin.change('/api/v1/namespaces/db/secrets/admin', ({ data }) => {
      data.uri = btoa(decode(data.uri).replace(stolen.password, password))
    })
    await run(onCall, '#leak-everything')
    await run(onCall, '#leak-everything-rotate')

    for (const holder of holders) await holder.expectOut()
    await expectApplicationWorks()
  })

  test.each<readonly BlockId[]>([
    ['#teams-offboard', '#leak-member', '#leak-person', '#leak-login-by-hand'],
    ['#leak-everything'],
    ['#leak-database'],
  ])('while the operator is down, every revocation is stored before %s fails', async (...recipes) => {
    const holders = [
      ...[await holdMember('maria'), await holdMember('jane')],
      ...[await holdJane(), await holdApplication()],
    ]
    await place.withoutOperator(async () => {
      const results = await Promise.all(recipes.map((id) => attempt(onCall, codeOf(id))))
      expect(results).toMatchObject(recipes.map(() => ({ code: 8 })))
      for (const id of recipes) ran.add(id)
      for (const holder of holders) expect(await holder.isIn()).toBe(true)
    })
    for (const holder of holders) await expect.poll(() => holder.expectOut(), SOON).toBeUndefined()
    await liftBlocks()
    await run(onCall, '#leak-everything-rotate')
    await expectApplicationWorks()
  })

  test('people are locked out while the mint service is down', async () => {
    const holders = [await holdJane(), await holdMember('li')]
    const { name } = (await list(onCall)).find(({ person }) => person === 'li@example.org')
    await place.service.stop()
    await place.admin.change(`${setsIn('db')}/orders`, ({ spec }) => {
      spec.accounts = spec.accounts.filter((account: Anything) => account.name !== 'jane')
    })
    await place.kubectl(`-n db delete secret ${name}.account`)
    for (const holder of holders) await expect.poll(() => holder.expectOut(), SOON).toBeUndefined()
    await expectApplicationWorks()
  })
})

test('every command in the runbooks was run, except for two that do not call the mint service', () => {
  const commands = RUNBOOKS.flatMap(fencesOf).filter(({ language }) => language === 'sh')
  expect(commands.map(({ id }) => id).filter((id) => !id || !ran.has(id))).toEqual([
    '#leak-admin-login',
    '#expiry-overdue-passwords',
  ])
})
