import { afterAll } from 'vitest'

export type OnDemand<T> = () => Promise<T>

/** A server that the checks of one test file share. The first use starts it, and the end of the file stops it. */
export function onDemand<T extends { stop: () => Promise<unknown> }>(start: () => Promise<T>): OnDemand<T> {
  let started: Promise<T> | undefined
  afterAll(async () => (await started)?.stop())
  return () => {
    started ??= start()
    return started
  }
}
