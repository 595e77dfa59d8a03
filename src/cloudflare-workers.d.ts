/** The part of workerd's own module that `worker.ts` uses. */
declare module 'cloudflare:workers' {
  /** Keeps the current request or trigger alive until the work has settled. */
  export function waitUntil(work: Promise<unknown>): void
}
