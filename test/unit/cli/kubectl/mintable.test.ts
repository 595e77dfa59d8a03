/** `kubectl mint` without a name. test/control-plane/kubectl-member.test.ts has the real RBAC. */
import { describe, expect, test } from 'vitest'
import { completionsOf } from '../../../../cli/kubectl/complete.ts'
import type { Anything } from '../../../support/kube.ts'
import { credential, member, runAgainst, TEAM, team, write } from './fake-credentials.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const GROUP = 'credentials.cozystack.io'
const MINT = { verbs: ['create'], apiGroups: [GROUP], resources: ['credentials/mint'] }
const mintOf = (...resourceNames: string[]) => ({ ...MINT, resourceNames })

const ITEMS = [
  team(),
  member('jane', `${TEAM}.jane`),
  credential('orders.report', { requireReason: true }),
  credential('orders.web-a', { deliverTo: 'shop/orders' }),
  write(credential('orders.old-app'), 'Revoke', 'admin'),
  credential('billing/billing.clerks', { team: 'billing.clerks' }),
]

interface Caller {
  /** By namespace. Undefined for a cluster that has no reviews. */
  readonly rules?: Readonly<Record<string, readonly object[]>>
  readonly incomplete?: boolean
  /** The answer to a SelfSubjectAccessReview. */
  readonly allowed?: boolean
  readonly mayList?: boolean
  readonly mayGet?: boolean
  /** Undefined if the caller may not list them. */
  readonly namespaces?: readonly string[]
}

function clusterFor({ rules, incomplete, allowed, mayList, mayGet = true, namespaces }: Caller) {
  const forbidden = () => statusOf(403, 'Forbidden', 'no')
  const ours = (kind: string, body: object) =>
    Response.json({ apiVersion: `${GROUP}/v1alpha1`, kind, ...body })

  function answerReview({ apiVersion, kind, spec }: Anything): Response {
    if (!rules) return statusOf(404, 'NotFound', 'no such API')
    const status = { resourceRules: rules[spec.namespace] ?? [], incomplete, allowed }
    return Response.json({ apiVersion, kind, status }, { status: 201 })
  }

  return async (request: Request): Promise<Response> => {
    const { pathname, searchParams } = new URL(request.url)
    if (pathname.includes('/selfsubject')) return answerReview(await request.json())
    if (pathname === '/api/v1/namespaces') {
      const items = namespaces?.map((name) => ({ metadata: { name } }))
      return items ? Response.json({ apiVersion: 'v1', kind: 'NamespaceList', items }) : forbidden()
    }
    const [, namespace, name, mint] =
      /(?:namespaces\/([^/]+)\/)?credentials(?:\/([^/]+))?(\/mint)?$/.exec(pathname) ?? []
    const items = ITEMS.filter(({ metadata }) => !namespace || metadata.namespace === namespace)
    if (!name) return mayList ? ours('CredentialList', { metadata: {}, items }) : forbidden()
    if (!mint && !mayGet) return forbidden()
    const item = items.find(({ metadata }) => metadata.name === name)
    if (!item) return statusOf(404, 'NotFound', 'not found')
    if (!mint) return ours('Credential', item)
    expect.soft(searchParams.has('dryRun')).toBe(true)
    return ours('CredentialRequest', { ...item, status: { username: 'user', issuedAt: 'now' } })
  }
}

/** The lines on standard error. The context's namespace is `db`. */
async function list(caller: Caller, ...args: readonly string[]): Promise<string[]> {
  const { code, stdout, stderr } = await runAgainst(clusterFor(caller), 'mint', args)
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' })
  return stderr.trimEnd().split('\n')
}

const namesIn = (lines: readonly string[]) =>
  lines.flatMap((line) => /^\w+ {3,}([a-z]\S+)/.exec(line)?.[1] ?? [])
const says = (text: string) => expect.stringContaining(text)

describe('the list', () => {
  test("has the names in a member's Roles, once each", async () => {
    expect(await list({ rules: { db: [mintOf('orders.report', TEAM), mintOf(TEAM, '*')] } })).toEqual([
      'You can mint these:',
      'NAMESPACE   NAME              ACCOUNT',
      'db          orders.analysts   team',
      'db          orders.report     user user, NotIssued, needs --reason',
      expect.stringMatching(/"-- psql".*--hold/),
    ])
  })

  test('never reaches a script as its password', async () => {
    const lines = await list({ rules: { db: [mintOf(TEAM)] } }, '-o', 'password')
    expect(lines[0]).toMatch(/^error: a credential is missing/)
    expect(namesIn(lines)).toEqual([TEAM])
  })

  test('does not require read permission', async () => {
    const lines = await list({ rules: { db: [mintOf(TEAM, 'orders.gone')] }, mayGet: false })
    expect(namesIn(lines)).toEqual([TEAM])
  })

  test.each([
    [MINT, true],
    [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }, true],
    [{ ...MINT, resources: ['*/mint'] }, true],
    [{ ...MINT, resources: ['credentials', 'credentials/*', 'credentials/revoke'] }, false],
    [{ ...MINT, verbs: ['get'] }, false],
    [{ ...MINT, apiGroups: [''] }, false],
  ])(
    'with the rule %j includes all accounts except those of members and Logins: %s',
    async (rule, isAllowed) => {
      const lines = await list({ rules: { db: [rule] }, mayList: true }, '-n', 'db')
      expect(namesIn(lines)).toEqual(isAllowed ? [TEAM, 'orders.report'] : [])
    },
  )

  test('asks a webhook authorizer whether it allows all names', async () => {
    const caller = { rules: { db: [mintOf(TEAM)] }, incomplete: true, mayList: true }
    expect(namesIn(await list({ ...caller, allowed: true }))).toEqual([TEAM, 'orders.report'])
    const lines = await list({ ...caller, allowed: false })
    expect([namesIn(lines), lines.at(-2)]).toEqual([[TEAM], says('only some of your permissions')])
  })

  test('falls back to all existing accounts, with a notice, if the cluster does not support access reviews', async () => {
    const lines = await list({ mayList: true })
    expect([namesIn(lines), lines.at(-2)]).toEqual([
      [TEAM, 'orders.report'],
      says('does not list your permissions'),
    ])
  })
})

