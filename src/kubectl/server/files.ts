/** Reads the files of `--token-file` and `--ca-file`. */
import { statSync } from 'node:fs'
import { codeOf } from '../../core/error-code.ts'
import { certificatesAmong, toPem } from '../../core/pem.ts'
import { readText } from '../../k8s/node-files.ts'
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

/**
 * Returns the file's certificates in strict PEM, followed by its text, which may have other blocks that TLS understands. A
 * certificate from a YAML file or a CI variable is often indented or on one line, and TLS would silently ignore it.
 */
export async function readCaFile(path: string): Promise<string> {
  const text = await readOption('ca-file', path)
  const certificates = certificatesAmong(text.replace(/\\[rn]/g, '\n'))
  return `${toPem(certificates.map((base64) => Buffer.from(base64, 'base64')))}${text}`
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
