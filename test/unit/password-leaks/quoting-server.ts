/** An API server whose admission webhook rejects every write of a Secret, and quotes its new and stored values. */
import { expect } from 'vitest'
import type { Fetch } from '../../../src/core/deps.ts'
import { statusBody } from '../../support/in-memory/faults.ts'
import { type Anything, decode } from '../../support/kube.ts'

/** Its words are too short to be mistaken for a fragment of a random value. */
const REASON = 'not for you'

/** Passwords that a person chose. Unlike a generated one, they look like the ordinary words of a message. */
export const CHOSEN_PASSWORD = 'swordfish'
export const PUNCTUATED_PASSWORD = 'fox"zip\\jaw"gum'

export const QUOTES = {
  'plain text': (value: string) => value,
  base64: (value: string) => Buffer.from(value).toString('base64'),
  'escaped JSON': (value: string) => JSON.stringify(JSON.stringify(value)).slice(3, -3),
  'percent encoding': encodeURIComponent,
}

export type QuotingServer = ReturnType<typeof createQuotingServer>

export function createQuotingServer(quote: (value: string) => string) {
  const quoted: string[] = []

  function reject(...secrets: readonly Anything[]): Response {
    const values = secrets
      .flatMap((secret) => Object.entries<string>(secret?.data ?? {}))
      .filter(([key, value]) => key !== 'username' && value)
      .map(([, value]) => quote(decode(value)))
    quoted.push(...values)
    const message = `admission webhook "guard.example.org" cannot allow this: ${REASON}: ${values.join(' ')}`
    return Response.json(statusBody(400, 'BadRequest', message), { status: 400 })
  }

  const inFrontOf =
    (fetch: Fetch): Fetch =>
    async (request) => {
      const { method, url } = request
      if (method === 'GET' || !url.includes('/secrets')) return fetch(request)
      const stored = method === 'POST' ? undefined : await (await fetch(new Request(url))).json()
      return reject(await request.json(), stored)
    }

  /** Also fails if nothing was quoted, or if the output lacks `explanation`. */
  function expectNoLeak(output: unknown, explanation = REASON): void {
    const text = stringsIn(output).join('\n')
    expect(quoted, text).not.toEqual([])
    expect(text).toContain(explanation)
    for (const value of quoted) expect(text).not.toContain(value)
    for (const word of PUNCTUATED_PASSWORD.split(/\W/)) expect(text.split(/\W/)).not.toContain(word)
  }

  return { reject, inFrontOf, expectNoLeak }
}

/** `JSON.stringify` would escape a leaked value once more, and hide it from the search. */
const stringsIn = (value: unknown): readonly string[] =>
  typeof value === 'object' && value !== null ? Object.values(value).flatMap(stringsIn) : [String(value)]
