/**
 * The equivalent of `kubectl exec`, over a WebSocket. `mintonce convert` uses it to change the root password of MariaDB
 * (`cli/conversion/rotate/mariadb-root.ts`).
 */
import { PassThrough, Writable } from 'node:stream'
import type { Exec, KubeConfig, V1Status } from '@kubernetes/client-node'
import { codeOf, isUntrusted } from '../../../src/core/error-code.ts'
import type { KubeFailure } from '../../../src/core/failure.ts'
import { at, isObject, textAt } from '../../../src/core/json.ts'
import { fail, ok, type Result } from '../../../src/core/result.ts'
import { isDnsLabel, isDnsSubdomain } from '../../../src/k8s/names.ts'
import { type HeaderLists, type TlsOptions, withContext } from '../../../src/k8s/node-https.ts'
import type { ExecAnswer, ExecInPod } from '../../conversion/conversion-kube.ts'

/** How to open a WebSocket to the Kubernetes API. */
export interface ExecConnection {
  /** The address of the API server: `https://host:port`, optionally with a path. */
  readonly server: string
  /**
   * Returns the credentials, and is called for every command. Rejects with the code `NO_CREDENTIALS` if logging in
   * fails.
   */
  readonly credentials: () => Promise<{ readonly headers: HeaderLists; readonly tls: TlsOptions }>
}

interface ExecOptions {
  /** The time limit for the whole command, from connecting to the exit status. */
  readonly timeoutMs: number
  /** The limit for stdout and stderr together. */
  readonly maxBytes: number
}

const WHAT = 'create pods/exec'
/** The first protocol version that can close standard input separately (KEP-4006). */
const CAN_END_INPUT = 'v5.channel.k8s.io'
/** The channel number that signals a closed stream (StreamClose in `k8s.io/apimachinery/pkg/util/remotecommand`). */
const CLOSED = 255
const MAX_MESSAGE_BYTES = 1_048_576

const TIMEOUT = { reason: 'kube_timeout', call: WHAT } as const satisfies KubeFailure
const BAD_RESPONSE = { reason: 'kube_error', call: WHAT, code: 200 } as const satisfies KubeFailure
const CUT_OFF = {
  reason: 'kube_unreachable',
  call: WHAT,
  why: 'the connection ended before the command',
  sent: true,
} as const satisfies KubeFailure

/**
 * Runs commands in pods with the Exec of `@kubernetes/client-node`, which is loaded on first use. A command's input and
 * output never reach a log or a failure.
 */
export function createExec(way: ExecConnection, { timeoutMs, maxBytes }: ExecOptions): ExecInPod {
  return async ({ namespace, pod, container, command }, input) => {
    if (!isDnsLabel(namespace) || !isDnsSubdomain(pod) || !isDnsLabel(container)) {
      throw new TypeError('namespace, pod and container must be DNS names')
    }
    // Only the first call of `end` decides the result.
    const { promise: result, resolve: end } = Promise.withResolvers<Result<ExecAnswer>>()
    const timer = setTimeout(() => end(fail(TIMEOUT)), timeoutMs)
    const { stdout, stderr, texts } = collectOutput(maxBytes, () => end(fail(BAD_RESPONSE)))
    const stdin = new PassThrough()
    const onStatus = (status: V1Status) => {
      const exitCode = exitCodeIn(status)
      if (exitCode === undefined) end(fail({ ...BAD_RESPONSE, code: status.code ?? 500 }))
      else end(ok({ ...texts(), exitCode }))
    }
    let isOver = false
    createClient(way, timeoutMs, () => end(fail(BAD_RESPONSE)))
      .then((client) =>
        client.exec(namespace, pod, container, [...command], stdout, stderr, stdin, false, onStatus),
      )
      .then(async (socket) => {
        // The status arrives before `close`. A `close` without one means that the connection broke.
        socket.on('close', () => end(fail(CUT_OFF))).on('error', () => end(fail(CUT_OFF)))
        // The status or the timeout may have arrived already.
        if (!isOver) {
          stdin.write(input)
          if (socket.protocol === CAN_END_INPUT) stdin.end()
        }
        await result
        socket.terminate()
      })
      .catch((error: unknown) => end(fail(failureOf(error))))
    return result.finally(() => {
      isOver = true
      clearTimeout(timer)
    })
  }
}

