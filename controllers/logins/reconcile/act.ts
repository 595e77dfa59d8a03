/** Carries out one step of the planner, except `stop` and `find-consumers`, which `reconcile.ts` handles. */
import { isDeepStrictEqual } from 'node:util'
import { fullName, type LoginStatus, secretName } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { CallError } from '../../k8s/call-error.ts'
import { isStale, type LoginAccount, toPasswordRef } from '../accounts.ts'
import { isRotation, type LoginStep, type MintCause, type ObservedState } from '../plan/step.ts'
import { isBeforeFirstSecret, keepDelivering, lastDelivery } from '../secret/last-delivery.ts'
import { type State, state } from '../status.ts'
import type { PartialObservation } from './observe.ts'
import { announce } from './report.ts'
import { type LoginServices, type Memory, unwrap, within } from './services.ts'
import type { ConsumerView } from './workloads.ts'

interface Context {
  readonly services: LoginServices
  readonly observed: ObservedState
  readonly partial: PartialObservation
  readonly memory: Memory
  readonly consumerView: ConsumerView
}

type Step<Name> = Extract<LoginStep, { do: Name }>

export async function carryOut(context: Context, step: LoginStep): Promise<void> {
  const { observed } = context
  switch (step.do) {
    case 'record':
      return writeSecret(context, step.secret)
    case 'mint':
      return mint(context, step)
    case 'deliver':
      return deliver(context, step)
    case 'render':
      await writeSecret(context, step.secret)
      return say(context, 'Rendered', `updated Secret ${secretName(observed.login)}, and kept its password`)
    case 'abandon':
      await writeSecret(context, step.secret)
      return say(context, 'Abandoned', 'gave up the rotation, and kept the password')
    case 'restart':
      return restart(context, step)
    case 'revoke':
      await revoke(context, step.account)
      await warnIfStale(context, step.account)
      if (step.sessionTimeout) await warn(context, 'SessionTimeout', step.sessionTimeout)
      return say(context, 'Retired', `revoked the old password of ${fullName(step.account)}`)
    case 'prime':
      await revoke(context, step.account)
      return say(context, 'Prepared', `gave ${fullName(step.account)} a first password that is never shown`)
    case 'finish':
      return finish(context, step)
  }
}

const say = ({ services, observed }: Context, reason: string, note: string) =>
  announce(services, observed.login, { reason, note, isWarning: false })
const warn = ({ services, observed }: Context, reason: string, note: string) =>
  announce(services, observed.login, { reason, note, isWarning: true })

async function warnIfStale(context: Context, account: LoginAccount): Promise<void> {
  if (!isStale(account)) return
  const note = `${fullName(account)} had a password from before a revocation, probably from a backup, and the controller is replacing it. If the application must stay locked out, revoke its accounts again`
  await warn(context, 'StalePassword', note)
}

async function mint(context: Context, { account, trial, cause }: Step<'mint'>): Promise<void> {
  const { services, observed, memory } = context
  if (isBeforeFirstSecret(observed.login, observed.secret)) {
    // There is no Secret to hold the claim yet, so it goes into the status.
    const claim = { namespace: account.namespace, name: account.name, helper: services.controllerId }
    await recordInStatus(context, { claim })
  }
  // Write the Secret as a dry run first, so that no password is minted that could not be delivered.
  await writeSecret(context, trial, { isDryRun: true })

  const answer = await within((signal) => services.mintonce.mint(account, { ...guards(account), signal }))
  const mayHaveMinted = answer.ok || answer.failure.outcome === 'unknown'
  if (mayHaveMinted) memory.mints = { count: (memory.mints?.count ?? 0) + 1, at: services.now() }
  const { username, password, id = '' } = unwrap(`mint ${fullName(account)}`, answer).status
  memory.held = { namespace: account.namespace, name: account.name, id, username, password, cause }
  for (const each of observed.accounts.values()) await warnIfStale(context, each)
  for (const warning of answer.warnings)
    await warn(context, 'MintWarning', `${fullName(account)}: ${warning}`)
  await say(context, 'Minted', `minted a password for ${fullName(account)}`)
}

