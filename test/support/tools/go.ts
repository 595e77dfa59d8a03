import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { command, succeed } from '../processes/command.ts'
import { cachedFolder, report } from './cache.ts'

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
 * Its go.mod pins the versions. The pattern `tool` means all of them.
 */
export async function goTools(module: string, tool = 'tool', ldflags = ''): Promise<string> {
  const cwd = join(import.meta.dirname, 'go', module)
  const files = (await readdir(cwd, { recursive: true })).filter((name) => /^go\.(mod|sum)$|\.go$/.test(name))
  const inputs = files.toSorted().map((name) => join(cwd, name))
  return cachedFolder(`go-${module}-${basename(tool)}`, inputs, async (folder) => {
    await requireGo()
    report(`building ${tool === 'tool' ? module : tool} from Go modules (a few minutes, once)`)
    const args = ['build', '-ldflags', `-s -w ${ldflags}`, '-o', `${folder}/`, tool]
    await succeed('go', args, { cwd, env: FAST_BUILD })
  })
}

/** A path in a dependency of that module, so that manifests and programs have the same version. */
export async function goSource(module: string, dependency: string, path: string): Promise<string> {
  await requireGo()
  const cwd = join(import.meta.dirname, 'go', module)
  const { Dir } = JSON.parse(await succeed('go', ['mod', 'download', '-json', dependency], { cwd }))
  if (!existsSync(join(Dir, path))) throw new Error(`${dependency} has no ${path}`)
  return join(Dir, path)
}

async function requireGo(): Promise<void> {
  const needed = `Go 1.${NEEDED_MINOR} or newer is needed for the test cluster`
  const answer = await command('go', ['env', 'GOVERSION']).catch((error: unknown) => {
    throw new Error(`${needed}: \`go\` cannot be run`, { cause: error })
  })
  const version = answer.stdout.trim()
  const [, major, minor] = /^go(\d+)\.(\d+)/.exec(version) ?? []
  if (answer.code === 0 && (Number(major) > 1 || Number(minor) >= NEEDED_MINOR)) return
  throw new Error(`${needed}: found ${version || answer.stderr.trim()}`)
}
