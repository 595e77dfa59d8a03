/** The read-only pages for AccountSets: the list, and the details of one with its server, users and teams. */
import type { Address } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import type { AccountSet, StrayUser, TeamStatus, UserStatus } from '../../k8s/crds/account-set.ts'
import { listOtherUsers } from '../../k8s/crds/other-users.ts'
import type { Judged } from '../accounts/judged.ts'
import { describeWorks, explainVerdict } from '../accounts/summary.ts'
import { useWebUi } from '../context.ts'
import { useLive } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Card, Fact, Mark, None } from '../parts/marks.tsx'
import { ReadState } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import { OBJECT_PACE } from '../poll.ts'
import { saveFile } from '../save-file.ts'
import { plural } from '../time.ts'
import type { Labelled, Tone } from '../tone.ts'
import { useAccounts } from './accounts.ts'
import { ResourceList } from './list.tsx'
import { describeUnnamed, toOtherUsersCsv } from './other-users.ts'
import { CHANGES_PENDING, confirmReport, describeReadiness, findCondition } from './resources.ts'

const TONES: Readonly<Record<string, Tone>> = { Applied: 'good', Failed: 'bad' }

const readMessage = (set: AccountSet): string =>
  findCondition(set, 'Ready')?.message ??
  'Not reconciled yet. Check that the AccountSet operator is installed.'

const describeSet = (set: AccountSet, accounts: readonly Judged[]): Labelled =>
  confirmReport(
    describeReadiness(set),
    accounts.filter(({ credential }) => credential.spec.accountSet === set.metadata.name),
  )

export const AccountSetList = ({ namespace }: { readonly namespace: string }) => (
  <ResourceList<AccountSet>
    title="AccountSets"
    about="An AccountSet manages the users of one database server."
    section="account-sets"
    namespace={namespace}
    list={useWebUi().api.accountSets.list}
    locateAccounts={({ metadata }) => metadata.namespace}
    describe={describeSet}
    columns={{
      Engine: ({ spec }) => spec.server.engine,
      Users: ({ status }) => String(status?.users?.length ?? 0),
      Message: readMessage,
      'Other users': ({ status }) => (status?.otherUsers ? String(status.otherUsers.count) : <None />),
    }}
  />
)

export function AccountSetDetails({ namespace, name }: Address) {
  const { api } = useWebUi()
  const live = useLive(() => api.accountSets.get({ namespace, name }), OBJECT_PACE)
  const { value: set } = live
  const accounts = useAccounts(set ? [namespace] : [])
  const { users = [], teams = [], strayUsers = [] } = set?.status ?? {}
  return (
    <div class="view">
      <ObjectTitle list="AccountSets" section="account-sets" namespace={namespace} name={name} />
      <ReadState live={live} what={`the AccountSet ${name}`} />
      {set && (
        <div class="columns">
          <Server set={set} accounts={accounts} />
          <Card title="Users">
            {users.length > 0 && accounts.length === 0 && (
              <p class="muted">
                This is the operator’s last report. Open an account to see whether its password works.
              </p>
            )}
            {users.length === 0 && <p class="muted">No users reported.</p>}
            <Reports namespace={namespace} reports={users} accounts={accounts} />
          </Card>
          {teams.length > 0 && (
            <Card title="Teams">
              <p class="muted">Open a team to view its members.</p>
              <Reports namespace={namespace} reports={teams} accounts={accounts} />
            </Card>
          )}
          {strayUsers.length > 0 && <StrayUsers users={strayUsers} />}
          {set.status?.otherUsers && <OtherUsers set={set} />}
        </div>
      )}
    </div>
  )
}

