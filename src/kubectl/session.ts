/** `kubectl mint NAME -- COMMAND`: waits until the password works, runs the command, and revokes. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import type { Credential, Issued } from '../client/client.ts'
import { toClientTls } from '../core/client-tls.ts'
import { codeOf } from '../core/error-code.ts'
import { parseServerAddress } from '../core/server-address.ts'
import { visible } from '../core/text.ts'
import type { TlsWithFile } from '../core/tls-options.ts'
import { describeUnchecked } from '../core/unchecked-replicas.ts'
import type { Route } from '../k8s/node-route.ts'
import { askForLocation, atEndOfRoute, findRoute } from './address.ts'
import { throughTunnel, withAddressOptions } from './address-options.ts'
import type { Called, Calls } from './calls.ts'
import type { Issue, Run } from './command-line.ts'
import { type Attempt, EXIT, KubectlError, SIGNALS, signalExitCode } from './exit-codes.ts'
import { holdCredentials } from './hold.ts'
import type { Kubectl } from './kubectl.ts'
import { type PreparedProgram, prepareProgram } from './programs.ts'
import { revokeAfterCommand } from './revoke-after-command.ts'
import { ALONE, joinTerminals, type Leaving, terminalsFolder } from './sharing/terminals.ts'
import { withCaFile } from './tls.ts'
import { adviseOnDeniedTunnel } from './tunnel/permissions.ts'
import { TunnelError } from './tunnel/port-forward.ts'
import { openTunnel, type Tunnel } from './tunnel/tunnel.ts'

export interface Session {
  /** The Credential before minting, if the checks have read it. */
  readonly read: Called<Credential> | undefined
  /** Takes over the signals at once. Returns the exit code. */
  readonly run: (minted: Issued, before: Credential | undefined) => Promise<number>
  readonly close: () => void
}

interface Context {
  readonly command: Issue & Attempt
  readonly kubectl: Kubectl
  readonly calls: Calls
  readonly say: (line: string) => void
  readonly print: (text: string) => Promise<void>
}

/** For an engine that does not report when it has applied a password. */
const BLIND_PAUSE_MS = 2000
/** A read during `--hold` must not keep the process from exiting. */
const CHECK_TIMEOUT_MS = 10_000
const CANNOT_RUN = 126

