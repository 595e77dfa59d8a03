/** A temporary PostgreSQL server, which is removed when this process exits. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { codeOf } from '../../../src/core/error-code.ts'
import { findInstallations } from './installations.ts'

export interface Credentials {
  readonly username: string
  readonly password: string
}

export interface TemporaryServer {
  readonly version: string
  readonly host: string
  readonly port: number
  readonly admin: Credentials
  /** Stops the server and deletes its files. It blocks, so that it also works while the process exits. */
  readonly remove: () => void
}

const HOST = '127.0.0.1'
const ADMIN_USER = 'postgres'
/** The oldest version that the operator supports. */
const MIN_VERSION = 14
const REMOVAL_MS = { poll: 10, limit: 30_000 }

export const INSTALL_ADVICE = `install PostgreSQL ${MIN_VERSION} or newer ("apt install postgresql" or "brew install postgresql")`

/**
 * The shell script that runs the server until standard input closes, and then cleans up. The kernel closes that pipe
 * however this process ends, which means that not even SIGKILL leaves a server behind.
 */
const SUPERVISOR = `
bin=$1 directory=$2
mkdir -m 700 "$directory" || exit
trap '"$bin/pg_ctl" stop -D "$directory/data" -m immediate >/dev/null 2>&1; cd /; rm -rf "$directory"' EXIT
trap exit HUP INT PIPE TERM
cd "$directory" && read -r password || exit
echo "$password" | "$bin/initdb" -D data -U ${ADMIN_USER} -A scram-sha-256 --pwfile=/dev/stdin -E UTF8 --no-sync >/dev/null || exit
echo initialized
read -r port || exit
"$bin/pg_ctl" start -D data -l log -o "-F -h ${HOST} -p $port -k ''" >/dev/null 2>&1 || { grep FATAL log >&2; exit; }
echo started
read -r _
`

/** Starts the first installation that works. Otherwise, returns one line that explains why the preferred one failed. */
export async function startPostgresql(
  installations = findInstallations(),
): Promise<TemporaryServer | { readonly problem: string }> {
  const problems: string[] = []
  for (const bin of installations) {
    try {
      return await startFrom(bin)
    } catch (error) {
      const [reason] = (error instanceof Error ? error.message : String(error)).split('\n')
      problems.push(`PostgreSQL in ${bin} is not usable (${reason})`)
    }
  }
  return { problem: problems[0] ?? 'PostgreSQL was not found' }
}

async function startFrom(bin: string): Promise<TemporaryServer> {
  const options = chooseProcessOptions()
  const version = readVersion(bin, options)
  const directory = chooseDirectory(options)
  // It is detached, so that Ctrl-C cannot interrupt the cleanup.
  const supervisor = spawn('/bin/sh', ['-c', SUPERVISOR, 'sh', bin, directory], {
    ...options,
    detached: true,
  })
  const replies = createInterface({ input: supervisor.stdout })[Symbol.asyncIterator]()
  const errors = text(supervisor.stderr)
  // `send` reports a supervisor that has exited.
  supervisor.stdin.on('error', () => undefined)

  async function send(line: string | number): Promise<void> {
    supervisor.stdin.write(`${line}\n`)
    const { done } = await replies.next()
    if (done) throw new Error((await errors).trim() || 'the server did not start')
  }

  function remove(): void {
    process.off('exit', remove)
    supervisor.stdin.destroy()
    blockUntilDeleted(directory)
  }
  process.on('exit', remove)

  try {
    const password = randomBytes(24).toString('hex')
    await send(password)
    // Choosing the port after initdb leaves other programs less time to take it.
    const port = await findFreePort()
    await send(port)
    return { version, host: HOST, port, admin: { username: ADMIN_USER, password }, remove }
  } catch (error) {
    remove()
    throw error
  }
}

interface ProcessOptions {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
  readonly uid?: number
  readonly gid?: number
}

/**
 * Returns the environment and the user for the server's processes. The server inherits no PG* variables. It cannot run
 * as root, so root runs it as `nobody`.
 */
function chooseProcessOptions(): ProcessOptions {
  const { PATH, LD_LIBRARY_PATH } = process.env
  const env = { PATH: ['/usr/bin:/bin', PATH].filter(Boolean).join(':'), LD_LIBRARY_PATH, LC_ALL: 'C' }
  const options = { cwd: '/', env }
  if (process.getuid?.() !== 0) return options
  // Node requires a signed ID, but macOS prints -2 as an unsigned number.
  const readId = (flag: string) => Number(execFileSync('id', [flag, 'nobody'], options)) | 0
  return { ...options, uid: readId('-u'), gid: readId('-g') }
}

function readVersion(bin: string, options: ProcessOptions): string {
  const { error, stdout, stderr } = spawnSync(join(bin, 'postgres'), ['--version'], {
    ...options,
    encoding: 'utf8',
  })
  if (error) throw new Error(`${options.uid ? 'the user "nobody"' : 'you'} cannot run it: ${codeOf(error)}`)
  const [, version] = /\(PostgreSQL\) (\d\S*)/.exec(stdout) ?? []
  if (version === undefined) throw new Error(stderr.trim() || 'its version is unknown')
  if (Number.parseInt(version, 10) < MIN_VERSION) throw new Error(`version ${version} is too old`)
  return version
}

/**
 * Chooses a path for the server's temporary directory. The supervisor creates the directory, so that it never exists
 * without a process that will delete it.
 */
function chooseDirectory(options: ProcessOptions): string {
  // The TMPDIR of root is often private.
  const preferred = resolve(tmpdir())
  const isWritable = spawnSync('test', ['-w', preferred], options).status === 0
  return join(isWritable ? preferred : '/tmp', `mintonce-postgresql-${randomBytes(8).toString('hex')}`)
}

async function findFreePort(): Promise<number> {
  const probe = createServer().listen(0, HOST)
  await once(probe, 'listening')
  const { port } = probe.address() as AddressInfo
  await once(probe.close(), 'close')
  return port
}

function blockUntilDeleted(directory: string): void {
  const deadline = performance.now() + REMOVAL_MS.limit
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  while (existsSync(directory) && performance.now() < deadline)
    Atomics.wait(neverNotified, 0, 0, REMOVAL_MS.poll)
}
