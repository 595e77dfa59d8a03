/**
 * Finds the servers that the arguments of a database tool name. Such an argument replaces the host of a tunnel
 * but not its port, so `pg_restore -h localhost` would overwrite the account's own database.
 */

import { basename } from 'node:path'
import { isLoopback } from '../../src/core/loopback.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import type { Location } from './address.ts'

/** The options of a tool that take a value, which may look like another option or like a connection string. */
interface Syntax {
  readonly short: string
  /** Those whose value is a number or a keyword need not be listed. */
  readonly long?: string
}

interface PostgresqlSyntax extends Syntax {
  /** Whether an argument without an option can be a connection string. */
  readonly takesDatabase?: true
}

const PATTERNS = 'schema exclude-schema table exclude-table'

const POSTGRESQL_TOOLS: Readonly<Record<string, PostgresqlSyntax>> = {
  clusterdb: { short: 'dt', long: 'table', takesDatabase: true },
  createdb: { short: 'DElOST', long: 'owner tablespace template' },
  createuser: { short: 'acgmv' },
  dropdb: { short: '' },
  dropuser: { short: '' },
  pg_amcheck: { short: 'dDiIjrRsStT', long: PATTERNS },
  pg_basebackup: { short: 'cdDFilrsStTXZ', long: 'label pgdata' },
  pg_dump: {
    short: 'deEfFjnNStTZ',
    long: `${PATTERNS} exclude-table-data file filter role`,
    takesDatabase: true,
  },
  pg_dumpall: { short: 'dEflS', long: 'exclude-database file filter role' },
  pg_isready: { short: 'dt' },
  pg_receivewal: { short: 'dDEsSZ', long: 'directory' },
  pg_recvlogical: { short: 'dEfFIoPsS', long: 'file option' },
  pg_restore: { short: 'dfFIjLnNPStT', long: `${PATTERNS} file filter function role use-list` },
  pgbench: { short: 'bcdDfFIjLMPRstT', long: 'define file', takesDatabase: true },
  psql: {
    short: 'cdfFLoPRTv',
    long: 'command field-separator file log-file output pset record-separator set table-attr variable',
    takesDatabase: true,
  },
  reindexdb: { short: 'dijSt', long: 'index schema table', takesDatabase: true },
  vacuumdb: { short: 'djnNPt', long: PATTERNS, takesDatabase: true },
  vacuumlo: { short: 'l', takesDatabase: true },
}

/** By the name of a tool without `mysql` or `mariadb`. */
const MYSQL_TOOLS: Readonly<Record<string, Syntax>> = {
  '': { short: 'De', long: 'database delimiter execute prompt tee' },
  admin: { short: 'ci' },
  binlog: { short: 'djlorT', long: 'database result-file' },
  dump: { short: 'rTw', long: 'result-file tab where' },
  import: { short: 'c', long: 'columns' },
  slap: { short: 'ceFiqxy', long: 'delimiter query' },
}

/** An option, by its letter or its long name. The name is empty for an argument without an option. */
type Argument = readonly [name: string, value: string]

/** Returns the hosts that a PostgreSQL tool's arguments name, or none if the program is not such a tool. */
export function findPostgresqlHosts(program: string, args: readonly string[]): readonly string[] {
  const tool = basename(program).replace(/[-.]?\d+$/, '')
  const syntax = Object.hasOwn(POSTGRESQL_TOOLS, tool) ? POSTGRESQL_TOOLS[tool] : undefined
  if (!syntax) return []
  // Up to version 16, pgbench's -d takes no value. Since then, its value means the same without it.
  const words = tool === 'pgbench' ? args.filter((arg) => arg !== '-d') : args
  const common = { short: 'hpU', long: 'host dbname maintenance-db username' }
  return readArguments(words, [common, syntax])
    .flatMap(([name, value]) => {
      if (name === 'h' || name === 'host') return value.split(',')
      const isDatabase = name ? ['d', 'dbname', 'maintenance-db'].includes(name) : syntax.takesDatabase
      return isDatabase ? hostsOfConnectionString(value) : []
    })
    .filter(Boolean)
}

