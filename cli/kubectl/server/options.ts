/** `--server` and the options for its token and its CA, with which a command calls the mint service without an APIService. */
import { shellWord } from '../../../src/core/text.ts'
import type { Env } from '../../../src/k8s/node-files.ts'

/** The API group behind the APIService. */
export const AGGREGATED_GROUP = 'credentials.cozystack.io'
/** The API group on Knative and in a worker. */
export const DIRECT_GROUP = 'core.cozystack.io'

export interface ServerWithTokenFile {
  readonly url: string
  readonly tokenFile: string
  readonly tokenCommand?: undefined
  readonly caFile: string | undefined
}

interface ServerWithTokenCommand extends Pick<ServerWithTokenFile, 'url' | 'caFile'> {
  /** The shell command that prints a token. Never display it, because it may hold a secret. */
  readonly tokenCommand: string
  /** Whether the command comes from `MINTONCE_TOKEN_COMMAND`. */
  readonly isFromEnv: boolean
}

export type ServerOptions = ServerWithTokenFile | ServerWithTokenCommand

/** The options as they were given. */
export type GivenServer = { readonly [Option in keyof ServerWithTokenFile]?: string | undefined }

export const SERVER_HELP = {
  url: 'URL of the mint service, to call it directly (default: $MINTONCE_SERVER)',
  tokenFile: 'with --server, file with your token (default: $MINTONCE_TOKEN_FILE)',
  tokenCommand: 'shell command that prints your token (default: $MINTONCE_TOKEN_COMMAND)',
  caFile: 'with --server, CA certificate to trust (default: $MINTONCE_CA_FILE)',
} as const

/** Fills in the defaults from the environment. Without a server, the other variables have no effect. */
function withServerDefaults(flags: GivenServer, env: Env): GivenServer {
  const url = flags.url ?? (env.MINTONCE_SERVER || undefined)
  if (url === undefined) return flags
  // Either flag replaces both variables.
  const { tokenFile, tokenCommand } =
    (flags.tokenFile ?? flags.tokenCommand) === undefined
      ? {
          tokenFile: env.MINTONCE_TOKEN_FILE || undefined,
          tokenCommand: env.MINTONCE_TOKEN_COMMAND || undefined,
        }
      : flags
  return { url, tokenFile, tokenCommand, caFile: flags.caFile ?? (env.MINTONCE_CA_FILE || undefined) }
}

/** Returns a usage error if the server options are invalid. It never quotes the URL, which may contain a password. */
export function findServerMistake(
  { url, tokenFile, tokenCommand, caFile }: GivenServer,
  tokenFlags = '--token-file or --token-command',
): string | undefined {
  if (url === undefined && tokenCommand !== undefined) return '--token-command needs --server'
  if (url === undefined)
    return (tokenFile ?? caFile) === undefined ? undefined : '--token-file and --ca-file need --server'
  if (!/^https?:\/\/[^@?#]+$/.test(url) || !URL.canParse(url))
    return '--server must have the form https://HOST[:PORT]'
  return tokenFile || tokenCommand?.trim() ? undefined : `--server needs ${tokenFlags}`
}

/** Returns the options for a server with a token file, or undefined if the URL or the file is missing. */
export const withTokenFile = ({ url, tokenFile, caFile }: GivenServer): ServerWithTokenFile | undefined =>
  url && tokenFile ? { url, tokenFile, caFile } : undefined

/**
 * Returns a usage error if the URL includes the path of the API. The examples for curl have that path, but a command
 * adds it itself.
 */
const findPathMistake = ({ url = '' }: GivenServer): string | undefined =>
  /\/apis\/[^/]+\/v1alpha1\b/.test(url)
    ? '--server must not include the path of the API: remove "/apis" and what follows it'
    : undefined

/**
 * Returns the server options from the flags and the environment, undefined to use the APIService, or a usage error as a
 * string.
 */
export function chooseServer(flags: GivenServer, env: Env): ServerOptions | undefined | string {
  const given = withServerDefaults(flags, env)
  const { url, tokenFile, tokenCommand, caFile } = given
  const isFromEnv = flags.tokenCommand === undefined
  if (tokenFile !== undefined && tokenCommand !== undefined)
    return isFromEnv
      ? 'MINTONCE_TOKEN_FILE and MINTONCE_TOKEN_COMMAND are both set: unset one of them'
      : 'choose --token-file or --token-command'
  const mistake = findServerMistake(given) ?? findPathMistake(given)
  if (mistake !== undefined)
    return flags.url === url ? mistake : `${mistake}. The server comes from MINTONCE_SERVER`
  return url && tokenCommand ? { url, tokenCommand, isFromEnv, caFile } : withTokenFile(given)
}

export const defaultGroupOf = (server: ServerOptions | undefined): string =>
  server ? DIRECT_GROUP : AGGREGATED_GROUP

/** Whether the path names an open file descriptor, as `<(…)` does. It means nothing to another process. */
export const isDescriptor = (path: string): boolean =>
  /^\/(dev\/stdin$|dev\/fd\/|proc\/self\/fd\/)/.test(path)

/** The flags for a command that the user will copy, quoted for a shell. */
export function toServerFlags(options: ServerOptions): readonly string[] {
  const { url, caFile } = options
  return [
    shellWord(`--server=${url}`),
    toTokenFlag(options),
    ...(caFile ? [toFileFlag('--ca-file', caFile, 'CA_FILE')] : []),
  ]
}

const toFileFlag = (flag: string, path: string, placeholder: string): string =>
  shellWord(`${flag}=${isDescriptor(path) ? placeholder : path}`)

function toTokenFlag(options: ServerOptions): string {
  if (options.tokenCommand === undefined) return toFileFlag('--token-file', options.tokenFile, 'TOKEN_FILE')
  return `--token-command=${options.isFromEnv ? '"$MINTONCE_TOKEN_COMMAND"' : 'TOKEN_COMMAND'}`
}
