/**
 * One `kubectl port-forward` for one connection. Connections cannot share it: it exits when a server resets any of them,
 * as PostgreSQL does at the end of a TLS session.
 */
import { connect, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { visible } from '../../../src/core/text.ts'
import type { Forward } from '../../shared/k8s/node-route.ts'
import { startBackgroundKubectl } from '../background-kubectl.ts'
import { EXIT, type ExitCode, KubectlError } from '../exit-codes.ts'

export const HOST = '127.0.0.1'
export const SOCKET = { allowHalfOpen: true, noDelay: true }

/**
 * Matches the errors of a kubectl that has found no running pod. It watches pods only in that case, so a denied watch
 * would wrongly suggest that a permission is the problem.
 */
const WAITED_FOR_POD = /cannot watch resource "pods"|timed out waiting for the condition/

function explain(output: string): string {
  if (output.includes('exec plugin cannot support interactive mode'))
    return 'your credential plugin requires a terminal, which a tunnel does not have. Enable its token cache, and set interactiveMode: IfAvailable in your kubeconfig'
  return WAITED_FOR_POD.test(output) ? 'it has no running pod' : output
}

export async function connectThroughKubectl(
  forward: Forward,
  flags: readonly string[],
  signal: AbortSignal,
): Promise<Socket> {
  return connect({ host: HOST, port: await startPortForward(forward, flags, signal), ...SOCKET })
}

/**
 * Starts `kubectl port-forward` and resolves to its local port, or rejects with a KubectlError. The signal terminates
 * kubectl.
 */
export function startPortForward(
  { text, resource, port }: Forward,
  flags: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  signal.throwIfAborted()
  const child = startBackgroundKubectl(['port-forward', `--address=${HOST}`, ...flags, resource, `:${port}`])
  signal.addEventListener('abort', () => child.stdin.destroy())
  return new Promise((resolve, reject) => {
    let stderr = ''
    child.stderr.on('data', (chunk) => {
      stderr += chunk
    })
    createInterface(child.stdout).on('line', (line) => {
      const [, found] = /^Forwarding from \S+:(\d+) /.exec(line) ?? []
      if (found) resolve(Number(found))
    })
    const fail = (output: string) => {
      const why = explain(output)
      const code = /forbidden|unauthorized/i.test(why) ? EXIT.forbidden : EXIT.failed
      const reason = visible(why.trim().replace(/^error: /, ''))
      reject(new TunnelError(code, text, reason))
    }
    child.on('error', ({ message }) => fail(message)).on('close', () => fail(stderr || 'kubectl has exited'))
  })
}

export class TunnelError extends KubectlError {
  /** Why the tunnel failed, usually in kubectl's words. */
  readonly reason: string
  constructor(exitCode: ExitCode, target: string, reason: string) {
    super(exitCode, `error: cannot open a tunnel to ${target}: ${reason}`)
    this.reason = reason
  }
}
