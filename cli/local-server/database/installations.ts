/** Finds the PostgreSQL servers that are installed on this machine. */
import { existsSync, globSync } from 'node:fs'
import { delimiter, isAbsolute, join } from 'node:path'

/**
 * The glob patterns of the directories where packages install the server. Debian and Homebrew keep each major version
 * in its own directory, outside the PATH.
 */
const PACKAGE_DIRECTORIES = [
  '/usr/lib/postgresql/*/bin',
  '/opt/homebrew/opt/postgresql*/bin',
  '/usr/local/opt/postgresql*/bin',
  '/home/linuxbrew/.linuxbrew/opt/postgresql*/bin',
]

/** The programs that an installation must have. A client package, such as Homebrew's libpq, has only some of these. */
const PROGRAMS = ['initdb', 'pg_ctl', 'postgres']

const newestFirst = (a: string, b: string): number => b.localeCompare(a, 'en', { numeric: true })

/** The directories that contain a server, in order of preference. */
export function findInstallations(
  path = process.env.PATH ?? '',
  patterns: readonly string[] = PACKAGE_DIRECTORIES,
): readonly string[] {
  const onPath = path.split(delimiter).filter(isAbsolute)
  const packaged = patterns.flatMap((pattern) => globSync(pattern).sort(newestFirst))
  return [...new Set([...onPath, ...packaged])].filter((directory) =>
    PROGRAMS.every((program) => existsSync(join(directory, program))),
  )
}