describe('-A', () => {
  const rules = { db: [mintOf(TEAM)], billing: [mintOf('billing.clerks')] }

  test.each([{ mayList: true }, { namespaces: ['db', 'shop', 'billing'] }])(
    'lists all namespaces for %j',
    async (caller) => {
      expect(namesIn(await list({ rules, ...caller }, '-A'))).toEqual(['billing.clerks', TEAM])
    },
  )

  test('reports that it could search only one namespace', async () => {
    const lines = await list({ rules }, '--all-namespaces')
    expect([namesIn(lines), lines.at(-2)]).toEqual([[TEAM], says('Only the namespace db was searched')])
  })

  test('names a namespace in which the search failed', async () => {
    const cluster = clusterFor({ rules, mayList: true })
    const respond = (request: Request) =>
      request.url.includes('/namespaces/billing/') ? statusOf(503, 'Unavailable', 'down') : cluster(request)
    expect((await runAgainst(respond, 'mint', ['-A'])).stderr).toContain('The search failed in billing')
  })

  test('mints nothing if a name is given', async () => {
    expect(await runAgainst(clusterFor({ rules }), 'mint', ['-A', TEAM])).toMatchObject({
      code: 2,
      requests: [],
      stderr: says('give the namespace with -n'),
    })
  })
})

describe('other namespaces', () => {
  const rules = { billing: [mintOf('billing.clerks')] }

  test.each([{ mayList: true }, { namespaces: ['db', 'shop', 'billing'] }])(
    'are searched without -n, by a caller with %j',
    async (caller) => {
      expect((await list({ rules, ...caller })).at(-2)).toBe('billing     billing.clerks   team')
      expect(namesIn(await list({ rules, ...caller }, '-n', 'db'))).toEqual([])
      expect(namesIn(await list({ rules }, '-n', 'billing'))).toEqual(['billing.clerks'])
    },
  )

  test('are searched only up to a limit', async () => {
    const namespaces = [...Array.from({ length: 100 }, (_, index) => `a${index}`), 'billing']
    const lines = await list({ rules, namespaces })
    expect([namesIn(lines), lines]).toEqual([[], expect.arrayContaining([says('Only 100 other namespaces')])])
  })
})

describe('an empty list advises', () => {
  test.each<[string, Caller, string[], string[]]>([
    [
      'a stranger',
      { rules: {} },
      ['-n', 'db'],
      ['in the namespace db', 'leave out -n', 'kubectl auth whoami'],
    ],
    [
      'an administrator with a typo',
      { rules: { dbb: [MINT] }, mayList: true },
      ['-n', 'dbb'],
      ['in the namespace dbb', "Check the namespace's name"],
    ],
    ['a member in the wrong namespace', { rules: {} }, [], ['in the namespace db', 'and add -n']],
    [
      'a member of a removed team',
      { rules: { db: [mintOf('a.b')] } },
      ['-n', 'db'],
      ['Nothing', 'was removed'],
    ],
    [
      'a caller with only the permission to mint',
      { rules: { db: [MINT] } },
      ['-n', 'db'],
      ['but not list them'],
    ],
  ])('%s', async (_who, caller, args, texts) => {
    expect(await list(caller, ...args)).toEqual(texts.map(says))
  })

  test.each([401, 404, 503])('nothing after a %i, but shows the error', async (code) => {
    expect(await runAgainst(() => statusOf(code, 'No', 'why'), 'mint', [])).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(/could not be listed:\nError from server \(No\): why\n$/),
    })
  })
})

test.each([
  ['mint', `${TEAM}\n:4\n`],
  ['revoke', 'orders.report\n:4\n'],
] as const)("the completion of %s offers the names in a member's Roles", async (verb, output) => {
  const revoke = { ...mintOf('orders.report', '$(id)'), resources: ['credentials/revoke'] }
  const { open } = fakeKubectl(clusterFor({ rules: { db: [mintOf(TEAM), revoke] } }), 'db')
  expect(await completionsOf(verb, [''], { env: {}, open, signal: new AbortController().signal })).toBe(
    output,
  )
})
