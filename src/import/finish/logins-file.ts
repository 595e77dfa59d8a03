/** Brings logins.yaml up to date for a kept user, so that applying the folder again changes nothing. It keeps the user's edits. */

import { rename, writeFile } from 'node:fs/promises'
import { isNode, parseAllDocuments } from 'yaml'
import { codeOf } from '../../core/error-code.ts'
import { UNTIL_FINISH } from '../../manifests/files.ts'
import { ImportError } from '../findings.ts'
import { pathIn } from '../output/commands.ts'
import { FINAL_LOGINS_FILE, LOGINS_FILE } from '../output/manifests.ts'
import { flow } from '../output/yaml.ts'
import { isLoginOf, readIfPresent, readLoginManifest } from '../verify/folder.ts'
import type { ApplicationState } from '../verify/state.ts'

const findLogin = (text: string, application: ApplicationState) =>
  parseAllDocuments(text).find((document) => isLoginOf(application, document.toJS()))

/** Returns whether the file has changed. */
export async function updateLoginsFile(folder: string, application: ApplicationState): Promise<boolean> {
  // It stops with an explanation if a file is not valid, or lacks the Login.
  await readLoginManifest(folder, application)
  const path = pathIn(folder, LOGINS_FILE)
  const before = (await readIfPresent(path)) ?? ''
  const withLogin = findLogin(before, application) ? before : await appendLogin(before, folder, application)
  const after = withoutNotes(withAllCredentials(withLogin, application), application)
  if (after === before) return false
  try {
    await writeFile(`${path}.new`, after)
    await rename(`${path}.new`, path)
    return true
  } catch (error) {
    throw new ImportError(
      `${path} cannot be written (${codeOf(error)}), so the old password of ${application.oldUsername} was not revoked`,
    )
  }
}

async function appendLogin(text: string, folder: string, application: ApplicationState): Promise<string> {
  const final = (await readIfPresent(pathIn(folder, FINAL_LOGINS_FILE))) ?? ''
  const [start, , end] = findLogin(final, application)?.contents?.range ?? []
  const hasDocuments = parseAllDocuments(text).some(({ contents }) => contents !== null)
  return `${text.replace(/(?<=[^\n])$/, '\n')}${hasDocuments ? '---\n' : ''}${final.slice(start, end)}`
}

function withAllCredentials(text: string, application: ApplicationState): string {
  const names = findLogin(text, application)?.getIn(['spec', 'credentials', 'names'], true)
  const wanted = application.accounts.map(({ credential }) => credential)
  if (!isNode(names) || !names.range || wanted.every((name) => names.toJSON().includes(name))) return text
  const [start, end] = names.range
  const old = text.slice(start, end)
  // A block list may be indented like its key, which a flow list must not be.
  const list = old.startsWith('[') ? flow(wanted) : `  ${flow(wanted)}${/\s*$/.exec(old)?.[0]}`
  return `${text.slice(0, start)}${list}${text.slice(end)}`
}

function withoutNotes(text: string, { login, accounts }: ApplicationState): string {
  const subjects = [`the Login ${login} `, `do not list ${accounts[0]?.credential}.`]
  const isNote = (line: string) =>
    subjects.some((subject) => line.trim().startsWith(`${UNTIL_FINISH} ${subject}`))
  return text
    .split('\n')
    .filter((line) => !isNote(line))
    .join('\n')
}
