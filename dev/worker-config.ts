/** Describes a worker to Miniflare. */
import type { WorkerOptions } from 'miniflare'
import { RUNTIME } from './bundle-worker.ts'

type Config = WorkerOptions['config']
type Bindings = NonNullable<Config['env']>

interface Worker {
  readonly name: string
  /** One ES module. */
  readonly script: string
  readonly compatibilityFlags?: readonly string[]
  readonly variables?: Readonly<Record<string, string>>
  readonly services?: Bindings
}

/** By default, Miniflare downloads data from Cloudflare, and offers its workers to every `wrangler dev` of this user. */
export const ISOLATED = { cf: false, enableDevRegistry: false } as const

const MODULE = 'worker.js'

export function workerConfig({
  name,
  script,
  compatibilityFlags = [],
  variables = {},
  services,
}: Worker): Config {
  const texts = Object.entries(variables).map(([key, value]) => [key, { type: 'text', value }] as const)
  return {
    name,
    compatibilityDate: RUNTIME.compatibilityDate,
    compatibilityFlags: [...compatibilityFlags],
    manifest: {
      mainModule: MODULE,
      modulesRoot: process.cwd(),
      modules: { [MODULE]: { type: 'esm', contents: script } },
    },
    env: { ...Object.fromEntries(texts), ...services },
  }
}
