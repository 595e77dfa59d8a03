/** The reporter, `tally.ts`, recognizes a retry by this prefix. */
export const RETRY_PREFIX = 'Retrying: '

/**
 * Lists a retry in CI's summary. Call it before repeating an action that should have succeeded the first time.
 * Waiting for an asynchronous state is not a retry.
 */
export function reportRetry(reason: string): void {
  console.warn(`${RETRY_PREFIX}${reason.trim().split('\n')[0]}`)
}
