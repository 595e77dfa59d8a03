/** `kubectl revoke --person USER --block`. test/control-plane/quarter.test.ts has it with real servers. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { run } from '../../../../cli/kubectl/run.ts'
import { BLOCK_SETTLES_MS, nameBlock } from '../../../../src/credentials/team/block.ts'
import type { Anything } from '../../../support/kube.ts'
import { answerJson, serve, temporaryFolder } from '../../../support/network/loopback.ts'
import { skipPauses } from '../../../support/vitest/timers.ts'
import {
  credential,
  type Hooks,
  member,
  mintedBy,
  revokeAmong,
  runAgainst,
  TEAM,
  team,
} from './fake-credentials.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const BLOCK = ['--person=jane', '--block', '--wait=0']
const items = () => [
  team(),
  member('jane', 'janes'),
  credential('billing/billing.clerks', { team: 'billing.clerks' }),
  mintedBy('jane', 'shop/shared'),
]

/** The cluster's side. `onCreate` may answer in its place. */
function clusterWith(onCreate?: (configMap: Anything) => Response | undefined) {
  const created: Anything[] = []
  async function respond(request: Request): Promise<Response> {
    if (request.url.endsWith('/selfsubjectreviews'))
      return Response.json({ status: { userInfo: { username: 'li' } } }, { status: 201 })
    if (request.method === 'GET') {
      const found = created.find(({ metadata }) =>
        request.url.endsWith(`/${metadata.namespace}/configmaps/${metadata.name}`),
      )
      return found ? Response.json(found) : statusOf(404, 'NotFound', 'none')
    }
    const configMap = await request.json()
    const answer = onCreate?.(configMap)
    if (!answer && !request.url.includes('dryRun=All')) created.push(configMap)
    return answer ?? Response.json(configMap, { status: 201 })
  }
  return { created, respond }
}

interface BlockOptions extends Hooks {
  readonly onCreate?: Parameters<typeof clusterWith>[0]
  /** Really waits for the block to settle. */
  readonly isRealTime?: boolean
}

async function block(
  listed: Anything[],
  args: readonly string[],
  { onCreate, isRealTime, ...hooks }: BlockOptions = {},
) {
  if (!isRealTime) skipPauses(BLOCK_SETTLES_MS)
  const { created, respond } = clusterWith(onCreate)
  return { ...(await revokeAmong(listed, args, { ...hooks, onCluster: respond })), created }
}

test("does not block the name of a member's database user, and suggests the person", async () => {
  const jane = mintedBy('jane', 'janes', { team: TEAM, person: 'jane', user: 'jane_analysts_1' })
  const { code, created, stderr } = await block([team(), jane], ['--person=jane_analysts_1', '--block'])
  expect({ code, created }).toEqual({ code: 4, created: [] })
  expect(stderr).toContain('Did you mean jane?')
  expect(stderr).not.toContain('is blocked')
})

test('blocks in each namespace that has a team, then revokes, and prints how to lift the block', async () => {
  const { code, live, created, requests, stderr } = await block(items(), [
    ...BLOCK,
    ...['-A', '--reason=left', "--context=li's"],
  ])
  expect({ code, live }).toEqual({ code: 0, live: [] })
  expect(created).toEqual(
    ['billing', 'db'].map((namespace) => ({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { namespace, name: nameBlock('jane'), labels: { 'credentials.cozystack.io/block': 'true' } },
      data: { person: 'jane', by: 'li', at: expect.stringMatching(/^20.*:\d\dZ$/), reason: 'left' },
    })),
  )
  const writes = requests.flatMap(({ url }) => /configmaps$|revoke(?=\?fieldValidation)/.exec(url)?.[0] ?? [])
  expect(writes).toEqual(['configmaps', 'configmaps', 'revoke', 'revoke'])
  expect(stderr.split('\n').slice(-7)).toEqual([
    'Revoked 2 passwords of jane.',
    'jane is blocked from minting in the teams of the namespaces billing, db.',
    expect.stringMatching(/does not cover the entries .* impersonating/),
    'To lift the block, run:',
    `  kubectl delete configmap ${nameBlock('jane')} -n billing '--context=li'\\''s'`,
    `  kubectl delete configmap ${nameBlock('jane')} -n db '--context=li'\\''s'`,
    '',
  ])
})

test('revokes a password that a request in progress stores just after the block', async () => {
  const listed = items()
  const onCreate = () => void setTimeout(() => listed.push(member('jane', 'late')), BLOCK_SETTLES_MS - 1)
  const { code, live, stdout } = await block(listed, BLOCK, { onCreate, isRealTime: true })
  expect({ code, live }).toEqual({ code: 0, live: ['shared'] })
  expect(stdout).toContain('db/late revoked')
})

