/** Programs of Debian 13, which run on Debian 12 without a container. */
import { globSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { succeed } from '../processes/command.ts'
import { cachedFolder } from './cache.ts'
import type { Unpackable } from './debian.ts'

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg'
const LIBRARIES = 'usr/lib/x86_64-linux-gnu'

/** Unpacks packages with their dependencies into the cache, once, and returns the folder that stands for `/`. */
export const unpackedFromDebian13 = (name: string, { packages, programs }: Unpackable): Promise<string> =>
  cachedFolder(`debian-13-${name}`, [], async (root) => {
    const apt = join(root, 'apt')
    for (const file of await download(packages, apt)) await succeed('dpkg-deb', ['--extract', file, root])
    await rm(apt, { recursive: true })
    for (const program of programs) await useUnpackedLibraries(root, join(root, program))
  })

/** apt keeps its sources, lists and downloads in `folder`, and sees an empty system. The machine's own stay as they are. */
async function download(packages: readonly string[], folder: string): Promise<readonly string[]> {
  for (const each of ['lists', 'archives']) await mkdir(join(folder, each, 'partial'), { recursive: true })
  const sources = join(folder, 'sources.list')
  await writeFile(sources, `deb [signed-by=${KEYRING}] ${await findMirror()} trixie main\n`)
  const options = [
    `Dir::Etc::SourceList=${sources}`,
    'Dir::Etc::SourceParts=/dev/null',
    `Dir::State=${folder}`,
    'Dir::State::status=/dev/null',
    `Dir::Cache=${folder}`,
    'Debug::NoLocking=true',
  ].flatMap((option) => ['-o', option])
  const aptGet = (...args: readonly string[]) => succeed('apt-get', [...options, '-qq', ...args])
  await aptGet('update', '--error-on=any')
  await aptGet('install', '--download-only', '--no-install-recommends', ...packages)
  return globSync(join(folder, 'archives', '*.deb'))
}

/** Where this machine gets Debian's packages. It need not have any package list yet. */
async function findMirror(): Promise<string> {
  const format = ['--no-release-info', '--format', '$(RELEASE) $(COMPONENT) $(REPO_URI)']
  const sources = await succeed('apt-get', ['indextargets', ...format])
  const mirror = /^(?:bookworm|trixie) main (\S+)$/m.exec(sources)?.[1]
  if (mirror === undefined) throw new Error('apt has no source for Debian 12 or 13')
  return mirror
}

/** The program needs a newer C library than the machine's. So a script takes its place, and starts it with that one. */
async function useUnpackedLibraries(root: string, program: string): Promise<void> {
  await rename(program, `${program}.real`)
  const script = `#!/bin/sh
libraries="$(dirname "$0")/${relative(dirname(program), join(root, LIBRARIES))}"
exec "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" "$0.real" "$@"
`
  await writeFile(program, script, { mode: 0o755 })
}
