/** The tests of docs/people/teams.md and docs/people/offboarding-and-access-reviews.md. account-sets.test.ts runs them, because it has their database. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { type BlockId, codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { signIn } from '../people.ts'
import { expectSample } from '../samples.ts'
import { openSession, query as queryOnce, uriOf } from '../session.ts'
import { openAfterReadme } from '../states.ts'

const GROUPS = { maria: 'analysts', li: 'analysts', stranger: 'sales', auditor: 'auditors' } as const
type Name = keyof typeof GROUPS

const TEAM = '-n db orders.analysts'
const FORBIDDEN = { code: 3, stdout: '', stderr: expect.stringContaining('is forbidden') }

let page: Followed
let offboarding: Followed
let kubeconfigs: Record<Name, string>
/** Who pastes the next block. Undefined for the administrator. */
let reader: Name | undefined

function runAs(name: Name, id: BlockId, from = page): Promise<string> {
  reader = name
  const output = from.run(id)
  reader = undefined
  return output
}

const kubectlAs = (name: Name, line: string, ...more: readonly string[]) =>
  command('kubectl', [...line.split(' '), ...more], { env: { KUBECONFIG: kubeconfigs[name] } })

/** `kubectl mint -- psql`, at its prompt. */
const openTerminal = (name: Name) =>
  openSession(
    'env',
    [`KUBECONFIG=${kubeconfigs[name]}`, ...`kubectl mint ${TEAM} --reason INC-2042 -- psql -XqAt`.split(' ')],
    "select 'hello';",
  )

/** The person's account, as the administrator sees it. */
async function accountOf(name: Name) {
  const { items } = await get('-n db credentials')
  return items.find(({ spec }: { spec: { person?: string } }) => spec.person === `${name}@example.org`)
}

