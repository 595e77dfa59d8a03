/** The error for every failed call to the Kubernetes API or the mint service. Its message is safe to show. */
import { codeOf } from '../../src/core/error-code.ts'
import { ExplainedError } from '../core/message.ts'

export class CallError extends ExplainedError {
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined
  /** The name of the object that a 404 reports as missing. A resource that is not served gives a 404 without one. */
  readonly missingName: string | undefined

  constructor(message: string, status?: number, missingName?: string) {
    super(message)
    this.status = status
    this.missingName = missingName
  }
}

/** A failed request to the Kubernetes API. It does not keep `cause`, which may quote the response. */
export class RequestError extends CallError {
  /** The failure alone, for callers that describe the request themselves. */
  readonly reason: string

  constructor(what: string, cause: unknown) {
    const { status, missingName }: Partial<CallError> = cause instanceof CallError ? cause : {}
    super(`could not ${what}${status ? ` (${status})` : ''}: ${describeError(cause)}`, status, missingName)
    this.reason = cause instanceof CallError ? cause.message : `no answer (${describeError(cause)})`
  }
}

/**
 * Returns a description of an error that is safe to show: the message of a `CallError`, and only the code or name of
 * any other error. Those, such as a parser's, may quote the response.
 */
export const describeError = (error: unknown): string =>
  error instanceof CallError
    ? error.message
    : (codeOf(error) ?? (error instanceof Error ? error.name : 'Error'))

export const isConflict = (error: unknown): boolean => error instanceof CallError && error.status === 409

/** Returns a `catch` handler that turns a failure with this HTTP status into undefined, and rethrows any other. */
export const unless = (status: number) => (error: unknown) => {
  if (error instanceof CallError && error.status === status) return undefined
  throw error
}
