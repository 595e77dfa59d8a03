/**
 * Runs a *credential plugin* for `node-kubeconfig.ts`. This is the program in the `exec` field of a kubeconfig's user,
 * which prints a token or a client certificate.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { isatty } from 'node:tty'
import { codeOf } from '../../../src/core/error-code.ts'
import { isBearerToken } from '../../../src/core/headers.ts'
import { filledAt, own, parseJson } from '../../../src/core/json.ts'

/** The `exec` field of a kubeconfig's user. */
export interface CredentialPlugin {
  readonly command: string
  readonly apiVersion?: string
  readonly args?: readonly string[] | null
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null
  readonly installHint?: string
  readonly interactiveMode?: string
  readonly provideClusterInfo?: boolean
}

export interface PluginCredential {
  readonly token: string | undefined
  readonly cert: string | undefined
  readonly key: string | undefined
  readonly expiresAt: number
}

interface RunOptions {
  /** `spec.cluster` of the ExecCredential. */
  readonly cluster: object
  /** Whether the plugin may write to standard error, and read from the terminal. */
  readonly mayPrompt: boolean
  readonly signal: AbortSignal | undefined
}

/**
 * Runs a credential plugin. Errors name it, and never quote its output. The runner in `@kubernetes/client-node` passes
 * no cluster information, hides prompts, and cannot be stopped.
 */
export async function runCredentialPlugin(
  plugin: CredentialPlugin,
  { cluster, mayPrompt, signal }: RunOptions,
): Promise<PluginCredential> {
  const { command, apiVersion = 'client.authentication.k8s.io/v1', installHint } = plugin
  const failure = (what: string) => new Error(`the credential plugin ${command} ${what}`)
  const interactive = mayPrompt && isatty(0) && plugin.interactiveMode !== 'Never'
  const spec = { interactive, ...(plugin.provideClusterInfo && { cluster }) }
  const child = spawn(command, plugin.args ?? [], {
    env: {
      ...process.env,
      ...Object.fromEntries((plugin.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion, kind: 'ExecCredential', spec }),
    },
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', mayPrompt ? 'inherit' : 'ignore'],
    signal,
  })
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk
  })
  const stop = () => void child.kill()
  process.once('exit', stop)
  const [code, killedBy] = await once(child, 'close')
    .catch((error: unknown) => {
      child.stdout.destroy()
      throw failure(`cannot be run (${codeOf(error)}): ${installHint || 'check that it is installed'}`)
    })
    .finally(() => process.off('exit', stop))
  if (code !== 0) throw failure(`failed (${killedBy ?? `exit code ${code}`}): run it yourself to see why`)

  const status = own(parseJson(output), 'status')
  const token = filledAt(status, 'token')?.trim()
  const [cert, key] = [filledAt(status, 'clientCertificateData'), filledAt(status, 'clientKeyData')]
  if (token ? !isBearerToken(token) : !(cert && key))
    throw failure('printed no ExecCredential with a valid token, or with a certificate and its key')
  const expiry = filledAt(status, 'expirationTimestamp')
  return { token, cert, key, expiresAt: expiry ? Date.parse(expiry) : Number.POSITIVE_INFINITY }
}
