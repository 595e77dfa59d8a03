/** `kubectl mint NAME --hold`: takes the place of a command, for a client that the user starts manually. */
import { once } from 'node:events'
import type { Credential, Issued } from '../../src/client/client.ts'
import { judgeAccess } from '../../src/client/verdict.ts'
import { toClientTls } from '../../src/core/client-tls.ts'
import { codeOf } from '../../src/core/error-code.ts'
import { findExpiry } from '../../src/core/expired.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import { visible } from '../../src/core/text.ts'
import type { TlsWithFile } from '../../src/core/tls-options.ts'
import { throughTunnel } from './address-options.ts'
import type { Called } from './calls.ts'
import { EXIT, signalExitCode } from './exit-codes.ts'
import type { Io } from './io.ts'
import { withCaFile } from './tls.ts'
import type { Tunnel } from './tunnel/tunnel.ts'
import { describeNameChange } from './wait.ts'

interface Holding extends Pick<Io, 'print' | 'say'> {
  readonly tunnel: Pick<Tunnel, 'host' | 'port' | 'onConnection'> | undefined
  readonly read: () => Promise<Called<Credential>>
  /** Whether the password is revoked afterwards. */
  readonly revokes: boolean
  /** Aborts when the process receives a signal. The abort reason is the name of that signal. */
  readonly signal: AbortSignal
}

export const FOR_A_NEW_ONE = 'For a new one, press Ctrl-C and run this command again.'

/**
 * The warning for a team member who has replaced their own password during `--hold`. A graphical client hides the
 * warning of its password command, so the terminal of `--hold` repeats it.
 */
const BORROW_INSTEAD =
  'warning: if your client runs "kubectl mint" with "-o password", Ctrl-C will not revoke that password. Use "-- printenv DB_PASSWORD" instead, which borrows the password of --hold'

/** Prints the connection details and returns the exit code once a signal is received. */
export async function holdCredentials({ status }: Issued, holding: Holding): Promise<number> {
  const { tunnel, print, say, signal } = holding
  checkAtConnections(status, holding)
  try {
    await withCaFile(toClientTls(status.tls), async (tls) => {
      await print(renderCredentials(status, tunnel, tls))
      for (const line of explain(status, holding)) say(line)
      if (!signal.aborted) await once(signal, 'abort')
    })
    return signalExitCode(signal.reason)
  } catch (error) {
    say(
      `error: the password is stored, but the credentials could not be displayed (${codeOf(error) ?? 'no reason'})`,
    )
    return EXIT.unknown
  }
}

/** Formats the connection details, one per line, in the order of the fields in a typical connection dialog. */
function renderCredentials(
  status: Issued['status'],
  tunnel: Holding['tunnel'],
  tls: TlsWithFile | undefined,
): string {
  const address = parseServerAddress(status.address)
  const { host, port } = tunnel ?? address ?? {}
  const { mode, caFile } = (tunnel ? throughTunnel(tls) : tls) ?? {}
  const fields = {
    host,
    port,
    database: address?.database,
    username: status.username,
    password: status.password,
    sslmode: mode,
    sslrootcert: caFile,
    options: address?.rest.split('?')[1],
  }
  return Object.entries(fields)
    .filter(([, value]) => value)
    .map(([name, value]) => `${name}: ${visible(`${value}`)}\n`)
    .join('')
}

function explain({ address }: Issued['status'], { tunnel, revokes }: Holding): string[] {
  const ending = revokes ? 'Press Ctrl-C to revoke the password.' : 'Ctrl-C will not revoke the password.'
  if (tunnel) return [`The tunnel is open while this command runs. ${ending}`]
  const why = address
    ? 'No tunnel is open: your client connects to the server itself.'
    : 'No tunnel is open, because the account has no address. For a tunnel, add --forward.'
  return [why, ending]
}

/**
 * Reports once that the password has been revoked or replaced. It checks only when a client connects: a call from a timer
 * could make kubectl open a sign-in while the person is away.
 */
function checkAtConnections(status: Issued['status'], { tunnel, read, say, signal }: Holding): void {
  let isReading = false
  let hasSaid = false
  tunnel?.onConnection(async () => {
    if (isReading || hasSaid) return
    isReading = true
    const now = await read()
    isReading = false
    if (!now.ok || signal.aborted) return
    const ending = describeEnding(status, now.value)
    if (!ending) return
    hasSaid = true
    say(visible(`${ending}. ${FOR_A_NEW_ONE}`))
    const { origin, by } = now.value.status.password
    if (origin === 'Minted' && status.person && by === status.person) say(BORROW_INSTEAD)
  })
}

/**
 * Describes how the minted password has ended. Returns undefined if it is still current, if an id is
 * missing, or if the team's name now refers to another account.
 */
function describeEnding(minted: Issued['status'], now: Credential): string | undefined {
  const { id, origin, by = 'somebody' } = now.status.password
  const hasOtherPassword = id !== undefined && minted.id !== undefined && id !== minted.id
  if (describeNameChange(minted, now)) return undefined
  const expiredAt = findExpiry(now)
  if (expiredAt) return `The password expired at ${expiredAt}`
  if (hasOtherPassword)
    return `The password has been ${origin === 'Revoked' ? 'revoked' : 'replaced'} by ${by}`
  // The Secret still has a password that a deletion of the AccountSet has ended.
  const verdict = judgeAccess(now, { now: Date.now() })
  return verdict.password === 'Ended' ? `The password no longer works: ${verdict.message}` : undefined
}
