import { parseArgs } from 'node:util'
import { parseDuration } from '../core/text.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import type { ClusterOptions } from './cluster.ts'

export interface DeliverCommand {
  readonly cluster: ClusterOptions
  /** Empty means all. */
  readonly namespaces: readonly string[]
  /** Without it, mintonce is called through the cluster's APIService. */
  readonly server:
    | { readonly url: string; readonly tokenFile: string; readonly caFile: string | undefined }
    | undefined
  readonly group: string
  readonly consent: 'annotation' | 'rbac'
  /** Set for `--once`. */
  readonly timeoutMs: number | undefined
  readonly resyncMs: number
  readonly port: number | undefined
}

const OPTIONS = {
  help: { type: 'boolean', short: 'h' },
  kubeconfig: { type: 'boolean' },
  context: { type: 'string' },
  namespace: { type: 'string', short: 'n', multiple: true },
  once: { type: 'boolean' },
  timeout: { type: 'string' },
  server: { type: 'string' },
  'token-file': { type: 'string' },
  'ca-file': { type: 'string' },
  group: { type: 'string' },
  consent: { type: 'string', default: 'annotation' },
  resync: { type: 'string' },
  port: { type: 'string' },
} as const

const DAY_MS = 86_400_000

type Parsed =
  | ({ readonly is: 'deliver' } & DeliverCommand)
  | { readonly is: 'help' }
  | { readonly is: 'mistake'; readonly message: string }

/** Parses the arguments after `mintonce deliver`. Usage errors are returned, not thrown. */
export function parseDeliver(args: readonly string[]): Parsed {
  try {
    return parse(args)
  } catch (error) {
    return { is: 'mistake', message: `deliver: ${(error as Error).message.split('. ', 1)[0]}` }
  }
}

function need(condition: unknown, message: string): asserts condition {
  if (!condition) throw new Error(message)
}

function parse(args: readonly string[]): Parsed {
  const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true })
  if (values.help) return { is: 'help' }
  const [path, stray] = values.kubeconfig ? positionals : [undefined, ...positionals]
  need(stray === undefined, `unexpected argument "${stray}"`)

  const { server: url, 'token-file': tokenFile, 'ca-file': caFile, consent, once, port } = values
  const namespaces = [...new Set(values.namespace)]
  for (const name of namespaces)
    need(isDnsLabel(name), `"${name}" is not a valid namespace: give --namespace once for each`)
  need(
    url === undefined || (/^https?:\/\/[^@?#]+$/.test(url) && URL.canParse(url)),
    '--server must have the form https://HOST[:PORT]',
  )
  need(url === undefined || tokenFile, '--server needs --token-file')
  need(url !== undefined || (tokenFile ?? caFile) === undefined, '--token-file and --ca-file need --server')
  const { group = url ? 'core.cozystack.io' : 'credentials.cozystack.io' } = values
  need(isDnsSubdomain(group), `"${group}" is not a valid API group`)
  need(consent === 'annotation' || consent === 'rbac', '--consent is annotation or rbac')
  need(
    consent === 'annotation' || namespaces.length === 1,
    '--consent rbac needs exactly one --namespace: every Login there can then take any account that the helper may mint',
  )
  need(once || values.timeout === undefined, '--timeout needs --once')
  need(!once || (port ?? values.resync) === undefined, '--once takes neither --port nor --resync')
  need(
    port === undefined || (/^\d+$/.test(port) && Number(port) <= 65_535),
    '--port must be a number from 0 to 65535',
  )

  const duration = (flag: 'timeout' | 'resync') => {
    const milliseconds = parseDuration(values[flag] ?? '10m')
    need(milliseconds >= 1000 && milliseconds <= DAY_MS, `--${flag} must be a duration from 1s to 24h`)
    return milliseconds
  }
  return {
    is: 'deliver',
    cluster: { path, context: values.context },
    namespaces,
    server: url && tokenFile ? { url, tokenFile, caFile } : undefined,
    group,
    consent,
    timeoutMs: once ? duration('timeout') : undefined,
    resyncMs: duration('resync'),
    port: port === undefined ? undefined : Number(port),
  }
}
