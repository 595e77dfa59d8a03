import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import type { ClusterOptions } from '../cli/shared/cluster/connect.ts'

export interface Options {
  readonly help: boolean
  /** Undefined selects the sandbox. */
  readonly cluster: ClusterOptions | undefined
  /** The files and directories to load into the sandbox. */
  readonly paths: readonly string[]
  readonly port: number | undefined
}

const MAX_PORT = 65_535

/** The arguments after the script's name. Throws an Error that says what was not understood. */
export function parseOptions(args: readonly string[]): Options {
  if (args.includes('--database'))
    throw new Error('the worker has no database: run "npm run dev -- --database" instead')
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      kubeconfig: { type: 'string' },
      context: { type: 'string' },
      sandbox: { type: 'boolean', default: false },
      filename: { type: 'string', short: 'f', multiple: true, default: [] },
      port: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  })
  // In `npm start -f app.yaml`, npm takes the flag for itself and passes on only the path.
  if (positionals.length > 0)
    throw new Error(
      `unexpected argument ${JSON.stringify(positionals[0])}: put "--" before the flags, and -f before each path, as in "npm start -- -f app.yaml"`,
    )
  const { kubeconfig: path, context, sandbox, filename, port, help } = values
  const cluster = (path ?? context) === undefined ? undefined : { path, context }
  if (cluster && sandbox) throw new Error('--sandbox takes no cluster: remove --kubeconfig and --context')
  if (cluster && filename.length > 0)
    throw new Error(
      '-f loads manifests only into the sandbox: remove --kubeconfig and --context, or apply the files with kubectl',
    )
  return {
    help,
    cluster,
    paths: filename.map(fromCallersDirectory),
    port: port === undefined ? undefined : parsePort(port),
  }
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= MAX_PORT) return Number(text)
  throw new Error(`--port must be a number from 0 to ${MAX_PORT}`)
}

/** npm runs a script in the root of the package, and passes the directory of the caller in INIT_CWD. */
function fromCallersDirectory(path: string): string {
  const { INIT_CWD: directory = process.cwd() } = process.env
  return path === '-' || directory === process.cwd() ? path : resolve(directory, path)
}
