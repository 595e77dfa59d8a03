/** The last release, and the global setup of test/released-builds, which builds the working tree. */

import { cp, mkdtempDisposable, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { succeed } from '../processes/command.ts'
import { ROOT } from '../root.ts'
import { SOURCE_FOLDERS } from './build-files.ts'
import { cachedFolder, report } from './cache.ts'
import { program } from './programs.ts'

/** The commit from which every upgrade is tested, and with which the benchmark compares. */
export const LAST_RELEASE = 'fd5cd07e'
/** Names its folder in test/released-builds/programs. */
export const LAST_RELEASE_NUMBER = '0.12.0'

export type Release = typeof LAST_RELEASE
export type Version = Release | 'today'

declare module 'vitest' {
  /** The folder of the working tree's build, the paths of two programs, and Node's compile cache. */
  interface ProvidedContext extends Record<'today' | 'kubectl' | 'helm' | 'compileCache', string> {}
}

const build = (cwd: string) => succeed(process.execPath, ['dev/build.ts'], { cwd })

/** Uses the release's own lockfile and build script. */
export const buildRelease = (commit: Release) =>
  cachedFolder(`release-${commit}`, [], async (cwd) => {
    report(`building mintonce ${commit} (once)`)
    const archive = join(cwd, 'source.tar')
    await succeed('git', ['archive', '--output', archive, commit], { cwd: ROOT }).catch((cause) => {
      throw new Error(`cannot read commit ${commit}: in a shallow clone, run git fetch --unshallow`, {
        cause,
      })
    })
    await succeed('tar', ['-xf', archive], { cwd })
    await succeed('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd })
    await build(cwd)
    for (const path of [archive, join(cwd, 'node_modules')]) await rm(path, { recursive: true })
  })

const SOURCES = [
  ...SOURCE_FOLDERS,
  'dev',
  'deploy',
  'knative',
  'examples',
  'package.json',
  'tsconfig.json',
  'tsconfig.client.json',
]

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  for (const name of ['kubectl', 'helm'] as const) project.provide(name, await program(name))

  // A copy, because another suite may be using dist/.
  const today = await mkdtempDisposable(join(tmpdir(), 'mintonce-today.'))
  for (const name of SOURCES)
    await cp(join(ROOT, name), join(today.path, name), { recursive: true, verbatimSymlinks: true })
  await symlink(join(ROOT, 'node_modules'), join(today.path, 'node_modules'))
  await build(today.path)
  project.provide('today', today.path)
  // Hundreds of short processes then compile each bundle only once.
  project.provide('compileCache', join(today.path, 'compile-cache'))
  return today.remove
}
