/** Shows who currently has access through a team. This requires `list`, which a member's Role does not grant. */
import { useMemo, useState } from 'hono/jsx/dom'
import type { Credential } from '../../client/client.ts'
import { findReason } from '../../client/password-state.ts'
import { mayHaveAccess } from '../../client/verdict.ts'
import { visible } from '../../core/text.ts'
import { toCsv } from '../accounts/csv.ts'
import { type Judged, judgeAll } from '../accounts/judged.ts'
import { searchRows, toRow } from '../accounts/select.ts'
import { describeState, describeWorks, findEnd } from '../accounts/summary.ts'
import { useWebUi } from '../context.ts'
import { isForbidden } from '../failures.ts'
import type { Polled } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Badge, Mark, None, When } from '../parts/marks.tsx'
import { SearchField } from '../parts/search.tsx'
import { Sheet } from '../parts/sheet.tsx'
import { ReadState } from '../parts/states.tsx'
import { saveFile } from '../save-file.ts'
import { useBlocks } from './block-notice.tsx'
import { countPeople, describePerson, findPeople } from './people.ts'

const HEADINGS = ['Person', 'User', 'State', 'Password', 'Changed', 'Ends', 'Reason']

interface TeamProps {
  readonly team: Credential
  /** The Credentials in the team's namespace. */
  readonly listed: Polled<readonly Credential[]>
}

/** Lists the members of a team who have access. */
export function TeamAccess({ team, listed }: TeamProps) {
  const { namespace, name } = team.metadata
  return (
    <section class="view" aria-labelledby="access-title">
      <h2 id="access-title">Current access</h2>
      {isForbidden(listed.failure) ? (
        <p class="muted">
          You can view only your own account. To view other members, you need permission to list Credentials
          in namespace {namespace}.
        </p>
      ) : (
        <ReadState live={listed} what={`the members of ${name}`} />
      )}
      {listed.value && <People key="people" namespace={namespace} team={name} listed={listed.value} />}
    </section>
  )
}

interface PeopleProps {
  readonly namespace: string
  readonly team: string
  readonly listed: readonly Credential[]
}

function People({ namespace, team, listed }: PeopleProps) {
  const { api } = useWebUi()
  const [showsAll, setShowsAll] = useState(false)
  const [search, setSearch] = useState('')
  const blocks = useBlocks(namespace)
  const people = useMemo(() => findPeople(judgeAll(listed, api.now()), team), [listed])
  const isBlocked = ({ credential }: Judged) => blocks.some(({ person }) => person === credential.spec.person)
  const withAccess = people.filter(({ verdict }) => mayHaveAccess(verdict))
  // A search covers everybody, so that finding nobody means that there is no such member.
  const isSearching = search.trim() !== ''
  const toSearchable = (each: Judged) => toRow(each, isBlocked(each) ? 'blocked' : '')
  const unsearched = showsAll ? people : withAccess
  const shown = isSearching ? searchRows(people.map(toSearchable), search) : unsearched
  const blockedCount = countPeople(people.filter(isBlocked))
  const headings = HEADINGS.map((heading) => (
    <th key={heading} scope="col">
      {heading}
    </th>
  ))
  return (
    <div class="view">
      {people.length > 0 && (
        <div class="filters">
          <SearchField what="members" value={search} onSearch={setSearch} />
        </div>
      )}
      {isSearching && shown.length === 0 && <p>No matching members.</p>}
      {shown.length > 0 && (
        <Sheet
          headings={headings}
          items={shown}
          toRow={(account) => (
            <PersonRow
              key={account.credential.metadata.uid}
              account={account}
              isBlocked={isBlocked(account)}
            />
          )}
        />
      )}
      <div class="footer">
        <p class="muted" role="status">
          {describeCount(countPeople(withAccess), countPeople(people))}
          {blockedCount > 0 && ` ${blockedCount} ${blockedCount === 1 ? 'is' : 'are'} blocked from minting.`}
        </p>
        <div class="buttons">
          {withAccess.length < people.length && !isSearching && (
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
  return `${withAccess.toLocaleString('en')} of ${people} ${withAccess === 1 || total === 1 ? 'has' : 'have'} access.`
}

function PersonRow({ account, isBlocked }: { readonly account: Judged; readonly isBlocked: boolean }) {
  const { credential } = account
  const { namespace, name } = credential.metadata
  const { user } = credential.spec
  const { at } = credential.status.password
  const reason = findReason(credential)
  return (
    <tr>
      <th scope="row">
        <Link to={{ section: 'accounts', namespace, name }}>{visible(describePerson(credential))}</Link>{' '}
        {isBlocked && <Badge tone="waiting" label="Blocked" />}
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
      <td data-label="Ends" class="nowrap">
        <When at={findEnd(account)} />
      </td>
      <td data-label="Reason" class="prose">
        {reason ? visible(reason) : <None />}
      </td>
    </tr>
  )
}
