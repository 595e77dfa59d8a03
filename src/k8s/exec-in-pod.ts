import type { Result } from '../core/result.ts'

/** A container and a command for `pods/exec`. The command shows in process lists, so it must not contain a secret. */
export interface ExecTarget {
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly command: readonly string[]
}

export interface ExecAnswer {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

/**
 * Runs a command in a container. Some API servers cannot close its input, so the command must know where the input ends. A
 * non-zero exit code is a result. Fails with a `kube_*` reason if the command did not start, printed too much, or was cut
 * off; it may then still be running.
 */
export type ExecInPod = (
  target: ExecTarget,
  stdin: string,
  options?: { readonly signal?: AbortSignal },
) => Promise<Result<ExecAnswer>>
