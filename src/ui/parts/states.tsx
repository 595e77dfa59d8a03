/** The empty, loading, forbidden and unreachable states of a view. */
import type { Child } from 'hono/jsx/dom'
import { useWebUi } from '../context.ts'
import { type Explanation, explainRead } from '../failures.ts'
import type { Polled } from '../live.ts'
import { describeStale } from '../time.ts'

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

function Trouble({
  explanation,
  hasValue,
}: {
  readonly explanation: Explanation
  readonly hasValue: boolean
}) {
  return (
    <div class={hasValue ? 'notice bad' : 'empty'} role="alert">
      <h2>{explanation.title}</h2>
      <p>{explanation.advice}</p>
      {explanation.detail && <p class="detail">{explanation.detail}</p>}
      {explanation.needsSignIn && <SignInButton />}
    </div>
  )
}

interface ReadStateProps {
  readonly live: Polled<unknown>
  /** What is read, for example "the account orders.jane". */
  readonly what: string
  /** What a user without permission can do on this page instead. */
  readonly instead?: string
}

/** Explains why the value is missing or stale. Every view that shows a polled value must include it. */
export function ReadState({ live, what, instead }: ReadStateProps) {
  const { caller } = useWebUi().settings
  const { value, failure, warnings, staleSince, refresh } = live
  if (value === undefined && !failure) {
    return (
      <div class="empty" role="status">
        <p class="mark waiting busy">Loading {what}…</p>
      </div>
    )
  }
  return (
    <div class="read-state">
      {failure && (
        <Trouble
          explanation={explainRead(failure, what, caller.from, instead)}
          hasValue={value !== undefined}
        />
      )}
      {warnings.length > 0 && <Warnings texts={warnings} />}
      {staleSince !== undefined && (
        <div class="stale" role="status">
          <p>{describeStale(staleSince)}</p>
          <button type="button" onClick={refresh}>
            Refresh
          </button>
        </div>
      )}
    </div>
  )
}
