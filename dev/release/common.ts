import { execFile } from 'node:child_process'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

export const ROOT = join(import.meta.dirname, '../..')

export const scratchFolder = () => mkdtempDisposable(join(tmpdir(), 'mintonce-release.'))

/** Runs a program and returns its output. Throws if it fails. */
export async function run(program: string, args: readonly string[], cwd = ROOT): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { cwd }).catch((error) => {
    throw error.code === 'ENOENT' ? new Error(`${program} is needed, and is not on the PATH`) : error
  })
  return stdout
}

/** The text under a heading such as `## [1.2.3]`. Throws if there is none. */
export function sectionOf(changelog: string, name: string): string {
  const section = changelog.split(/^## /m).find((each) => each.startsWith(`[${name}]`))
  const text = section?.replace(/.*/, '').trim()
  if (!text) throw new Error(`CHANGELOG.md has no entries under "## [${name}]"`)
  return text
}
