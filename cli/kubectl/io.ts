/** The input and output of the plugins. `main.ts` implements it with the real process, and passes it to `run.ts`. */
import type { Kubectl } from './kubectl.ts'

/** What a command needs from its process. */
export interface Io {
  readonly env: Readonly<Record<string, string | undefined>>
  /**
   * Opens a cluster. Set `needsProxy` if many requests will follow, to start `kubectl proxy` immediately. With
   * `isUnattended`, a credential plugin can neither show a prompt nor read the terminal.
   */
  readonly open: (
    flags: readonly string[],
    needsProxy?: boolean,
    options?: { readonly isUnattended: boolean },
  ) => Promise<Kubectl>
  /** Writes to standard output. Rejects if the write fails. */
  readonly print: (text: string) => Promise<void>
  /** Returns a reason if output would be discarded. */
  readonly findStdoutProblem: () => string | undefined
  readonly isTerminal: boolean
  /** Writes a line to standard error. */
  readonly say: (line: string) => void
  /** Prints this line if a signal terminates the process. Returns a function that cancels this. */
  readonly whenInterrupted: (line: string) => () => void
}
