/** The migration tools of docs/people/connecting-with-kubectl.md that CI runs. */
import { copyFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { cachedFolder, report } from './cache.ts'
import { goTools } from './go.ts'

/** Returns the folder of `migrate`, which has only the PostgreSQL driver. */
export const installGolangMigrate = (): Promise<string> => goTools('golang-migrate', 'tool', '', 'postgres')

/** Returns a `node_modules` folder. */
export async function installNodePgMigrate(): Promise<string> {
  const project = join(import.meta.dirname, 'npm/node-pg-migrate')
  const files = ['package.json', 'package-lock.json'].map((name) => join(project, name))
  const folder = await cachedFolder('node-pg-migrate', files, async (cwd) => {
    report('installing node-pg-migrate with npm (once)')
    for (const file of files) await copyFile(file, join(cwd, basename(file)))
    await succeed('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit'], { cwd })
  })
  return join(folder, 'node_modules')
}
