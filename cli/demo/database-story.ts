/** The scenario of the quick start on a real PostgreSQL server. The server's responses decide whether a step passes. */
import { type Answer, createClient, type Issued } from '../../src/client/client.ts'
import { codeOf } from '../../src/core/error-code.ts'
import { textAt } from '../../src/core/json.ts'
import { sleep } from '../../src/core/time-limit.ts'
import { renderText } from '../kubectl/output.ts'
import { readDelivered, requestRotation, waitForDelivery } from '../local-server/database/login.ts'
import type { Credentials, TemporaryServer } from '../local-server/database/postgresql.ts'
import { type Row, runQuery } from '../local-server/database/query.ts'
import { LOGIN, TEAM } from '../sandbox/database-example.ts'
import { member } from '../sandbox/showcase.ts'
import { formatColumns } from '../shared/columns.ts'
import { type Connections, keepConnecting } from './application.ts'
import { definitionStep } from './definition-step.ts'
import {
  checkRejection,
  checkVerifier,
  type DemoStep,
  messageOf,
  type Problem,
  type Stage,
  unexpected,
} from './story.ts'
import { withTranscript } from './transcript.ts'

const TOKENS = { mia: member.token, mallory: 'stranger' } as const
const WAIT = { waitSeconds: 30 } as const
const POLL_MS = 100
/** How long a query may take to start, or to be terminated. */
const TIMEOUT_MS = 30_000

const SQLSTATE = { insufficientPrivilege: '42501', adminShutdown: '57P01', invalidPassword: '28P01' } as const

const LONG_QUERY = 'select pg_sleep(600)'
const FIND_LONG_QUERY = `select pid from pg_stat_activity where state = 'active' and query = '${LONG_QUERY}'`
const LIST_USERS = 'select usename, passwd from pg_shadow where not usesuper'

const DECLARATION = `# In the AccountSet "orders":
accounts:
  - { name: web, access: owner, deliverTo: shop/orders }
teams:
  - { name: analysts, access: read, maxTTL: 8h }
`

interface DatabaseStage extends Stage {
  readonly server: TemporaryServer
}

/** The result of a statement. */
interface Outcome {
  readonly rows: readonly Row[]
  readonly error?: unknown
}

export const databaseStory = (server: TemporaryServer) => ({
  stepsOn: (stage: Stage) => stepsOn({ ...stage, server }),
})

function stepsOn(stage: DatabaseStage): readonly DemoStep[] {
  let minted: Credentials | undefined
  const withPassword = (run: (stage: DatabaseStage, mia: Credentials) => Promise<Problem>) => async () =>
    minted ? run(stage, minted) : 'Mia has no password'

  return [
    definitionStep(stage),
    {
      title:
        'For the PostgreSQL server, an AccountSet declares an account for an application, and a team for people.',
      proves: "the operator has created the application's user, knowing only the hash of its password",
      run: () => showUsers(stage),
    },
    {
      title: 'Mia is in the team, and mints a password with one HTTP request. Mallory is not in the team.',
      proves: 'Kubernetes RBAC decides, and Mia has her own database user for eight hours',
      run: async () => {
        const answer = await mintWithCurl(stage)
        if (answer.ok) minted = { password: '', ...answer.value.status }
        return checkApplied(answer) ?? checkRejection(await kubectl(stage, 'mallory', 'mint'), 403, 'mallory')
      },
    },
    {
      title: 'Mia reads a table, and then tries to change it.',
      proves: 'PostgreSQL accepts her password and enforces read-only access',
      run: withPassword(readAndWrite),
    },
    {
      title: 'Mia revokes her password while a query is running.',
      proves: 'her query was terminated, and her password no longer works',
      run: withPassword(revokeDuringQuery),
    },
    {
      title: "The application's password is rotated while the application keeps connecting.",
      proves: 'no connection failed, and the old password no longer works',
      run: () => rotateUnderLoad(stage),
    },
  ]
}

async function showUsers(stage: DatabaseStage): Promise<Problem> {
  stage.print(DECLARATION)
  const { rows } = await psql(stage, 'admin', stage.server.admin, LIST_USERS)
  const { username, password } = await readDelivered(stage.admin)
  const verifier = textAt(
    rows.find(({ usename }) => usename === username),
    'passwd',
  )
  return verifier ? checkVerifier(verifier, password) : `the server has no password for ${username}`
}

async function readAndWrite(stage: DatabaseStage, mia: Credentials): Promise<Problem> {
  const read = await psql(stage, 'mia', mia, 'select * from orders')
  if (read.rows.length === 0) return 'Mia cannot read the table'
  const write = await psql(stage, 'mia', mia, 'delete from orders')
  return failedWith(write, SQLSTATE.insufficientPrivilege) ? undefined : 'the write was not denied'
}

