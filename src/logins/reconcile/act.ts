/** Carries out one step of the planner. */
import { isDeepStrictEqual } from 'node:util'
import type { V1Secret } from '@kubernetes/client-node'
import { CallError } from '../../controller/call-error.ts'
import { type LoginAccount, toPasswordRef } from '../accounts.ts'
import { fullName, type LoginStatus, secretName } from '../login.ts'
import { isRotation, type LoginStep, type MintCause, type Seen } from '../plan/step.ts'
import { isBeforeFirstSecret, keepDelivering, lastDelivery } from '../secret/record.ts'
import { type State, state } from '../status.ts'
import type { Known } from './observe.ts'
import { announce } from './report.ts'
import { type LoginServices, type Memory, unwrap, within } from './services.ts'
import type { Readers } from './workloads.ts'

interface Context {
  readonly services: LoginServices
  readonly seen: Seen
  readonly known: Known
  readonly memory: Memory
  readonly readers: Readers
}

type Step<Name> = Extract<LoginStep, { do: Name }>

export async function carryOut(context: Context, step: LoginStep): Promise<void> {
  const { seen, readers } = context
  switch (step.do) {
    case 'note':
      return writeSecret(context, step.secret)
    case 'mint':
      return mint(context, step)
    case 'deliver':
      return deliver(context, step)
    case 'render':
      await writeSecret(context, step.secret)
      return say(context, 'Rendered', `updated Secret ${secretName(seen.login)}, and kept its password`)
    case 'abandon':
      await writeSecret(context, step.secret)
      return say(context, 'Abandoned', 'gave up the rotation, and kept the password')
    case 'restart':
      for (const name of await readers.restart(seen.login, step.workloads, step.id))
        await say(context, 'Restarted', `restarted ${name}`)
      return
    case 'revoke':
      await revoke(context, step.account)
      return say(context, 'Retired', `revoked the old password of ${fullName(step.account)}`)
    case 'prime':
      await revoke(context, step.account)
      return say(context, 'Prepared', `gave ${fullName(step.account)} a first password that is never shown`)
    case 'finish':
      return finish(context, step)
  }
}

const say = ({ services, seen }: Context, reason: string, note: string) =>
  announce(services, seen.login, { reason, note, isWarning: false })
const warn = ({ services, seen }: Context, reason: string, note: string) =>
  announce(services, seen.login, { reason, note, isWarning: true })

async function mint(context: Context, { account, trial, cause }: Step<'mint'>): Promise<void> {
  const { services, seen, memory } = context
  if (isBeforeFirstSecret(seen.login, seen.secret)) {
    const claim = { namespace: account.namespace, name: account.name, helper: services.helper }
    await noteInStatus(context, { claim })
  }
  // Never mint what cannot be delivered.
  await writeSecret(context, trial, { isDryRun: true })

  const answer = await within((signal) => services.mintonce.mint(account, { ...guards(account), signal }))
  const mayHaveMinted = answer.ok || answer.failure.outcome === 'unknown'
  if (mayHaveMinted) memory.mints = { count: (memory.mints?.count ?? 0) + 1, at: services.now() }
  const { username, password, id = '' } = unwrap(`mint ${fullName(account)}`, answer).status
  memory.held = { namespace: account.namespace, name: account.name, id, username, password, cause }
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
}

async function deliver(context: Context, { account, secret, cause }: Step<'deliver'>): Promise<void> {
  const { services, seen, memory } = context
  // An entry that only the Secret's record covers must stay until the status repeats that record.
  const noted = keepDelivering(seen.login, lastDelivery(seen.login, undefined), seen.accounts)
  const others = noted.filter(({ id }) => id !== account.id)
  await noteInStatus(context, { delivering: [...others, toPasswordRef(account)] })
  await writeSecret(context, secret, { hasNewPassword: true })
  memory.held = undefined
  if (isRotation(cause)) memory.mints = undefined
  services.onDelivery(cause)
  const note = `wrote the password of ${fullName(account)} to Secret ${secretName(seen.login)}`
  await say(context, 'Delivered', `${note}: ${CAUSES[cause]}`)
}

/** The write fails if the Login has changed since the plan. */
async function noteInStatus({ services, seen, known }: Context, note: Partial<LoginStatus>): Promise<void> {
  const { login } = seen
  const status = { observedGeneration: -1, ...login.status, ...note }
  if (!isDeepStrictEqual(status, login.status)) known.login = await services.cluster.setStatus(login, status)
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

/** mintonce checks `deliverTo` again when it writes. It is empty only with `--consent rbac`. */
const guards = ({ preconditions, deliverTo }: LoginAccount) => ({ preconditions, deliverTo })

/** The API server finds the Secret invalid or too large, so another try would fail too. */
export class SecretRefused extends Error {
  readonly state: State

  constructor(name: string, { message }: CallError) {
    super(message)
    const advice = 'correct spec.secret, or the policy that refuses it'
    this.state = state('SecretUnusable', `${message.slice(0, 900)}: ${advice}`, {
      waitingFor: `secret/${name}`,
    })
  }
}

async function writeSecret(
  { services, seen }: Context,
  secret: V1Secret,
  options?: { isDryRun?: boolean; hasNewPassword?: boolean },
): Promise<void> {
  await services.cluster.writeSecret(secret, seen.secret, options).catch((error) => {
    const isInvalid = error instanceof CallError && (error.status === 422 || error.status === 413)
    throw isInvalid ? new SecretRefused(secretName(seen.login), error) : error
  })
}
