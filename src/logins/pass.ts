/** One pass over one Login: read, plan, carry the step out, and repeat until there is nothing to do for now. */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import type { Answer, Client } from '../client/client.ts'
import type { Deps } from '../core/deps.ts'
import { timeLimit } from '../core/time-limit.ts'
import {
  type Accounts,
  type ConsentProof,
  holds,
  type LoginAccount,
  outOfReach,
  toAccount,
} from './accounts.ts'
import { CallError, type Cluster, describeError, unless } from './cluster.ts'
import {
  accountNames,
  fullName,
  LOGIN_API_VERSION,
  type Login,
  type Name,
  readyCondition,
  rotationRequest,
  secretName,
} from './login.ts'
import { lastDelivery, plan } from './plan.ts'
import { requestBeforeRevoke } from './plan-revoked.ts'
import { type Consumer, kubectlName, restartAnnotation } from './readers.ts'
import { type PasswordRef, readClaim, readDelivery, recordedPasswords } from './secret.ts'
import { nextStatus, REASONS, type State, state } from './status.ts'
import type { LoginStep, MintCause, Seen } from './step.ts'

export interface LoginServices extends Pick<Deps, 'now' | 'log'> {
  readonly cluster: Cluster
  readonly mintonce: Pick<Client, 'get' | 'mint' | 'revoke'>
  readonly consent: ConsentProof
  /** Differs in each process. */
  readonly helper: string
  readonly onDelivery: (cause: MintCause) => void
}

/** What a process remembers about a Login between passes. Losing it costs time and one mint, at most. */
export interface Memory {
  held?: Seen['held']
  /** What `quietMs` is about, and since when it has been so. */
  quiet?: { readonly fingerprint: string; readonly since: number }
  /** Mints since the last rotation that was asked for. */
  mints?: { readonly count: number; readonly at: number } | undefined
  /** The workloads restarted for the current password. An operator that undoes the restart must not start a fight. */
  restarted?: { readonly id: string; readonly names: Set<string> }
  /** Passes in a row that have failed. */
  failures?: number
}

/** A rotation has at most seven steps. More mean that something undoes them. */
const MAX_STEPS = 20
/** After this many failures in a row, the status shows even a conflict, or the failure of a Login that was ready. */
const QUIET_FAILURES = 5
const MINT_TIMEOUT_MS = 60_000
const MINTS = { free: 3, longestPauseMs: 300_000, forgottenAfterMs: 900_000 }

/** Never rejects. Returns undefined if the Login is gone. `cached` only names it and its Secret. */
export async function runPass(
  services: LoginServices,
  cached: Login,
  memory: Memory,
): Promise<State | undefined> {
  const known: Known = { login: cached }
  let renderedFor: number | undefined
  try {
    for (let steps = 0; steps < MAX_STEPS; steps += 1) {
      const seen = await observe(services, known, memory)
      if (!seen) return undefined
      const { generation } = seen.login.metadata
      const step = await decide(services, { ...seen, hasRendered: renderedFor === generation }, memory)
      if (step.do === 'render') renderedFor = generation
      if (step.do !== 'rest') {
        await carryOut(services, seen, step, memory)
        continue
      }
      if (step.state.reason === 'Delivered') memory.held = undefined
      await report(services, seen, step.state)
      memory.failures = 0
      return step.state
    }
    throw new CallError('something else keeps changing the Secret or a workload')
  } catch (error) {
    return fail(services, known, memory, error)
  }
}

/** As far as the pass has got with its reads. */
type Known = { login: Login; secret?: V1Secret | undefined; accounts?: Accounts }

/**
 * The order matters. The Secret comes first, and every mint follows a write or a dry run under its version. That
 * proves that nothing was delivered while the Login and the accounts were being read.
 */
