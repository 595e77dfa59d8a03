import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { command, succeed } from '../processes/command.ts'
import { cachedFolder } from './cache.ts'
import { fromDebian } from './debian.ts'

/** Returns the interpreter of a cached virtual environment that has the packages of a requirements file. */
export async function pythonWith(name: string, requirements: string): Promise<string> {
  const folder = await cachedFolder(name, [requirements], async (folder) => {
    await requirePython()
    await succeed('python3', ['-m', 'venv', folder])
    await succeed(join(folder, 'bin/python'), ['-m', 'pip', 'install', '--quiet', '-r', requirements])
  })
  return join(folder, 'bin/python')
}

/** Makes sure that `python3 -m venv` works, after installing from Debian what is missing. Throws what to do where it cannot. */
export async function requirePython(): Promise<void> {
  if (await makesVenvs()) return
  await fromDebian(['python3-venv'])
  if (!(await makesVenvs()))
    throw new Error('python3-venv is installed, and python3 -m venv fails all the same')
}

/** Debian's python3 has the module `venv`, and not what it needs: only trying it says so. */
async function makesVenvs(): Promise<boolean> {
  const folder = join(tmpdir(), `mintonce-venv.${process.pid}`)
  const tried = await command('python3', ['-m', 'venv', folder]).catch(() => undefined)
  await rm(folder, { recursive: true, force: true })
  return tried?.code === 0
}
