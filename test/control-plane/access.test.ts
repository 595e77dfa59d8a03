/**
 * `mintonce access` on a real API server, as a reviewer who has only the role of the manual. No database runs, so the test
 * writes the account Secrets and the status of the AccountSets.
 */
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Grant, Permission, Report } from '../../cli/access/report.ts'
import { forEachLimited } from '../../src/core/concurrency.ts'
import { workerd } from '../support/backends/workerd.ts'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import { type Aggregated, GROUP, startAggregated } from '../support/control-plane/aggregated.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import { seeded } from '../support/fuzz/http.ts'
import { pickFrom } from '../support/fuzz/reviews.ts'
import { type Admin, type Anything, adminOf } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { readObjects } from '../support/pages/page.ts'
import { runCommand } from '../support/processes/cli.ts'
import { command } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'
import { accountSet, binding, block, login, minting, role } from '../support/samples/access.ts'
import { sized } from '../support/soak.ts'

const SEED = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
const BINDINGS = sized({ usual: 70, soak: 500 })
const DELIVERY = 'delivery.credentials.cozystack.io'
const DATABASES = ['db', 'other']
const ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles'

let place: Aggregated
let admin: Admin
let reviewer: string
/** The flags with which the ServiceAccount `default/reviewer` calls a mint service directly. */
let tokenFlag: string

const kubectl = (line: string) => succeed(place.plane, line.split(' '))

async function review(line: string, kubeconfig = reviewer) {
  const { code, stdout, stderr } = await runCommand([
    ...`access ${line} -o json`.split(' '),
    `--kubeconfig=${kubeconfig}`,
  ])
  expect(stdout, stderr).not.toBe('')
  return { code, stderr, report: JSON.parse(stdout) as Report }
}

async function isAllowed(spec: object): Promise<boolean> {
  return (await admin.create('/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec })).status.allowed
}

const accountSecret = (namespace: string, username: string, annotations = {}) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: 'kubernetes.io/basic-auth',
  metadata: {
    namespace,
    name: `orders.${username}.account`,
    labels: { [`${GROUP}/account`]: 'true' },
    annotations: { [`${GROUP}/format`]: 'scram-sha-256', ...annotations },
  },
  stringData: { username },
})

async function mint(name: string, spec: object, query = ''): Promise<Response> {
  const body = JSON.stringify({ apiVersion: `${GROUP}/v1alpha1`, kind: 'CredentialRequest', spec })
  const url = `${place.plane.url}/apis/${GROUP}/v1alpha1/namespaces/db/credentials/${name}${query}`
  const headers = { 'Content-Type': 'application/json' }
  return place.plane.adminFetch(new Request(url, { method: 'POST', headers, body }))
}

beforeAll(async () => {
  place = await startAggregated()
  const { plane, api } = place
  admin = adminOf(plane.adminFetch)
  await plane.apply([
    ...(await readObjects('deploy/operator/crd.yaml')),
    ...(await readObjects('deploy/logins/crd.yaml')),
    ...[...DATABASES, 'shop', 'empty'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name },
    })),
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { namespace: 'default', name: 'reviewer' } },
  ])
  await kubectl('wait --for=condition=Established crd --all')
  const teams = [{ name: 'analysts', access: 'read', maxTTL: '8h', notAfter: '2999-01-01T00:00:00Z' }]
  const sets = DATABASES.map((namespace) => accountSet(namespace, { teams }))
  await plane.apply([
    ...sets.map(({ status: _status, ...set }) => set),
    ...DATABASES.map((namespace) => accountSecret(namespace, 'web')),
    accountSecret('db', 'cache', { [`${GROUP}/format`]: 'plaintext', [`${GROUP}/deliver-to`]: 'shop/cache' }),
    login('shop', { namespace: 'db', names: ['orders.web'] }),
    block('db', { person: 'li' }),
  ])
  for (const { metadata, status } of sets)
    await admin.change(`${setsIn(metadata.namespace)}/orders/status`, (set) => Object.assign(set, { status }))
  expect((await mint('orders.web/mint', { reason: 'INC-2041' })).status).toBe(201)

  await kubectl(
    `${codeOf('#teams-reviewer').trim().replace('kubectl ', '')} --serviceaccount=default:reviewer`,
  )
  reviewer = await plane.kubeconfigFor('ada', ['auditors'])
  const resourceAttributes = { verb: 'list', resource: 'configmaps' }
  await eventually('the role is bound', () => isAllowed({ groups: ['auditors'], resourceAttributes }))
  const tokenFile = join(plane.folder, 'reviewer.token')
  await writeFile(tokenFile, await api.tokenOf('default', 'reviewer'))
  tokenFlag = `--token-file=${tokenFile}`
})
afterAll(() => place?.stop())

