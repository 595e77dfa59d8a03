import { expect, onTestFinished } from 'vitest'
import type { Anything } from '../support/kube.ts'
import { shown } from '../support/passwords/seen.ts'
import type { Backend } from './backend.ts'
import type { Tenant } from './tenant.ts'

/** The secrecy suite searches every event. */
export async function watchAs(backend: Backend, acme: Tenant, who: keyof Tenant['tokens'], query: string) {
  const headers = { Authorization: `Bearer ${acme.tokens[who]}` }
  const { body } = await backend.call(`${acme.path('')}?watch=1&${query}`, { headers })
  const stop = new AbortController()
  let text = ''
  const write = (chunk: string) => {
    text += chunk
  }
  const ended = body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write }), stop)
    .catch(() => undefined)
  onTestFinished(() => {
    shown.answers.push(text)
    stop.abort()
  })
  const events = (): Anything[] =>
    text
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line))
  const changes = () =>
    events()
      .filter(({ type }) => type !== 'BOOKMARK')
      .map(({ type, object: { status } }) =>
        `${type} ${status.password.origin} ${status.conditions?.[0].reason ?? ''}`.trim(),
      )
  return { events, ended, sees: (...expected: string[]) => expect.poll(changes).toEqual(expected) }
}
