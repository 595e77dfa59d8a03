/** The table that Logins and AccountSets share. */
import type { Child } from 'hono/jsx/dom'
import type { Answer } from '../../client/client.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import type { Login } from '../../k8s/crds/login.ts'
import type { Judged } from '../accounts/judged.ts'
import { useLive } from '../live.ts'
import { Link } from '../parts/link.tsx'
import { Mark } from '../parts/marks.tsx'
import { Empty, ReadState } from '../parts/states.tsx'
import { describeScope, ListTitle, type ListTitleProps } from '../parts/titles.tsx'
import { LIST_PACE } from '../poll.ts'
import type { Labelled } from '../tone.ts'
import { useAccounts } from './accounts.ts'

interface ListProps<T> extends ListTitleProps {
  readonly list: (namespace: string) => Promise<Answer<readonly T[]>>
  /** Finds the namespace of an item's accounts. */
  readonly locateAccounts: (item: T) => string
  /** Describes an item, given the accounts of that namespace. */
  readonly describe: (item: T, accounts: readonly Judged[]) => Labelled
  /** The columns after the name and the state, by their headings. */
  readonly columns: Readonly<Record<string, (item: T) => Child>>
}

export function ResourceList<T extends Login | AccountSet>(props: ListProps<T>) {
  const { list, locateAccounts, describe, columns, ...heading } = props
  const { title, section, namespace } = heading
  const live = useLive(() => list(namespace), LIST_PACE)
  const accounts = useAccounts((live.value ?? []).map((item) => namespace && locateAccounts(item)))
  const byNamespace = Map.groupBy(accounts, ({ credential }) => credential.metadata.namespace)
  const what = `${title} ${describeScope(namespace)}`
  return (
    <div class="view">
      <ListTitle {...heading} />
      <ReadState live={live} what={what} instead="Select a different namespace" />
      {live.value?.length === 0 && (
        <Empty title={`No ${title} found ${describeScope(namespace)}`}>
          Try another namespace, or clear the field to view all namespaces.
        </Empty>
      )}
      {live.value && live.value.length > 0 && (
        <div class="sheet">
          <table>
            <thead>
              <tr>
                {['Name', 'State', ...Object.keys(columns)].map((label) => (
                  <th key={label} scope="col">
                    {label}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {live.value.map((item) => (
                <tr key={`${item.metadata.namespace}/${item.metadata.name}`}>
                  <th scope="row">
                    {namespace === '' && <span class="muted">{item.metadata.namespace}/</span>}
                    <Link to={{ ...item.metadata, section }}>{item.metadata.name}</Link>
                  </th>
                  <td data-label="State">
                    <Mark {...describe(item, byNamespace.get(locateAccounts(item)) ?? [])} />
                  </td>
                  {Object.entries(columns).map(([label, cell]) => (
                    <td key={label} data-label={label}>
                      {cell(item)}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </div>
  )
}