const COMPLETE = {
  code: 0,
  stderr: '',
  report: {
    isComplete: true,
    passwords: [{ namespace: 'db', username: 'web', login: 'shop/orders', reason: 'INC-2041' }],
    blocks: [{ person: 'li' }],
  },
}

test("the reviewer's role is enough behind the APIService, and allows no Secret to be read", async () => {
  for (const scope of ['-A', '-n db']) expect(await review(scope), scope).toMatchObject(COMPLETE)
  const { grants } = (await review('-A')).report
  expect(grants.filter(({ subject }) => subject.name === 'auditors')).toEqual([])
  const ofKubernetes = new Set(
    grants.filter(({ isKubernetes }) => isKubernetes).map(({ subject }) => subject.name),
  )
  expect([...ofKubernetes]).toContain('system:kube-controller-manager')
  expect(
    new Set(grants.filter(({ isKubernetes }) => !isKubernetes).map(({ subject }) => subject.name)),
  ).toEqual(new Set(['system:masters', 'mintonce']))
})

test('with --server, it works on Node and on the worker, and evaluates their API group', async () => {
  const { api } = place
  const [node, worker] = [await startEntry(api), await workerd({ ...api, stop: async () => undefined })]
  onTestFinished(async () => void (await Promise.all([node.stop(), worker.stop()])))
  const direct = role('db', 'direct', [{ ...minting()[0], apiGroups: ['core.cozystack.io'] }])
  await place.plane.apply([direct, binding('db', 'direct', direct, { kind: 'User', name: 'dora' })])
  const hasDora = ({ grants }: Report) => grants.some(({ subject }) => subject.name === 'dora')

  for (const url of [`http://127.0.0.1:${node.port}`, worker.origin]) {
    const result = await review(`-A --server=${url} ${tokenFlag}`)
    expect(result, url).toMatchObject(COMPLETE)
    expect(hasDora(result.report)).toBe(true)
  }
  expect(hasDora((await review('-A')).report)).toBe(false)
})

test('each permission of the role is needed, and the command names it and fails without it', async () => {
  const { rules } = await admin.get(`${ROLES}/mintonce:review`)
  const single = rules.flatMap((rule: Anything) =>
    rule.resources.map((name: string) => ({ ...rule, resources: [name] })),
  )
  for (const missing of single) {
    const name = `without-${missing.resources[0]}`
    const partial = role(
      undefined,
      name,
      single.filter((rule: Anything) => rule !== missing),
    )
    await admin.create(ROLES, partial)
    await admin.create(
      ROLES.replace(/s$/, 'bindings'),
      binding(undefined, name, partial, { kind: 'User', name }),
    )
    const [{ apiGroups, resources }] = partial.rules
    const resourceAttributes = { verb: 'list', group: apiGroups[0], resource: resources[0] }
    await eventually('the role is bound', () => isAllowed({ user: name, resourceAttributes }))
    const { code, stderr, report } = await review('-A', await place.plane.kubeconfigFor(name, []))
    const permission = expect.stringMatching(new RegExp(`^list ${missing.resources[0]}\\b`))
    expect([code, report.gaps]).toMatchObject([1, [{ reason: 'Forbidden', subject: permission }]])
    expect(stderr).toContain(`you may not ${report.gaps[0]?.subject}: bind the ClusterRole mintonce:review`)
  }
})

/** A permission on one object, and the requests that amount to it. */
type Question = readonly [Permission, namespace: string, name: string, requests: readonly object[]]

const onSecret = (name: string, ...verbs: readonly string[]) =>
  verbs.map((verb) => ({ verb, resource: 'secrets', name }))
const QUESTIONS: readonly Question[] = [
  ['ReadLoginSecret', 'shop', 'orders-db', onSecret('orders-db', 'get', 'list', 'watch')],
  [
    'ReadPlaintextSecret',
    'db',
    'orders.cache.account',
    onSecret('orders.cache.account', 'get', 'list', 'watch'),
  ],
  [
    'WriteLogin',
    'shop',
    'cache',
    ['update', 'patch', 'create'].map((verb) => ({
      verb,
      group: DELIVERY,
      resource: 'logins',
      name: verb === 'create' ? '' : 'cache',
    })),
  ],
  ...DATABASES.flatMap((namespace): Question[] => [
    ...['orders.web', 'orders.analysts'].map(
      (name): Question => [
        'Mint',
        namespace,
        name,
        [{ verb: 'create', group: GROUP, resource: 'credentials', subresource: 'mint', name }],
      ],
    ),
    ['ReadAdminSecret', namespace, 'admin', onSecret('admin', 'get', 'list', 'watch')],
    ...['orders.web.account', 'orders.analysts.account'].map(
      (name): Question => [
        'WriteAccountSecret',
        namespace,
        name,
        [...onSecret(name, 'update', 'patch'), ...onSecret('', 'create')],
      ],
    ),
    [
      'EditAccountSet',
      namespace,
      'orders',
      ['update', 'patch'].map((verb) => ({ verb, group: DELIVERY, resource: 'accountsets', name: 'orders' })),
    ],
  ]),
]

