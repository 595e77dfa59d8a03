/** Sends one request through its own kubectl process, with `--raw`. */

import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isatty } from 'node:tty'
import type { PlainRequest, PlainResponse } from '../../src/client/exchange.ts'
import { parseJson, textAt } from '../../src/core/json.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { responseOf, TRACE, VERBOSITY } from './response.ts'
import { runKubectl, type Show } from './run-kubectl.ts'

/**
 * The first minor version of kubectl in which `--raw` keeps the path of the server's URL. Behind a gateway, that path
 * selects the cluster.
 */
const KEEPS_PREFIX = 34

/** The part of the path that each request must add itself, because this kubectl would drop it. */
export async function findMissingPrefix(server: string, flags: readonly string[]): Promise<string> {
  const prefix = /:\/\/[^/]+(.*?)\/*$/.exec(server)?.[1]
  if (!prefix) return ''
  const { stdout } = await runKubectl(['version', '--client', '--output=json', ...flags])
  const minor = textAt(parseJson(stdout), 'clientVersion', 'gitVersion')?.split('.')[1]
  return Number(minor) >= KEEPS_PREFIX ? '' : prefix
}

interface SendOptions {
  readonly prefix: string
  readonly flags: readonly string[]
  readonly show: Show
  readonly hasPlugin: boolean
  readonly timeoutMs: number | undefined
}

export async function sendRaw(
  request: PlainRequest,
  { prefix, flags, show, hasPlugin, timeoutMs }: SendOptions,
): Promise<PlainResponse> {
  const { pathname, search } = new URL(request.url)
  const text = request.body ?? ''
  // The body of a Secret holds the password. It must stay off the disk, and a webhook's warning could quote it.
  const isSecret = text !== '' && pathname.startsWith('/api/')
  const body: Body = isSecret
    ? { filename: '-', input: text }
    : offerBody(text, hasPlugin && isatty(0), timeoutMs !== undefined)
  const write = request.method === 'PUT' ? 'replace' : 'create'
  const verb = request.method === 'GET' ? ['get'] : [write, `--filename=${body.filename}`]
  const trace = hasPlugin && timeoutMs ? [TRACE] : []
  const args = [...verb, `--raw=${prefix}${pathname}${search}`, VERBOSITY, ...trace, ...flags]
  // Do not use kubectl's --request-timeout: it includes authentication, and makes kubectl ignore a pod's
  // ServiceAccount.
  const timeout = new AbortController()
  let timer: NodeJS.Timeout | undefined
  const startTimer = () => {
    if (timeoutMs) timer ??= setTimeout(() => timeout.abort(), timeoutMs).unref()
  }
  if (!hasPlugin) startTimer()
  const signal = timeoutMs ? timeout.signal : request.signal
  const finished = await runKubectl(args, {
    signal,
    show: isSecret ? undefined : show,
    input: body.input,
    onLoggedIn: startTimer,
    isDetached: show === undefined,
  })
  clearTimeout(timer)
  const isUnsent = body.close?.() === 'unread'
  if (finished.code === 0 || !signal?.aborted) {
    const response = responseOf(finished)
    return isSecret ? { ...response, headers: {} } : response
  }
  throw isUnsent
    ? new KubectlError(EXIT.unavailable, 'error: no connection within --request-timeout; nothing was changed')
    : new KubectlError(EXIT.unknown, 'error: no response within --request-timeout')
}

interface Body {
  readonly filename: string
  readonly input?: string | number
  readonly close?: () => 'read' | 'unread'
}

/**
 * Decides how kubectl gets the body. A named file keeps the terminal free for a credential plugin. An open file on
 * standard input shares its position with us: kubectl reads it only once it is connected, so an unread file proves that
 * the request was not sent.
 */
function offerBody(text: string, needsTerminal: boolean, mayTimeOut: boolean): Body {
  if (text === '' && needsTerminal) return { filename: '-' }
  const file = text !== '' && (needsTerminal || mayTimeOut) ? fileWith(text) : undefined
  if (file === undefined) return { filename: '-', input: text }
  if (needsTerminal) return { filename: file }
  const input = openSync(file, 'r')
  const close = () => {
    const rest = readFileSync(input, 'utf8')
    closeSync(input)
    return rest === text ? 'unread' : 'read'
  }
  return { filename: '-', input, close }
}

/**
 * Writes a request body to a temporary file and returns its path, or undefined if that fails. The body must not hold a
 * secret.
 */
function fileWith(body: string): string | undefined {
  try {
    const folder = mkdtempSync(join(tmpdir(), 'mintonce-'))
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
    const file = join(folder, 'request.json')
    writeFileSync(file, body)
    return file
  } catch {
    return undefined
  }
}
