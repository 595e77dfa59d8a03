/** Starts the long-running `kubectl proxy` and `kubectl port-forward`, so that neither outlives the plugin. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { kubectlEnv } from './run-kubectl.ts'

/**
 * A shell script that runs kubectl. When standard input closes, it removes the folder in `$1`, if there is one, and
 * terminates the kubectl process group.
 */
const SUPERVISOR_SCRIPT =
  'exec 3<&0; (read _ <&3; [ -z "$1" ] || rm -rf "$1"; kill -TERM -$$) >&- 2>&- & shift; exec kubectl "$@" </dev/null'

/**
 * Starts a kubectl that runs until its `stdin` is destroyed, which also happens if the plugin is killed. It is detached
 * from the terminal, so Ctrl-C does not reach it.
 */
export const startBackgroundKubectl = (
  args: readonly string[],
  folderToRemove = '',
): ChildProcessWithoutNullStreams =>
  spawn('sh', ['-c', SUPERVISOR_SCRIPT, 'sh', folderToRemove, ...args], { env: kubectlEnv(), detached: true })