/** Generates roles, and binds each to a subject of its own, so that one grant rarely hides another. */
function generate(seed: number) {
  const random = seeded(seed)
  const one = <T>(...choices: readonly T[]) => pickFrom(random, choices)
  const some = (choices: string) => [...new Set([0, 1].map(() => one(...choices.split(' '))))]
  const shapes = [
    [
      `${GROUP} ${GROUP} core.cozystack.io *`,
      'credentials/mint */mint * credentials credentials/* credentials/revoke',
      'create create * get',
      'orders.web orders.analysts orders.gone *',
    ],
    [
      '  * apps',
      'secrets secrets * configmaps secrets/*',
      'get list watch create update patch delete *',
      'admin orders-db orders.web.account orders.web *',
    ],
    [
      `${DELIVERY} ${DELIVERY} * ${GROUP}`,
      'accountsets accountsets/status */status * logins',
      'update patch get create *',
      'orders cache',
    ],
  ] as const
  function rule() {
    const [groups, resources, verbs, names] = pickFrom(random, shapes)
    return {
      apiGroups: some(groups),
      resources: some(resources),
      verbs: some(verbs),
      resourceNames: one([], some(names)),
    }
  }

  const objects = Array.from({ length: BINDINGS }, (_, index) => {
    const name = `generated-${index}`
    const namespace = one(undefined, undefined, 'db', 'db', 'other', 'shop', 'empty')
    const own = role(one(namespace, undefined), name, [rule(), rule()])
    const part = role(undefined, `${name}-part`, [rule(), rule()])
    part.metadata.labels = { 'aggregate-to': name }
    const aggregationRule = { clusterRoleSelectors: [{ matchLabels: part.metadata.labels }] }
    const aggregated = { ...role(undefined, `${name}-sum`, []), rules: undefined, aggregationRule }
    const builtIn = role(undefined, one('admin', 'edit', 'view', 'mintonce:mint', 'missing'), [])
    // The kind of a reference matters: a Role and a ClusterRole may have the same name.
    const namesake = role(own.kind === 'Role' ? undefined : namespace, name, [])
    const bound = one(own, own, own, own, aggregated, aggregated, builtIn, namesake)
    const subject = one<Anything>(
      { kind: 'User', name },
      { kind: 'Group', name },
      { kind: 'ServiceAccount', name, namespace: 'ci' },
      { kind: 'ServiceAccount', name, ...(!namespace && { namespace: 'ci' }) },
    )
    const roles = bound === aggregated ? [part, aggregated] : [own]
    const serviceAccount = `system:serviceaccount:${subject.namespace ?? namespace}:${name}`
    const user = { User: name, Group: 'somebody', ServiceAccount: serviceAccount }[subject.kind as string]
    return {
      name,
      roles,
      bound: binding(namespace, name, bound, subject),
      who: { user, groups: subject.kind === 'Group' ? [name] : [] },
    }
  })
  return objects
}

