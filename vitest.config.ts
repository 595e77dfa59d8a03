import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { parseCLI } from 'vitest/node'
import { IS_SAMPLE, IS_USUAL_RUN, usualFilesOf } from './test/sizes.ts'
import { IS_SOAK, sized, timeFor } from './test/support/soak.ts'
import { cacheFolder } from './test/support/tools/cache.ts'
import { Sequencer } from './test/support/vitest/sequencer.ts'

interface Suite {
  readonly name: string
  readonly include: string[]
  readonly exclude?: string[]
}

/** A suite is a folder of `test/`. docs/contributing/testing.md says what each one needs. */
const suite = (name: string, options: object = {}): Suite => ({
  name,
  include: [`test/${name}/**/*.test.ts`],
  ...options,
})

/** Files share a worker and its modules, so a test must undo what it changes globally. */
const SHARED = { isolate: false, setupFiles: ['test/support/vitest/restore-globals.ts'] }

const { filter: PATHS, options: FLAGS } = parseCLI(['vitest', ...process.argv.slice(2)])

/** `npm test` asks for the sample, but files that are selected by their path always run in full. */
const RUNS_SAMPLE = IS_SAMPLE && !IS_SOAK && PATHS.length === 0

/** In memory, no wait takes long, so a poll fails after five seconds, and any other wait after ten. */
const IN_MEMORY = {
  runner: RUNS_SAMPLE ? './test/support/vitest/sample.ts' : './test/support/vitest/idle-limit.ts',
  expect: { poll: { timeout: timeFor(5000) } },
  // The runner cannot tell whether a hook waits or computes.
  hookTimeout: timeFor(30_000),
}

/** A hook may build mintonce. On a new machine, it also downloads or compiles the programs that it starts. */
const REAL = { hookTimeout: 900_000 }

/** All files use the same cluster, one after the other. */
const ON_NODE = { ...REAL, fileParallelism: false, testTimeout: timeFor(400_000) }

/** Runs with the newest kubectl, which alone has a policy for credential plug-ins. `SOAK=1` adds the older one. */
const KUBECTL_LOGIN = 'test/control-plane/kubectl-login.test.ts'

export const SUITES: readonly Suite[] = [
  suite('unit', { ...SHARED, ...IN_MEMORY }),
  suite('sandbox', IN_MEMORY),
  suite('processes', REAL),
  suite('released-builds', { ...REAL, globalSetup: 'test/support/tools/releases.ts' }),
  suite('control-plane', { ...REAL, exclude: sized({ usual: [KUBECTL_LOGIN], soak: [] }) }),
  suite('newest-control-plane', {
    ...REAL,
    include: ['test/newest-control-plane/*.test.ts', KUBECTL_LOGIN],
    env: { TEST_KUBERNETES: 'newest' },
  }),
  suite('engines', { ...REAL, testTimeout: timeFor(600_000) }),
  suite('browser', REAL),
  suite('plain-node', { ...ON_NODE, globalSetup: 'test/plain-node/setup.ts' }),
  suite('platform-node', { ...ON_NODE, globalSetup: 'test/platform-node/setup.ts' }),
  suite('real-node', { testTimeout: 1_800_000 }),
  suite('release-tools', { ...REAL, testTimeout: 900_000 }),
]

/** Most suites install and start servers. They run only if `--project` or a path selects them. */
const DEFAULT_SUITES = ['unit', 'sandbox']
const HAS_SELECTION = FLAGS.project !== undefined || PATHS.length > 0

export default defineConfig({
  test: {
    reporters: ['default', './test/support/vitest/tally.ts'],
    setupFiles: process.env.TEST_TIMES ? ['test/support/vitest/cpu-time.ts'] : [],
    // `npm run coverage`. There is no threshold, because the other suites cover what needs a real server.
    coverage: {
      include: ['{src,controllers,cli}/**/*.{ts,tsx}'],
      exclude: ['**/*.d.ts'],
      reporter: ['text-summary', 'html'],
    },
    sequence: { sequencer: Sequencer },
    // Much of what is tested waits: a second worker uses the time on a machine with two cores.
    maxWorkers: 2,
    // Generous, so that a busy machine passes too.
    testTimeout: timeFor(180_000),
    hookTimeout: 180_000,
    expect: { poll: { timeout: 90_000 } },
    env: {
      // Without this cache, each process that a test starts strips the types from the source again.
      NODE_COMPILE_CACHE: join(cacheFolder(), 'node-compile-cache'),
      // A call of kubectl takes a third less CPU time when it collects garbage less often.
      GOGC: '400',
      ...(IS_SAMPLE && !RUNS_SAMPLE && { TEST_SIZE: 'full' }),
    },
    ...(!HAS_SELECTION && { project: DEFAULT_SUITES }),
    projects: SUITES.map((whole) => ({
      extends: true,
      test: IS_USUAL_RUN ? { ...whole, include: usualFilesOf(whole.name) } : whole,
    })),
  },
})
