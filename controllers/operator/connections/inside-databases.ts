/**
 * Limits the extra connections that the operator opens to work inside an application's database. This limit is separate from
 * that of the queue, because the owner of a database can block such work.
 */
import type { SharedHost } from './hosts.ts'
import { Line, type Ticket } from './line.ts'

/**
 * A job may start while fewer than `limit` jobs of either kind run on its server. An *inspection* is brief, and a sweep
 * waits for it. A *background* job, such as a preparation, can take minutes, so it leaves one connection free.
 */
const KINDS = {
  inspection: { priority: 'change', limit: 4 },
  background: { priority: 'routine', limit: 3 },
} as const

interface Job {
  readonly host: SharedHost
  readonly ticket: Ticket
  readonly limit: number
  readonly start: () => void
}

export function createDatabaseLimit() {
  const waiting = new Line<Job>()
  const running = new Set<Job>()

  const hasRoom = ({ host, limit }: Job): boolean =>
    [...running].filter((job) => job.host.server === host.server).length < limit

  function startWaiting(): void {
    for (let job = waiting.list().find(hasRoom); job; job = waiting.list().find(hasRoom)) {
      waiting.serve(job)
      running.add(job)
      job.start()
    }
  }

  /** Runs `work` as soon as it may open a connection. */
  return async <T>(kind: keyof typeof KINDS, host: SharedHost, namespace: string, work: () => Promise<T>) => {
    const { priority, limit } = KINDS[kind]
    const { promise: started, resolve: start } = Promise.withResolvers<void>()
    const job = { host, ticket: { priority, namespace }, limit, start }
    waiting.add(job)
    startWaiting()
    try {
      await started
      return await work()
    } finally {
      running.delete(job)
      startWaiting()
    }
  }
}
