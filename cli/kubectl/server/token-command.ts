/**
 * Gets tokens from `--token-command`, and renews them for as long as a command runs. The command and its output can both hold
 * a secret, so no message contains either.
 */
import { filledAt, own, parseJson, textAt } from '../../../src/core/json.ts'
import type { Env } from '../../../src/k8s/node-files.ts'
import { EXIT } from '../exit-codes.ts'
import { ServerError } from './error.ts'
import { type Run, runTokenCommand } from './run-token-command.ts'
import { expiryOf, findTokenProblem, isOtherIdentity, type TokenSource } from './token.ts'

/** How long before its expiry a token is renewed. */
const MARGIN_MS = 30_000
/** The least time between two runs, because a command may return its cached token until that has expired. */
const MIN_REUSE_MS = 1000
/** How long the old token is used after a failed run, so that a command that hangs does not delay every request. */
const PAUSE_AFTER_FAILURE_MS = 30_000

interface Token {
  readonly text: string
  readonly renewAt: number
}

interface Options {
  readonly env: Env
  /** Forbids even the first run to use the terminal. */
  readonly isUnattended?: boolean | undefined
}

/**
 * Runs the command for the first time, and returns a source that renews the token. Throws a ServerError if that run
 * yields no token.
 */
export async function openTokenCommand(
  command: string,
  { env, isUnattended }: Options,
): Promise<TokenSource> {
  // The command may be a plugin itself, which must not run the command again.
  const { MINTONCE_TOKEN_COMMAND: _, ...ownEnv } = env
  const obtain = async (run: Run) => toToken(await runTokenCommand(command, ownEnv, run))
  let current = await obtain(isUnattended ? 'later' : 'first')
  let nextRun: Run = 'later'
  let failure: string | undefined
  let renewing: Promise<void> | undefined

  /**
   * Runs the command again for a new token. If that fails, it keeps the old token, which may still be valid and which a
   * revocation should try.
   */
  async function runAgain(): Promise<void> {
    const run = nextRun
    // A user who cancels the sign-in is not asked again.
    nextRun = 'later'
    try {
      const next = await obtain(run)
      if (isOtherIdentity(current.text, next.text))
        throw noToken('printed a token for another identity than at first')
      current = next
      failure = undefined
    } catch (error) {
      if (!(error instanceof ServerError)) throw error
      current = { ...current, renewAt: Date.now() + PAUSE_AFTER_FAILURE_MS }
      failure = error.message
    }
  }

  /** Tries to renew the token, and returns the current one. Requests that overlap share one run of the command. */
  async function renew(): Promise<string> {
    renewing ??= runAgain().finally(() => {
      renewing = undefined
    })
    await renewing
    return current.text
  }

  return {
    flag: '--token-command',
    get: async () => (Date.now() < current.renewAt ? current.text : renew()),
    replace: async (rejected) => (rejected === current.text ? renew() : current.text),
    allowSignIn() {
      nextRun = 'attended'
    },
    describeFailure: () => failure,
  }
}

const noToken = (what: string): ServerError => new ServerError(EXIT.forbidden, `the token command ${what}`)

/** Reads a token, or an ExecCredential as a credential plugin prints it. A token without an expiry time is kept until a 401. */
function toToken(output: string): Token {
  const document = parseJson(output)
  const isExecCredential = textAt(document, 'kind') === 'ExecCredential'
  const status = isExecCredential ? own(document, 'status') : undefined
  const text = (isExecCredential ? filledAt(status, 'token') : output)?.trim()
  if (text === undefined)
    throw noToken('printed an ExecCredential without a token. A client certificate cannot be used here')
  if (text === '') throw noToken('printed nothing. It must print the token on standard output')
  const problem = findTokenProblem(text)
  if (problem !== undefined) throw noToken(`printed no token: ${problem}`)

  const expiries = [expiryOf(text), Date.parse(filledAt(status, 'expirationTimestamp') ?? '')]
  const leftMs =
    Math.min(...expiries.filter((time) => time !== undefined).filter(Number.isFinite)) - Date.now()
  return { text, renewAt: Date.now() + Math.max(leftMs - MARGIN_MS, leftMs / 2, MIN_REUSE_MS) }
}
