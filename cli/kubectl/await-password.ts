/** Delays a command or `--hold` until its password works. */
import { once } from 'node:events'
import { visible } from '../../src/core/text.ts'
import { timeLimit } from '../../src/core/time-limit.ts'
import type { Route } from '../shared/k8s/node-route.ts'
import type { Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import type { Connection } from './connection.ts'
import { EXIT, signalExitCode } from './exit-codes.ts'
import { mayLagBehind } from './replica-lag.ts'
import type { Obtained } from './sharing/borrow.ts'
import { findNoEffect, type Waited } from './wait.ts'

interface Context {
  readonly command: Issue
  readonly connection: Connection
  readonly calls: Calls
  readonly say: (line: string) => void
  readonly route: Route | undefined
  /** Aborts when the process receives a signal. The abort reason is the name of that signal. */
  readonly signal: AbortSignal
}

/** How long to pause for an engine or a replica that does not report when it has applied a password. */
const BLIND_PAUSE_MS = 2000

/** Waits until the password is applied, unless waiting is turned off. Returns an exit code if the command must not run. */
export async function awaitPassword(minted: Obtained, context: Context): Promise<number | undefined> {
  const { command, calls, say, signal } = context
  const { waitMs } = command
  const noEffect = findNoEffect(minted)
  if (noEffect) return refuseToRun(noEffect, context)
  if (!waitMs) return undefined
  const waited = await calls.wait(minted, waitMs, signal)
  const { code, missingRights } = waited
  if (missingRights) say(`warning: ${visible(missingRights)}`)
  if (code !== EXIT.notApplied) {
    const pause = timeLimit(Math.min(BLIND_PAUSE_MS, waitMs), signal)
    const isUnconfirmed =
      code === EXIT.notReported ||
      (await mayLagBehind(context.route, minted, context.connection.cluster, pause.signal))
    if (isUnconfirmed && !pause.signal.aborted) await once(pause.signal, 'abort')
    pause.clear()
  }
  if (signal.aborted) return signalExitCode(signal.reason)
  return code === EXIT.notApplied ? refuseToRun(waited, context) : undefined
}

function refuseToRun({ code, but = '' }: Waited, { command, say }: Context): number {
  const result = command.run?.hold ? 'the credentials were not displayed' : 'the command was not run'
  say(`error: ${result}: the password is stored, but ${visible(but)}`)
  return code
}
