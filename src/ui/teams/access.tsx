/** Shows who currently has access through a team. This requires `list`, which a member's Role does not grant. */
import { useState } from 'hono/jsx/dom'
import type { Credential } from '../../client/client.ts'
import { findReason, mayHaveAccess } from '../../client/password-state.ts'
import { visible } from '../../core/text.ts'
import { toCsv } from '../accounts/csv.ts'
import { describeState, describeWorks, findEnd } from '../accounts/summary.ts'
import { useWebUi } from '../context.ts'
import { isForbidden } from '../failures.ts'
import { useLive } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Badge, Mark, None, When } from '../parts/marks.tsx'
import { Sheet } from '../parts/sheet.tsx'
import { ReadState } from '../parts/states.tsx'
import { LIST_PACE } from '../poll.ts'
import { saveFile } from '../save-file.ts'
import { countPeople, describePerson, findPeople } from './people.ts'

const HEADINGS = ['Person', 'User', 'State', 'Password', 'Changed', 'Expires', 'Reason']

/** Lists the members of a team who have access. */
export function TeamAccess({ team }: { readonly team: Credential }) {
  return (
    <section class="view" aria-labelledby="access-title">
      <h2 id="access-title">Current access</h2>
      {/* With the key, the list is read again as soon as the caller's own account changes. */}
      <People key={team.metadata.resourceVersion} team={team} />
    </section>
  )
}

function People({ team }: { readonly team: Credential }) {
  const { api } = useWebUi()
  const { namespace, name } = team.metadata
  const live = useLive(() => api.credentials.list(namespace), { ...LIST_PACE, endsOnDenial: true })
  return (
    <div class="view">
      {isForbidden(live.failure) ? (
        <p class="muted">
          You can view only your own account. To view other members, you need permission to list Credentials
          in namespace {namespace}.
        </p>
      ) : (
        <ReadState live={live} what={`the members of ${name}`} />
      )}
      {live.value && <PeopleTable team={name} people={findPeople(live.value, name)} />}
    </div>
  )
}

function PeopleTable({ team, people }: { readonly team: string; readonly people: readonly Credential[] }) {
  const [showsAll, setShowsAll] = useState(false)
  const withAccess = people.filter(mayHaveAccess)
  const shown = showsAll ? people : withAccess
  const headings = HEADINGS.map((heading) => (
    <th key={heading} scope="col">
      {heading}
    </th>
  ))
  return (
    <div class="view">
      {shown.length > 0 && (
        <Sheet
          headings={headings}
          items={shown}
          toRow={(account) => <PersonRow key={account.metadata.uid} account={account} />}
        />
      )}
      <div class="footer">
        <p class="muted" role="status">
          {describeCount(countPeople(withAccess), countPeople(people))}
        </p>
        <div class="buttons">
          {withAccess.length < people.length && (
            <button type="button" onClick={() => setShowsAll(!showsAll)}>
              {showsAll ? 'Hide' : 'Show'} people without access
            </button>
          )}
          <button
            type="button"
            disabled={shown.length === 0}
            onClick={() => saveFile(`${team}.csv`, 'text/csv', toCsv(shown))}
          >
            Save as CSV
          </button>
        </div>
      </div>
    </div>
  )
}

function describeCount(withAccess: number, total: number): string {
  if (total === 0) return 'No accounts yet. Members appear here after they mint their first password.'
  const people = total === 1 ? '1 person' : `${total.toLocaleString('en')} people`
  return `${withAccess.toLocaleString('en')} of ${people} ${withAccess === 1 ? 'has' : 'have'} access.`
}

function PersonRow({ account }: { readonly account: Credential }) {
  const { namespace, name } = account.metadata
  const { user } = account.spec
  const { at } = account.status.password
  const reason = findReason(account)
  return (
    <tr>
      <th scope="row">
        <Link to={{ section: 'accounts', namespace, name }}>{visible(describePerson(account))}</Link>
      </th>
      <td data-label="User">
        <code>{visible(user)}</code>
      </td>
      <td data-label="State">
        <Badge {...describeState(account)} />
      </td>
      <td data-label="Password">
        <Mark {...describeWorks(account)} />
      </td>
      <td data-label="Changed" class="nowrap">
        <When at={at} />
      </td>
      <td data-label="Expires" class="nowrap">
        <When at={findEnd(account)} />
      </td>
      <td data-label="Reason" class="prose">
        {reason ? visible(reason) : <None />}
      </td>
    </tr>
  )
}