function Server({ set, accounts }: { readonly set: AccountSet; readonly accounts: readonly Judged[] }) {
  const { engine, host, adminSecret, database, additionalDatabases = [], owners = [] } = set.spec.server
  const state = describeSet(set, accounts)
  return (
    <Card title="Server">
      <dl>
        <Fact name="State">
          <Mark {...state} />
          <p class="muted">
            {state === CHANGES_PENDING
              ? 'The operator has yet to apply a change to an account.'
              : readMessage(set)}
          </p>
        </Fact>
        <Fact name="Engine">{engine}</Fact>
        <Fact name="Host">{host ?? 'From the admin Secret'}</Fact>
        <Fact name="Database">{visible(database ?? 'From the admin Secret, if set')}</Fact>
        {additionalDatabases.length > 0 && <Names name="Additional databases" names={additionalDatabases} />}
        {owners.length > 0 && <Names name="Owners" names={owners} />}
        <Fact name="Admin Secret">{adminSecret}</Fact>
      </dl>
    </Card>
  )
}

/** Lists names one on each line, because a name may contain a comma. */
const Names = ({ name, names }: { readonly name: string; readonly names: readonly string[] }) => (
  <Fact name={name}>
    {names.map((each) => (
      <p key={each}>{visible(each)}</p>
    ))}
  </Fact>
)

type Report = UserStatus | TeamStatus

interface ReportsProps {
  readonly namespace: string
  readonly reports: readonly Report[]
  readonly accounts: readonly Judged[]
}

function Reports({ namespace, reports, accounts }: ReportsProps) {
  const covered = Map.groupBy(accounts, ({ credential: { metadata, spec } }) => spec.team ?? metadata.name)
  return (
    <ul class="users">
      {reports.map((report) => {
        const { credential, warnings = [] } = report
        const { message, ...state } = describeReport(report, covered.get(credential) ?? [])
        return (
          <li key={credential}>
            <Link to={{ section: 'accounts', namespace, name: credential }}>{credential}</Link>
            <Mark {...state} />
            <p class="muted">{visible([message ?? [], warnings].flat().join('; '))}</p>
          </li>
        )
      })}
    </ul>
  )
}

/** Describes a user by the verdict on its account. A team, or an account that cannot be read, has the operator's report. */
function describeReport({ state, message }: Report, covered: readonly Judged[]) {
  const account = covered.find(({ credential }) => credential.spec.team === undefined)
  if (!account)
    return { ...confirmReport({ tone: TONES[state] ?? 'waiting', label: state }, covered), message }
  const works = describeWorks(account)
  const needsAttention = works.tone === 'waiting' || works.tone === 'bad'
  return { ...works, message: needsAttention ? explainVerdict(account) : message }
}

const StrayUsers = ({ users }: { readonly users: readonly StrayUser[] }) => (
  <Card title="Stray users">
    <p class="muted">These users can still log in, but no AccountSet has an entry for them.</p>
    <ul class="users">
      {users.map(({ username, state, message }) => (
        <li key={username}>
          <code>{visible(username)}</code>
          {state && <Mark tone={TONES[state] ?? 'waiting'} label={state} />}
          <p class="muted">{visible(message)}</p>
        </li>
      ))}
    </ul>
  </Card>
)

function OtherUsers({ set }: { readonly set: AccountSet }) {
  const { count = 0 } = set.status?.otherUsers ?? {}
  const save = () => saveFile(`${set.metadata.name}-other-users.csv`, 'text/csv', toOtherUsersCsv(set))
  return (
    <Card title="Other users">
      <p class="muted">
        {plural(count, 'user')} not managed by an AccountSet can log in to the application’s databases. Every
        server has some, such as the admin user.
      </p>
      <ul class="users">
        {listOtherUsers(set).map(({ name, remark }) => (
          <li key={name}>
            <code>{visible(name)}</code>
            {remark && <p class="muted">{visible(remark)}</p>}
          </li>
        ))}
      </ul>
      <div class="footer">
        <p class="muted">{describeUnnamed(set)}</p>
        <button type="button" onClick={save}>
          Save as CSV
        </button>
      </div>
    </Card>
  )
}
