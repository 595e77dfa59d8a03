/** Updates logins.yaml for a kept user, so that reapplying the folder is a no-op. Manual edits are preserved. */

import { randomUUID } from 'node:crypto'
import { realpath, rename, rm, writeFile } from 'node:fs/promises'
import { isSeq, parseAllDocuments } from 'yaml'
import { UNTIL_FINISH } from '../../../controllers/core/stored-phrases.ts'
import { codeOf } from '../../../src/core/error-code.ts'
import { at, textsOf } from '../../../src/core/json.ts'
import { ImportError } from '../findings.ts'
import { pathIn } from '../output/commands.ts'
import { FINAL_LOGINS_FILE, LOGINS_FILE } from '../output/manifests.ts'
import { flow } from '../output/yaml.ts'
import { isLoginOf, parseFile, readIfPresent, readLoginManifest } from '../verify/folder.ts'
import type { ApplicationState } from '../verify/state.ts'

const findLogin = (text: string, application: ApplicationState) =>
  parseAllDocuments(text).find((document) => isLoginOf(application, document.toJS({ maxAliasCount: -1 })))

const withUnixLineEnds = (text = ''): string => text.replaceAll('\r\n', '\n')

/** Returns the new text of logins.yaml, or undefined if it is up to date. It writes nothing. */
export async function editLoginsFile(
  folder: string,
  application: ApplicationState,
): Promise<string | undefined> {
  const { namespace, login, strategy, accounts } = application
  const path = pathIn(folder, LOGINS_FILE)
  const original = (await readIfPresent(path)) ?? ''
  const readLogin = (text: string) => parseFile(text, path).find((object) => isLoginOf(application, object))
  const hasLogin = readLogin(original) !== undefined
  // If the Login is now deployed from elsewhere, that would undo the change.
  if (!hasLogin && strategy !== 'keep')
    throw new ImportError(
      `${path} has no Login ${namespace}/${login}, so nothing was changed. Put it back with its metadata.namespace, or change it yourself as in ${pathIn(folder, FINAL_LOGINS_FILE)}`,
    )

  const before = withUnixLineEnds(original)
  const withLogin = hasLogin ? before : await appendLogin(before, folder, application)
  const after = withoutNotes(withAllCredentials(withLogin, application), application)
  const wanted = accounts.map(({ credential }) => credential)
  const listed = textsOf(at(readLogin(after), 'spec', 'credentials', 'names'))
  if (!wanted.every((name) => listed.includes(name)))
    throw new ImportError(
      `${path} cannot be updated, so nothing was changed. Write spec.credentials.names of the Login ${namespace}/${login} as a plain list`,
    )
  if (after === before) return undefined
  return original.includes('\r\n') ? after.replaceAll('\n', '\r\n') : after
}

/**
 * Updates logins.yaml, and returns whether the file has changed. An interruption leaves either the old file or the new
 * one.
 */
export async function updateLoginsFile(folder: string, application: ApplicationState): Promise<boolean> {
  const text = await editLoginsFile(folder, application)
  if (text === undefined) return false
  const path = pathIn(folder, LOGINS_FILE)
  const target = await realpath(path).catch(() => path)
  const temporary = `${target}.${randomUUID()}`
  try {
    await writeFile(temporary, text)
    await rename(temporary, target)
    return true
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined)
    throw new ImportError(
      `${path} cannot be written (${codeOf(error)}), so the old password of ${application.oldUsername} was not revoked. Make the folder writable, and run this command again`,
    )
  }
}

async function appendLogin(text: string, folder: string, application: ApplicationState): Promise<string> {
  // This call throws an explanation if the final Logins file is not valid, or lacks the Login.
  await readLoginManifest(folder, application)
  const final = withUnixLineEnds(await readIfPresent(pathIn(folder, FINAL_LOGINS_FILE)))
  const [start, , end] = findLogin(final, application)?.contents?.range ?? []
  const hasDocuments = parseAllDocuments(text).some(({ contents }) => contents !== null)
  return `${text.replace(/(?<=[^\n])$/, '\n')}${hasDocuments ? '---\n' : ''}${final.slice(start, end)}`
}

function withAllCredentials(text: string, application: ApplicationState): string {
  const names = findLogin(text, application)?.getIn(['spec', 'credentials', 'names'], true)
  const wanted = application.accounts.map(({ credential }) => credential)
  if (!isSeq(names) || !names.range || wanted.every((name) => names.toJSON().includes(name))) return text
  const [start, end] = names.range
  const old = text.slice(start, end)
  // A block list may be indented like its key, which a flow list must not be.
  const list = old.startsWith('[') ? flow(wanted) : `  ${flow(wanted)}${/\s*$/.exec(old)?.[0]}`
  return `${text.slice(0, start)}${list}${text.slice(end)}`
}

function withoutNotes(text: string, { login, accounts }: ApplicationState): string {
  const first = accounts[0]?.credential
  const notes = [
    `${UNTIL_FINISH} the Login ${login} `,
    `${UNTIL_FINISH} do not list ${first}.`,
    // From version 0.5.0.
    `# ${first} holds the present password,`,
  ]
  const isNote = (line: string) => notes.some((note) => line.trim().startsWith(note))
  return text
    .split('\n')
    .filter((line) => !isNote(line))
    .join('\n')
}
