/** `kubectl mint NAME -- COMMAND`: waits until the password works, runs the command, and revokes. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { basename } from 'node:path'
import type { Credential, Issued } from '../../src/client/client.ts'
import { toClientTls } from '../../src/core/client-tls.ts'
import { codeOf } from '../../src/core/error-code.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import { visible } from '../../src/core/text.ts'
import type { TlsWithFile } from '../../src/core/tls-options.ts'
import type { Route } from '../shared/k8s/node-route.ts'
import { askForLocation, atEndOfRoute, findRoute } from './address.ts'
import { type Environment, throughTunnel, withAddressOptions } from './address-options.ts'
import { awaitPassword } from './await-password.ts'
import type { Called, Calls } from './calls.ts'
import type { Issue, Run } from './command-line.ts'
import type { Connection } from './connection.ts'
import { type Mint, mintWithDefaultTtl, needsDefaultTtl } from './default-ttl.ts'
import { type Attempt, EXIT, KubectlError, SIGNALS, signalExitCode } from './exit-codes.ts'
import { describeComingExpiry, watchExpiry } from './expiry-notice.ts'
import { FOR_A_NEW_ONE, holdCredentials } from './hold.ts'
import { isOwnHost } from './named-hosts.ts'
import { describeStricterSettings, withOwnSettings } from './nesting.ts'
import { findNamedHosts, type PreparedProgram, prepareProgram } from './programs.ts'
import { confirmRevocation, revokeAfterCommand } from './revoke-after-command.ts'
import type { ClusterCheck } from './server/check-cluster.ts'
import type { Obtained } from './sharing/borrow.ts'
import { createSharing, NO_SHARING } from './sharing/sharing.ts'
import type { Leaving } from './sharing/terminals.ts'
import { withCaFile } from './tls.ts'
import { tryMinting } from './trial.ts'
import { adviseOnDeniedTunnel } from './tunnel/permissions.ts'
import { TunnelError } from './tunnel/port-forward.ts'
import { openTunnel, type Tunnel } from './tunnel/tunnel.ts'
import { idOfSlot } from './wait.ts'

export interface Session {
  /** Borrows a password, or else calls `mint`. */
  readonly obtain: (mint: Mint) => Promise<Called<Obtained>>
  /** The Credential before minting, if the checks have read it. */
  readonly read: Called<Credential> | undefined
  /**
   * Waits for the password, runs the command or `--hold`, revokes the password if appropriate, and returns the exit
   * code. It installs its signal handlers synchronously.
   */
  readonly run: (minted: Obtained, before: Called<Credential> | undefined) => Promise<number>
  readonly close: () => void
}

interface Context {
  readonly command: Issue & Attempt
  readonly connection: Connection
  readonly calls: Calls
  /** The checks that `--server` belongs to the cluster of the kubeconfig. Undefined behind an APIService. */
  readonly clusterCheck: ClusterCheck | undefined
  readonly say: (line: string) => void
  readonly print: (text: string) => Promise<void>
}

/** The default timeout for a read during `--hold`, which must not keep the process from exiting. */
const CHECK_TIMEOUT_MS = 10_000
const CANNOT_RUN = 126

