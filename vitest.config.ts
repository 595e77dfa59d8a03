import { defineConfig } from 'vitest/config'

const project = (name: string, include: readonly string[], more: object = {}) => ({
  extends: true as const,
  test: { name, include: include.map((pattern) => `test/${pattern}.test.ts`), ...more },
})

/** What needs a control plane or engines starts them once, and runs its files one after the other. */
const REAL = { fileParallelism: false, testTimeout: 120_000, hookTimeout: 900_000 }

export default defineConfig({
  test: {
    reporters: ['default', './test/vitest/tally.ts'],
    // Much of what is tested waits: a second worker uses the time on a machine with two cores.
    maxWorkers: 2,
    // Generous, so that a busy machine passes too.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    projects: [
      project('unit', [
        '{core,k8s,auth,credentials,sync,definitions,formats,handlers,sandbox,client,docs,cli,dev,kubectl,trust-anchor,conversion}/**/*',
      ]),
      project('contract', ['contract/**/*']),
      project('runtime', ['runtime/**/*']),
      // Two need kube-apiserver 1.36: the sandbox imitates that version, and the conversion's kubelet speaks only WebSocket.
      project('cluster', ['cluster/**/*'], { ...REAL, exclude: ['test/cluster/{convert-*,kube-api.*}'] }),
      project('newest', ['cluster/{convert-*,aggregation-layer,kube-api}'], {
        ...REAL,
        env: { TEST_KUBERNETES: 'newest' },
      }),
      project('pods', ['pods/**/*'], { ...REAL, testTimeout: 400_000, globalSetup: 'test/pods/platform.ts' }),
      project('plain', ['plain/**/*'], { ...REAL, testTimeout: 400_000 }),
      project('node', ['node/**/*'], { testTimeout: 1_800_000 }),
      project('engines', ['engines/**/*'], REAL),
      project('release', ['release/**/*'], { ...REAL, testTimeout: 900_000 }),
    ],
  },
})
