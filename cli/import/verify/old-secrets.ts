/** Finds the Secrets that have an old password, and the settings that still name one of them. */
import { capitalize } from '../../../src/core/text.ts'
import type { StoredSecret } from '../../../src/k8s/objects.ts'
import { dataOf } from '../../shared/k8s/pod-variables.ts'
import { collectSecrets } from '../cluster/inventory.ts'
import { titleOf } from '../cluster/workloads.ts'
import { containsPassword } from '../evidence/escapes.ts'
import { hasPasswordValue, isCommonPassword, namesUser } from '../evidence/text.ts'
import { changesUsername } from '../plan.ts'
import { distinct, distinctBy, listOf } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import { findOldSecretsInSources } from './named-secret-sources.ts'
import { listOldUses, type OldSecret, subjectOf, type Use } from './old-secret-uses.ts'
import type { State, UserState } from './state.ts'

/**
 * Finds the Secrets that have an old password, once for each user. It skips the Secrets of the import's Logins, which
 * have the old password of a kept user.
 */
export async function findOldSecrets({ reader, inventory, users }: State): Promise<readonly OldSecret[]> {
  const sought = users.filter(({ retirement, oldPasswords }) => retirement && oldPasswords.length > 0)
  if (sought.length === 0) return []
  const found = await inventory.listEverywhere((namespace) =>
    collectSecrets(reader, namespace, (secret) => sought.flatMap((user) => toOldSecret(secret, user) ?? [])),
  )
  const applications = users.flatMap((user) => user.applications)
  return found
    .flat()
    .filter(
      ({ namespace, name }) =>
        !applications.some((each) => each.namespace === namespace && each.secretName === name),
    )
}

/**
 * Lists the keys with the user's old credentials, if the Secret has an old password. A common password counts only
 * together with the username.
 */
function toOldSecret(secret: StoredSecret, user: UserState): OldSecret | undefined {
  const { username, oldPasswords, applications } = user
  const entries = Object.entries(dataOf('Secret', secret)).map(([key, value]) => ({
    key,
    value,
    line: `${key}: ${value}`,
  }))
  const hasUsername = entries.some(({ line }) => namesUser(line, username))
  const withPassword = entries.filter(({ line }) =>
    oldPasswords.some((password) =>
      isCommonPassword(password, username)
        ? hasUsername && hasPasswordValue(line, password)
        : containsPassword(line, password),
    ),
  )
  if (withPassword.length === 0) return undefined
  const isReplaced = applications.every(({ strategy }) => changesUsername(strategy))
  const withUsername = entries.filter(
    ({ key, value }) => isReplaced && /user/i.test(key) && value === username,
  )
  const { namespace = '', name = '' } = secret.metadata
  return { namespace, name, username, keys: [...withPassword, ...withUsername].map(({ key }) => key) }
}

/**
 * Lists the Secrets in which the import found the password. A setting needs the change even if its Secret has been
 * deleted, or the password replaced with a placeholder.
 */
function listRecordedSecrets({ inventory }: State, user: UserState): readonly OldSecret[] {
  return user.passwordSources.flatMap((source) => {
    const { kind, namespace, name, key } = source
    const keys = Object.keys(inventory.data.lookupIn(namespace)(source))
    const isOld = kind === 'Secret' && (keys.length === 0 || keys.includes(key))
    return isOld ? { namespace, name, username: user.username, keys: [key] } : []
  })
}

/** Reports the settings that still name a Secret with the old password. Empty unless there is a finding. */
export async function checkNamedSecrets(
  state: State,
  user: UserState,
  found: readonly OldSecret[],
): Promise<readonly Check[]> {
  if (!user.retirement) return []
  const secrets = [
    ...found.filter(({ username }) => username === user.username),
    ...listRecordedSecrets(state, user),
  ]
  const uses = state.subjects.flatMap((subject) =>
    listOldUses(subject, state.inventory.data.lookupIn(subject.workload.namespace), secrets),
  )
  const usesBySubject = Map.groupBy(uses, subjectOf)
  const inCluster = distinctBy(uses, subjectOf).map((use) =>
    toFinding(use, usesBySubject.get(subjectOf(use)) ?? [], user),
  )
  const isReported = ({ id }: VerifyFinding) => usesBySubject.has(id.replace(/^[^:]*:/, ''))
  const inSources = (await findOldSecretsInSources(state, user, secrets)).filter(
    (finding) => !isReported(finding),
  )
  const findings = [...inCluster, ...inSources]
  const title = `No setting names a Secret with the old password of ${user.username}.`
  return findings.length > 0 ? [{ title, subject: 'clients', findings }] : []
}

function toFinding(
  use: Use,
  all: readonly Use[],
  { username, isRetired, applications }: UserState,
): VerifyFinding {
  const { name, setting, workload } = use
  const readers = listOf(distinct(all.map((each) => titleOf(each.workload))))
  const login = applications.find(({ namespace }) => namespace === workload.namespace)?.secretName
  const replacement = login ? `the Secret ${login}` : 'the Secret of a Login in that namespace'
  return {
    id: `old-password:${subjectOf(use)}`,
    username,
    message: `${capitalize(setting.place)} names the Secret ${name}, which is a source of the ${isRetired ? 'revoked' : 'old'} password of ${username}. ${readers} may read that Secret, or create pods that do. Name ${replacement} there instead, and restart those workloads. If they need only other keys of ${name}, remove the password from it.`,
  }
}
