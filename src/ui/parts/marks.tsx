/** Small components shared by all views. */
import type { Child } from 'hono/jsx/dom'
import { useWebUi } from '../context.ts'
import { absolute, relative } from '../time.ts'
import type { Labelled } from '../tone.ts'

/** Shows a state in words and in color. */
export const Mark = ({ tone, label }: Labelled) => <span class={`mark ${tone}`}>{label}</span>

export const Badge = ({ tone, label }: Labelled) => <span class={`badge ${tone}`}>{label}</span>

export const None = () => <span class="muted none">–</span>

export function When({ at }: { readonly at: string | undefined }) {
  const { api } = useWebUi()
  if (!at) return <None />
  return (
    <time dateTime={at} title={absolute(at)}>
      {relative(at, api.now())}
    </time>
  )
}

/** Shows a time both relative to now and in full. */
export const FullTime = ({ at }: { readonly at: string }) => (
  <span>
    <When at={at} /> · {absolute(at)}
  </span>
)

/** A row of a `dl`. */
export const Fact = ({ name, children }: { readonly name: string; readonly children: Child }) => (
  <div>
    <dt>{name}</dt>
    <dd>{children}</dd>
  </div>
)

export const Card = ({ title, children }: { readonly title: string; readonly children: Child }) => (
  <section class="card">
    <h2>{title}</h2>
    {children}
  </section>
)