async function revokeDuringQuery(stage: DatabaseStage, mia: Credentials): Promise<Problem> {
  const { server, print } = stage
  print(`mia$ psql -c '${LONG_QUERY}' &`)
  const running = attempt(server, mia, LONG_QUERY)
  if (!(await waitForLongQuery(stage, { isRunning: true }))) return 'the query did not start'

  const problem = checkApplied(await kubectl(stage, 'mia', 'revoke'))
  if (problem) return problem
  if (!(await waitForLongQuery(stage, { isRunning: false }))) return 'the query is still running'
  const ended = await running
  print(`The running query: ${formatOutcome(ended)}\n`)
  if (!failedWith(ended, SQLSTATE.adminShutdown)) return 'the query was not terminated'

  const again = await psql(stage, 'mia', mia, 'select * from orders')
  return failedWith(again, SQLSTATE.invalidPassword) ? undefined : 'the revoked password was not rejected'
}

/**
 * Waits until the long query is running, or no longer running, as `wanted` specifies. Returns whether that happened in
 * time.
 */
async function waitForLongQuery(
  { server }: DatabaseStage,
  wanted: { readonly isRunning: boolean },
): Promise<boolean> {
  const deadline = performance.now() + TIMEOUT_MS
  do {
    const isRunning = (await runQuery(server, server.admin, FIND_LONG_QUERY)).length > 0
    if (isRunning === wanted.isRunning) return true
    await sleep(POLL_MS)
  } while (performance.now() < deadline)
  return false
}

async function rotateUnderLoad({ server, admin, print }: DatabaseStage): Promise<Problem> {
  const old = await readDelivered(admin)
  print(`admin$ mintonce rotate ${LOGIN.name} -n ${LOGIN.namespace} --wait`)
  const connections = await keepConnecting(server, admin, async () => {
    await requestRotation(admin)
    print(`${await waitForDelivery(admin)}\n`)
  })
  const withOld = await attempt(server, old, 'select session_user')
  print(`${formatConnections(connections)}\nThe old password: ${formatOutcome(withOld)}\n`)
  if (connections.failed.length > 0) return `a connection failed: ${connections.failed[0]}`
  return failedWith(withOld, SQLSTATE.invalidPassword) ? undefined : 'the old password was not rejected'
}

function mintWithCurl({ baseUrl, fetch, print }: Stage): Promise<Answer<Issued>> {
  const transcribed = withTranscript(fetch, print, 'mia')
  const client = createClient({ baseUrl, fetch: transcribed, token: TOKENS.mia })
  return client.mint(TEAM, WAIT)
}

/** Sends the request of a kubectl plugin, and prints its output. */
async function kubectl(
  { baseUrl, fetch, print }: Stage,
  person: keyof typeof TOKENS,
  verb: 'mint' | 'revoke',
): Promise<Answer<Issued>> {
  print(`${person}$ kubectl ${verb} -n ${TEAM.namespace} ${TEAM.name}`)
  const client = createClient({ baseUrl, fetch, token: TOKENS[person] })
  const answer = await client[verb](TEAM, WAIT)
  print(
    `${answer.ok ? renderText(answer.value, verb, TEAM.name, false) : `Error: ${answer.failure.message}`}\n`,
  )
  return answer
}

function checkApplied(answer: Answer<Issued>): Problem {
  if (!answer.ok) return unexpected(answer)
  return answer.value.status.applied ? undefined : 'the operator did not apply the change'
}

async function psql(
  { server, print }: DatabaseStage,
  person: string,
  credentials: Credentials,
  sql: string,
): Promise<Outcome> {
  const outcome = await attempt(server, credentials, sql)
  print(`${person}$ psql -c '${sql}'\n${formatOutcome(outcome)}\n`)
  return outcome
}

const attempt = (...query: Parameters<typeof runQuery>): Promise<Outcome> =>
  runQuery(...query).then(
    (rows) => ({ rows }),
    (error) => ({ rows: [], error }),
  )

const failedWith = (outcome: Outcome, sqlState: string): boolean => codeOf(outcome.error) === sqlState

function formatOutcome({ rows, error }: Outcome): string {
  if (error) return `${textAt(error, 'severity') ?? 'Error'}: ${messageOf(error)}`
  const [first] = rows
  if (first === undefined) return '(0 rows)'
  return formatColumns([Object.keys(first), ...rows.map((row) => Object.values(row).map(String))])
}

function formatConnections({ succeeded, failed }: Connections): string {
  const byUser = [...Map.groupBy(succeeded, (user) => user)].map(
    ([user, { length }]) => `${length} as ${user}`,
  )
  return `Connections: ${succeeded.length} succeeded (${byUser.join(', ')}), ${failed.length} failed`
}