const CAUSES: Readonly<Record<MintCause, string>> = {
  first: 'the first delivery',
  request: 'a rotation on request',
  schedule: 'a scheduled rotation',
  accounts: 'the accounts have changed',
  repair: 'the Secret had no working password',
  restore: 'a restore had brought back a retired password',
}

async function deliver(context: Context, { account, secret, cause }: Step<'deliver'>): Promise<void> {
  const { services, observed, memory } = context
  // List the password in `status.delivering` first, so that it can be revoked even if the Secret is lost. For that reason,
  // earlier entries stay until the status records their delivery, and the Secret's record is ignored here.
  const recorded = keepDelivering(observed.login, lastDelivery(observed.login, undefined), observed.accounts)
  const others = recorded.filter(({ id }) => id !== account.id)
  await recordInStatus(context, { delivering: [...others, toPasswordRef(account)] })
  await writeSecret(context, secret, { hasNewPassword: true })
  memory.held = undefined
  if (isRotation(cause)) memory.mints = undefined
  services.onDelivery(cause)
  const note = `wrote the password of ${fullName(account)} to Secret ${secretName(observed.login)}`
  await say(context, 'Delivered', `${note}: ${CAUSES[cause]}`)
}

async function restart(context: Context, step: Step<'restart'>): Promise<void> {
  const { observed, consumerView } = context
  if (step.restarts.length > 0) await recordInStatus(context, { restarts: step.restarts })
  for (const name of await consumerView.restart(observed.login, step))
    await say(context, 'Restarted', `restarted ${name}`)
}

/** Writes these fields to the Login status if they differ. The write fails if the Login has changed since the plan. */
async function recordInStatus(
  { services, observed, partial }: Context,
  fields: Partial<LoginStatus>,
): Promise<void> {
  const { login } = observed
  // -1 is the CRD's default, and means that the controller has not reported on this Login yet.
  const status = { observedGeneration: -1, ...login.status, ...fields }
  if (!isDeepStrictEqual(status, login.status))
    partial.login = await services.cluster.setStatus(login, status)
}

async function revoke({ services }: Context, account: LoginAccount): Promise<void> {
  const answer = await within((signal) => services.mintonce.revoke(account, { ...guards(account), signal }))
  unwrap(`revoke ${fullName(account)}`, answer)
}

async function finish(context: Context, { secret, spared }: Step<'finish'>): Promise<void> {
  await writeSecret(context, secret)
  for (const account of spared) {
    const note = `${fullName(account)} is gone or no longer names this Login: make sure that its old password is revoked`
    await warn(context, 'NotRetired', note)
  }
  await say(context, 'Finished', 'the rotation is complete')
}

/**
 * Makes the mint service reject the write if the account has changed since it was read, or names a different Login. An
 * empty `deliverTo` stands for no Login, which only `--consent rbac` allows.
 */
const guards = ({ preconditions, deliverTo }: LoginAccount) => ({ preconditions, deliverTo })

/** The API server rejected the Secret as invalid or too large, so a retry would also fail. */
export class SecretRejected extends Error {
  readonly state: State

  constructor(name: string, { message }: CallError) {
    super(message)
    const advice = 'correct spec.secret, or the policy that rejects it'
    this.state = state('SecretUnusable', `${message.slice(0, 900)}: ${advice}`, {
      waitingFor: `secret/${name}`,
    })
  }
}

async function writeSecret(
  { services, observed }: Context,
  secret: Secret,
  options?: { isDryRun?: boolean; hasNewPassword?: boolean },
): Promise<void> {
  await services.cluster.writeSecret(secret, observed.secret, options).catch((error) => {
    const isInvalid = error instanceof CallError && (error.status === 422 || error.status === 413)
    throw isInvalid ? new SecretRejected(secretName(observed.login), error) : error
  })
}