test('revokes what it knows of, and fails, if it cannot list again', async () => {
  let lists = 0
  const onList = () => (++lists > 1 ? statusOf(503, 'ServiceUnavailable', 'down') : undefined)
  expect(await block(items(), BLOCK, { onList })).toMatchObject({ code: 9, live: ['shared'] })
})

test('succeeds if the block exists', async () => {
  const onCreate = () => statusOf(409, 'AlreadyExists', 'exists')
  expect(await block(items(), BLOCK, { onCreate })).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('jane is blocked'),
  })
})

test('changes nothing in a dry run', async () => {
  const { code, live, created, stderr } = await block(items(), [...BLOCK, '--dry-run=server'])
  expect({ code, live, created }).toEqual({ code: 0, live: ['janes', 'shared'], created: [] })
  expect(stderr).toMatch(/\njane would be blocked .* db\.\n.*\n$/)
})

test('blocks a name that no Credential has, but does not hide a typing error', async () => {
  const { code, created, stderr } = await block(items(), ['--person=jnae', '--block'])
  expect([code, created.length]).toEqual([4, 1])
  expect(stderr).toMatch(/Did you mean jane\?.*jnae is blocked.*kubectl delete/s)
})

test('reports that another spelling is not blocked, until it is', async () => {
  skipPauses(BLOCK_SETTLES_MS)
  const listed = [team(), member('Maria.Lopez@Example.org', 'marias')]
  const { respond: onCluster } = clusterWith()
  const blockName = (name: string) => revokeAmong(listed, [`--person=${name}`, '--block'], { onCluster })
  expect(await blockName('maria.lopez@example.org')).toMatchObject({
    code: 4,
    live: ['marias'],
    stderr: expect.stringMatching(
      /^maria.lopez@example.org is blocked .*^warning: Maria.Lopez@Example.org is not blocked/ms,
    ),
  })
  await blockName('Maria.Lopez@Example.org')
  expect((await blockName('maria.lopez@example.org')).stderr).not.toContain('is not blocked')
})

test.each([
  ['-n=db', /\njane is blocked from minting in the teams of the namespace db\.\n$/],
  ['-A', /\njane may be able to mint again.* add --block\.\n$/],
])(
  'revoking a person again with %s reports whether their block covers those teams',
  async (flag, lastLine) => {
    skipPauses(BLOCK_SETTLES_MS)
    const [listed, { respond: onCluster }] = [items(), clusterWith()]
    await revokeAmong(listed, BLOCK, { onCluster })
    expect((await revokeAmong(listed, ['--person=jane', flag], { onCluster })).stderr).toMatch(lastLine)
  },
)

test('keeps a username with odd characters in the ConfigMap, and out of the printed command', async () => {
  const person = "oidc:o'hara $(id)\u001b"
  const { created, stderr } = await block([team(), member(person, 'a')], [`--person=${person}`, '--block'])
  expect(created[0].data.person).toBe(person)
  expect(stderr).toMatch(/\n {2}kubectl delete configmap mintonce-block-[0-9a-f]{16} -n db\n$/)
  expect(stderr).not.toContain('\u001b')
})

test('warns if there is no team', async () => {
  expect(await block(items(), [...BLOCK, '-n=shop'])).toMatchObject({
    code: 0,
    created: [],
    stderr: expect.stringContaining('nothing was blocked, because there is no team in the namespace shop'),
  })
})

test.each([
  ['is forbidden', () => statusOf(403, 'Forbidden', 'cannot create'), 3, 'cannot create'],
  ['gets no response', () => expect.unreachable(), 6, 'the cluster did not respond'],
])('revokes everything, and then fails, if one block %s', async (_, fail, code, why) => {
  const onCreate = ({ metadata }: Anything) => (metadata.namespace === 'billing' ? fail() : undefined)
  const ended = await block(items(), [...BLOCK, '-A'], { onCreate })
  expect(ended).toMatchObject({ code, live: [], created: [{ metadata: { namespace: 'db' } }] })
  expect(ended.stderr).toContain(`error: could not block jane in the namespace billing: ${why}`)
  expect(ended.stderr).toContain('jane is blocked from minting in the teams of the namespace db.')
})

test.each(['web --block', `--everyone ${TEAM} --block`])('%s is a usage error', async (line) => {
  expect(await block(items(), line.split(' '))).toMatchObject({
    code: 2,
    requests: [],
    stderr: expect.stringContaining('--block requires --person'),
  })
})

