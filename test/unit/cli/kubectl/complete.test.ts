import { describe, expect, test } from 'vitest'
import { completionsOf } from '../../../../cli/kubectl/complete.ts'
import { fakeKubectl, statusOf } from './fake-kubectl.ts'

const credential = (name: string) => ({
  metadata: { name, namespace: 'tenant-acme', uid: 'u', resourceVersion: '1' },
  spec: { application: { apiGroup: 'apps.cozystack.io', kind: 'Postgres', name: 'orders' }, user: 'web' },
  status: { password: { origin: 'Minted' }, history: [] },
})

const page = (names: readonly string[], next?: string) =>
  Response.json({
    apiVersion: 'credentials.cozystack.io/v1alpha1',
    kind: 'CredentialList',
    metadata: { resourceVersion: '1', ...(next === undefined ? {} : { continue: next }) },
    items: names.map(credential),
  })

const TWO = () => page(['postgres-orders.report', 'postgres-orders.web'])

/** What `kubectl_complete-mint` would print for these words; the last one is not finished. */
async function completed(
  words: readonly string[],
  respond: (request: Request) => Response | Promise<Response> = TWO,
  signal: AbortSignal = new AbortController().signal,
) {
  const asksForTeams = ({ url }: Request) => new URL(url).searchParams.has('fieldSelector')
  const { open, opened, requests } = fakeKubectl(
    (request) => (asksForTeams(request) ? page([]) : respond(request)),
    'tenant-acme',
  )
  const output = await completionsOf('mint', words, { env: {}, signal, open })
  return {
    output,
    opened,
    requests: requests.filter((each) => !asksForTeams(each)).map(({ url }) => new URL(url)),
  }
}

// ":4" is ShellCompDirectiveNoFileComp, ":0" leaves it to the shell, which offers files
// (github.com/spf13/cobra/completions.go).
const NAMES =
  'postgres-orders.report\tPostgres orders, Minted\npostgres-orders.web\tPostgres orders, Minted\n:4\n'

