/** Checks that a setting no longer names an old Secret in its source either. Helm, Flux and Argo CD undo a live edit. */
import { at } from '../../../src/core/json.ts'
import { describeManager, FIELD_MANAGERS, findManager, type Manager } from '../cluster/managers.ts'
import { listNamedSecrets } from '../evidence/settings.ts'
import { findRelease, type Release } from '../helm/releases.ts'
import { distinct, distinctBy } from '../wording.ts'
import type { VerifyFinding } from './check.ts'
import { workloadsOf } from './consumers.ts'
import { listOldUses, type OldSecret, subjectOf, type Use } from './old-secret-uses.ts'
import { readRenderedWorkloads } from './rendered-workloads.ts'
import type { State, UserState } from './state.ts'

export async function findOldSecretsInSources(
  state: State,
  user: UserState,
  secrets: readonly OldSecret[],
): Promise<readonly VerifyFinding[]> {
  const changed = listUsesOfLogins(state, user)
  const workloads = [
    ...user.applications.flatMap((application) => workloadsOf(state, application)),
    ...changed.map(({ workload }) => workload),
  ]
  const releases = distinct(
    workloads.flatMap(({ manager }) => findRelease(state.inventory.releases, manager) ?? []),
  )
  const findings: VerifyFinding[] = []
  for (const release of releases) {
    for (const use of await listRenderedUses(state, release, secrets))
      findings.push(toFinding(use, { tool: 'helm', release }, user))
  }
  for (const use of distinctBy(changed, subjectOf)) {
    const manager = await findBypassedTool(state, use)
    if (manager) findings.push(toFinding(use, manager, user))
  }
  return distinctBy(findings, ({ id }) => id)
}

const listUsesOfLogins = ({ subjects, inventory }: State, { applications }: UserState): readonly Use[] =>
  subjects.flatMap(({ workload, containers }) => {
    const logins = applications.filter(({ namespace }) => namespace === workload.namespace)
    if (logins.length === 0) return []
    return listNamedSecrets(containers, inventory.data.lookupIn(workload.namespace))
      .filter(({ name }) => logins.some(({ secretName }) => secretName === name))
      .map((secret) => ({ ...secret, workload }))
  })

async function listRenderedUses(
  state: State,
  ref: Release,
  secrets: readonly OldSecret[],
): Promise<readonly Use[]> {
  return (await readRenderedWorkloads(state, ref))
    .filter(({ workload }) => !state.topology.isServer(workload))
    .flatMap(({ workload, lookup }) =>
      listOldUses({ workload, containers: workload.containers }, lookup, secrets),
    )
}

/**
 * Returns the GitOps tool that deploys the setting's ConfigMap, if that was edited live. An edit takes the keys that it
 * changes away from the tool's field manager.
 */
async function findBypassedTool(
  { reader }: State,
  { setting: { source }, workload }: Use,
): Promise<Manager | undefined> {
  if (source?.kind !== 'ConfigMap') return undefined
  const { metadata = {}, data = {} } =
    (await reader.get('v1/configmaps', source.name, workload.namespace)) ?? {}
  const manager = findManager(metadata)
  if (manager === undefined || manager.tool === 'helm') return undefined
  const entries =
    metadata.managedFields?.filter((entry) => entry.manager === FIELD_MANAGERS[manager.tool]) ?? []
  const isOwned = (key: string) =>
    entries.some(({ fieldsV1 }) => at(fieldsV1, 'f:data', `f:${key}`) !== undefined)
  return Object.keys(data).every(isOwned) ? undefined : manager
}

function toFinding(use: Use, manager: Manager, { username }: UserState): VerifyFinding {
  return {
    id: `live-patch:${subjectOf(use)}`,
    username,
    message: `The name of the Secret in ${use.setting.place} was changed only in the live object, and ${describeManager(manager)} would undo that. Make the change there.`,
  }
}