/** Prepares a session before minting: runs the checks and opens any tunnel. Throws a KubectlError if that fails. */
export async function prepareSession(run: Run, context: Context): Promise<Session> {
  const { argv, prefix, forward, keep, hold } = run
  const { command, calls, say } = context
  const { timeoutMs } = command
  const program = hold ? undefined : prepareProgram(argv, prefix)
  const read = keep && forward ? undefined : await calls.get(timeoutMs)
  const { canRevoke, hasDefaultTtl, route, tunnel } = await checkAndConnect(run, read, context)
  const sharing = command.parallel ? NO_SHARING : createSharing(read?.ok ? read.value : undefined, context)

  let child: ChildProcess | undefined
  let hasStarted = false
  let isTerminated = false
  let interruption = new AbortController()
  const onSignal = (signal: NodeJS.Signals) => {
    interruption.abort(signal)
    // The terminal sends Ctrl-C and Ctrl-\ to the command itself.
    if (signal !== 'SIGTERM' && signal !== 'SIGHUP') return
    isTerminated = true
    child?.kill(signal)
  }

  async function spawnCommand(
    program: PreparedProgram,
    { status }: Issued,
    tls: TlsWithFile | undefined,
  ): Promise<number> {
    const { name, args, env, files } = passCredentials(program, status, { tunnel, tls, prefix, say })
    child = spawn(name, args, { env, stdio: ['inherit', 'inherit', 'inherit', ...files] })
    const [code, signal] = await once(child, 'exit')
    if (tunnel && !signal && !tunnel.wasUsed())
      for (const line of explainUnusedTunnel(name, tunnel, env, prefix)) say(line)
    return code ?? signalExitCode(signal)
  }

  async function runCommand(minted: Issued, revokes: boolean): Promise<number> {
    hasStarted = true
    const readAgain = () => calls.get(timeoutMs ?? CHECK_TIMEOUT_MS, { id: idOfSlot(minted.status) })
    if (!program)
      return holdCredentials(minted, {
        ...context,
        tunnel,
        read: readAgain,
        revokes,
        signal: interruption.signal,
      })
    try {
      return await withCaFile(toClientTls(minted.status.tls), (tls) => spawnCommand(program, minted, tls))
    } catch (error) {
      say(`error: cannot run ${visible(argv[0] ?? '')} (${codeOf(error) ?? 'no reason'})`)
      return CANNOT_RUN
    }
  }

  /** Returns false if the password should have been revoked now, but may still work. */
  async function revokePassword(minted: Obtained, { othersRun, isDeferred }: Leaving): Promise<boolean> {
    if (!canRevoke) return true
    if (othersRun) {
      say(putOffNotice(command.name))
      return true
    }
    const revocation = await revokeAfterCommand({ minted, isDeferred }, context)
    const waitMs = hasStarted ? command.waitMs : undefined
    const result = await confirmRevocation(revocation, { waitMs, signal: interruption.signal }, context)
    if (result === 'confirmed' && hold) say('The password is revoked.')
    return result !== 'failed'
  }

  return {
    read,
    obtain: (mint) => sharing.obtain(() => (hasDefaultTtl ? mintWithDefaultTtl(mint, context) : mint())),
    close: () => tunnel?.close(),
    async run(minted, before) {
      for (const signal of SIGNALS) process.on(signal, onSignal)
      await sharing.join(minted)
      const revokes = canRevoke && !minted.borrowed?.keep
      const mayReplace = !minted.borrowed && !command.parallel
      if (mayReplace && before?.ok && isInUse(before.value))
        say(describeReplacement(command.name, before.value))
      if (minted.status.expiresAt) say(describeExpiry(minted, revokes && !hold, hasDefaultTtl))
      const stopWatching = watchExpiry(minted, tunnel, {
        expiresSoon: (remainingMs) => say(describeComingExpiry(minted.status, command.name, remainingMs)),
        expired: () => say(expiredNotice(hold)),
      })
      const code =
        (await awaitPassword(minted, { ...context, route, signal: interruption.signal })) ??
        (await runCommand(atEndOfRoute(minted, route), revokes))
      stopWatching()
      tunnel?.close()
      // A signal cannot stop the revocation, but a new one cancels the wait that follows it.
      interruption = new AbortController()
      // A canceled job has only seconds left, and nobody who could sign in.
      if (hasStarted && !isTerminated && !child?.signalCode) context.connection.server?.allowSignIn()
      const hasEnded = await sharing.leave((leaving) => revokePassword(minted, leaving))
      for (const signal of SIGNALS) process.off(signal, onSignal)
      return code === EXIT.done && !hasEnded ? EXIT.notApplied : code
    },
  }
}

interface Passing extends Pick<Context, 'say'>, Pick<Run, 'prefix'> {
  readonly tunnel: Tunnel | undefined
  readonly tls: TlsWithFile | undefined
}

/** Returns how to start the program, and warns of the settings that it does not get. */
function passCredentials(
  program: PreparedProgram,
  status: Issued['status'],
  { tunnel, tls, prefix, say }: Passing,
) {
  const { username, password = '' } = status
  const address = parseServerAddress(status.address)
  const direct = address?.port ? { host: address.host, port: address.port } : undefined
  const details = {
    username,
    password,
    at: tunnel ?? direct,
    database: address?.database,
    tls: tunnel ? throughTunnel(tls) : tls,
  }
  const libpq = withAddressOptions({}, address, tunnel, tls).env
  const { name, args, files, losesTls, inherited, stricter, ...prepared } = program(details, libpq)
  const { env, dropped } = withAddressOptions(prepared.env, address, tunnel, tls)
  if (dropped.length > 0) say(droppedOptionsWarning(name, dropped))
  if (losesTls) say(lostTlsWarning(name))
  if (stricter.length > 0) say(describeStricterSettings(stricter))
  return { name, args, files, env: withOwnSettings(env, inherited, prefix) }
}

