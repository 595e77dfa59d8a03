import { existsSync } from 'node:fs'
import { glob, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { cacheFolder, report, withLock } from './cache.ts'
import { installed } from './path.ts'

const MICROMAMBA_GUIDE = 'https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html'

/** Installs packages such as `etcd=3.4.16` from conda-forge into the cache, once. Returns the folder of their programs. */
export async function fromCondaForge(...packages: readonly string[]): Promise<string> {
  // Not `cachedFolder`: an environment contains its own path, so it cannot be renamed.
  const prefix = join(cacheFolder(), `conda-${packages.join('_').replaceAll('=', '-')}`)
  const finished = join(prefix, '.finished')
  if (existsSync(finished)) return join(prefix, 'bin')

  await withLock('conda', async () => {
    if (existsSync(finished)) return
    report(`installing ${packages.join(', ')} from conda-forge (once)`)
    await rm(prefix, { recursive: true, force: true })
    await createEnvironment(prefix, packages)
    await writeFile(finished, '')
  })
  return join(prefix, 'bin')
}

/** Puts one package into a new folder, without its dependencies. */
export const unpackFromCondaForge = (name: string, prefix: string): Promise<void> =>
  withLock('conda', () => createEnvironment(prefix, [name], ['--no-deps']))

async function createEnvironment(prefix: string, packages: readonly string[], flags: readonly string[] = []) {
  const wanted = packages.join(', ')
  if (!installed('micromamba')) {
    throw new Error(
      `cannot install ${wanted} from conda-forge: micromamba is not on the PATH. It is a single program that does not need root. ` +
        `Run "brew install micromamba", or see ${MICROMAMBA_GUIDE}`,
    )
  }
  const create = ['create', '--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge']
  await succeed('micromamba', [...create, ...flags, ...packages]).catch((cause: Error) => {
    throw new Error(
      `cannot install ${wanted} from conda-forge. If it has no build for ${process.platform}-${process.arch}, ` +
        `install that version another way and add it to the PATH. ${cause.message}`,
      { cause },
    )
  })
}

/** The files of one installed package, relative to the environment's prefix. */
export async function listCondaFiles(prefix: string, name: string): Promise<readonly string[]> {
  for await (const record of glob(join(prefix, 'conda-meta', `${name}-[0-9]*.json`)))
    return JSON.parse(await readFile(record, 'utf8')).files
  throw new Error(`${prefix} has no package ${name}`)
}
