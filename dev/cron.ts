import type { Miniflare } from 'miniflare'

/** Declared here to avoid a dependency on `@cloudflare/workers-types`. */
interface Scheduled {
  readonly scheduled: (event: { readonly cron: string }) => Promise<{ readonly outcome: string }>
}

/** Fires a cron trigger, which Miniflare never does by itself. Returns `ok` or `exception`. */
export async function fireCron(miniflare: Miniflare, cron: string): Promise<string> {
  const worker = (await miniflare.getWorker()) as unknown as Scheduled
  return (await worker.scheduled({ cron })).outcome
}