async function observe(services: LoginServices, known: Known, memory: Memory): Promise<Seen | undefined> {
  const { cluster, helper } = services
  const { metadata } = known.login
  const name = secretName(known.login)
  const secret = await cluster.getSecret({ namespace: metadata.namespace, name })
  const login = await cluster.getLogin(metadata)
  if (login?.metadata.uid !== metadata.uid) return undefined
  if (secretName(login) !== name)
    return observe(services, Object.assign(known, { login, secret: undefined }), memory)
  Object.assign(known, { login, secret, accounts: undefined })
  const last = lastDelivery(login, secret)
  const accounts = await readAccounts(services, login, recordedPasswords(last))
  known.accounts = accounts

  const claim = readClaim(secret)
  const { held } = memory
  const isOvertaken = claim !== undefined && claim.helper !== helper
  if (
    held &&
    (isOvertaken || held.id === readDelivery(secret)?.id || !holds(accounts.get(fullName(held)), held))
  )
    memory.held = undefined

  const now = services.now()
  const fingerprint = JSON.stringify([
    claim,
    [...accounts.values()].map(({ id, applied }) => [id, applied.reason]),
  ])
  if (memory.quiet?.fingerprint !== fingerprint) memory.quiet = { fingerprint, since: now }
  if (memory.mints && now - memory.mints.at > MINTS.forgottenAfterMs) memory.mints = undefined
  const { count = 0, at = 0 } = memory.mints ?? {}
  const mayMintAt = count < MINTS.free ? 0 : at + Math.min(2 ** count * 1000, MINTS.longestPauseMs)
  return {
    login,
    secret,
    accounts,
    held: memory.held,
    helper,
    now,
    quietMs: now - memory.quiet.since,
    mayMintAt,
  }
}

async function readAccounts(
  { mintonce, consent }: LoginServices,
  login: Login,
  recorded: readonly PasswordRef[],
) {
  const listed = accountNames(login)
  const former = recorded.filter((old) => !listed.some((name) => fullName(name) === fullName(old)))
  async function read(name: Name): Promise<LoginAccount | undefined> {
    const answer = await within((signal) => mintonce.get(name, { signal }))
    if (!answer.ok && answer.failure.kind === 'status' && answer.failure.failureCode === 'CredentialNotFound')
      return undefined
    return toAccount(unwrap(`read Credential ${fullName(name)}`, answer), login, consent)
  }
  const found = await Promise.all([
    ...listed.map((name) => read(name)),
    ...former.map(async (old) => {
      const account = await read(old).catch(unless(403))
      return account?.consents ? account : outOfReach(old)
    }),
  ])
  return new Map(found.flatMap((account) => (account ? [[fullName(account), account] as const] : [])))
}

async function decide({ cluster }: LoginServices, seen: Seen, { restarted }: Memory): Promise<LoginStep> {
  const step = plan(seen)
  if (step.do !== 'find-readers') return step
  const { login } = seen
  const readers = await cluster.findReaders({ namespace: login.metadata.namespace, name: secretName(login) })
  // A workload counts as restarted for that password, even if its annotation is gone again.
  const annotations = { [restartAnnotation(login)]: restarted?.id ?? '' }
  const mark = (reader: Consumer) =>
    restarted?.names.has(kubectlName(reader)) ? { ...reader, annotations } : reader
  return plan({ ...seen, readers: readers.map(mark) })
}

const CAUSES: Readonly<Record<MintCause, string>> = {
  first: 'the first delivery',
  request: 'a rotation on request',
  schedule: 'a scheduled rotation',
  accounts: 'the accounts have changed',
  repair: 'the Secret had no working password',
}

async function carryOut(services: LoginServices, seen: Seen, step: LoginStep, memory: Memory): Promise<void> {
  const { cluster, mintonce } = services
  const { login, secret: before } = seen
  const say = (reason: string, note: string, isWarning = false) =>
    announce(services, login, reason, note, isWarning)
  switch (step.do) {
    case 'note':
      return cluster.writeSecret(step.secret, before)
    case 'mint': {
      // Never mint what cannot be delivered.
      await cluster.writeSecret(step.trial, before, { isDryRun: true })
      const { account } = step
      const answer = await within((signal) => mintonce.mint(account, { ...guards(account), signal }))
      if (answer.ok || answer.failure.outcome === 'unknown')
        memory.mints = { count: (memory.mints?.count ?? 0) + 1, at: services.now() }
      const { username, password, id = '' } = unwrap(`mint ${fullName(account)}`, answer).status
      memory.held = { namespace: account.namespace, name: account.name, id, username, password }
      for (const warning of answer.warnings)
        await say('MintWarning', `${fullName(account)}: ${warning}`, true)
      return say('Minted', `minted a password for ${fullName(account)}`)
    }
    case 'deliver':
      await cluster.writeSecret(step.secret, before, { hasNewPassword: true })
      memory.held = undefined
      if (step.cause !== 'repair' && step.cause !== 'first') memory.mints = undefined
      services.onDelivery(step.cause)
      return say(
        'Delivered',
        `wrote the password of ${fullName(step.account)} to Secret ${secretName(login)}: ${CAUSES[step.cause]}`,
      )
    case 'render':
      await cluster.writeSecret(step.secret, before)
      return say('Rendered', `updated Secret ${secretName(login)}, and kept its password`)
    case 'restart': {
      if (memory.restarted?.id !== step.id) memory.restarted = { id: step.id, names: new Set() }
      const { names } = memory.restarted
      // One workload that refuses must not keep the others on the old password.
      const results = await Promise.allSettled(
        step.workloads.map(async (workload) => {
          await cluster.annotatePods(login.metadata.namespace, workload, {
            [restartAnnotation(login)]: step.id,
          })
          names.add(kubectlName(workload))
          await say('Restarted', `restarted ${kubectlName(workload)}`)
        }),
      )
      for (const result of results) if (result.status === 'rejected') throw result.reason
      return
    }
    case 'revoke': {
      const { account } = step
      unwrap(
        `revoke ${fullName(account)}`,
        await within((signal) => mintonce.revoke(account, { ...guards(account), signal })),
      )
      return say('Retired', `revoked the old password of ${fullName(account)}`)
    }
    case 'finish':
      await cluster.writeSecret(step.secret, before)
      for (const account of step.spared)
        await say(
          'NotRetired',
          `${fullName(account)} is gone or no longer names this Login: make sure that its old password is revoked`,
          true,
        )
      return say('Finished', 'the rotation is complete')
  }
}

