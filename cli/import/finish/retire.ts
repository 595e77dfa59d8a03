/** Revokes one old password and waits for the server to confirm it. Each method can be interrupted and repeated. */

import { capitalize } from '../../../src/core/text.ts'
import { ACCOUNT_SET_API_VERSION } from '../../../src/k8s/crds/account-set.ts'
import { findCondition, LOGIN_API_VERSION, readyCondition } from '../../../src/k8s/crds/login.ts'
import { dataOf } from '../../shared/k8s/pod-variables.ts'
import { createClusterWriter } from '../cluster/writer.ts'
import { ImportError } from '../findings.ts'
import { pathIn } from '../output/commands.ts'
import { LOGINS_FILE } from '../output/manifests.ts'
import { withRetry } from '../verify/checklist.ts'
import { type ApplicationState, hasOldPassword, keptApplicationOf, type UserState } from '../verify/state.ts'
import { editLoginsFile, updateLoginsFile } from './logins-file.ts'
import { createPostponedLogin, type FolderContext, requireSafeToCreate } from './postponed-login.ts'
import { requireSameCluster } from './same-cluster.ts'

interface RetireContext extends FolderContext {
  /** When to stop waiting. */
  readonly deadline: number
}

const POLL_MS = 500

/** Throws if the folder or the AccountSet does not allow the revocation. Call it for every user before the first change. */
export async function requireRetirable(user: UserState, context: FolderContext): Promise<void> {
  const { username, retirement, isRetired, applications } = user
  const { set, server } = context.state
  const kept = keptApplicationOf(applications)
  if (kept) await editLoginsFile(context.folder, kept)
  if (kept && !kept.loginObject) await requireSafeToCreate(context, kept)
  if (isRetired) return

  const isAdminUser =
    username === server.endpoint.username ||
    server.found.users.some(({ name, isAdministrator }) => name === username && isAdministrator)
  if (retirement?.by === 'lock' && isAdminUser)
    throw new ImportError(
      `${username} is an admin user, which this command never locks. Nothing was changed. Change its password manually instead`,
    )
  const account = set.spec.accounts?.find(
    ({ name }) => retirement?.by === 'revoke' && name === retirement.entry,
  )
  if (account && (account.username ?? account.name) !== username)
    throw new ImportError(
      `the entry ${account.name} of the AccountSet is not for ${username}, so nothing was changed. Restore that entry as import wrote it, and apply the folder`,
    )
  if (account)
    await requireSameCluster(context.services, {
      namespace: set.metadata.namespace,
      name: `${set.metadata.name}.${account.name}`,
    })
}

/** Revokes the user's old password in the way that the plan has recorded, if it can. Returns the sentences to print. */
export async function retire(user: UserState, context: RetireContext): Promise<readonly string[]> {
  const { username, retirement, isRetired, applications } = user
  const kept = keptApplicationOf(applications)
  if (!retirement)
    return [
      `${username} is an admin user, so its password was not revoked. Change it yourself, because the application has known it.`,
    ]
  if (retirement.by === 'rotation' && kept) return rotate(user, kept, context)
  if (isRetired) return [`${username} can no longer log in.`]
  if (retirement.by === 'source')
    return [`Nothing needs the old password of ${username}, but it still works. ${retirement.advice}`]
  if (retirement.by === 'revoke') return revoke(username, retirement.entry, context)

  await context.state.server.lock?.(username)
  if (await context.state.server.canLogIn(username))
    throw new ImportError(
      `${username} can still log in, although it was locked at every host. Find out what unlocks it, and run this command again`,
    )
  return [`${username} is locked at every host.`]
}

/**
 * Polls until `findOutstanding` returns undefined, and throws at the deadline. `findOutstanding` returns what is still
 * missing.
 */
async function waitUntil(
  goal: string,
  { services, deadline }: RetireContext,
  findOutstanding: () => Promise<string | undefined>,
) {
  for (
    let outstanding = await findOutstanding();
    outstanding !== undefined;
    outstanding = await findOutstanding()
  ) {
    if (services.now() >= deadline)
      throw new ImportError(
        `timed out while waiting until ${goal}. ${capitalize(outstanding)}. Run this command again to keep waiting`,
      )
    services.progress(`Waiting until ${goal}: ${outstanding}`)
    await services.sleep(POLL_MS)
  }
}

