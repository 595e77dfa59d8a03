/** Reports the limits of the search: its kinds, missing permissions, and Secrets whose consumers it cannot see. */
import { fullName } from '../../../k8s/crds/login.ts'
import type { StoredSecret } from '../../../k8s/objects.ts'
import { dataOf } from '../../../k8s/pods/variables.ts'
import { listReferences } from '../cluster/inputs.ts'
import { collectSecrets, SEARCHED_KINDS } from '../cluster/inventory.ts'
import { containsPassword } from '../evidence/escapes.ts'
import { hasPasswordValue, isCommonPassword, namesUser } from '../evidence/text.ts'
import { listOf } from '../wording.ts'
import type { Check } from './check.ts'
import type { State, UserState } from './state.ts'

/** Run it last, because the other checks can also lack a permission. */
export async function checkSearch(state: State): Promise<Check> {
  const warnings = await findUnmountedSecrets(state)
  const denied = state.inventory.listDenied()
  const message = `A client may have been missed, because you may not ${listOf(denied)}. Run this command with more permissions.`
  return {
    title: `The search covers ${SEARCHED_KINDS.map(({ kind }) => `${kind}s`).join(', ')}, Helm hooks and Secrets. Check other kinds manually.`,
    subject: 'clients',
    findings: denied.length > 0 ? [{ id: 'incomplete-search:cluster', message }] : [],
    warnings,
  }
}

/** Nothing shows whether such a Secret is in use, so it does not stop `finish`. */
async function findUnmountedSecrets({ reader, inventory, users }: State): Promise<readonly string[]> {
  const sought = users.filter(({ retirement, oldPasswords }) => retirement && oldPasswords.length > 0)
  if (sought.length === 0) return []
  const references = [
    ...[...inventory.workloads, ...inventory.pastRuns].flatMap(listReferences),
    ...users.flatMap(({ passwordSources }) => passwordSources),
  ]
  const known = new Set([
    ...references.filter(({ kind }) => kind === 'Secret').map(fullName),
    ...users.flatMap(({ applications }) =>
      applications.map((each) => `${each.namespace}/${each.secretName}`),
    ),
  ])
  function describe(secret: StoredSecret): string | undefined {
    const name = `${secret.metadata.namespace}/${secret.metadata.name}`
    if (known.has(name)) return undefined
    const usernames = sought.filter((user) => hasPasswordOf(user, secret)).map(({ username }) => username)
    if (usernames.length === 0) return undefined
    return `The Secret ${name} has the old password of ${listOf(usernames)}, and no workload mounts it. If an operator or another program reads it, give that client its own credentials, because the revocation locks it out.`
  }
  return inventory.listEverywhere((namespace) => collectSecrets(reader, namespace, describe))
}

/** A common password counts only together with the username. */
function hasPasswordOf({ username, oldPasswords }: UserState, secret: StoredSecret): boolean {
  const lines = Object.entries(dataOf('Secret', secret)).map(([key, value]) => `${key}: ${value}`)
  return oldPasswords.some((password) =>
    isCommonPassword(password, username)
      ? lines.some((line) => namesUser(line, username)) &&
        lines.some((line) => hasPasswordValue(line, password))
      : lines.some((line) => containsPassword(line, password)),
  )
}
