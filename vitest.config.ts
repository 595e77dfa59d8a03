import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { cacheFolder } from './test/support/tools/cache.ts'

/** A suite is a folder of `test/`. docs/testing.md says what each one needs. */
const suite = (name: string, options: object = {}) => ({
  extends: true as const,
  test: { name, include: [`test/${name}/**/*.test.ts`], ...options },
})

/** What needs a control plane or engines starts them once, and runs its files one after the other. */
const REAL = { fileParallelism: false, hookTimeout: 900_000 }

/** Files share a worker and its modules, so a test must undo what it changes globally. */
const SHARED = { isolate: false, setupFiles: ['test/support/vitest/restore-globals.ts'] }

/** Without this cache, each process strips the types from `src` again. */
const NODE_COMPILE_CACHE = join(cacheFolder(), 'node-compile-cache')

export default defineConfig({
  test: {
    reporters: ['default', './test/support/vitest/tally.ts'],
    // Much of what is tested waits: a second worker uses the time on a machine with two cores.
    maxWorkers: 2,
    // Generous, so that a busy machine passes too.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 20_000 } },
    projects: [
      suite('unit', SHARED),
      suite('sandbox', { env: { NODE_COMPILE_CACHE } }),
      suite('processes', { env: { NODE_COMPILE_CACHE } }),
      suite('released-builds', { globalSetup: 'test/support/tools/releases.ts' }),
      suite('control-plane', REAL),
      suite('newest-control-plane', {
        ...REAL,
        include: ['test/newest-control-plane/*.test.ts', 'test/control-plane/kubectl-login.test.ts'],
        env: { TEST_KUBERNETES: 'newest' },
      }),
      suite('engines', REAL),
      suite('plain-node', { ...REAL, testTimeout: 400_000 }),
      suite('platform-node', { ...REAL, testTimeout: 400_000, globalSetup: 'test/support/node/platform.ts' }),
      suite('real-node', { testTimeout: 1_800_000 }),
      suite('release-tools', { ...REAL, testTimeout: 900_000 }),
    ],
  },
})