/**
 * Creates the library's `Exec` client for a connection. `onViolation` is called when the API server violates the
 * protocol.
 */
async function createClient(
  { server, credentials }: ExecConnection,
  timeoutMs: number,
  onViolation: () => void,
): Promise<Exec> {
  const [{ Exec }, { headers, tls }] = await Promise.all([import('./node-client-library.ts'), credentials()])
  // The handler uses only these two methods.
  const kubeconfig = {
    getCurrentCluster: () => ({ server: server.replace(/\/+$/, '') }),
    applyToHTTPSOptions: async (options: object) => {
      Object.assign(options, withContext(tls), {
        headers,
        handshakeTimeout: timeoutMs,
        maxPayload: MAX_MESSAGE_BYTES,
      })
    },
  } as unknown as KubeConfig
  const { handler } = new Exec(kubeconfig)
  // Otherwise, closing a remote stream would close this process's own stream.
  const streams = { stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() }
  Object.assign(handler, { streams })
  return new Exec(kubeconfig, {
    connect: (path, onText, onBinary) =>
      handler.connect(path, onText, (stream, bytes) => {
        // Ignore closed streams. Catch errors, which would otherwise crash the process.
        if (stream === CLOSED) return true
        try {
          return onBinary?.(stream, bytes) ?? true
        } catch {
          onViolation()
          return false
        }
      }),
  })
}

function collectOutput(maxBytes: number, onOverflow: () => void) {
  const stdout: Buffer[] = []
  const stderr: Buffer[] = []
  let length = 0
  const into = (chunks: Buffer[]) =>
    // A write after the end emits an error, which is ignored.
    new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        length += chunk.length
        if (length > maxBytes) onOverflow()
        else if (chunk.length > 0) chunks.push(Buffer.from(chunk))
        done()
      },
    }).on('error', () => {})
  const texts = () => ({ stdout: Buffer.concat(stdout).toString(), stderr: Buffer.concat(stderr).toString() })
  return { stdout: into(stdout), stderr: into(stderr), texts }
}

/**
 * Returns the exit code in a command's last message, a `metav1.Status`, or undefined if it has none. A non-zero code is
 * one of the causes in that status.
 */
function exitCodeIn(status: unknown): number | undefined {
  if (textAt(status, 'status') === 'Success') return 0
  if (textAt(status, 'reason') !== 'NonZeroExitCode') return undefined
  const causes = at(status, 'details', 'causes')
  const cause = Array.isArray(causes)
    ? causes.find((each) => textAt(each, 'reason') === 'ExitCode')
    : undefined
  const code = Number(textAt(cause, 'message'))
  return Number.isInteger(code) ? code : undefined
}

/** Describes a failure to connect. `ws` puts the HTTP status in its message. */
function failureOf(error: unknown): KubeFailure {
  // `isomorphic-ws` wraps the error in an event.
  const { error: inner, message } = isObject(error) ? error : {}
  const cause = error instanceof Error ? error : inner
  const text = cause instanceof Error ? cause.message : message
  const status = /^Unexpected server response: (\d{3})$/.exec(typeof text === 'string' ? text : '')?.[1]
  if (status !== undefined) return toExecFailure(Number(status))
  const code = codeOf(cause)
  if (code === undefined) return { reason: 'kube_unreachable', call: WHAT, why: 'no connection', sent: false }
  const why = isUntrusted(code) ? `${code}: its certificate is not trusted` : code
  return { reason: 'kube_unreachable', call: WHAT, why, sent: false }
}

/**
 * Returns the failure for the HTTP status of a rejected exec request. A 404 becomes a `kube_error`, which is worth
 * retrying, because a deleted pod comes back under the same name.
 */
function toExecFailure(code: number): KubeFailure {
  if (code === 401) return { reason: 'kube_unauthenticated' }
  return code === 403 ? { reason: 'kube_forbidden', call: WHAT } : { reason: 'kube_error', call: WHAT, code }
}
