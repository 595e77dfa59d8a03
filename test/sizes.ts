/**
 * CI has two sizes. `.ci/run full` runs every test file, and `.ci/run` runs the ones that are listed here.
 * docs/testing.md says how to choose.
 */

/** `.ci/run` sets this variable. Without it, a suite's command runs the whole suite. */
export const IS_USUAL_RUN = process.env.TEST_SIZE === 'usual'

/** For each suite, patterns for the names of its files, without `.test.ts`. None of them compiles another project. */
export const USUAL_FILES: Readonly<Record<string, readonly string[]>> = {
  unit: ['**/*'],
  sandbox: ['**/*'],
  processes: ['**/*'],
  'released-builds': ['last-release/*'],
  'control-plane': [
    'admission-policy',
    'aggregator',
    'check-agrees',
    'chosen-namespaces',
    'contract-bundle',
    'expiry',
    'import',
    'kubectl',
    'kubectl-plugins',
    'logins',
    'logins-install',
    'logins-process',
    'operations',
    'operator-install',
    'operator-process',
  ],
  engines: ['account-sets/*', 'import/*', 'kubectl-clients', 'minted'],
  browser: ['bundles', 'sandbox'],
  'plain-node': ['1-install/from-a-clone', '2-use/account-sets', '2-use/existing-django'],
}

export const usualFilesOf = (suite: string): string[] =>
  (USUAL_FILES[suite] ?? []).map((name) => `test/${suite}/${name}.test.ts`)
