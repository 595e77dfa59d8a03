import { cp, mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { CURL } from '../processes/cli.ts'
import { command, succeed } from '../processes/command.ts'
import { ROOT } from '../root.ts'
import { BUILD_FILES, SOURCE_FOLDERS } from '../tools/build-files.ts'
import { ownBuild } from '../tools/own-build.ts'
import { type BlockId, codeOf, fencesIn } from './code.ts'
import { readPage } from './page.ts'

/** `cluster`: the API server is enough. `served`: the function answers as well. `pods`: it needs a node. */
type Mark = 'cluster' | 'served' | 'pods'

/** A page of the documentation, followed by somebody with a terminal of their own. */
export interface Followed {
  /** A clone after `npm ci`, as far as the commands of a page use it. */
  readonly folder: string
  /** Pastes the blocks with these ids into one shell, and returns what they print. Throws at the first failure. */
  readonly run: (...ids: readonly BlockId[]) => Promise<string>
  /** The ids of the page's blocks that have not been run: all of them, or those that start with `#topic-`. */
  readonly left: (topic?: string) => readonly BlockId[]
  readonly remove: () => Promise<void>
}

const FOLDERS = ['deploy', 'knative', 'docs', 'bin', 'examples', ...SOURCE_FOLDERS, 'dev']

export async function makeClone(): Promise<Pick<Followed, 'folder' | 'remove'>> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-clone.'))
  // Node's own `cp` takes seven times the CPU time for these many files.
  await succeed('cp', ['-R', ...FOLDERS, folder], { cwd: ROOT })
  for (const name of BUILD_FILES) await cp(join(ROOT, name), join(folder, name))
  await symlink(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
  return { folder, remove: () => rm(folder, { recursive: true, force: true, maxRetries: 3 }) }
}

/** Makes `npm run build` copy the tests' own build. After `unset -f npm`, it really builds. */
const npmStandIn = async (): Promise<string> => `npm() {
  if [ "$*" != 'run build' ]; then command npm "$@"; return; fi
  rm -rf dist && cp -R '${await ownBuild()}' dist
}\n`

/** `replace`: changes what a block says, where this machine has something else in its place. */
export async function follow(
  path: string,
  plane: { readonly kubeconfig: string; readonly binaries: { readonly kubectl: string } },
  replace: (block: string) => string = (block) => block,
  followed: readonly Mark[] = ['cluster', 'served'],
): Promise<Followed> {
  const { text } = await readPage(path)
  const { folder, remove } = await makeClone()
  const left = new Set(
    fencesIn(text).flatMap(({ mark, id }) => (id && followed.some((each) => each === mark) ? id : [])),
  )
  const env = {
    KUBECONFIG: plane.kubeconfig,
    KUBECACHEDIR: join(folder, '.kube/cache'),
    KUBERC: 'off',
    npm_config_update_notifier: 'false',
    PATH: `${dirname(process.execPath)}:${dirname(plane.binaries.kubectl)}:${process.env.PATH}`,
  }
  return {
    folder,
    run: async (...ids) => {
      const script = replace(codeOf(...ids))
      const standIns = script.includes('npm run build') ? `${CURL}${await npmStandIn()}` : CURL
      const { code, stdout, stderr } = await command(
        'bash',
        ['-euo', 'pipefail', '-c', `${standIns}${script}`],
        {
          cwd: folder,
          env,
        },
      )
      if (code !== 0) throw new Error(`${ids} ended with ${code}:\n${script}\n${stdout}${stderr}`)
      for (const id of ids) left.delete(id)
      return stdout
    },
    left: (topic) => [...left].filter((id) => topic === undefined || id.startsWith(`#${topic}-`)),
    remove,
  }
}
