/**
 * CI has two sizes. `.ci/run full` runs every test file, and `.ci/run` runs the ones that are listed here.
 * docs/contributing/testing.md says how to choose.
 */

/** `npm run test:databases` and `npm run test:api-server` run their own files, with the cases of the usual run. */
const IS_LOCAL_RUN = process.env.TEST_SIZE === 'local'

/** Without `TEST_SIZE`, which `.ci/run`, `npm test` and those two scripts set, a suite's command runs the whole suite. */
export const IS_USUAL_RUN = process.env.TEST_SIZE === 'usual' || IS_LOCAL_RUN

/** The files of those two scripts. They must pass without root, and those of `control-plane` must not start a database. */
const LOCAL_FILES = {
  engines: ['account-sets/*', 'import/*'],
  'control-plane': [
    'admission-policy',
    'aggregator',
    'chart',
    'check-agrees',
    'chosen-namespaces',
    'contract-bundle',
    'expiry',
    'kubectl',
    'kubectl-plugins',
    'logins',
    'logins-install',
    'logins-process',
    'operations',
    'operator-install',
    'roles',
    'worker-admission',
  ],
} as const

/** For each suite, patterns for the names of its files, without `.test.ts`. None of them compiles another project. */
export const USUAL_FILES: Readonly<Record<string, readonly string[]>> = {
  unit: ['**/*'],
  sandbox: ['**/*'],
  processes: ['**/!(overload|dev-worker)'],
  'released-builds': ['last-release/*', 'upgrading/*'],
  'control-plane': [
    ...LOCAL_FILES['control-plane'].filter((name) => !['logins-process', 'operations'].includes(name)),
    'availability/outcomes/single-events',
    'availability/restore',
    'leak',
    'operator-process',
    'revocations/revocations',
  ],
  engines: ['account-sets/*', 'import/{mysql,postgresql}', 'kubectl-clients', 'minted'],
  browser: ['bundles', 'sandbox'],
  'plain-node': ['1-install/from-a-clone', '1-install/account-sets', '1-install/upgrade'],
}

const SELECTED_FILES: typeof USUAL_FILES = IS_LOCAL_RUN ? LOCAL_FILES : USUAL_FILES

export const usualFilesOf = (suite: string): string[] =>
  (SELECTED_FILES[suite] ?? []).map((name) => `test/${suite}/${name}.test.ts`)

/**
 * These files start first, in this order, so that none of them keeps its suite running after the other files have ended.
 * The shards of a suite take turns to get them.
 * In a fresh clone, vitest has no earlier durations and sorts by file size instead. `ci-logs/times` has the durations.
 */
export const LONGEST_FILES: readonly string[] = [
  'engines/account-sets/servers',
  'engines/account-sets/model',
  'engines/account-sets/escalation',
  'engines/import/clients',
  'engines/remedies',
  'released-builds/stored-data/formats-3-to-7',
  'released-builds/stored-data/formats-8-and-9',
  'released-builds/upgrading/from-0.12.0',
  'control-plane/contract-bundle',
  'control-plane/availability/outcomes/single-events',
  'control-plane/availability/outcomes/pairs',
  'control-plane/availability/restore',
  'control-plane/leak',
  'control-plane/revocations/revocations',
  'control-plane/unavailable-replica',
  'processes/client-package',
].map((name) => `test/${name}.test.ts`)

/** `npm test` runs a sample of the slowest tests, unless it is given a path, `TEST_SIZE` or `SOAK=1`. CI runs all of them. */
export const IS_SAMPLE = process.env.TEST_SIZE === 'sample'

/** The sample of a table or a loop is its first case and every fifth case after it. */
export const SAMPLE_EVERY = 5

/** For a slow loop within a test. */
export const LOOP_STEP = IS_SAMPLE ? SAMPLE_EVERY : 1

export const sampled = <T>(cases: readonly T[]): T[] => cases.filter((_, index) => index % LOOP_STEP === 0)

/**
 * The files whose tables are sampled, because each row builds an in-memory cluster or runs a whole command.
 * No test in them may depend on a row. That excludes the contract, which searches the output of earlier tests for leaks.
 */
export const SAMPLED_FILES: readonly string[] = [
  'unit/cli/{check,conversion,doctor,import,jobs,rotate}/**/*',
  'unit/controllers/logins/{consumer-lists,interrupted,responses}',
  'unit/controllers/operator/{operator,silent-connections,reconcile/**/*}',
  'unit/src/credentials/{secret/random-edits,view/*}',
  'unit/controllers/databases/admin-secret/password',
  'unit/src/platform/**/*',
  'unit/stored-data/*',
].map((name) => `test/${name}.test.ts`)