async function revoke(username: string, entry: string, context: RetireContext): Promise<readonly string[]> {
  const { set, server } = context.state
  const { mintonce } = context.services
  if (!set.spec.accounts?.some(({ name }) => name === entry))
    return [
      `The old password of ${username} still works, because the AccountSet has no entry ${entry}. To revoke it, restore that entry in accountset.yaml, apply the folder, and run this command again.`,
    ]

  const credential = { namespace: set.metadata.namespace, name: `${set.metadata.name}.${entry}` }
  const answer = await mintonce.revoke(credential)
  // Another run may have revoked it at the same moment.
  const isRevoked = async () => {
    const read = await mintonce.get(credential)
    return read.ok && read.value.status.password?.origin === 'Revoked'
  }
  if (!answer.ok && !(await isRevoked()))
    throw new ImportError(
      `${credential.namespace}/${credential.name} cannot be revoked: ${withRetry(answer.failure.message)}`,
    )
  await waitUntil(`the operator has locked ${username}`, context, async () => {
    if (!(await server.canLogIn(username))) return undefined
    const read = await mintonce.get(credential)
    return (read.ok && read.value.status.conditions?.[0]?.message) || 'the revocation is pending'
  })
  return [
    `The old password of ${username} is revoked. The server reports that ${username} can no longer log in.`,
  ]
}

async function rotate(
  user: UserState,
  application: ApplicationState,
  context: RetireContext,
): Promise<readonly string[]> {
  const { folder, state, services } = context
  const { namespace, login } = application
  const hasChangedFile = await updateLoginsFile(folder, application)
  if (!user.isRetired) await requestRotation(application, context)

  await waitUntil(`the Login ${namespace}/${login} has rotated`, context, async () => {
    const current = await state.reader.get(`${LOGIN_API_VERSION}/logins`, login, namespace)
    const ready = current && readyCondition(current)
    if (!current || ready?.observedGeneration !== current.metadata.generation)
      return 'the Login controller has not seen it yet'
    if (findCondition(current, 'Stalled')?.status === 'True')
      throw new ImportError(`the Login ${namespace}/${login} is stalled: ${withRetry(ready.message)}`)
    if (ready.status !== 'True') return ready.message
    const set = await state.reader.get(
      `${ACCOUNT_SET_API_VERSION}/accountsets`,
      state.set.metadata.name,
      state.set.metadata.namespace,
    )
    return set && !hasOldPassword(application.accounts, set)
      ? undefined
      : 'the operator still reports the old password'
  })

  // If the rotation was already under way, the search may have taken the new password for an old one.
  const secret = await state.reader.get('v1/secrets', application.secretName, namespace)
  const oldPasswords = user.oldPasswords.filter((each) => each !== dataOf('Secret', secret).password)
  // The open connection has the verifiers from before the rotation.
  const verdicts = await services.withServer(state.target, ({ checkPassword }) =>
    Promise.all(oldPasswords.map((password) => checkPassword({ username: user.username, password }, true))),
  )
  if (verdicts.includes(true))
    throw new ImportError(
      `the Login ${namespace}/${login} has rotated, but the server still accepts the old password of ${user.username}. Stop whatever else sets that password, such as a chart or an operator, and rotate the Login again`,
    )
  return [
    `The Login ${namespace}/${login} has replaced the password of ${user.username}.${verdicts.includes(false) ? ' The server rejects the old one.' : ''}`,
    ...(hasChangedFile
      ? [`${pathIn(folder, LOGINS_FILE)} has changed. If you keep it in Git, commit it.`]
      : []),
  ]
}

async function requestRotation(application: ApplicationState, context: RetireContext): Promise<void> {
  const { namespace, login: name, loginObject, accounts } = application
  if (!loginObject) return createPostponedLogin(context, application)
  const names = accounts.map(({ credential }) => credential)
  // The request differs from each earlier one. Only the cluster has it, so that applying the folder does not undo a later one.
  const request = `import-${loginObject.metadata.generation}`
  return createClusterWriter(context.services.fetch).patch(
    'Login',
    { namespace, name },
    { spec: { credentials: { names }, rotation: { request } } },
  )
}
