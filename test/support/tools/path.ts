/** Programs that this machine already has. */
import { existsSync, realpathSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { command } from '../processes/command.ts'

/** The path of a program in `KUBEBUILDER_ASSETS` or on `PATH`. */
export const installed = (name: string): string | undefined =>
  [process.env.KUBEBUILDER_ASSETS ?? '', ...(process.env.PATH ?? '').split(delimiter)]
    .filter((folder) => folder !== '')
    .map((folder) => join(folder, name))
    .find((path) => existsSync(path))

/**
 * The folder of the installation that the program on `PATH` belongs to, if it also has all the `companions`, and if
 * the output of `--version` contains `version`.
 */
export async function findInstallation(
  name: string,
  version: string,
  companions: readonly string[],
): Promise<string | undefined> {
  const path = installed(name)
  if (path === undefined) return undefined
  const { stdout } = await command(path, ['--version'])
  if (!stdout.includes(version)) return undefined
  const folder = dirname(realpathSync(path))
  return companions.every((companion) => existsSync(join(folder, companion))) ? folder : undefined
}
