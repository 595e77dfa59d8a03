/** Reads an import folder. */
import { createReadStream } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { codeOf } from '../../../src/core/error-code.ts'
import { isObject, type Json, textAt } from '../../../src/core/json.ts'
import { parseManifests } from '../../../src/k8s/node-yaml.ts'
import { createTextReader, InputTooLargeError } from '../../shared/manifests/read-text.ts'
import { ImportError } from '../findings.ts'
import { derivePlan, isLegacyReadme } from '../legacy-folder.ts'
import { pathIn } from '../output/commands.ts'
import { FINAL_LOGINS_FILE, LOGINS_FILE } from '../output/manifests.ts'
import { PLAN_FILE, parsePlan, type StoredApplication, type StoredPlan } from '../stored-plan.ts'

/** Reads a text file. Undefined if it does not exist. */
export async function readIfPresent(path: string): Promise<string | undefined> {
  const readText = createTextReader()
  try {
    return await readText(createReadStream(path))
  } catch (error) {
    if (error instanceof InputTooLargeError) throw new ImportError(`${path} ${error.message}`)
    if (['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '')) return undefined
    throw new ImportError(
      `${path} cannot be read (${codeOf(error)}): check that it is a file that you may read`,
    )
  }
}

export async function readPlan(folder: string): Promise<StoredPlan> {
  const path = pathIn(folder, PLAN_FILE)
  const text = await readIfPresent(path)
  if (text !== undefined) return parsePlan(text, path)

  const readme = await readIfPresent(pathIn(folder, 'README.md'))
  if (readme !== undefined && isLegacyReadme(readme)) return readLegacyPlan(folder, readme)
  const isImport = (await readIfPresent(pathIn(folder, 'accountset.yaml'))) !== undefined
  const advice = isImport
    ? "restore the folder's files as import wrote them"
    : 'give the folder that "mintonce import" has written'
  throw new ImportError(`${path} does not exist: ${advice}`)
}

async function readLegacyPlan(folder: string, readme: string): Promise<StoredPlan> {
  const manifestsIn = (file: string) => readManifests(pathIn(folder, file))
  const names = await readdir(pathIn(folder, 'patches')).catch(() => [])
  const patches = await Promise.all(
    names.filter((name) => name.endsWith('.yaml')).map((name) => manifestsIn(`patches/${name}`)),
  )
  return derivePlan({
    path: folder,
    readme,
    accountSetText: (await readIfPresent(pathIn(folder, 'accountset.yaml'))) ?? '',
    manifests: [...(await manifestsIn('accountset.yaml')), ...(await manifestsIn(LOGINS_FILE))],
    patches: patches.flat(),
  })
}

/** Parses the objects in a manifest file. `path` is only for messages. */
export function parseFile(text: string, path: string): readonly Json[] {
  try {
    return parseManifests(text, () => undefined).filter(isObject)
  } catch (error) {
    throw new ImportError(
      `${path} ${error instanceof Error ? error.message : 'is not valid YAML'}. Correct the file`,
    )
  }
}

/** Reads the objects in a manifest file. Empty if it does not exist. */
export const readManifests = async (path: string): Promise<readonly Json[]> =>
  parseFile((await readIfPresent(path)) ?? '', path)

export const isLoginOf = (
  { namespace, login }: Pick<StoredApplication, 'namespace' | 'login'>,
  object: unknown,
): boolean =>
  textAt(object, 'kind') === 'Login' &&
  textAt(object, 'metadata', 'name') === login &&
  textAt(object, 'metadata', 'namespace') === namespace

/** The Login of a kept user, with any edits. */
export async function readLoginManifest(folder: string, application: StoredApplication): Promise<Json> {
  for (const file of [LOGINS_FILE, FINAL_LOGINS_FILE]) {
    const login = (await readManifests(pathIn(folder, file))).find((object) => isLoginOf(application, object))
    if (login) return login
  }
  throw new ImportError(
    `${pathIn(folder, FINAL_LOGINS_FILE)} has no Login ${application.namespace}/${application.login}: restore the file as import wrote it`,
  )
}