describe('kubectl mint without a name, for a blocked person', () => {
  const apiVersion = 'credentials.cozystack.io/v1alpha1'
  const BLOCKED = 'Error from server (Forbidden): blocked by li'
  const details = { causes: [{ reason: 'PersonBlocked' }] }

  /** The person may mint `names` in the namespace `billing`. */
  async function list(names: readonly string[], mayGet: boolean, args: readonly string[]) {
    const rule = { verbs: ['create'], apiGroups: ['*'], resources: ['*/mint'], resourceNames: names }
    async function respond(request: Request): Promise<Response> {
      const { pathname } = new URL(request.url)
      if (pathname.endsWith('/selfsubjectrulesreviews')) {
        const review: Anything = await request.json()
        return Response.json({
          ...review,
          status: { resourceRules: review.spec.namespace === 'billing' ? [rule] : [] },
        })
      }
      if (pathname === '/api/v1/namespaces')
        return Response.json({
          apiVersion: 'v1',
          kind: 'NamespaceList',
          items: [{ metadata: { name: 'billing' } }],
        })
      if (pathname.endsWith(`/${TEAM}/mint`) && request.url.includes('dryRun'))
        return Response.json(
          { kind: 'Status', reason: 'Forbidden', message: 'blocked by li', code: 403, details },
          { status: 403 },
        )
      const item = [team(), credential('report')].find(({ metadata }) =>
        pathname.endsWith(`/${metadata.name}`),
      )
      return item && mayGet
        ? Response.json({ apiVersion, kind: 'Credential', ...item })
        : statusOf(403, 'Forbidden', 'no')
    }
    return (await runAgainst(respond, 'mint', args)).stderr.trimEnd().split('\n')
  }

  test.each([true, false])(
    'offers no team, and says why. The person may get Credentials: %s',
    async (mayGet) => {
      const lines = await list([TEAM, 'report'], mayGet, [])
      expect(lines.slice(2, -1)).toEqual([expect.stringMatching(/^billing +report/), BLOCKED])
    },
  )

  test.each([[[]], [['-A']], [['-n=billing']]])('does not blame the permissions, with %j', async (args) => {
    expect(await list([TEAM], true, args)).toEqual([expect.stringMatching(/^Nothing/), BLOCKED])
  })
})

describe('with --server', () => {
  async function blockThroughServer(readSecret: (() => Response) | undefined) {
    const apiVersion = 'core.cozystack.io/v1alpha1'
    const listed = [team(), member('jane', 'janes')]
    const { url, received } = await serve(({ method }, response) => {
      if (method === 'GET')
        return answerJson(response, { apiVersion, kind: 'CredentialList', metadata: {}, items: listed })
      const status = { username: 'user', issuedAt: 'now' }
      answerJson(
        response,
        { apiVersion, kind: 'CredentialRequest', metadata: listed[1].metadata, status },
        201,
      )
    })
    const folder = await temporaryFolder()
    const [token, kubeconfig] = [join(folder, 'token'), join(folder, 'kubeconfig')]
    await writeFile(token, 'token')
    if (readSecret) await writeFile(kubeconfig, '{}')
    const { created, respond } = clusterWith()
    const said: string[] = []
    const code = await run('revoke', [...BLOCK, '-n=db'], {
      env: { MINTONCE_SERVER: url, MINTONCE_TOKEN_FILE: token, KUBECONFIG: kubeconfig },
      open: fakeKubectl((request) => (request.method === 'GET' && readSecret?.()) || respond(request), 'db')
        .open,
      print: async () => undefined,
      say: (line) => void said.push(line),
      findStdoutProblem: () => undefined,
      isTerminal: false,
      whenInterrupted: () => () => undefined,
    })
    const revocations = received.filter(({ method }) => method === 'POST').length
    return { code, blocks: created.length, revocations, stderr: said.join('\n') }
  }

  test("blocks if the kubeconfig names the server's cluster", async () => {
    const same = () => Response.json({ metadata: team().metadata })
    expect(await blockThroughServer(same)).toMatchObject({ code: 0, blocks: 1, revocations: 1 })
  })

  test.each([
    ['belongs to another cluster', () => Response.json({ metadata: { uid: 'other' } })],
    ['cannot check', () => statusOf(403, 'Forbidden', 'no')],
    ['requires a kubeconfig', undefined],
  ])('only revokes, and fails with "%s"', async (why, readSecret) => {
    expect(await blockThroughServer(readSecret)).toEqual({
      code: 1,
      blocks: 0,
      revocations: 1,
      stderr: expect.stringContaining(why),
    })
  })
})