/** Expects the quick start's example to be running. Leaves its AccountSet without the team. */
export function testTeamsPage(asSuperuser: (sql: string) => Promise<string>): void {
  const unlockedUsers = () =>
    asSuperuser("select rolname from pg_roles where rolname like '%\\_analysts\\_%' and rolcanlogin")

  beforeAll(async () => {
    // The administrator's samples also show what goes to standard error.
    const asReader = (block: string) =>
      reader ? `export KUBECONFIG=${kubeconfigs[reader]}\n${block}` : `exec 2>&1\n${block}`
    page = await openAfterReadme('docs/people/teams.md', asReader)
    offboarding = await openAfterReadme('docs/people/offboarding-and-access-reviews.md', asReader)
    const signedIn = Object.entries(GROUPS).map(async ([name, group]) => [
      name,
      await signIn(page.folder, `${name}@example.org`, group),
    ])
    kubeconfigs = Object.fromEntries(await Promise.all(signedIn))
  })
  afterAll(async () => {
    await page?.remove()
    await offboarding?.remove()
  })

  test("two members each get psql, and the server's log names each", async () => {
    expectSample(await runAs('maria', '#teams-whoami'), '#teams-whoami-output')
    await page.run('#teams-declare', '#teams-log-settings')
    expect(await page.run('#teams-trust')).toBe(codeOf('#teams-trust-output'))
    await page.run('#teams-rbac')

    expect(await retry(() => runAs('maria', '#teams-psql'))).toBe(codeOf('#teams-psql-output'))
    expect(await runAs('li', '#teams-psql')).toMatch(/^li_analysts_\w{8}\n$/)
    await retry(async () => expect(await page.run('#teams-log')).toBe(codeOf('#teams-log-output')))
    expect(await unlockedUsers()).toBe('')
  })

  test.each([
    ['maria', 'li'],
    ['li', 'maria'],
  ] as const)('%s cannot mint, read or revoke the account of %s', async (name, other) => {
    const { metadata } = await accountOf(other)
    for (const verb of ['mint', 'revoke'])
      expect(await kubectlAs(name, `${verb} -n db ${metadata.name}`), verb).toMatchObject(FORBIDDEN)
    for (const object of [`credential ${metadata.name}`, 'credentials', `secret ${metadata.name}.account`])
      expect((await kubectlAs(name, `get -n db ${object}`)).stderr, object).toContain('is forbidden')
    expect(await kubectlAs(name, `revoke -n db --person ${other}@example.org`)).toMatchObject(FORBIDDEN)
    expect((await accountOf(other)).metadata.resourceVersion).toBe(metadata.resourceVersion)
  })

  test('a non-member is denied access', async () => {
    for (const line of [`mint ${TEAM}`, `mint ${TEAM} -- psql`, `revoke ${TEAM}`])
      expect(await kubectlAs('stranger', line), line).toMatchObject(FORBIDDEN)
    for (const line of ['get -n db credential orders.analysts', 'port-forward -n db orders-0 :5432'])
      expect((await kubectlAs('stranger', line)).stderr, line).toContain('is forbidden')
    expect(await accountOf('stranger')).toBeUndefined()
  })

  test("a member's tunnel reaches only the database's pod, which asks for a password", async () => {
    const mayForward = async (pod: string) =>
      (await kubectlAs('maria', `auth can-i -n db create pods/${pod} --subresource=portforward`)).stdout
    expect([await mayForward('orders-0'), await mayForward('billing-0')]).toEqual(['yes\n', 'no\n'])
    const { stderr } = await kubectlAs('maria', `mint ${TEAM} -- psql -U postgres -c`, 'select 1')
    expect(stderr).toContain('password authentication failed for user "postgres"')
  })

  test('without the two rules that find the pod, a member can specify the pod', async () => {
    const remove = [2, 1].map((index) => ({ op: 'remove', path: `/rules/${index}` }))
    await kubectl('-n db patch role orders-analysts --type=json -p', JSON.stringify(remove))
    await retry(async () => expect((await kubectlAs('maria', 'auth can-i -n db list pods')).code).toBe(1))
    const line = `mint ${TEAM} --forward pod/orders-0:5432 -- psql -Atc`
    expect((await kubectlAs('maria', line, 'select user')).stdout).toBe(codeOf('#teams-psql-output'))
    await page.run('#teams-rbac')
  })

  test('a team can require a reason, which the Event and the log record', async () => {
    await page.run('#teams-require-reason')
    expectSample(await runAs('maria', '#teams-psql').catch(String), '#teams-no-reason-output')
    expectSample(await runAs('maria', '#teams-reason'), '#teams-reason-output')
    await retry(async () =>
      expect(await kubectl('-n db get events')).toContain('by maria@example.org, with the reason "INC-2041"'),
    )
    const log = await kubectl('-n mintonce logs -l app.kubernetes.io/component=apiserver --tail=-1')
    expect(log).toContain('INC-2041')
  })

  test('a reviewer sees who has a password, who can get one, and who else can log in', async () => {
    await offboarding.run('#teams-reviewer')
    const review = await retry(() => runAs('auditor', '#teams-review', offboarding))
    // The sample is shortened, and the Login's account depends on the number of rotations.
    const rowsAbout = (text: string) =>
      text.match(/^(maria@|Group analysts).*/gm)?.map((row) => row.replace(/\S+Z /, '').split(/ +/))
    expect(rowsAbout(review)).toEqual(rowsAbout(codeOf('#teams-review-output')))
    expect(review).toMatch(/^Login shop\/orders +orders\.web-[ab] .*^orders +Unmanaged +[^\n]*postgres/ms)
    expect(await runAs('auditor', '#teams-review-person', offboarding)).toContain('maria@example.org')
    expect(await kubectlAs('auditor', `mint ${TEAM} --reason audit`)).toMatchObject(FORBIDDEN)
  })

  test("the first terminal's query survives the exit of the second, and the last exit revokes", async () => {
    const [first, li] = await Promise.all([openTerminal('maria'), openTerminal('li')])
    // The query runs until Li releases the lock.
    await li.run('select pg_advisory_lock(1)')
    const query = first.run("select 'survived' from pg_advisory_lock(1)")
    await retry(async () =>
      expect(await asSuperuser('select count(*) from pg_locks where not granted')).toBe('1'),
    )

    const second = await openTerminal('maria')
    expect(await second.leave()).toContain('Another command still uses orders.analysts')
    await li.leave()
    expect(await query).toBe('survived')

    await first.leave()
    expect(await unlockedUsers()).toBe('')
  })

  test('ten parallel commands succeed, and none of their passwords works afterwards', async () => {
    const script = `psql -XAtc 'select 6 * 7' && echo "$PGPASSWORD"`
    // The commands compete with the database for the CPU, so it can take longer than the default wait.
    const line = `mint ${TEAM} --reason INC-2042 --wait=3m -- sh -c`
    const results = await Promise.all(Array.from({ length: 10 }, () => kubectlAs('maria', line, script)))
    for (const { code, stdout, stderr } of results)
      expect([code, stdout], stderr).toEqual([0, expect.stringMatching(/^42\n\w+\n$/)])

    expect(await unlockedUsers()).toBe('')
    const { podIP } = (await get('-n db pod orders-0')).status
    const username = (await accountOf('maria')).spec.user
    for (const password of new Set(results.map(({ stdout }) => stdout.split('\n')[1] ?? '')))
      expect(await queryOnce(uriOf(podIP, { username, password }))).toMatch(
        /authentication failed|not permitted to log in/,
      )
  })

  test('killing the first command does not break the others', async () => {
    const first = await openTerminal('maria')
    const { spec, status } = await accountOf('maria')
    const second = await openTerminal('maria')
    await first.kill()

    const third = await openTerminal('maria')
    expect((await accountOf('maria')).status.history).toEqual(status.history)
    expect(await second.run('\\connect\nselect user')).toBe(spec.user)
    await second.leave()
    expect(await third.run('\\connect\nselect user')).toBe(spec.user)
    await third.leave()
    expect(await unlockedUsers()).toBe('')
  })

  test('--person terminates the sessions of one member, and --everyone terminates those of all members', async () => {
    const [maria, li] = await Promise.all([openTerminal('maria'), openTerminal('li')])
    const { user } = (await accountOf('li')).spec

    await offboarding.run('#teams-block-role')
    expectSample(await offboarding.run('#teams-offboard'), '#teams-offboard-output')
    expect((await kubectlAs('maria', `mint ${TEAM} --reason INC-2042`)).stderr).toContain('blocked')
    await kubectl('-n db delete configmap -l credentials.cozystack.io/block')
    expect(await maria.run('select user')).toContain('terminating connection due to administrator command')
    expect([await li.run('select user'), await unlockedUsers()]).toEqual([user, user])

    await offboarding.run('#teams-everyone')
    expect(await li.run('select user')).toContain('terminating connection due to administrator command')
    expect(await unlockedUsers()).toBe('')
  })

  test('removing the team locks its members and terminates their sessions', async () => {
    const li = await openTerminal('li')
    await page.run('#teams-remove')
    expect(await unlockedUsers()).toBe('')
    expect(await li.run('select user')).toContain('terminating connection due to administrator command')
    expect(await kubectl('-n db get credentials -o name')).not.toContain('analysts')
    expect([...page.left(), ...offboarding.left('teams')]).toEqual([])
  })
}
