import type { Failure } from '../core/failure.ts'
import { type Failed, fail } from '../core/result.ts'

/** A 401. `why` is logged: it may name a claim, but never its value. `hint` is sent to the caller. */
export const refuse = (why: string, hint?: string): Failed<Extract<Failure, { reason: 'unauthenticated' }>> =>
  fail({ reason: 'unauthenticated', why, ...(hint === undefined ? {} : { hint }) })