/** Runs every check that can fail before minting. Throws a KubectlError. */
export async function prepareSession(run: Run, context: Context): Promise<Session> {
  const { argv, prefix, forward, keep, hold } = run
  const { command, calls, say } = context
  const { waitMs, timeoutMs } = command
  const program = hold ? undefined : prepareProgram(argv, prefix)
  const read = keep && forward ? undefined : await calls.get(timeoutMs)
  const revokes = !keep && read !== undefined && (await mayRevoke(read, context))
  const route = await chooseRoute(run, read, context)
  const tunnel = route && (await openRoute(route, run, context))
  const holding = { ...context, tunnel, revokes, read: () => calls.get(timeoutMs ?? CHECK_TIMEOUT_MS) }

  let child: ChildProcess | undefined
  let hasStarted = false
  let interruption = new AbortController()
  const onSignal = (signal: NodeJS.Signals) => {
    interruption.abort(signal)
    // The terminal sends Ctrl-C and Ctrl-\ to the command itself.
    if (signal === 'SIGTERM' || signal === 'SIGHUP') child?.kill(signal)
  }

  /** Returns an exit code if the command must not run. */
  async function awaitPassword(minted: Issued, before: Credential | undefined): Promise<number | undefined> {
    if (!waitMs) return undefined
    const { signal } = interruption
    const { code, but = '', missingRights } = await calls.wait(minted, waitMs, before, signal)
    if (missingRights) say(`warning: ${visible(missingRights)}`)
    if (code === EXIT.notReported) await pause(Math.min(BLIND_PAUSE_MS, waitMs), 0, { signal }).catch(() => 0)
    if (signal.aborted) return signalExitCode(signal.reason)
    if (code !== EXIT.notApplied) return undefined
    say(notAppliedError(hold, but))
    return code
  }

  async function spawnCommand(
    program: PreparedProgram,
    { status }: Issued,
    tls: TlsWithFile | undefined,
  ): Promise<number> {
    const { username, password = '' } = status
    const address = parseServerAddress(status.address)
    const direct = address?.port ? { host: address.host, port: address.port } : undefined
    const { name, args, files, losesTls, ...prepared } = program({
      username,
      password,
      at: tunnel ?? direct,
      database: address?.database,
      tls: tunnel ? throughTunnel(tls) : tls,
    })
    const { env, dropped } = withAddressOptions(prepared.env, address, tunnel, tls)
    if (dropped.length > 0) say(droppedOptionsWarning(name, dropped))
    if (losesTls) say(lostTlsWarning(name))
    child = spawn(name, args, { env, stdio: ['inherit', 'inherit', 'inherit', ...files] })
    const [code, signal] = await once(child, 'exit')
    if (tunnel && !tunnel.wasUsed()) say(unusedTunnelWarning(name, tunnel))
    return code ?? signalExitCode(signal)
  }

  async function runCommand(minted: Issued): Promise<number> {
    hasStarted = true
    if (!program) return holdCredentials(minted, { ...holding, signal: interruption.signal })
    try {
      return await withCaFile(toClientTls(minted.status.tls), (tls) => spawnCommand(program, minted, tls))
    } catch (error) {
      say(`error: cannot run ${visible(argv[0] ?? '')} (${codeOf(error) ?? 'no reason'})`)
      return CANNOT_RUN
    }
  }

  async function revokePassword(minted: Issued, { othersRun, isLeftOver }: Leaving): Promise<void> {
    if (othersRun) return say(putOffNotice(command.name))
    const revoked = await revokeAfterCommand({ minted, isLeftOver }, context)
    if (!revoked || !hasStarted || !waitMs) return
    const { signal } = interruption
    const waited = await calls.wait(revoked.issued, waitMs, revoked.before, signal, { skipsReplicas: true })
    const but = signal.aborted && waited.but ? WAIT_INTERRUPTED : waited.but
    if (but) say(unconfirmedRevokeWarning(but))
    else if (waited.uncheckedReplicas) say(uncheckedWarning(waited.uncheckedReplicas))
    else if (hold) say('The password is revoked.')
  }

  return {
    read,
    close: () => tunnel?.close(),
    async run(minted, before) {
      for (const signal of SIGNALS) process.on(signal, onSignal)
      if (before && isInUse(before)) say(replacedPasswordWarning(command.name, before))
      const { expiresAt } = minted.status
      if (expiresAt) say(`The password expires at ${visible(expiresAt)}.`)
      if (expiresAt && revokes && !hold) say('It is revoked earlier, when the command exits.')
      const leave = await announce(minted, keep, context)
      const code = (await awaitPassword(minted, before)) ?? (await runCommand(atEndOfRoute(minted, route)))
      tunnel?.close()
      // A signal cannot stop the revocation, but a new one cancels the wait that follows it.
      interruption = new AbortController()
      const leaving = (await leave?.()) ?? ALONE
      if (revokes) await revokePassword(minted, leaving)
      for (const signal of SIGNALS) process.off(signal, onSignal)
      return code
    },
  }
}

/**
 * Tells the account's other commands on this machine about this one. Only an AccountSet would terminate their
 * sessions, and only a password that expires may be left to a command that could be killed.
 */
async function announce({ status }: Issued, keep: boolean, { command, kubectl, say }: Context) {
  const { id: passwordId, username, accountSet, expiresAt } = status
  if (!passwordId || !accountSet || !expiresAt) return undefined
  // Under a team's name, each person has their own user.
  const account = [kubectl.server ?? '', command.namespace, command.name, username]
  const folder = terminalsFolder()
  return joinTerminals({ account, passwordId, keep }, folder).catch((error: Error) => {
    const problem = `cannot use ${folder} (${codeOf(error) ?? error.message})`
    say(
      visible(
        `warning: ${problem}, so two commands for ${command.name} can terminate each other's sessions. Set TMPDIR to another directory`,
      ),
    )
    return undefined
  })
}

