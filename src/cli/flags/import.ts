/** The flags of `mintonce import`. Most are the fields of an AccountSet's `spec.server`. */
import { InvalidArgumentError, Option, type OptionValues } from 'commander'
import type { ClusterOptions } from '../../cluster/connect.ts'
import type { ServerSpec } from '../../operator/account-set.ts'

export interface ImportCommand {
  readonly cluster: ClusterOptions
  /** Defaults to the context's namespace. */
  readonly namespace: string | undefined
  /** The AccountSet's. Defaults to the database's name. */
  readonly name: string | undefined
  /** The folder to write. Defaults to the AccountSet's name. */
  readonly output: string | undefined
  readonly server: ServerSpec
}

const TLS_MODES = ['verify-full', 'verify-ca', 'require', 'disable']
const SECRET_FIELDS = ['username', 'password', 'host', 'port', 'database']

function repeatable(flags: string, about: string): Option {
  const option = new Option(flags, `${about}; may be repeated`)
  option.variadic = true
  return option
}

function addSecretKey(text: string, before: object = {}): object {
  const [field = '', key] = text.split('=')
  if (!SECRET_FIELDS.includes(field) || !key)
    throw new InvalidArgumentError(`Give FIELD=KEY, where FIELD is one of ${SECRET_FIELDS.join(', ')}.`)
  return { ...before, [field]: key }
}

/** `port` parses a port's number. */
export const serverOptions = (port: (text: string) => number): readonly Option[] => [
  new Option('--engine <KIND>', 'the kind of server (required)')
    .choices(['postgresql', 'mysql', 'mariadb'])
    .makeOptionMandatory(),
  new Option(
    '--admin-secret <NAME>',
    "the Secret with an administrator's login (required)",
  ).makeOptionMandatory(),
  repeatable('--admin-secret-keys <FIELD=KEY>', 'a key with an unusual name').argParser(addSecretKey),
  new Option('--admin-user <NAME>', 'the user, if the Secret has only a password'),
  new Option('--host <HOST>', "a Service or a host name (default: the Secret's)"),
  new Option('--port <PORT>', "default: the Secret's, or the engine's").argParser(port),
  new Option('--database <NAME>', "the application's database (default: the Secret's)"),
  repeatable('--additional-databases <NAME>', 'a further database of the application'),
  repeatable('--owners <ROLE>', 'PostgreSQL: a role that keeps its objects (default: as found)'),
  new Option('--admin-database <NAME>', 'PostgreSQL: where to log in first (default: postgres)'),
  new Option('--client-host <HOST>', 'where clients connect, such as a pooler'),
  repeatable('--replicas <HOST>', 'a replica, where a revoke must end sessions too'),
  new Option('--cluster-name <NAME>', 'if two clusters use this server'),
  new Option('--allow-open-sessions', 'accept a login that cannot end sessions'),
  new Option('--tls-mode <MODE>', 'default: verify-full').choices(TLS_MODES),
  new Option('--tls-ca-secret <NAME>', "the Secret with the server's ca.crt"),
  new Option('--client-tls-mode <MODE>', "for the accounts' clients").choices(TLS_MODES),
  new Option('--client-tls-ca-secret <NAME>', "the Secret with the clients' ca.crt"),
]

const withoutGaps = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))

function toTls(mode: unknown, caSecret: unknown): object | undefined {
  return (mode ?? caSecret) === undefined ? undefined : withoutGaps({ mode, caSecret })
}

/** The CRD's rules check the result later. */
export function toServerSpec(flags: OptionValues): ServerSpec {
  const { tlsMode, tlsCaSecret, clientTlsMode, clientTlsCaSecret, engine, adminSecret, ...fields } = flags
  const tls = { tls: toTls(tlsMode, tlsCaSecret), clientTLS: toTls(clientTlsMode, clientTlsCaSecret) }
  return { engine, adminSecret, ...withoutGaps({ ...fields, ...tls }) }
}

const FIELD = /(?<![-\w./"])(?:spec\.)?server\.(adminSecretKeys\.\w+|(?:tls|clientTLS)\.\w+|\w+)\b(?![.:]\w)/g

function toFlag(field: string): string {
  const [, key] = /^adminSecretKeys\.(\w+)$/.exec(field) ?? []
  if (key) return `--admin-secret-keys ${key}=KEY`
  const words = field.replace('TLS', 'Tls').replace('.', '-')
  return `--${words.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
}

/** The operator's messages name the fields of an AccountSet. The reader of `import` has only given flags. */
export const inTermsOfFlags = (message: string): string =>
  message
    .replace(FIELD, (_, field: string) => toFlag(field))
    .replace(/create the AccountSet again with the engine (\w+)/, 'use --engine $1')
    .replace("refused the operator's login", 'refused the login')
    .replace('The operator has tried', 'It has tried')
    .replace('Check the host, the port and the engine', 'Check --host, --port and --engine')
    .replace('that the operator may connect to it', 'that this machine can reach it')
