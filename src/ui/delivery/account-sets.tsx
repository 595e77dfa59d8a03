import type { Address } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { usePage } from '../context.ts'
import { useLive } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Card, Fact, Mark } from '../parts/marks.tsx'
import { ReadState } from '../parts/states.tsx'
import { ObjectTitle } from '../parts/titles.tsx'
import type { Tone } from '../tone.ts'
import { ResourceList } from './list.tsx'
import {
  type AccountSet,
  describeReadiness,
  findCondition,
  type Reported,
  type StrayUser,
} from './resources.ts'

const PAUSE_MS = 2000
const TONES: Readonly<Record<string, Tone>> = { Applied: 'good', Failed: 'bad' }

const readMessage = (set: AccountSet): string =>
  findCondition(set, 'Ready')?.message ?? 'The operator has not seen this AccountSet yet. Is it installed?'

export const AccountSetList = ({ namespace }: { readonly namespace: string }) => (
  <ResourceList<AccountSet>
    title="AccountSets"
    about="An AccountSet keeps the users of one database server."
    section="account-sets"
    namespace={namespace}
    list={usePage().api.accountSets.list}
    columns={{
      Engine: ({ spec }) => spec.server.engine,
      Users: ({ status }) => String(status?.users?.length ?? 0),
      Message: readMessage,
    }}
  />
)

export function AccountSetDetails({ namespace, name }: Address) {
  const { api } = usePage()
  const live = useLive(() => api.accountSets.get({ namespace, name }), PAUSE_MS)
  const { value: set } = live
  const { users = [], teams = [], strayUsers = [] } = set?.status ?? {}
  return (
    <div class="view">
      <ObjectTitle list="AccountSets" section="account-sets" namespace={namespace} name={name} />
      <ReadState live={live} what={`the AccountSet ${name}`} />
      {set && (
        <div class="columns">
          <Card title="Server">
            <dl>
              <Fact name="State">
                <Mark {...describeReadiness(set)} />
                <p class="muted">{readMessage(set)}</p>
              </Fact>
              <Fact name="Engine">{set.spec.server.engine}</Fact>
              <Fact name="Host">{set.spec.server.host ?? 'named in the admin Secret'}</Fact>
              <Fact name="Admin Secret">{set.spec.server.adminSecret}</Fact>
            </dl>
          </Card>
          <Card title="Users">
            <p class="muted">Applied means that the server has the user's last mint or revoke.</p>
            {users.length === 0 && <p class="muted">The operator has reported no users.</p>}
            <Reports namespace={namespace} reports={users} />
          </Card>
          {teams.length > 0 && (
            <Card title="Teams">
              <p class="muted">Open a team to see its people.</p>
              <Reports namespace={namespace} reports={teams} />
            </Card>
          )}
          {strayUsers.length > 0 && <StrayUsers users={strayUsers} />}
        </div>
      )}
    </div>
  )
}

function Reports({
  namespace,
  reports,
}: {
  readonly namespace: string
  readonly reports: readonly Reported[]
}) {
  return (
    <ul class="users">
      {reports.map(({ credential, state, message, warnings = [] }) => (
        <li key={credential}>
          <Link to={{ section: 'accounts', namespace, name: credential }}>{credential}</Link>
          <Mark tone={TONES[state] ?? 'waiting'} label={state} />
          <p class="muted">{[message ?? [], warnings].flat().join('; ')}</p>
        </li>
      ))}
    </ul>
  )
}

const StrayUsers = ({ users }: { readonly users: readonly StrayUser[] }) => (
  <Card title="Stray users">
    <p class="muted">These users belong to this AccountSet and can still log in, but they have no entry.</p>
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
