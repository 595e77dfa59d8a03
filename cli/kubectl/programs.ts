/** Passes credentials to a program. To support another family of programs, add an entry to PROGRAMS. */
import { spawnSync } from 'node:child_process'
import {
  accessSync,
  constants,
  existsSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { basename, delimiter, join } from 'node:path'
import { codeOf } from '../../src/core/error-code.ts'
import { type TlsWithFile, toolOptions } from '../../src/core/tls-options.ts'
import type { Environment } from './address-options.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { findMysqlHosts, findPlainHosts, findPostgresqlHosts } from './named-hosts.ts'
import { withoutOuterSettings } from './nesting.ts'

interface ConnectionDetails {
  readonly username: string
  readonly password: string
  /** The host and port to connect to: those of the tunnel, or else of the account's address. */
  readonly at: { readonly host: string; readonly port: number } | undefined
  /** The database name from the account's address. */
  readonly database?: string | undefined
  /** The TLS settings that apply to a connection to `at`. */
  readonly tls?: TlsWithFile | undefined
}

interface Program {
  readonly names: RegExp
  /** The first argument, if one executable holds several programs. */
  readonly subcommand?: string
  /** Returns the environment variables to set. An undefined value removes an inherited variable. */
  readonly env: (details: ConnectionDetails, prefix: string) => Record<string, string | undefined>
  /** Returns the arguments to insert before those of the user. They must not contain the password. */
  readonly args?: (details: ConnectionDetails) => readonly string[]
  /** The content of a private file, which the program finds at `/dev/fd/3`. */
  readonly file?: (details: ConnectionDetails, name: string) => string
  /** Arguments that would hide the credentials from the program. */
  readonly rejects?: RegExp
  /** Arguments with which the user configures the program. It is then treated like a program without an entry. */
  readonly unless?: RegExp
  /** Returns the hosts that the user's arguments name. They replace the account's host, but not its port. */
  readonly findHosts?: (name: string, args: readonly string[]) => readonly string[]
  /** Whether the account's TLS settings cannot be passed to the program. */
  readonly ignoresTls?: true
}

/**
 * Passes the credentials in environment variables. It is used for psql, other libpq clients and any program without an
 * entry.
 */
const ANY: Omit<Program, 'names'> = {
  env: ({ username, password, at, database, tls }, prefix) => ({
    [`${prefix}USERNAME`]: username,
    [`${prefix}PASSWORD`]: password,
    PGUSER: username,
    PGPASSWORD: password,
    // The settings of a libpq connection service would override all these variables.
    PGSERVICE: undefined,
    ...(at && { [`${prefix}HOST`]: at.host, [`${prefix}PORT`]: `${at.port}` }),
    ...(at && { PGHOST: at.host, PGPORT: `${at.port}`, PGHOSTADDR: undefined }),
    ...(database && { [`${prefix}NAME`]: database, PGDATABASE: database }),
    ...(tls && { [`${prefix}SSLMODE`]: tls.mode, [`${prefix}SSLROOTCERT`]: tls.caFile }),
  }),
  findHosts: findPostgresqlHosts,
}

const MYSQL: Omit<Program, 'names'> = {
  // MySQL reads ~/.mylogin.cnf last, even with --defaults-file.
  env: () => ({ MYSQL_TEST_LOGIN_FILE: '/dev/null' }),
  // ~/.my.cnf would override a --defaults-extra-file. This file therefore includes the usual ones first, and overrides
  // them.
  args: () => ['--defaults-file=/dev/fd/3'],
  file: ({ username, password, at, database, tls }, name) =>
    [
      ...['/etc/my.cnf', '/etc/mysql/my.cnf', join(homedir(), '.my.cnf')]
        .filter(existsSync)
        .map((file) => `!include ${file}`),
      `[client]\nuser=${optionValue(username)}\npassword=${optionValue(password)}`,
      ...(tls ? toolOptions(findFamily(name), tls) : []).map(
        ([option, value]) => `${option}=${optionValue(value)}`,
      ),
      at ? `host=${at.host}\nport=${at.port}\nprotocol=TCP\n` : '',
      // Only the interactive client has this option.
      ...(database ? [`[mysql]\ndatabase=${optionValue(database)}\n`] : []),
    ].join('\n'),
  findHosts: findMysqlHosts,
}

/** Detects whether a client belongs to MySQL or MariaDB. The name is not enough: on Debian, `mysql` is MariaDB's client. */
function findFamily(name: string): 'mysql' | 'mariadb' {
  if (basename(name).startsWith('mariadb')) return 'mariadb'
  const { stdout } = spawnSync(name, ['--no-defaults', '--version'], { encoding: 'utf8' })
  return /-MariaDB\b/.test(stdout ?? '') ? 'mariadb' : 'mysql'
}

const CHOOSES_OPTION_FILE = /^--(no-defaults|defaults-(extra-)?file)/
const MYSQL_TOOL: Omit<Program, 'names'> = { ...MYSQL, unless: CHOOSES_OPTION_FILE }

/**
 * Passes the credentials to a ClickHouse client in a configuration file. The file replaces the user's own, which would
 * override the variables that newer clients read.
 */
const CLICKHOUSE: Omit<Program, 'names'> = {
  env: ANY.env,
  args: () => ['--config-file=/dev/fd/3'],
  file: ({ username, password, at }) =>
    [
      `<config><user>${xmlText(username)}</user><password>${xmlText(password)}</password>`,
      at ? `<host>${at.host}</host><port>${at.port}</port>` : '',
      '</config>\n',
    ].join(''),
  unless: /^(-[Cc]|--config(-file)?(=|$)|clickhouse:)/,
  findHosts: findPlainHosts,
  ignoresTls: true,
}

const redisAddress = ({ at }: ConnectionDetails): readonly string[] =>
  at ? ['-h', at.host, '-p', `${at.port}`] : []

const PROGRAMS: readonly Program[] = [
  { names: /^(mariadb|mariadb-dump|mysql|mysqldump)$/, ...MYSQL, rejects: CHOOSES_OPTION_FILE },
  // Only the names that the servers' packages install: mysql-dump is somebody's own script.
  { names: /^(mariadb-|mysql)(admin|analyze|binlog|check|import|optimize|repair|show|slap)$/, ...MYSQL_TOOL },
  { names: /^(mariadb-upgrade|mariadbcheck|mysql_upgrade|mysqlpump)$/, ...MYSQL_TOOL },
  {
    names: /^(redis|valkey)-cli$/,
    env: ({ password }) => ({ REDISCLI_AUTH: password, VALKEYCLI_AUTH: undefined }),
    args: (details) => ['--user', details.username, ...redisAddress(details)],
    findHosts: findPlainHosts,
    ignoresTls: true,
  },
  // These take a password only on the command line, where other users could read it. The address keeps them off a local server.
  {
    names: /^(redis|valkey)-benchmark$/,
    env: ANY.env,
    args: redisAddress,
    findHosts: findPlainHosts,
    ignoresTls: true,
  },
  { names: /^clickhouse-client$/, ...CLICKHOUSE },
  { names: /^clickhouse$/, subcommand: 'client', ...CLICKHOUSE },
]

const xmlText = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

const optionValue = (text: string): string => `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`

export type PreparedProgram = ReturnType<typeof prepareProgram>

/** Checks the command, and returns a function that adds the credentials to it. */
export function prepareProgram([name = '', ...args]: readonly string[], prefix: string) {
  if (!isExecutable(name))
    throw misuse(`${JSON.stringify(name)} is not an executable program: check its name and the PATH`)
  const program = findProgram(name, args)
  const rejected = args.find((arg) => program.rejects?.test(arg))
  if (rejected)
    throw misuse(`${rejected} would hide the credentials from ${name}: put your options in ~/.my.cnf`)
  const files = program.file ? [namelessFile()] : []
  /** `libpq` has the variables that the account's address and TLS settings translate to. */
  return (details: ConnectionDetails, libpq: Environment = {}) => {
    for (const file of files) writeSync(file, program.file?.(details, name) ?? '', 0)
    // Drop the settings of an outer command only if this account has its own address or TLS settings. Otherwise the
    // variables still lead to the server of the outer command, which needs them.
    const hasOwnServer = program.env === ANY.env && (details.at ?? details.tls) !== undefined
    const variables = program.env(details, prefix)
    const { inherited, stricter } = hasOwnServer
      ? withoutOuterSettings(process.env, prefix, { ...libpq, ...variables })
      : { inherited: process.env, stricter: [] }
    const env = { ...inherited, ...variables }
    const ours = program.args?.(details) ?? []
    const losesTls =
      program.ignoresTls === true && details.tls !== undefined && details.tls.mode !== 'disable'
    return {
      name,
      args: args.toSpliced(program.subcommand ? 1 : 0, 0, ...ours),
      env,
      inherited,
      stricter,
      files,
      losesTls,
    }
  }
}

/** Returns the hosts that the arguments of a command name, if the plugin knows its program. */
export const findNamedHosts = ([name = '', ...args]: readonly string[]): readonly string[] =>
  findProgram(name, args).findHosts?.(name, args) ?? []

function findProgram(name: string, args: readonly string[]): Omit<Program, 'names'> {
  const program = PROGRAMS.find(
    ({ names, subcommand }) => names.test(basename(name)) && (!subcommand || subcommand === args[0]),
  )
  return program && !args.some((arg) => program.unless?.test(arg)) ? program : ANY
}

const misuse = (message: string) => new KubectlError(EXIT.usage, `error: ${message}. Nothing was sent`)

function isExecutable(name: string): boolean {
  const folders = (process.env.PATH ?? '/usr/bin:/bin').split(delimiter)
  return (name.includes('/') ? [name] : folders.map((folder) => join(folder, name))).some((path) => {
    try {
      accessSync(path, constants.X_OK)
      return statSync(path).isFile()
    } catch {
      return false
    }
  })
}

/**
 * Opens a private temporary file, deletes its name and returns the descriptor. The file is deleted while it is still
 * empty, so not even SIGKILL leaves a password behind.
 */
function namelessFile(): number {
  try {
    const folder = mkdtempSync(join(tmpdir(), 'mintonce-'))
    const file = openSync(join(folder, 'login'), 'wx+', 0o600)
    rmSync(folder, { recursive: true })
    return file
  } catch (error) {
    throw misuse(`cannot create a private file in ${tmpdir()} (${codeOf(error)}): set TMPDIR`)
  }
}
