/** Reads the files of `--token-file` and `--ca-file`. */
import { X509Certificate } from 'node:crypto'
import { statSync } from 'node:fs'
import { codeOf } from '../../../src/core/error-code.ts'
import { readText } from '../../../src/k8s/node-files.ts'
import { EXIT } from '../exit-codes.ts'
import { ServerError } from './error.ts'
import { isDescriptor } from './options.ts'
import { findTokenProblem } from './token.ts'

/**
 * Returns a function that provides the token for each call. It reads a regular file again, because the kubelet replaces
 * it. A pipe can be read only once. Throws a ServerError if there is no token.
 */
export async function openTokenFile(path: string): Promise<() => Promise<string>> {
  const first = await readToken(path)
  const isRegular = !isDescriptor(path) && statSync(path, { throwIfNoEntry: false })?.isFile()
  return isRegular ? () => readToken(path) : async () => first
}

async function readToken(path: string): Promise<string> {
  const token = (await readOption('token-file', path)).trim()
  const problem = token === '' ? 'it is empty. Check the command that writes it' : findTokenProblem(token)
  if (problem === undefined) return token
  throw new ServerError(
    EXIT.forbidden,
    `${nameOf('token-file', path)}: the token file holds no token: ${problem}`,
  )
}

/** Returns the text of a CA file. Throws a ServerError if it has no certificate, because TLS would silently ignore it. */
export async function readCaFile(path: string): Promise<string> {
  const text = await readOption('ca-file', path)
  try {
    new X509Certificate(text)
  } catch {
    throw new ServerError(
      EXIT.usage,
      `${nameOf('ca-file', path)}: the file has no certificate in PEM format. Save it with its line breaks, and without indentation or quotes`,
    )
  }
  return text
}

const readOption = (flag: string, path: string): Promise<string> =>
  readText(path).catch((error: unknown) => {
    throw new ServerError(EXIT.usage, `${nameOf(flag, path)}: cannot be read (${codeOf(error)})`)
  })

/** Matches a JSON Web Token, which starts with `{"` in base64. */
const JWT = /eyJ[\w-]*\.[\w-]+\./

/**
 * Names a flag and its path for an error message. It omits a path that looks like a token, because people sometimes
 * pass the token instead of its file.
 */
const nameOf = (flag: string, path: string): string =>
  JWT.test(path) ? `--${flag} was given a token instead of a path` : `--${flag} ${path}`
