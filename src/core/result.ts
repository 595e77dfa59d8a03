/** `Result`, with which a function returns an expected failure instead of throwing. `failure.ts` lists the failures. */
import type { Failure } from './failure.ts'

/** An outcome that the caller must check. See src/README.md for which code returns these and which throws. */
export type Result<T, F extends Failure = Failure> = { readonly ok: true; readonly value: T } | Failed<F>
export type Failed<F extends Failure = Failure> = { readonly ok: false; readonly failure: F }

export const ok = <T>(value: T): { readonly ok: true; readonly value: T } => ({ ok: true, value })
export const fail = <const F extends Failure>(failure: F): Failed<F> => ({ ok: false, failure })

export const malformed = (message: string): Result<never> => fail({ reason: 'request_malformed', message })