/** Checks how the password will end while the tunnel opens. If both fail, it reports the check. */
async function checkAndConnect(run: Run, read: Called<Credential> | undefined, context: Context) {
  const checking = checkEnding(run, read, context)
  // After a failed read, the cluster may be unreachable or need a login. A tunnel would only repeat that.
  if (!read?.ok) await checking
  const [checked, connected] = await Promise.allSettled([checking, connect(run, read, context)])
  if (checked.status === 'rejected') {
    if (connected.status === 'fulfilled') connected.value.tunnel?.close()
    throw checked.reason
  }
  if (connected.status === 'rejected') throw connected.reason
  return { ...checked.value, ...connected.value }
}

async function checkEnding({ keep }: Run, read: Called<Credential> | undefined, context: Context) {
  if (keep || !read || !(await mayRevoke(read, context))) return { canRevoke: false, hasDefaultTtl: false }
  return { canRevoke: true, hasDefaultTtl: await needsDefaultTtl(read, context) }
}

/** Opens a tunnel if the command needs one. */
async function connect(run: Run, read: Called<Credential> | undefined, context: Context) {
  const { connection, clusterCheck, say } = context
  const route = await chooseRoute(run, read, context)
  if (!route) return { route, tunnel: undefined }
  // The command may have its own address, as a pipeline outside the cluster does.
  if (!connection.hasCluster && !run.forward) {
    say(noTunnelWarning(route, 'there is no kubeconfig'))
    return { route: undefined, tunnel: undefined }
  }
  const doubt = await clusterCheck?.beforeTunnel(read)
  const otherHost = await checkNamedHosts(run, read, context)
  const tunnel = await openRoute(route, run, context)
  // Both matter only if a tunnel has turned out to be possible.
  const objection = otherHost ?? doubt
  if (!tunnel || !objection) return { route, tunnel }
  tunnel.close()
  throw objection
}

/** Returns an error if the command names another host than the account's. */
async function checkNamedHosts(
  { argv }: Run,
  read: Called<Credential> | undefined,
  { command, calls }: Context,
) {
  const hosts = findNamedHosts(argv)
  if (hosts.length === 0) return undefined
  const location = read?.ok ? read.value.spec : await askForLocation(command, calls)
  if (hosts.every((host) => isOwnHost(host, location))) return undefined
  // The argument is not quoted, because a connection string may hold a password.
  const [program] = argv
  const lines = [
    `error: the arguments of ${program} name a server, but it would also get the tunnel's port, and could reach the database of ${command.name} instead. Nothing was minted.`,
    `To use that database, leave out the host or socket. To use another server, run ${program} outside "kubectl mint".`,
  ]
  return new KubectlError(EXIT.usage, lines.join('\n'))
}

const noTunnelWarning = ({ forward }: Route, reason: string): string =>
  visible(`warning: continuing without a tunnel to ${forward.text}: ${reason}`)

function describeExpiry(
  { status: { expiresAt = '' }, borrowed }: Obtained,
  endsWithCommand: boolean,
  isDefault: boolean,
): string {
  if (borrowed) return `Sharing the password of another command. It expires at ${visible(expiresAt)}.`
  const notice = `The password expires at ${visible(expiresAt)}${endsWithCommand ? ', or when the command exits' : ''}.`
  return isDefault ? `${notice} For more time, set --ttl.` : notice
}

const expiredNotice = (hold: boolean): string =>
  `The password has expired. ${hold ? FOR_A_NEW_ONE : 'For a new one, exit and run this command again.'}`

const putOffNotice = (name: string): string =>
  `Another command still uses ${name}. Its password remains valid.`

/**
 * Returns the route of the tunnel, or undefined if the command connects directly. `--forward` overrides the account's
 * own route.
 */
async function chooseRoute(
  { forward }: Run,
  read: Called<Credential> | undefined,
  { command, calls, connection: { cluster } }: Context,
): Promise<Route | undefined> {
  const { namespace } = command
  if (forward) return { forward, namespace }
  if (read?.ok) return findRoute(read.value.spec, namespace, cluster)
  return read?.code === EXIT.forbidden
    ? findRoute(await askForLocation(command, calls), namespace, cluster)
    : undefined
}