/** mintonce checks `deliverTo` again when it writes. It is empty only with `--consent rbac`. */
const guards = ({ preconditions, deliverTo }: LoginAccount) => ({ preconditions, deliverTo })

function within<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const { signal, release } = timeLimit(MINT_TIMEOUT_MS)
  return work(signal).finally(release)
}

function unwrap<T>(what: string, answer: Answer<T>): T {
  if (answer.ok) return answer.value
  const { failure } = answer
  const status = failure.kind === 'silence' ? undefined : failure.code
  const hint = status === 404 && failure.kind === 'foreign' ? ': is mintonce installed?' : ''
  throw new CallError(`could not ${what}: ${failure.message}${hint}`, status)
}

/** Writes the status, if it has changed. */
async function report(
  services: LoginServices,
  { login, secret, accounts }: Known,
  now: State,
): Promise<void> {
  const last = lastDelivery(login, secret)
  const active = last && accounts?.get(fullName(last))
  // After a revoke, keep the old observedRequest, so that a new request still differs from it.
  const request =
    last &&
    (active?.consents && active.origin === 'Minted'
      ? rotationRequest(login)
      : requestBeforeRevoke(login, last))
  const status = nextStatus(login, now, { last, request, now: services.now() })
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(status)), login.status)) return
  await services.cluster.setStatus(login, status)
  const kind = REASONS[now.reason]
  const isNews = readyCondition(login)?.reason !== now.reason
  if (isNews && (kind === 'blocked' || kind === 'stalled' || now.reason === 'WaitingForPods'))
    await announce(services, login, now.reason, now.message, kind !== 'waiting')
}

async function fail(services: LoginServices, known: Known, memory: Memory, error: unknown): Promise<State> {
  const { login } = known
  const failed = state('CallFailed', describeError(error))
  const isConflict = error instanceof CallError && error.status === 409
  memory.failures = (memory.failures ?? 0) + 1
  services.log(isConflict ? 'debug' : 'warn', 'pass_failed', {
    login: fullName(login.metadata),
    error: failed.message,
  })
  const ready = readyCondition(login)
  const isReady = ready?.status === 'True' && ready.observedGeneration === login.metadata.generation
  if (memory.failures >= QUIET_FAILURES || !(isReady || isConflict))
    await report(services, known, failed).catch(() => undefined)
  return failed
}

/** Logs a step, and makes its Event. An Event that fails stops nothing. */
async function announce(
  { cluster, log, now, helper }: LoginServices,
  login: Login,
  reason: string,
  note: string,
  isWarning: boolean,
) {
  const { namespace, name, uid } = login.metadata
  log(isWarning ? 'warn' : 'info', 'login', { login: fullName(login.metadata), reason, message: note })
  const regarding = { apiVersion: LOGIN_API_VERSION, kind: 'Login', namespace, name, uid }
  const event = {
    type: isWarning ? 'Warning' : 'Normal',
    action: 'Deliver',
    reason,
    note,
    regarding,
  } as const
  await cluster
    .createEvent(event, now(), helper)
    .catch((error) => log('warn', 'event_failed', { error: describeError(error) }))
}