/** Returns the hosts that the arguments of a MySQL or MariaDB tool name. A socket or a login path counts as one. */
export function findMysqlHosts(program: string, args: readonly string[]): readonly string[] {
  const syntax = MYSQL_TOOLS[basename(program).replace(/^(mysql|mariadb)-?/, '')] ?? { short: '' }
  const servers = ['host', 'socket', 'login-path', 'dns-srv-name']
  const words = args
    .map((arg) => arg.replace(/^--[\w-]+/, (name) => name.replaceAll('_', '-').replace('--loose-', '--')))
    // These two take the rest of the word, but never the next one.
    .map((arg) => arg.replace(new RegExp(`^(-[^-hPSu${syntax.short}]*?[p#]).*`, 's'), '$1'))
  return readArguments(words, [{ short: 'hPSu', long: `${servers.join(' ')} user` }, syntax])
    .filter(([name]) => ['h', 'S', ...servers].includes(name))
    .map(([, value]) => value)
}

/** For the tools of Redis, Valkey and ClickHouse, whose options are not clustered. */
export function findPlainHosts(_program: string, args: readonly string[]): readonly string[] {
  return args.flatMap((arg, index) => {
    const [isHostOption, attached] = /^(?:-h|--host(?:=(.*))?)$/s.exec(arg) ?? []
    return isHostOption ? (attached ?? args[index + 1] ?? []) : []
  })
}

/** Splits arguments as `getopt_long` does, with clusters and abbreviations. It skips the options without a value. */
function readArguments(args: readonly string[], syntaxes: readonly Syntax[]): readonly Argument[] {
  const short = new RegExp(`^-[^-]*?([${syntaxes.map((each) => each.short).join('')}])(.+)?`, 's')
  const long = syntaxes.flatMap((each) => each.long?.split(' ') ?? [])
  const found: Argument[] = []
  const rest = [...args]
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    if (arg === '--') return [...found, ...rest.map((value) => ['', value] as const)]
    if (!arg.startsWith('-')) found.push(['', arg])
    const [, given, attached] = /^--([^=]+)(?:=(.*))?/s.exec(arg) ?? short.exec(arg) ?? []
    const name = given && arg.startsWith('--') ? long.find((each) => each.startsWith(given)) : given
    if (name) found.push([name, attached ?? rest.shift() ?? ''])
  }
  return found
}

const URI = /^postgres(?:ql)?:\/\/(?:[^@/]*@)?([^/?]*)[^?]*\??(.*)/s
const KEYWORD = /([^\s=]+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|((?:\\.|\S)*))/gs
/** A connection service has its own host. */
const SERVER_KEYWORDS = ['host', 'hostaddr', 'service']

/** Returns the hosts in a libpq URI or list of keywords, or none for the plain name of a database. */
function hostsOfConnectionString(text: string): readonly string[] {
  const [isUri, authority = '', query] = URI.exec(text) ?? []
  const keywords = isUri
    ? [...new URLSearchParams(query)]
    : [...text.matchAll(KEYWORD)].map(([, name = '', quoted, plain = '']) => [name, quoted ?? plain] as const)
  return [
    ...authority.split(',').map((host) => host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1')),
    ...keywords.flatMap(([name, value]) => (SERVER_KEYWORDS.includes(name) ? value.split(',') : [])),
  ]
}

/** Whether `host` is that of the account's address. A loopback address never is, because it means the user's machine. */
export function isOwnHost(host: string, { address, tunnel }: Location): boolean {
  if (isLoopback(host)) return false
  return [address, tunnel?.address].some((text) => {
    const own = parseServerAddress(text)?.host
    return own !== undefined && withoutClusterDomain(own) === withoutClusterDomain(host)
  })
}

const withoutClusterDomain = (host: string): string =>
  host.toLowerCase().replace(/\.svc\.cluster\.local\.?$/, '.svc')