async function openRoute(
  route: Route,
  { localPort }: Run,
  { command, connection, say }: Context,
): Promise<Tunnel | undefined> {
  const cluster = { kubectl: connection.cluster, namespace: route.namespace, flags: command.target.flags }
  try {
    return await openTunnel(localPort ? { ...route.forward, localPort } : route.forward, cluster, (error) =>
      say(error.message),
    )
  } catch (error) {
    if (route.isInferred && error instanceof TunnelError && error.exitCode === EXIT.forbidden)
      return void say(noTunnelWarning(route, error.reason))
    if (!(error instanceof KubectlError) || error.exitCode !== EXIT.forbidden) throw error
    const advice = adviseOnDeniedTunnel(error.message, route.namespace)
    throw new KubectlError(error.exitCode, [error.message, ...advice].join('\n'))
  }
}

const droppedOptionsWarning = (program: string, options: readonly string[]): string =>
  visible(
    `warning: ${program} does not get these options of the account's address: ${options.join(', ')}. Put them into its arguments or settings`,
  )

const lostTlsWarning = (program: string): string =>
  visible(`warning: ${program} does not get the account's TLS mode and CA. Put them into its arguments`)

function explainUnusedTunnel(program: string, tunnel: Tunnel, env: Environment, prefix: string): string[] {
  // printenv only passes the password on to a client that uses the tunnel of --hold.
  if (basename(program) === 'printenv') return []
  const needsHostAddress = env.PGHOSTADDR === tunnel.host && env.PGHOST !== tunnel.host
  return [unusedTunnelWarning(program, tunnel), ...(needsHostAddress ? [hostAddressAdvice(prefix)] : [])]
}

const unusedTunnelWarning = (program: string, { host, port }: Tunnel): string =>
  `warning: nothing connected to the tunnel at ${host}:${port}. If ${visible(program)} reached a database, it took another address from its arguments or settings`

/**
 * Explains how to use a tunnel with `verify-full` from a tool that ignores `PGHOSTADDR`. Only the user may decide to
 * skip the check of the hostname.
 */
const hostAddressAdvice = (prefix: string): string =>
  `To verify the hostname, the tunnel's address is in PGHOSTADDR, which most Go and Node.js tools do not support. To verify only the CA, set PGSSLMODE=verify-ca before "kubectl mint". A tool that uses node-postgres needs a URL instead, with $${prefix}HOST, $${prefix}PORT and "sslmode=verify-ca&sslrootcert=$${prefix}SSLROOTCERT&uselibpqcompat=true". See docs/people/connecting-with-kubectl.md`

/**
 * Whether the account has a password that is neither revoked nor expired. Commands revoke their password on exit, so
 * such a password belongs to another terminal, person or program.
 */
const isInUse = ({ status: { password } }: Credential): boolean =>
  !['NotIssued', 'Revoked'].includes(password.origin) && !password.overdue

function describeReplacement(name: string, { spec, status: { password } }: Credential): string {
  const isOwn = spec.team === name && password.by === spec.person
  if (isOwn) return 'This replaces your previous password, which can no longer open connections.'
  const source = password.by && password.at ? `, which ${password.by} set at ${password.at}` : ''
  // A member of a team has only one account.
  const advice = spec.person ? '' : ': use one account for each'
  const sessions = spec.accountSet
    ? '. Its open sessions are terminated when the new password is revoked or expires'
    : ''
  return visible(
    `warning: this replaced the password of ${name}${source}. A terminal or program that still uses it cannot connect again${advice}${sessions}`,
  )
}

/**
 * Returns whether the caller has the permissions to revoke the password on exit. If not, it prints a warning, or throws
 * a KubectlError unless `--ttl` or the account limits the password. It also throws if a check fails for another reason.
 */
async function mayRevoke(read: Called<Credential>, { command, calls, say }: Context): Promise<boolean> {
  const { timeoutMs, parallel } = command
  // An application's account may have no Credential until a password is minted.
  const mayRead = read.ok || read.code === EXIT.notFound
  // A slot is revoked by its id, which requires no read.
  const mayTry = mayRead || parallel
  const trial = mayTry ? await calls.issue('revoke', { dryRun: true }, timeoutMs) : read
  if (trial.ok) return true
  if (trial.code !== EXIT.forbidden) throw new KubectlError(trial.code, trial.lines.join('\n'))
  const { expiresAt } = await tryMinting(command, calls)
  const problem = mayTry
    ? 'you may not revoke this credential'
    : 'you may not read this credential (role mintonce:view)'
  if (!expiresAt) {
    const advice = `Nothing was minted: ${problem}, so the password would outlive the command. Add --ttl or --keep.`
    throw new KubectlError(trial.code, [...trial.lines, advice].join('\n'))
  }
  say(`warning: ${problem}, so the password will work until it expires`)
  return false
}
