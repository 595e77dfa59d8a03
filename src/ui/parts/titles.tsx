/** The headers of list and detail views. */
import type { Child } from 'hono/jsx/dom'
import { useWebUi } from '../context.ts'
import type { Section } from '../route.ts'
import { Link } from './link.tsx'

export const describeScope = (namespace: string): string =>
  namespace ? `in namespace ${namespace}` : 'in all namespaces'

/** The trimmed text of a submitted form's field. The form itself is never sent. */
export function readField(event: Event, name: string): string {
  event.preventDefault()
  return String(new FormData(event.target as HTMLFormElement).get(name)).trim()
}

export interface ListTitleProps {
  readonly title: string
  readonly about: string
  readonly section: Section
  readonly namespace: string
}

/** The header of a list. Its namespace is a text field, because few users have permission to list namespaces. */
export function ListTitle({ title, about, section, namespace }: ListTitleProps) {
  const { navigate } = useWebUi()
  return (
    <div class="title">
      <div>
        <h1>{title}</h1>
        <p class="muted">{about}</p>
      </div>
      <form
        class="inline"
        onSubmit={(event) => navigate({ section, namespace: readField(event, 'namespace') })}
      >
        <label>
          Namespace
          <input
            name="namespace"
            value={namespace}
            placeholder="All"
            autocapitalize="off"
            spellcheck={false}
          />
        </label>
        <button type="submit">Apply</button>
      </form>
    </div>
  )
}

interface ObjectTitleProps {
  readonly list: string
  readonly section: Section
  readonly namespace: string
  readonly name: string
  /** Buttons, or a state. */
  readonly children?: Child
}

export const ObjectTitle = ({ list, section, namespace, name, children }: ObjectTitleProps) => (
  <div class="title">
    <div>
      <p class="muted">
        <Link to={{ section, namespace }}>
          {list} in {namespace}
        </Link>
      </p>
      <h1>{name}</h1>
    </div>
    <div class="buttons">{children}</div>
  </div>
)
