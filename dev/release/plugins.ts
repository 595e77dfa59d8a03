import { hash } from 'node:crypto'
import { cp, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { VERSION } from '../../src/version.ts'
import { bundle } from '../bundles.ts'
import { ROOT, run, scratchFolder } from './common.ts'
import { writeThirdParty } from './third-party.ts'

const PLUGINS = {
  mint: 'Mint a password that is shown only once',
  revoke: 'Replace a password with one that is never shown',
}

/** Writes the archives of the kubectl plugins into `out`, and a krew manifest for each plugin. */
export async function writePlugins(out: string, homepage: string): Promise<void> {
  await using scratch = await scratchFolder()
  const folder = scratch.path
  const entryPoints = Object.keys(PLUGINS).map((name) => `cli/kubectl/kubectl-${name}.ts`)
  const { inputs } = await bundle('plugins', folder, { entryPoints, legalComments: 'eof' })
  await writeFile(join(folder, 'package.json'), '{"type":"module"}\n')
  await cp(join(ROOT, 'LICENSE'), join(folder, 'LICENSE'))
  await writeThirdParty(join(folder, 'third-party'), Object.keys(inputs))

  async function pack(name: string, systems: readonly string[]) {
    const file = `kubectl-plugins-${name}.tar.gz`
    await run('tar', ['-czf', join(out, file), ...(await readdir(folder))], folder)
    return {
      selector: { matchExpressions: [{ key: 'os', operator: 'In', values: systems }] },
      uri: `${homepage}/releases/download/v${VERSION}/${file}`,
      sha256: hash('sha256', await readFile(join(out, file))),
    }
  }

  const unix = await pack('linux-macos', ['linux', 'darwin'])
  // Windows on Arm runs amd64 programs too.
  const build = ['GOOS=windows', 'GOARCH=amd64', 'go', 'build', '-trimpath', '-ldflags=-s -w', '-o']
  for (const name of Object.keys(PLUGINS))
    await run('env', [...build, join(folder, `kubectl-${name}.exe`), 'dev/release/launcher.go'])
  // The launchers contain the Go runtime. Not every installation of Go includes its license file.
  await cp(join(import.meta.dirname, 'go-license.txt'), join(folder, 'third-party/go/LICENSE'))
  const windows = await pack('windows', ['windows'])

  for (const [name, shortDescription] of Object.entries(PLUGINS)) {
    const spec = {
      version: `v${VERSION}`,
      homepage,
      shortDescription,
      caveats: 'Needs Node.js 26 or newer on the PATH, and mintonce in the cluster.',
      platforms: [
        { ...unix, bin: `kubectl-${name}.js` },
        { ...windows, bin: `kubectl-${name}.exe` },
      ],
    }
    const apiVersion = 'krew.googlecontainertools.github.com/v1alpha2'
    await writeFile(
      join(out, `${name}.yaml`),
      stringify({ apiVersion, kind: 'Plugin', metadata: { name }, spec }),
    )
  }
}
