/** The error for every failed call to the Kubernetes API or the mint service. Its message is safe to show. */
import { codeOf } from '../../core/error-code.ts'

export class CallError extends Error {
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined

  constructor(message: string, status?: number) {
    super(message)
    this.status = status
  }
}

/** The library's exceptions quote the response, and a parser's may too. Of any other error, only the name is shown. */
export const describeError = (error: unknown): string =>
  error instanceof CallError
    ? error.message
    : (codeOf(error) ?? (error instanceof Error ? error.name : 'Error'))

export const isConflict = (error: unknown): boolean => error instanceof CallError && error.status === 409

/** For `catch`: turns a failure with this HTTP status into undefined. */
export const unless = (status: number) => (error: unknown) => {
  if (error instanceof CallError && error.status === status) return undefined
  throw error
}