describe('names', () => {
  test.each([
    ['nothing yet', [''], NAMES],
    ['a beginning', ['postgres-orders.w'], 'postgres-orders.web\tPostgres orders, Minted\n:4\n'],
    ['another beginning', ['x'], ':4\n'],
    ['flags before', ['-n', 'tenant-acme', '--context=acme', ''], NAMES],
    ['an end of the flags', ['--', ''], NAMES],
    ['a command', ['postgres-orders.web', '--', 'psql', '-'], ':0\n'],
    ['no words at all', [], NAMES],
    ['a name already', ['postgres-orders.web', ''], ':4\n'],
    ['an invalid namespace', ['-n', '../x', ''], ':4\n'],
    ['a flag with an optional value', ['--wait', ''], NAMES],
    ['an unknown flag', ['--nonsense', ''], ':4\n'],
  ])('%s', async (_what, words, output) => {
    expect((await completed(words)).output).toBe(output)
  })

  test('come from the namespace and cluster on the command line', async () => {
    const { requests, opened } = await completed([
      ...['-n', 'tenant-b', '--context=c', '--kubeconfig', '/k', '--group=a.example', '--as=jane'],
      '',
    ])
    expect(requests.map(({ pathname }) => pathname)).toEqual([
      '/apis/a.example/v1alpha1/namespaces/tenant-b/credentials',
    ])
    expect(opened).toEqual([['--context=c', '--kubeconfig=/k', '--as=jane']])
  })

  test('include a credential without an application', async () => {
    const items = [{ ...credential('web'), spec: { user: 'web' } }]
    const { output } = await completed([''], async () =>
      Response.json({ ...Object(await page([]).json()), items }),
    )
    expect(output).toBe('web\tuser web, Minted\n:4\n')
  })

  test.each([
    ['mint', [''], 'a.ops a.ops2 a.web b.ops', []],
    ['mint', ['a.ops.'], '', []],
    ['revoke', [''], 'a.ops a.ops2 a.web b.ops', []],
    ['revoke', ['a.ops'], 'a.ops a.ops2', []],
    ['revoke', ['a.ops.'], 'a.ops.jane', ['ops']],
    ['revoke', ['a.ops2.j'], 'a.ops2.jane', ['ops2']],
    ['revoke', ['b'], 'b.ops b.ops.jane', ['ops']],
    ['revoke', ['--everyone', ''], 'a.ops a.ops2 b.ops', []],
    ['revoke', ['--everyone', 'b'], 'b.ops', []],
    ['revoke', ['--person=jane', ''], '', []],
  ] as const)('of teams and members for %s %j', async (verb, words, names, listedTeams) => {
    const teams = ['a.ops', 'a.ops2', 'b.ops'].map((team) => ({
      ...credential(team),
      spec: { user: '', team },
    }))
    const members = teams.map(({ spec: { team } }) => ({
      ...credential(`${team}.jane`),
      spec: { user: 'jane', team, person: 'jane' },
    }))
    const listed: string[] = []
    function select(query: URLSearchParams) {
      if (query.get('fieldSelector') === 'spec.user=') return teams
      const [key, label] = String(query.get('labelSelector')).split('=')
      if (key === '!credentials.cozystack.io/team') return [credential('a.web')]
      listed.push(String(label))
      return [...teams, ...members].filter(({ spec }) => spec.team.endsWith(`.${label}`))
    }
    const { open } = fakeKubectl(
      async ({ url }) =>
        Response.json({ ...Object(await page([]).json()), items: select(new URL(url).searchParams) }),
      'db',
    )
    const output = await completionsOf(verb, words, { env: {}, open, signal: new AbortController().signal })
    expect(output.match(/^.*(?=\t)/gm)?.join(' ') ?? '').toBe(names)
    expect(listed).toEqual(listedTeams)
  })

  test('are requested page by page', async () => {
    const { output, requests } = await completed([''], (request) =>
      new URL(request.url).searchParams.get('continue') === 'second'
        ? page(['b.b'])
        : page(['a.a'], 'second'),
    )
    expect(output).toBe('a.a\tPostgres orders, Minted\nb.b\tPostgres orders, Minted\n:4\n')
    const asked = requests.map(({ searchParams }) => [
      searchParams.get('limit'),
      searchParams.get('continue'),
    ])
    expect(asked).toEqual([
      ['500', null],
      ['500', 'second'],
    ])
  })

  test.each([
    ['a rejection', () => statusOf(403, 'Forbidden', 'no')],
    ['a page of a proxy', () => new Response('<html>')],
    ['no connection', () => Promise.reject(new Error('ECONNREFUSED'))],
    ['a list of something else', () => Response.json({ kind: 'PodList', apiVersion: 'v1', items: [] })],
  ])('are empty after %s', async (_what, respond) => {
    expect((await completed([''], respond)).output).toBe(':4\n')
  })

  test('never reach the shell if they are invalid', async () => {
    const { output } = await completed([''], () => page(['a.a', 'b.$(id)', 'c.c\n:0', 'd.d\tx']))
    expect(output).toBe('a.a\tPostgres orders, Minted\n:4\n')
  })

  test('are offered even if a later page times out', async () => {
    const patience = new AbortController()
    const { output } = await completed(
      [''],
      (request) => {
        if (!request.url.includes('continue')) return page(['a.a'], 'second')
        patience.abort()
        return new Promise<Response>(() => undefined)
      },
      patience.signal,
    )
    expect(output).toMatch(/^a\.a\tPostgres orders, Minted\n_activeHelp_ .*names may be missing.*\n:4\n$/)
  })

  test('are replaced by a hint if the first page times out', async () => {
    const patience = new AbortController()
    const hang = () => {
      patience.abort()
      return new Promise<Response>(() => undefined)
    }
    const { output } = await completed(['ord'], hang, patience.signal)
    expect(output).toMatch(/^_activeHelp_ .*did not respond in time.*kubectl mint without a name.*\n:4\n$/)
  })
})

describe('flags', () => {
  test.each([
    [['--name'], /^--namespace\t.*\n:4\n$/],
    [['--forc'], /^--force\t.*\n:4\n$/],
    [['-o', ''], /^json\nenv\npassword\nuri\n:4\n$/],
    [['--output', 'p'], /^password\n:4\n$/],
    // The scripts of cobra put the flag back before the value.
    [['--output=e'], /^env\n:4\n$/],
    [['-o=u'], /^uri\n:4\n$/],
    [['--dry-run', ''], /^none\nserver\n:4\n$/],
    [['--dry-run='], /^none\nserver\n:4\n$/],
    [['--kubeconfig', ''], /^:0\n$/],
    [['--kubeconfig=/etc/'], /^:0\n$/],
    [['-n', ''], /^:4\n$/],
    [['postgres-orders.web', '--output', 'j'], /^json\n:4\n$/],
  ])('%j', async (words, output) => {
    const answer = await completed(words)
    expect(answer.output).toMatch(output)
    expect(answer.requests).toEqual([])
  })
})
