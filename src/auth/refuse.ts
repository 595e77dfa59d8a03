import type { Failure } from '../core/failure.ts'
import { at, textsOf } from '../core/json.ts'
import { type Failed, fail } from '../core/result.ts'

/** A 401. `why` is logged: it may name a claim, but never its value. `hint` is sent to the caller. */
export const refuse = (why: string, hint?: string): Failed<Extract<Failure, { reason: 'unauthenticated' }>> =>
  fail({ reason: 'unauthenticated', why, ...(hint === undefined ? {} : { hint }) })

/** The hint for a caller whose token has the wrong audience. */
export function askForAudience(audiences: readonly string[]): string {
  const quoted = audiences.map((audience) => JSON.stringify(audience))
  return quoted.length === 1
    ? `ask for a token with audience ${quoted[0]}`
    : `ask for a token with one of the audiences ${quoted.join(', ')}`
}

export const askForServiceAccountToken = (audiences: readonly string[]): string =>
  `${askForAudience(audiences)}: kubectl create token NAME --audience ${audiences[0]}`

/** `aud` is a string or a list of strings (RFC 7519, section 4.1.3). */
export function audiencesOf(claims: unknown): readonly string[] {
  const audience = at(claims, 'aud')
  return typeof audience === 'string' ? [audience] : textsOf(audience)
}
