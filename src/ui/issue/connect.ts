/** Instructions for logging in with a minted password. */
import type { Issued } from '../../client/client.ts'
import { CA_KEY, type ClientTls, toClientTls } from '../../core/client-tls.ts'
import { parseServerAddress, type ServerAddress, uriTemplate } from '../../core/server-address.ts'
import { parseServiceHost } from '../../core/service-host.ts'
import { fillTemplate } from '../../core/template.ts'
import { shellWord } from '../../core/text.ts'
import { toolOptions, withTlsOptions } from '../../core/tls-options.ts'

type Command = (
  address: ServerAddress,
  username: string,
  tls: ClientTls | undefined,
) => readonly (string | false)[]

const psql: Command = (address, username, tls) => {
  const rest = withTlsOptions(address, 'uri', tls && { mode: tls.mode, caFile: tls.ca ? CA_KEY : 'system' })
  return ['psql', fillTemplate(`${address.scheme}://{username}@${rest}`, { username })]
}

const mysql: Command = ({ scheme, host, port, database }, username, tls) => {
  const family = scheme === 'mariadb' ? 'mariadb' : 'mysql'
  const options = tls ? toolOptions(family, { mode: tls.mode, caFile: tls.ca && CA_KEY }) : []
  return [
    scheme,
    `--host=${host}`,
    `--port=${port}`,
    `--user=${username}`,
    '--password',
    database !== '' && `--database=${database}`,
    ...options.map(([option, value]) => `--${option}=${value}`),
  ]
}

const redis: Command = ({ scheme, rest }, username) => [
  'redis-cli',
  '-u',
  `${scheme}://${rest}`,
  '--user',
  username,
  '--askpass',
]

/**
 * Builds the client's command line for each scheme of an address. Each client prompts for the password, which keeps it
 * out of the shell history.
 */
const COMMANDS = new Map([
  ['postgresql', psql],
  ['postgres', psql],
  ['mysql', mysql],
  ['mariadb', mysql],
  ['redis', redis],
  ['rediss', redis],
])

interface ConnectionDetails {
  readonly username: string
  readonly password: string
  readonly address?: string | undefined
  readonly tls?: Issued['status']['tls']
}

/** Returns the URI and the command with which to connect. Undefined if the account has no address. */
export function describeConnection({ username, password, address: text, tls: given }: ConnectionDetails) {
  const address = parseServerAddress(text)
  if (!address) return undefined
  const tls = toClientTls(given)
  const template = uriTemplate(address, tls)
  const client = COMMANDS.get(address.scheme)
  const words = client?.(address, username, tls).filter((word) => word !== false)
  // Only psql reads options from a URI. A command without them could connect without the TLS that they ask for.
  const losesOptions = address.rest.includes('?') && client !== psql
  const losesTls = client === redis && tls !== undefined && tls.mode !== 'disable'
  return {
    uri: fillTemplate(template, { username, password }),
    maskedUri: fillTemplate(template.replace('{password}', '••••••••'), { username }),
    command: losesOptions || losesTls ? undefined : words?.map(shellWord).join(' '),
    /** Whether the host is the name of a Service, which a laptop cannot resolve. */
    isInCluster: parseServiceHost(address.host)?.isQualified === true,
  }
}
