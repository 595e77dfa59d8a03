import { spawn } from 'node:child_process'
import { text } from 'node:stream/consumers'

export interface Finished {
  readonly stdout: string
  readonly stderr: string
  readonly code: number
}

interface CommandOptions {
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
  readonly stdin?: string
}

/** Runs a program until it exits. Rejects only if it cannot start. `env` extends the current environment. */
export async function command(
  program: string,
  args: readonly string[],
  { cwd, env, stdin = '' }: CommandOptions = {},
): Promise<Finished> {
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env }, stdio: 'pipe' })
  // Ignore EPIPE from a program that exits without reading its input.
  child.stdin.on('error', () => {})
  child.stdin.end(stdin)
  const exit = new Promise<number>((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code) => resolve(code ?? -1))
  })
  const [code, stdout, stderr] = await Promise.all([exit, text(child.stdout), text(child.stderr)])
  return { stdout, stderr, code }
}

/** Runs a program and returns its stdout. Throws with its stderr if it fails. */
export async function succeed(
  program: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<string> {
  const { stdout, stderr, code } = await command(program, args, options)
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}: ${stderr.trim()}`)
  return stdout
}
