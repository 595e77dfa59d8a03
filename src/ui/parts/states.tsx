/** The empty, loading, forbidden and unreachable states of a view. */
import type { Child } from 'hono/jsx/dom'
import { useWebUi } from '../context.ts'
import { type Explanation, explainRead } from '../failures.ts'
import type { Live } from '../live.ts'

interface EmptyProps {
  readonly title: string
  readonly level?: 1 | 2
  readonly children: Child
}

export const Empty = ({ title, level = 2, children }: EmptyProps) => (
  <div class="empty">
    {level === 1 ? <h1>{title}</h1> : <h2>{title}</h2>}
    <p>{children}</p>
  </div>
)

export const Warnings = ({ texts }: { readonly texts: readonly string[] }) => (
  <div class="warnings">
    {texts.map((text) => (
      <p key={text} class="notice waiting">
        {text}
      </p>
    ))}
  </div>
)

/** A button that reloads the page to sign in. That never repeats a mint request, because only the dialog sends one. */
export const SignInButton = () => (
  <button type="button" class="primary" onClick={() => location.reload()}>
    Sign in again
  </button>
)

function Trouble({ explanation, isStale }: { readonly explanation: Explanation; readonly isStale: boolean }) {
  return (
    <div class={isStale ? 'notice bad' : 'empty'} role="alert">
      <h2>{explanation.title}</h2>
      <p>
        {explanation.advice} {isStale && 'The data below may be out of date.'}
      </p>
      {explanation.detail && <p class="detail">{explanation.detail}</p>}
      {explanation.needsSignIn && <SignInButton />}
    </div>
  )
}

/** Explains why the value is missing or stale. `what` is, for example, "the account orders.jane". */
export function ReadState({ live, what }: { readonly live: Live<unknown>; readonly what: string }) {
  const { caller } = useWebUi().settings
  const { value, failure, warnings } = live
  if (failure)
    return <Trouble explanation={explainRead(failure, what, caller.from)} isStale={value !== undefined} />
  if (value !== undefined) return <Warnings texts={warnings} />
  return (
    <div class="empty" role="status">
      <p class="mark waiting busy">Loading {what}…</p>
    </div>
  )
}
