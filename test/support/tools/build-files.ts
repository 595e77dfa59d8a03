export const SOURCE_FOLDERS = ['src', 'controllers', 'cli'] as const

/** What a clone needs beside `SOURCE_FOLDERS`, `dev` and `node_modules` for `npm run build`, by their paths from the root. */
export const BUILD_FILES = [
  'package.json',
  'tsconfig.json',
  'tsconfig.client.json',
  'deploy/logins/crd.yaml',
  'deploy/operator/crd.yaml',
] as const
