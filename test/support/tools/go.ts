import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { command, succeed } from '../processes/command.ts'
import { cachedFolder, report } from './cache.ts'
import { fromCondaForge } from './conda.ts'
import { installed } from './path.ts'

const NEEDED_MINOR = 26

/**
 * No inlining, no debug information and a lazy garbage collector: here the time of the first build matters most.
 * Builds with the same flags share their compiled packages.
 */
export const FAST_BUILD = {
  GOFLAGS: `${process.env.GOFLAGS ?? ''} -buildvcs=false -trimpath '-gcflags=all=-l -dwarf=false'`,
  CGO_ENABLED: '0',
  GOGC: '400',
}

/**
 * Builds the tools of the Go module in `go/`, once, and returns the folder with the programs.
 * Its go.mod pins the versions. The pattern `tool` means all of them. `tags` are build tags, separated by commas.
 */
export async function goTools(module: string, tool = 'tool', ldflags = '', tags = ''): Promise<string> {
  const cwd = join(import.meta.dirname, 'go', module)
  const files = (await readdir(cwd, { recursive: true })).filter((name) => /^go\.(mod|sum)$|\.go$/.test(name))
  const inputs = files.toSorted().map((name) => join(cwd, name))
  return cachedFolder(`go-${module}-${basename(tool)}`, inputs, async (folder) => {
    report(`building ${tool === 'tool' ? module : tool} from Go modules (a few minutes, once)`)
    const args = ['build', `-tags=${tags}`, '-ldflags', `-s -w ${ldflags}`, '-o', `${folder}/`, tool]
    await go(args, cwd, FAST_BUILD)
  })
}

/** A path in a dependency of that module, so that manifests and programs have the same version. */
export async function goSource(module: string, dependency: string, path: string): Promise<string> {
  const cwd = join(import.meta.dirname, 'go', module)
  const { Dir } = JSON.parse(await go(['mod', 'download', '-json', dependency], cwd))
  if (!existsSync(join(Dir, path))) throw new Error(`${dependency} has no ${path}`)
  return join(Dir, path)
}

/** Runs the `go` on the PATH if it is recent enough, and otherwise the one from conda-forge. Returns its stdout. */
export async function go(
  args: readonly string[],
  cwd: string,
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const path = (await hasRecentGo()) ? 'go' : join(await fromCondaForge(`go-nocgo=1.${NEEDED_MINOR}`), 'go')
  // A module may require a newer release, and an activated conda environment sets this variable to `local`.
  return succeed(path, args, { cwd, env: { GOTOOLCHAIN: 'auto', ...env } })
}

async function hasRecentGo(): Promise<boolean> {
  if (!installed('go')) return false
  const { stdout } = await command('go', ['env', 'GOVERSION'])
  const [, major, minor] = /^go(\d+)\.(\d+)/.exec(stdout) ?? []
  return Number(major) > 1 || Number(minor) >= NEEDED_MINOR
}
