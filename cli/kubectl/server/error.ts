/** Errors in reaching the mint service at `--server`, which the plugins and the `mintonce` commands share. */
import type { Failure } from '../../../src/client/client.ts'
import { EXIT, type ExitCode, KubectlError } from '../exit-codes.ts'

/** A call to the server of `--server` failed before anything was changed. The message never contains the token. */
export class ServerError extends Error {
  readonly exitCode: ExitCode
  /** The error code. `mintonce/client` passes on the message of an error with one of these codes. */
  readonly code: 'NO_CREDENTIALS' | 'SERVER_UNUSABLE'
  readonly neverSent = true

  constructor(exitCode: ExitCode, message: string) {
    super(message)
    this.exitCode = exitCode
    this.code = exitCode === EXIT.forbidden ? 'NO_CREDENTIALS' : 'SERVER_UNUSABLE'
  }
}

/** Rethrows an error, and converts a ServerError into the KubectlError that the plugins print. */
export function rethrowForPlugin(error: unknown): never {
  throw error instanceof ServerError ? new KubectlError(error.exitCode, `error: ${error.message}`) : error
}

/** Whether the failure is about the server, the token or the API group, so that every other call would fail too. */
export const isServerFailure = (failure: Failure): boolean =>
  failure.kind !== 'status' || failure.code === 401 || failure.failureCode === 'RouteUnknown'
