/** Reports on `kubectl revoke --id` for a password that has already been revoked or replaced. */
import { findApplied, lacksAccountSet } from '../../src/client/applied.ts'
import type { Credential, Issued } from '../../src/client/client.ts'
import { visible } from '../../src/core/text.ts'
import { describeBlocker } from './blocker.ts'
import type { Called, Calls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { type Attempt, EXIT, type Exit } from './exit-codes.ts'
import type { Io } from './io.ts'
import { confirmLock } from './locked.ts'
import { judgeRevocation } from './outcome.ts'
import { warnOfReplacedSession } from './revoke-all/sessions.ts'
import { cannotTell } from './wait.ts'

/** The default timeout of the read with `--wait=0`. */
const READ_TIMEOUT_MS = 5000

/**
 * Reports that the password has already been revoked or replaced, and returns the exit code. It waits for that later
 * change, because the password works until it is applied.
 */
export async function reportReplaced(
  command: Issue & Attempt,
  calls: Calls,
  { print, say }: Io,
): Promise<number> {
  const { name, render, waitMs, timeoutMs, dryRun, preconditions } = command
  const line = `credential/${name} unchanged: that password has already been revoked or replaced`
  // With -o, a script expects only a response on standard output.
  if (render) say(line)
  else await print(`${line}\n`).catch(() => undefined)
  if (dryRun) return EXIT.done

  const read = await calls.get(timeoutMs ?? waitMs ?? READ_TIMEOUT_MS, { id: preconditions.id })
  const outcome = waitMs ? await awaitLatestChange(command, read, waitMs, calls) : checkOnce(name, read)
  const locked = outcome.code === EXIT.notApplied && (await confirmLock(calls, command, preconditions.id))
  const { code, lines } = locked || outcome
  const warnings = read.ok && !locked ? warnOfReplacedSession(command, read.value) : []
  for (const each of [...warnings, ...lines]) say(visible(each))
  return code
}

async function awaitLatestChange(command: Issue, read: Called<Credential>, waitMs: number, calls: Calls) {
  const waited = read.ok
    ? await calls.wait(toLatestChange(read.value), waitMs)
    : cannotTell(read.lines.join(' '), { isUnobservable: read.status === 403 })
  // The report is about the later change, which may be somebody else's password.
  const { report: _report, ...result } = waited
  return judgeRevocation('that change', result, command)
}

/** Fails as the first revocation did, so that a command does not pass merely because it is repeated. */
function checkOnce(name: string, read: Called<Credential>): Exit {
  const applied = read.ok ? findApplied(read.value) : undefined
  return applied && lacksAccountSet(applied)
    ? { code: EXIT.notApplied, lines: [describeBlocker(name, applied)] }
    : { code: EXIT.done, lines: [] }
}

/** Describes the Credential's latest change as a response would. */
function toLatestChange({ metadata, spec, status }: Credential): Issued {
  const { user: username, slot, accountSet } = spec
  const { id, at: issuedAt = '' } = status.password
  return {
    metadata,
    status: {
      username,
      issuedAt,
      ...(id && { id }),
      ...(slot && { slot }),
      ...(accountSet && { accountSet }),
    },
  }
}