const notAppliedError = (hold: boolean, but: string): string =>
  `error: ${hold ? 'the credentials were not displayed' : 'the command was not run'}: the password is stored, but ${visible(but)}`

const WAIT_INTERRUPTED = 'the wait for the engine was interrupted'

const unconfirmedRevokeWarning = (but: string): string =>
  `warning: the password may still work. The revocation is stored, but ${visible(but)}`

const uncheckedWarning = (replicas: readonly string[]): string =>
  `warning: the password is revoked on the primary. ${visible(describeUnchecked(replicas))}`

const putOffNotice = (name: string): string =>
  `Another command still uses ${name}. The password remains valid until the last command exits or the password expires.`

/** `--forward` overrides the account's own route. Undefined if the command connects directly. */
async function chooseRoute(
  { forward }: Run,
  read: Called<Credential> | undefined,
  { command, calls, kubectl }: Context,
): Promise<Route | undefined> {
  const { namespace } = command
  if (forward) return { forward, namespace }
  if (read?.ok) return findRoute(read.value.spec, namespace, kubectl)
  return read?.code === EXIT.forbidden
    ? findRoute(await askForLocation(command, calls), namespace, kubectl)
    : undefined
}

async function openRoute(
  route: Route,
  { localPort }: Run,
  { command, kubectl, say }: Context,
): Promise<Tunnel | undefined> {
  const cluster = { kubectl, namespace: route.namespace, flags: command.target.flags }
  try {
    return await openTunnel(localPort ? { ...route.forward, localPort } : route.forward, cluster, (error) =>
      say(error.message),
    )
  } catch (error) {
    if (route.isInferred && error instanceof TunnelError)
      return void say(
        visible(`warning: continuing without a tunnel to ${route.forward.text}: ${error.reason}`),
      )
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

const unusedTunnelWarning = (program: string, { host, port }: Tunnel): string =>
  `warning: nothing connected to the tunnel at ${host}:${port}. If ${visible(program)} reached a database, it took another address from its arguments or settings`

/** Commands revoke their password on exit. One that is still valid belongs to another terminal, person or program. */
const isInUse = ({ status: { password } }: Credential): boolean =>
  !['NotIssued', 'Revoked'].includes(password.origin) && !password.overdue

function replacedPasswordWarning(name: string, { spec, status: { password } }: Credential): string {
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

/** Without permission to read and to revoke, only a password that expires is minted. */
async function mayRevoke(read: Called<Credential>, { command, calls, say }: Context): Promise<boolean> {
  const { timeoutMs, force, expirationSeconds } = command
  // An application's account may have no Credential until a password is minted.
  const mayRead = read.ok || read.code === EXIT.notFound
  const trial = mayRead ? await calls.issue('revoke', { dryRun: true }, timeoutMs) : read
  if (trial.ok) return true
  if (trial.code !== EXIT.forbidden) throw new KubectlError(trial.code, trial.lines.join('\n'))
  const mint = await calls.issue('mint', { dryRun: true, force, expirationSeconds }, timeoutMs)
  if (!mint.ok) throw new KubectlError(mint.code, mint.lines.join('\n'))
  const problem = mayRead
    ? 'you may not revoke this credential'
    : 'you may not read this credential (role mintonce:view)'
  if (!mint.value.status.expiresAt) {
    const advice = `Nothing was minted: ${problem}, so the password would outlive the command. Add --ttl or --keep.`
    throw new KubectlError(trial.code, [...trial.lines, advice].join('\n'))
  }
  say(`warning: ${problem}, so the password will work until it expires`)
  return false
}
