/**
 * `kubectl mint --to-file`. The path is tested before minting, because a password that cannot be written is lost. The
 * file is replaced atomically, by renaming a private temporary file in the same folder.
 */
import { randomUUID } from 'node:crypto'
import { linkSync, lstatSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { codeOf } from '../../src/core/error-code.ts'
import { EXIT, KubectlError } from './exit-codes.ts'

const STICKY = 0o1000

/** `--to-file`: proves that the file can be replaced, and returns the function that replaces it. */
export function prepareFile(path: string): (text: string) => void {
  // Do not use `join`, which would resolve ".." without regard to symbolic links.
  const temporary = `${dirname(path)}/.mintonce-${randomUUID()}`
  const write = (text: string, finish?: () => void) => {
    try {
      writeFileSync(temporary, text, { flag: 'wx', mode: 0o600, flush: true })
      finish?.()
    } finally {
      rmSync(temporary, { force: true })
    }
  }
  let problem: string | undefined
  try {
    problem = whyIrreplaceable(path, temporary)
    if (!problem) write('Is there room?\n')
  } catch (error) {
    problem = `cannot create a file in the folder ${dirname(path)} (${codeOf(error)})`
  }
  if (problem) throw new KubectlError(EXIT.usage, `error: --to-file ${path}: ${problem}. Nothing was minted`)
  return (text) => write(text, () => renameSync(temporary, path))
}

function whyIrreplaceable(path: string, temporary: string): string | undefined {
  const old = lstatSync(path, { throwIfNoEntry: false })
  if (old?.isDirectory() || path.endsWith('/')) return 'this is a folder: add a file name'
  if (old === undefined) return undefined
  if (old.isSymbolicLink()) return 'this is a symbolic link: name the file itself'
  if (!old.isFile()) return 'this is not a regular file: use -o and a pipe'
  const folder = statSync(dirname(path))
  if (folder.mode & STICKY && ![0, old.uid, folder.uid].includes(process.geteuid?.() ?? 0))
    return 'the file belongs to another user: choose another path'
  try {
    linkSync(path, temporary)
    rmSync(temporary)
  } catch (error) {
    if (codeOf(error) === 'EXDEV') return 'a mounted file cannot be replaced: mount its folder'
  }
  return undefined
}
