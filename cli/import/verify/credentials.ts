/** Checks that the new credentials exist, and that the server treats them like the old ones. */

import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { fullName, type Login, type LoginCondition, readyCondition } from '../../../src/k8s/crds/login.ts'
import type { UserCredentials } from '../credentials.ts'
import { changesUsername } from '../plan.ts'
import type { ComparisonResult } from '../server.ts'
import { distinct, listOf, summarize } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import { workloadsOf } from './consumers.ts'
import { type ApplicationState, hasPlannedUsers, type State, type UserState } from './state.ts'

const IF_NOT_READY = 'If that persists, run "mintonce doctor".'

/**
 * Checks that an application's new credentials are delivered, and are equivalent to the old ones. `prepare` is the
 * command that fills a kept user's Secret.
 */
export async function checkCredentials(
  state: State,
  user: UserState,
  application: ApplicationState,
  prepare: string,
): Promise<Check> {
  const { namespace, login, strategy, accounts, credentials } = application
  const subject = `${namespace}/${login}`
  const newUsernames = distinct(accounts.map(({ username }) => username))
  const title = changesUsername(strategy)
    ? `${listOf(newUsernames)} ${newUsernames.length > 1 ? 'are' : 'is'} equivalent to ${user.username}.`
    : `The Secret ${namespace}/${application.secretName} has a working password of ${user.username}.`
  const failure = (message: string, command?: string): Check => ({
    title,
    subject: 'credentials',
    findings: [{ id: `credentials:${subject}`, message, command, username: user.username }],
  })

  const problem = findSetupProblem(state, application)
  if (problem !== undefined) return failure(problem)
  if (!credentials) return failure(`The Secret ${subject} has no password yet.`, prepare)
  if (strategy === 'keep') {
    // The server has the new password a moment before the Secret does.
    const isWrong =
      !user.isRetired &&
      !user.oldPasswords.includes(credentials.password) &&
      (await state.server.checkPassword(credentials, true)) === false
    return isWrong
      ? failure(`The Secret ${subject} has a wrong password.`, prepare)
      : { title, subject: 'credentials', findings: [] }
  }
  return {
    title,
    subject: 'credentials',
    ...describe(await compare(state, user, application, credentials), user, application),
  }
}

function findSetupProblem({ set }: State, application: ApplicationState): string | undefined {
  const { namespace, login, entry, strategy, loginObject, accounts, credentials } = application
  const name = `${namespace}/${login}`
  if (accounts.length === 0) return `The AccountSet has no entry ${entry}. Apply the folder.`
  if (!hasPlannedUsers(application))
    return `The entry ${entry} of the AccountSet has other users than this folder plans. Use the folder that was applied, or abandon that import before you apply this one.`
  if (!loginObject && strategy !== 'keep') return `The Login ${name} does not exist. Apply the folder.`

  const { names = [], namespace: source = namespace } = loginObject?.spec.credentials ?? {}
  const isForEntry =
    source === set.metadata.namespace &&
    names.every((each) => accounts.some(({ credential }) => credential === each))
  if (loginObject && !isForEntry)
    return `The Login ${name} delivers ${listOf(names)}, and not the entry ${entry}. Another import may have replaced it. Import again with another --name.`
  // Until `finish`, a kept user has only its Secret.
  if (!credentials && !loginObject) return undefined
  if (!credentials) {
    const { message = 'no Login controller has seen it' } = (loginObject && readyCondition(loginObject)) ?? {}
    return `The Login ${name} has delivered no password yet: ${withPeriod(message)} ${IF_NOT_READY}`
  }
  const isOfEntry = accounts.some(({ username }) => username === credentials.username)
  return isOfEntry
    ? undefined
    : `The Secret ${namespace}/${application.secretName} has the credentials of another user than that of the entry ${entry}. Check what else writes that Secret, and then rotate the Login.`
}

function compare(
  state: State,
  user: UserState,
  application: ApplicationState,
  active: UserCredentials,
): Promise<ComparisonResult> {
  const pods = workloadsOf(state, application).flatMap((workload) => workload.pods)
  return state.server.compare({
    oldUsername: user.username,
    oldPassword: user.isRetired ? undefined : user.oldPasswords[0],
    active,
    idleUsernames: distinct(application.accounts.map(({ username }) => username)).filter(
      (name) => name !== active.username,
    ),
    connections: application.connections,
    addresses: distinct(pods.flatMap(({ addresses }) => addresses)),
    dropsAdminPowers: application.intendedDifferences.includes('admin-powers'),
  })
}

function describe(
  { differences, skipped }: ComparisonResult,
  { username, isRetired }: UserState,
  { namespace, login }: ApplicationState,
): Pick<Check, 'findings' | 'notes' | 'skipped'> {
  const unintended = differences.filter(({ isIntended }) => !isIntended)
  const findings = [...Map.groupBy(unintended, ({ topic }) => topic)].map(
    ([topic, own]): VerifyFinding => ({
      id: `${topic}:${namespace}/${login}`,
      message: `The credentials differ: ${summarize(own.map(({ text }) => text))}. Remove the difference on the server, or accept this finding if it is harmless.`,
      username,
    }),
  )
  const intended = differences.filter(({ isIntended }) => isIntended).map(({ text }) => text)
  return {
    findings,
    notes:
      intended.length > 0
        ? [`As planned, the application loses the powers of an admin user: ${intended.join('; ')}.`]
        : [],
    skipped: isRetired ? [] : skipped,
  }
}

const withPeriod = (message: string): string => message.replace(/\.?$/, '.')

export function checkReadiness({ set, users }: State): Check {
  const ofLogins = users
    .flatMap(({ applications }) => applications)
    .flatMap(({ loginObject: login, oldUsername: username }) => {
      const finding = login && findNotReady('Login', login, readyCondition(login))
      return finding ? { ...finding, username } : []
    })
  const ofSet = findNotReady('AccountSet', set, set.status?.conditions?.[0])
  const findings = ofSet ? [ofSet, ...ofLogins] : ofLogins
  return { title: 'The AccountSet and its Logins are ready.', subject: 'clients', findings }
}

function findNotReady(
  kind: string,
  { metadata, status }: AccountSet | Login,
  ready: Pick<LoginCondition, 'status' | 'message' | 'observedGeneration'> | undefined,
): VerifyFinding | undefined {
  if (ready?.status === 'True' && ready.observedGeneration === metadata.generation) return undefined
  const name = fullName(metadata)
  const message = `The ${kind} ${name} is not ready: ${withPeriod(ready?.message ?? 'no controller has seen it')} ${IF_NOT_READY}`
  const isStalled = status?.conditions?.some((each) => each.type === 'Stalled' && each.status === 'True')
  return { id: `not-ready:${name}`, message, isTransient: ready !== undefined && !isStalled }
}
