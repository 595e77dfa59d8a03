/** Reads an import's folder. */
import { readFile } from 'node:fs/promises'
import { codeOf } from '../../core/error-code.ts'
import { isObject, type Json, textAt } from '../../core/json.ts'
import { parseManifests } from '../../k8s/node-yaml.ts'
import { ImportError } from '../findings.ts'
import { pathIn } from '../output/commands.ts'
import { FINAL_LOGINS_FILE, LOGINS_FILE } from '../output/manifests.ts'
import { type ImportRecord, parseRecord, RECORD_FILE, type RecordedApplication } from '../record.ts'

/** Undefined if the file does not exist. */
export async function readIfPresent(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '')) return undefined
    throw new ImportError(`${path} cannot be read (${codeOf(error)})`)
  }
}

export async function readRecord(folder: string): Promise<ImportRecord> {
  const path = pathIn(folder, RECORD_FILE)
  const text = await readIfPresent(path)
  if (text !== undefined) return parseRecord(text, path)
  throw new ImportError(`${path} does not exist: give the folder that "mintonce import" has written`)
}

/** Empty if the file does not exist. */
export async function readManifests(path: string): Promise<readonly Json[]> {
  const text = await readIfPresent(path)
  try {
    return parseManifests(text ?? '', () => undefined).filter(isObject)
  } catch (error) {
    throw new ImportError(`${path} ${error instanceof Error ? error.message : 'is not valid YAML'}`)
  }
}

export const isLoginOf = ({ namespace, login }: RecordedApplication, object: unknown): boolean =>
  textAt(object, 'kind') === 'Login' &&
  textAt(object, 'metadata', 'name') === login &&
  textAt(object, 'metadata', 'namespace') === namespace

/** The Login of a kept user, with any edits. */
export async function readLoginManifest(folder: string, application: RecordedApplication): Promise<Json> {
  for (const file of [LOGINS_FILE, FINAL_LOGINS_FILE]) {
    const login = (await readManifests(pathIn(folder, file))).find((object) => isLoginOf(application, object))
    if (login) return login
  }
  throw new ImportError(
    `${pathIn(folder, FINAL_LOGINS_FILE)} has no Login ${application.namespace}/${application.login}: restore the file as import wrote it`,
  )
}
