/**
 * The Accounts page. It polls the Credentials of one namespace, or of all if `namespace` is empty, and searches,
 * filters and sorts them in the browser.
 */
import { useMemo } from 'hono/jsx/dom'
import type { Credential } from '../../client/client.ts'
import { useWebUi } from '../context.ts'
import { isForbidden } from '../failures.ts'
import { useLive } from '../live.ts'
import { Empty, ReadState } from '../parts/states.tsx'
import { describeScope, ListTitle, readField } from '../parts/titles.tsx'
import { LIST_PACE } from '../poll.ts'
import { saveFile } from '../save-file.ts'
import { plural } from '../time.ts'
import { toCsv } from './csv.ts'
import { Filters } from './filters.tsx'
import { judgeAll } from './judged.ts'
import { type Selection, selectRows, sortRows } from './select.ts'
import { AccountTable } from './table.tsx'

interface SelectionProps {
  readonly selection: Selection
  readonly onSelect: (selection: Selection) => void
}

export function AccountList({
  namespace,
  selection,
  onSelect,
}: SelectionProps & { readonly namespace: string }) {
  const { api } = useWebUi()
  const live = useLive(() => api.credentials.list(namespace), LIST_PACE)
  const { value: credentials, failure } = live
  return (
    <div class="view">
      <ListTitle
        title="Accounts"
        about="The state, age and expiry time of each password."
        section="accounts"
        namespace={namespace}
      />
      <ReadState
        live={live}
        what={`accounts ${describeScope(namespace)}`}
        instead="Select a different namespace, open an account by name"
      />
      {isForbidden(failure) && <OpenByName namespace={namespace} />}
      {credentials?.length === 0 && (
        <Empty title={`No accounts found ${describeScope(namespace)}`}>
          Try another namespace. To add an account, declare it in an AccountSet or label its Secret with{' '}
          <code>credentials.cozystack.io/account</code>.
        </Empty>
      )}
      {credentials && credentials.length > 0 && (
        <Selected
          credentials={credentials}
          showsNamespace={namespace === ''}
          selection={selection}
          onSelect={onSelect}
        />
      )}
    </div>
  )
}

interface SelectedProps extends SelectionProps {
  readonly credentials: readonly Credential[]
  readonly showsNamespace: boolean
}

function Selected({ credentials, showsNamespace, selection, onSelect }: SelectedProps) {
  const { api } = useWebUi()
  const accounts = useMemo(() => judgeAll(credentials, api.now()), [credentials])
  const rows = useMemo(
    () => sortRows(accounts, selection),
    [accounts, selection.sortBy, selection.isDescending],
  )
  const selected = selectRows(rows, selection)
  const total = plural(credentials.length, 'account')
  return (
    <div class="view">
      <Filters accounts={accounts} selection={selection} onSelect={onSelect} />
      {selected.length > 0 ? (
        <AccountTable
          accounts={selected}
          showsNamespace={showsNamespace}
          selection={selection}
          onSelect={onSelect}
        />
      ) : (
        <Empty title="No matching accounts">Try a different search or clear a filter.</Empty>
      )}
      <div class="footer">
        <p class="muted" role="status">
          {selected.length === credentials.length
            ? total
            : `${selected.length.toLocaleString('en')} of ${total}`}
        </p>
        <button
          type="button"
          disabled={selected.length === 0}
          onClick={() => saveFile('accounts.csv', 'text/csv', toCsv(selected))}
        >
          Save as CSV
        </button>
      </div>
    </div>
  )
}

/** A form that opens an account by name, for users whose Role names specific accounts or teams and does not allow `list`. */
function OpenByName({ namespace }: { readonly namespace: string }) {
  const { navigate } = useWebUi()
  const open = (event: Event) =>
    navigate({
      section: 'accounts',
      namespace: readField(event, 'namespace'),
      name: readField(event, 'name'),
    })
  return (
    <form class="card inline centered" aria-label="Open an account by name" onSubmit={open}>
      <label>
        Account namespace
        <input name="namespace" value={namespace} required autocapitalize="off" spellcheck={false} />
      </label>
      <label>
        Account
        <input name="name" placeholder="orders.jane" required autocapitalize="off" spellcheck={false} />
      </label>
      <button type="submit" class="primary">
        Open
      </button>
    </form>
  )
}
