/** Runs one kubectl process and collects its output. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { isatty } from 'node:tty'
import { codeOf } from '../../src/core/error-code.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { type FinishedProcess, LOGGED_IN, textForUser, USERNAME_PROMPT } from './response.ts'

/** Receives login prompts. Without it, kubectl cannot prompt. */
export type Show = ((text: string) => void) | undefined

export class KubectlMissing extends KubectlError {}

/**
 * How long to keep reading standard error after kubectl exits. A browser that a credential plugin opened can keep it
 * open.
 */
const LINGER_MS = 1000

/**
 * Returns the environment for kubectl, with a higher default for `GOGC`. At Go's default setting, kubectl spends a
 * sixth of its start time collecting garbage in a tiny heap.
 */
export const kubectlEnv = (): NodeJS.ProcessEnv => ({ GOGC: '400', ...process.env })

interface RunOptions {
  readonly signal?: AbortSignal | undefined
  readonly show?: Show
  /** The standard input of kubectl, as text or a file descriptor. */
  readonly input?: string | number | undefined
  readonly onLine?: (line: string) => void
  readonly onLoggedIn?: () => void
  /** Runs kubectl in its own session, where a credential plugin cannot open the terminal, and is stopped with kubectl. */
  readonly isDetached?: boolean
}

export async function runKubectl(
  args: readonly string[],
  { signal, show, input, onLine, onLoggedIn, isDetached = false }: RunOptions = {},
): Promise<FinishedProcess> {
  const isInteractive = input === undefined && show !== undefined && isatty(0)
  const stdin = typeof input === 'number' ? input : 'pipe'
  // On Windows, a detached process gets its own console window.
  const detached = isDetached && process.platform !== 'win32'
  const child = spawn('kubectl', args, {
    env: kubectlEnv(),
    stdio: [isInteractive ? 'inherit' : stdin, 'pipe', 'pipe'],
    detached,
  })
  const stop = () => (detached ? stopGroup(child) : void child.kill())
  let stdout = ''
  let stderr = ''
  let shown = 0
  child.stdin?.on('error', () => undefined).end(input)
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk
    if (stdout.startsWith(USERNAME_PROMPT)) stop()
  })
  if (onLine && child.stdout) createInterface(child.stdout).on('line', onLine)
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk
    if (LOGGED_IN.test(stderr)) onLoggedIn?.()
    const text = textForUser(stderr).slice(shown)
    shown += text.length
    show?.(text)
  })
  child.once('exit', () => setTimeout(() => child.stderr?.destroy(), LINGER_MS).unref())
  process.once('exit', stop)
  signal?.addEventListener('abort', stop)
  try {
    await once(child, 'spawn').catch((error: unknown) => {
      throw new KubectlMissing(
        EXIT.usage,
        `error: cannot run kubectl (${codeOf(error)}): it must be on the PATH`,
      )
    })
    if (signal?.aborted) stop()
    const [code] = await once(child, 'close')
    return { code, stdout, stderr }
  } finally {
    process.off('exit', stop)
    signal?.removeEventListener('abort', stop)
  }
}

function stopGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid)
  } catch {
    // Every process of the group has exited.
  }
}