test('"who can get one" agrees with SubjectAccessReviews', async () => {
  const generated = generate(SEED)
  await place.plane.apply(generated.flatMap(({ roles, bound }) => [...roles, bound]))
  await eventually('the roles are aggregated', async () =>
    (await admin.get(ROLES)).items.every(
      ({ aggregationRule, rules }: Anything) => !aggregationRule || rules?.length,
    ),
  )
  // The authorizer reads from a cache. Once it has these objects, it has the earlier ones of their kinds.
  for (const namespace of [undefined, 'db']) {
    const last = role(namespace, 'last', minting())
    const user = `last-${namespace}`
    await place.plane.apply([last, binding(namespace, 'last', last, { kind: 'User', name: user })])
    const resourceAttributes = {
      verb: 'create',
      group: GROUP,
      resource: 'credentials',
      subresource: 'mint',
      namespace,
    }
    await eventually('the authorizer is up to date', () => isAllowed({ user, resourceAttributes }))
  }

  const cases = generated.flatMap(({ who }) => QUESTIONS.map((question) => ({ who, question })))
  const allowed = new Set<(typeof cases)[number]>()
  await forEachLimited(cases, 4, async (each) => {
    const [, namespace, , requests] = each.question
    for (const request of requests)
      if (
        !allowed.has(each) &&
        (await isAllowed({ ...each.who, resourceAttributes: { ...request, namespace } }))
      )
        allowed.add(each)
  })
  const reports = (
    { who, question: [permission, namespace, name] }: (typeof cases)[number],
    grant: Grant,
  ) => {
    const { kind, name: subject, namespace: own } = grant.subject
    const user = kind === 'ServiceAccount' ? `system:serviceaccount:${own}:${subject}` : subject
    return (
      (kind === 'Group' ? who.groups.includes(subject) : who.user === user) &&
      grant.permission === permission &&
      (grant.namespace ?? namespace) === namespace &&
      (grant.names?.includes(name) ?? true)
    )
  }
  for (const [scope, namespaces] of [
    ['-A', ['db', 'other', 'shop']],
    ['-n db', ['db', 'shop']],
  ] as const) {
    const { grants } = (await review(scope)).report
    const disagreements = cases
      .filter(({ question }) => namespaces.some((namespace) => namespace === question[1]))
      .filter((each) => allowed.has(each) !== grants.some((grant) => reports(each, grant)))
    expect(disagreements, `${scope} with MINTONCE_FUZZ_SEED=${SEED}`).toEqual([])
    expect(
      grants.filter(({ namespace }) => namespace && !namespaces.some((each) => each === namespace)),
    ).toEqual([])
  }
  // The test would prove little if a permission were never granted, or always.
  const granted = new Set([...allowed].map(({ question }) => question))
  expect(QUESTIONS.filter((question) => !granted.has(question))).toEqual([])
  expect(allowed.size).toBeLessThan(cases.length / 2)
})

test('the command of the manual ignores dry runs, failures and lines that are not entries', async () => {
  const results = [
    await mint('orders.web/mint', { reason: 'a dry run' }, '?dryRun=All'),
    await mint('orders.gone/mint', { reason: 'a failure' }),
    await mint('orders.web/revoke', { reason: 'a revocation' }),
    await mint('orders.web/mint', { reason: 'INC-2041' }),
  ]
  expect(results.map(({ ok }) => ok)).toEqual([true, false, true, true])
  await eventually('the log has arrived', async () => place.entry.output().split('INC-2041').length === 3)
  const log = join(place.plane.folder, 'mintonce.log')
  await writeFile(log, `not JSON\n7\n${place.entry.output()}`)
  const day = (offset: number) => new Date(Date.now() + offset * 86_400_000).toISOString().slice(0, 10)
  async function between(from: number, to: number) {
    const script = codeOf('#teams-review-log').replace(
      /from \S+ --arg to \S+/,
      `from ${day(from)} --arg to ${day(to)}`,
    )
    const { code, stdout, stderr } = await command('sh', ['-ec', script], { cwd: dirname(log) })
    expect([code, stderr]).toEqual([0, ''])
    return stdout.split('\n').flatMap((line) => (line ? JSON.parse(line) : []))
  }
  const minted = {
    user: expect.stringMatching(/./),
    namespace: 'db',
    credential: 'orders.web',
    reason: 'INC-2041',
  }
  expect(await between(-1, 1)).toMatchObject([minted, minted])
  expect(await between(-3, -1)).toEqual([])
  expect(await between(1, 3)).toMatchObject([{ ...minted, until: null }])
})

// This comes last, because it takes permissions from the mint service.
test('with chosen namespaces, it fails only for accounts outside them', async () => {
  const [accounts] = await readObjects('deploy/standalone/permissions/accounts.yaml')
  const [{ rules }]: Anything = await readObjects('deploy/standalone/permissions/mint-service.yaml')
  const subject = { kind: 'ServiceAccount', namespace: 'mintonce', name: 'mintonce' }
  const choose = (namespace: string) => binding(namespace, 'mintonce:accounts', accounts, subject)
  await place.plane.apply([accounts, choose('db')])
  await admin.change(`${ROLES}/mintonce`, (shipped) => Object.assign(shipped, { rules }))
  const mayList = (namespace?: string) =>
    isAllowed({
      user: 'system:serviceaccount:mintonce:mintonce',
      resourceAttributes: { verb: 'list', resource: 'secrets', namespace },
    })
  await eventually('the mint service is restricted', async () => !(await mayList()))

  expect(await review('-n db')).toMatchObject(COMPLETE)
  const outside = [{ reason: 'NamespaceNotServed', message: expect.stringContaining('namespace other') }]
  expect(await review('-A')).toMatchObject({ code: 1, report: { gaps: outside } })
  await place.plane.apply([choose('other')])
  await eventually('the namespace is chosen', () => mayList('other'))
  expect(await review('-A')).toMatchObject(COMPLETE)
})
