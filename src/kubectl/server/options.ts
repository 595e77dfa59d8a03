/** `--server`, `--token-file` and `--ca-file`, with which a command calls the mint service without an APIService. */
import { shellWord } from '../../core/text.ts'
import type { Env } from '../../k8s/node-files.ts'

/** The API group behind the APIService. */
export const AGGREGATED_GROUP = 'credentials.cozystack.io'
/** The API group on Knative and in a worker. */
export const DIRECT_GROUP = 'core.cozystack.io'

export interface ServerOptions {
  readonly url: string
  readonly tokenFile: string
  readonly caFile: string | undefined
}

/** The three options as they were given. */
export type GivenServer = { readonly [Option in keyof ServerOptions]?: string | undefined }

export const SERVER_HELP = {
  url: 'URL of the mint service, to call it directly (default: $MINTONCE_SERVER)',
  tokenFile: 'with --server, file with your token (default: $MINTONCE_TOKEN_FILE)',
  caFile: 'with --server, CA certificate to trust (default: $MINTONCE_CA_FILE)',
} as const

/** Fills in the defaults from the environment. Without a server, the other two variables have no effect. */
function withServerDefaults(flags: GivenServer, env: Env): GivenServer {
  const url = flags.url ?? (env.MINTONCE_SERVER || undefined)
  if (url === undefined) return flags
  return {
    url,
    tokenFile: flags.tokenFile ?? (env.MINTONCE_TOKEN_FILE || undefined),
    caFile: flags.caFile ?? (env.MINTONCE_CA_FILE || undefined),
  }
}

/** Returns a usage error. It never quotes the URL, which may contain a password. */
export function findServerMistake({ url, tokenFile, caFile }: GivenServer): string | undefined {
  if (url === undefined)
    return (tokenFile ?? caFile) === undefined ? undefined : '--token-file and --ca-file need --server'
  if (!/^https?:\/\/[^@?#]+$/.test(url) || !URL.canParse(url))
    return '--server must have the form https://HOST[:PORT]'
  return tokenFile ? undefined : '--server needs --token-file'
}

/** Undefined selects the APIService. */
export const toServerOptions = ({ url, tokenFile, caFile }: GivenServer): ServerOptions | undefined =>
  url && tokenFile ? { url, tokenFile, caFile } : undefined

/** The examples for curl have the path of the API, which a command adds itself. */
const findPathMistake = ({ url = '' }: GivenServer): string | undefined =>
  /\/apis\/[^/]+\/v1alpha1\b/.test(url)
    ? '--server must not include the path of the API: remove "/apis" and what follows it'
    : undefined

/** Applies the defaults, and returns a usage error as a string. */
export function chooseServer(flags: GivenServer, env: Env): ServerOptions | undefined | string {
  const given = withServerDefaults(flags, env)
  const mistake = findServerMistake(given) ?? findPathMistake(given)
  if (mistake === undefined) return toServerOptions(given)
  return flags.url === given.url ? mistake : `${mistake}. The server comes from MINTONCE_SERVER`
}

export const defaultGroupOf = (server: ServerOptions | undefined): string =>
  server ? DIRECT_GROUP : AGGREGATED_GROUP

/** Whether the path names an open file descriptor, as `<(…)` does. It means nothing to another process. */
export const isDescriptor = (path: string): boolean =>
  /^\/(dev\/stdin$|dev\/fd\/|proc\/self\/fd\/)/.test(path)

/** The flags for a command that the user will copy, quoted for a shell. */
export function toServerFlags({ url, tokenFile, caFile }: ServerOptions): readonly string[] {
  const reusable = (path: string, placeholder: string) => (isDescriptor(path) ? placeholder : path)
  return [
    `--server=${url}`,
    `--token-file=${reusable(tokenFile, 'TOKEN_FILE')}`,
    ...(caFile ? [`--ca-file=${reusable(caFile, 'CA_FILE')}`] : []),
  ].map(shellWord)
}
