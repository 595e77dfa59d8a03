/**
 * The table of the Accounts page. It receives its rows filtered and sorted, and only reports clicks on a heading. The
 * cells of a row must be in the order of `COLUMNS` in `select.ts`.
 */
import type { Credential } from '../../client/client.ts'
import { findBirth, findMinter, hasPassword, isPlaintext } from '../../client/password-state.ts'
import { visible } from '../../core/text.ts'
import { useWebUi } from '../context.ts'
import { DeliveryLink, Link } from '../parts/link.tsx'
import { Badge, Mark, None, When } from '../parts/marks.tsx'
import { Sheet } from '../parts/sheet.tsx'
import { routeToLogin } from '../route.ts'
import { describePerson } from '../teams/people.ts'
import { roughly, secondsUntil } from '../time.ts'
import type { FiltersProps } from './filters.tsx'
import type { Judged } from './judged.ts'
import { COLUMNS, type ColumnName } from './select.ts'
import { describeState, describeWorks, findEnd, shortenUser } from './summary.ts'

interface TableProps extends FiltersProps {
  readonly showsNamespace: boolean
}

export function AccountTable({ accounts, showsNamespace, selection, onSelect }: TableProps) {
  const { sortBy, isDescending } = selection
  const direction = isDescending ? 'descending' : 'ascending'
  const sort = (column: ColumnName) =>
    onSelect({ ...selection, sortBy: column, isDescending: column === sortBy && !isDescending })
  const headings = (Object.keys(COLUMNS) as readonly ColumnName[]).map((column) => (
    <th key={column} scope="col" aria-sort={column === sortBy ? direction : undefined}>
      <button type="button" onClick={() => sort(column)}>
        {COLUMNS[column].label}
      </button>
    </th>
  ))
  const toRow = (account: Judged) => (
    <AccountRow key={account.credential.metadata.uid} account={account} showsNamespace={showsNamespace} />
  )
  return <Sheet headings={headings} items={accounts} toRow={toRow} />
}

interface RowProps {
  readonly account: Judged
  readonly showsNamespace: boolean
}

function AccountRow({ account, showsNamespace }: RowProps) {
  const { credential } = account
  const { user, person, deliverTo } = credential.spec
  const minter = visible(findMinter(credential) ?? '')
  return (
    <tr>
      <th scope="row">
        <Name account={account} showsNamespace={showsNamespace} />
      </th>
      <td data-label="User">
        {user ? (
          <code class={person ? 'clipped' : undefined} title={person && visible(user)}>
            {visible(user)}
          </code>
        ) : (
          <None />
        )}
      </td>
      <td data-label="State">
        <Badge {...describeState(account)} />
      </td>
      <td data-label="Password">
        <Mark {...describeWorks(account)} />
      </td>
      <td data-label="Age" class="nowrap">
        <Age credential={credential} />
      </td>
      <td data-label="Minted by">{minter ? <span title={minter}>{shortenUser(minter)}</span> : <None />}</td>
      <td data-label="Ends" class="nowrap">
        <When at={findEnd(account)} />
        <EndDate at={credential.spec.notAfter} />
      </td>
      <td data-label="Login">
        {deliverTo ? (
          <DeliveryLink to={routeToLogin(deliverTo)}>{visible(deliverTo)}</DeliveryLink>
        ) : (
          <None />
        )}
      </td>
    </tr>
  )
}

/**
 * Shows an account's name. For a team member, it shows the person and the team, which are more useful than the generated
 * name.
 */
function Name({ account: { credential }, showsNamespace }: RowProps) {
  const { namespace, name } = credential.metadata
  const { person, team } = credential.spec
  const to = { section: 'accounts', namespace, name } as const
  const prefix = showsNamespace ? `${namespace}/` : ''
  if (person) {
    return (
      <div class="person">
        <Link to={to}>{visible(describePerson(credential))}</Link>
        <p class="muted">in {`${prefix}${team}`}</p>
      </div>
    )
  }
  return (
    <div>
      <span class="muted">{prefix}</span>
      <Link to={to}>{name}</Link> {isPlaintext(credential) && <Badge tone="waiting" label="Plaintext" />}
    </div>
  )
}

function EndDate({ at }: { readonly at: string | undefined }) {
  if (!at) return null
  return (
    <p class="muted">
      End date <When at={at} />
    </p>
  )
}

function Age({ credential }: { readonly credential: Credential }) {
  const { api } = useWebUi()
  const birth = findBirth(credential)
  if (birth) return <time dateTime={birth}>{roughly(-secondsUntil(birth, api.now()))}</time>
  return hasPassword(credential) ? <span class="muted">Unknown</span> : <None />
}
