/**
 * CI has two sizes. `.ci/run full` runs every test file, and `.ci/run` runs the ones that are listed here.
 * docs/contributing/testing.md says how to choose.
 */

/** `npm run test:databases` and `npm run test:api-server` run a part of the usual run. */
const IS_LOCAL_RUN = process.env.TEST_SIZE === 'local'

/** Without `TEST_SIZE`, which `.ci/run` and those two scripts set, a suite's command runs the whole suite. */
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
    'worker-admission',
  ],
} as const

/** For each suite, patterns for the names of its files, without `.test.ts`. None of them compiles another project. */
export const USUAL_FILES: Readonly<Record<string, readonly string[]>> = {
  unit: ['**/*'],
  sandbox: ['**/*'],
  processes: ['**/*'],
  'released-builds': ['last-release/*'],
  'control-plane': [
    ...LOCAL_FILES['control-plane'],
    'availability/outcomes/single-events',
    'operator-process',
  ],
  engines: [...LOCAL_FILES.engines, 'kubectl-clients', 'minted'],
  browser: ['bundles', 'sandbox'],
  'plain-node': ['1-install/from-a-clone', '2-use/account-sets'],
}

const SELECTED_FILES: typeof USUAL_FILES = IS_LOCAL_RUN ? LOCAL_FILES : USUAL_FILES

export const usualFilesOf = (suite: string): string[] =>
  (SELECTED_FILES[suite] ?? []).map((name) => `test/${suite}/${name}.test.ts`)
