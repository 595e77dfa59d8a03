/** Checks that the next deployment keeps the change. Helm, Flux and Argo CD undo a patch of the live object. */
import type { V1ObjectMeta } from '@kubernetes/client-node'
import { at } from '../../../src/core/json.ts'
import { LAST_APPLIED } from '../../../src/k8s/objects.ts'
import { findKind, templatePathOf } from '../../../src/k8s/pods/kinds.ts'
import { listSecretReferences, type SecretReference } from '../../../src/k8s/pods/secret-references.ts'
import { isSecret, readPodSpec } from '../../../src/k8s/pods/spec.ts'
import { describeInput } from '../cluster/inputs.ts'
import { describeManager, FIELD_MANAGERS } from '../cluster/managers.ts'
import { isCreatedAnew, readsSecret, titleOf, type Workload } from '../cluster/workloads.ts'
import { findSavedPasswordUsers } from '../deployment/saved-passwords.ts'
import { describeCopy } from '../evidence/copies.ts'
import { toSubject } from '../evidence/search.ts'
import { describeReleaseChange } from '../helm/changed-release.ts'
import { findRelease, type Release, readRelease } from '../helm/releases.ts'
import { distinct, listOf } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import { workloadsOf } from './consumers.ts'
import { findOldCopies, isAffected } from './old-password-copies.ts'
import { readRenderedWorkloads } from './rendered-workloads.ts'
import type { ApplicationState, State, UserState } from './state.ts'

export async function checkSourceOfTruth(
  state: State,
  user: UserState,
  application: ApplicationState,
  reported: ReadonlySet<string>,
): Promise<readonly Check[]> {
  const { username, isRetired } = user
  const toChecks = (
    title: string,
    subject: Check['subject'],
    findings: readonly VerifyFinding[],
  ): readonly Check[] =>
    findings.length > 0 ? [{ title, subject, findings: findings.map((each) => ({ ...each, username })) }] : []
  const changed = isRetired ? [] : await findChangedReleases(state, application)
  const saved = findSavedPasswordUsers(
    state.inventory.workloads,
    workloadsOf(state, application),
    application.secretName,
  ).map(({ workload, message }) => ({ id: `saved-password:${titleOf(workload)}`, message }))
  return [
    ...toChecks('The printed upgrade fits the release.', 'credentials', changed),
    ...toChecks('No application uses a saved password.', 'clients', saved),
    ...(await checkManagers(state, user, application, reported)),
  ]
}

/**
 * Reports the Helm releases that have changed since the import. Only one that is yet to be upgraded with the printed
 * command counts.
 */
async function findChangedReleases(
  state: State,
  application: ApplicationState,
): Promise<readonly VerifyFinding[]> {
  const { reader, inventory, plan } = state
  const findings: VerifyFinding[] = []
  const releaseOf = ({ manager }: Workload) => findRelease(inventory.releases, manager)
  for (const [ref, own] of Map.groupBy(workloadsOf(state, application), releaseOf)) {
    const planned = findRelease(plan.helmRevisions, own[0]?.manager)
    if (!ref || !planned || planned.revision === ref.revision) continue
    const isPending = own.every(
      ({ manager, containers }) =>
        manager?.tool === 'helm' && !manager.flux && !readsSecret(containers, application.secretName),
    )
    const current = isPending && (await readRelease(reader, ref))
    const message = current && describeReleaseChange(await readRelease(reader, planned), current)
    if (message) findings.push({ id: `changed-release:${ref.namespace}/${ref.name}`, message })
  }
  return findings
}

const managersOf = (workloads: readonly Workload[]): readonly string[] =>
  distinct(workloads.flatMap(({ manager }) => (manager ? describeManager(manager) : [])))

/**
 * Checks that the tools that deploy the application's workloads have the change. Empty if nothing records how they are
 * deployed, or if another check reports what is missing.
 */
async function checkManagers(
  state: State,
  user: UserState,
  application: ApplicationState,
  reported: ReadonlySet<string>,
): Promise<readonly Check[]> {
  const workloads = workloadsOf(state, application).filter((workload) => !isCreatedAnew(workload))
  const moved = workloads.filter(({ containers }) => readsSecret(containers, application.secretName))
  const findings: VerifyFinding[] = []
  const warnings: string[] = []

  for (const release of distinct(
    workloads.flatMap(({ manager }) => findRelease(state.inventory.releases, manager) ?? []),
  ))
    findings.push(...(await checkRelease(state, user, application, release, moved)))
  for (const { manager, ...workload } of moved) {
    if (manager?.tool !== 'helm' || findRelease(state.inventory.releases, manager)) continue
    const message = `Helm's record of ${describeManager(manager)} was not found in a Secret, so the change to ${titleOf(workload)} may be only a patch of the live object. Check "helm get manifest" and "helm get hooks", and then accept this finding.`
    findings.push({ id: `unread-release:${titleOf(workload)}`, message })
  }
  for (const workload of moved.filter(({ manager }) => manager?.tool !== 'helm')) {
    if (await isChangeInSource(state, workload, application.secretName)) continue
    if (workload.manager) findings.push(toLivePatchFinding(workload))
    else
      warnings.push(
        `The manifest that was last applied for ${titleOf(workload)} lacks the change. Update it, or the next "kubectl apply" brings the old password back.`,
      )
  }

  const pending = workloadsOf(state, application).filter(
    (each) => reported.has(titleOf(each)) || !readsSecret(each.containers, application.secretName),
  )
  const managers = managersOf(moved).filter((manager) => !managersOf(pending).includes(manager))
  const unmanaged = workloads.filter(({ manager }) => !manager).map(titleOf)
  const unreported = findings.filter(({ id }) => !reported.has(id.replace(/^[^:]*:/, '')))
  if (managers.length + unreported.length + warnings.length === 0) return []
  const title =
    managers.length > 0
      ? `The change is part of ${listOf(managers)}.`
      : `No Helm release or GitOps tool deploys ${unmanaged.length < workloads.length ? listOf(unmanaged) : 'the application'}.`
  return [
    {
      title,
      subject: 'clients',
      findings: unreported.map((finding) => ({ ...finding, username: user.username })),
      warnings,
    },
  ]
}

function toLivePatchFinding(workload: Workload): VerifyFinding {
  const manager = workload.manager ? describeManager(workload.manager) : 'its source'
  const message = `The change to ${titleOf(workload)} is only a patch of the live object, which ${manager} would undo. Make it there.`
  return { id: `live-patch:${titleOf(workload)}`, message }
}

/** The variables and files that come from the Secret. */
const listUses = ({ containers }: Workload, secret: string): readonly string[] =>
  containers.flatMap(({ name, inputs }) =>
    inputs
      .filter(({ source }) => isSecret(source, secret))
      .map((input) => `${name}: ${describeInput(input)}`),
  )

async function checkRelease(
  state: State,
  user: UserState,
  { secretName }: ApplicationState,
  ref: Release,
  moved: readonly Workload[],
): Promise<readonly VerifyFinding[]> {
  const { topology } = state
  return (await readRenderedWorkloads(state, ref)).flatMap(({ workload: rendered }) => {
    const title = titleOf(rendered)
    const live = moved.find((each) => titleOf(each) === title)
    const inRelease = listUses(rendered, secretName)
    if (live && listUses(live, secretName).some((use) => !inRelease.includes(use)))
      return toLivePatchFinding(live)
    const copies =
      isAffected(user, rendered) && !topology.isServer(rendered)
        ? findOldCopies(toSubject(rendered, topology, []), user)
        : []
    if (copies.length === 0) return []
    const where = listOf(distinct(copies.map(describeCopy)))
    const message = `In the Helm release ${ref.namespace}/${ref.name}, ${title} has the old password of ${user.username} in ${where}. Upgrade the release with the change.`
    return { id: `old-password:${title}`, message }
  })
}

/** Whether the workload's source has the change. Also true if nothing shows what the source has. */
async function isChangeInSource({ reader }: State, workload: Workload, secret: string): Promise<boolean> {
  const { kind, name, namespace, manager } = workload
  const known = findKind(kind)
  const resource = known && `${known.apiVersion}/${known.plural}`
  const { metadata } = (resource && (await reader.get<string>(resource, name, namespace))) || {}
  const lastApplied = metadata?.annotations?.[LAST_APPLIED]
  if (lastApplied?.includes(JSON.stringify(secret))) return true
  if (!metadata || !manager || manager.tool === 'helm') return lastApplied === undefined
  return ownsReferences(metadata, FIELD_MANAGERS[manager.tool], workload, secret)
}

/**
 * Whether the tool's field manager owns every reference to the Secret. A patch takes the fields that it changes away
 * from that manager.
 */
function ownsReferences(
  { managedFields = [] }: V1ObjectMeta,
  manager: string,
  { kind, spec }: Workload,
  secret: string,
): boolean {
  const podSpec = [...templatePathOf(kind), 'spec'].map((field) => `f:${field}`)
  const owned = managedFields.filter((entry) => entry.manager === manager).map(({ fieldsV1 }) => fieldsV1)
  return listSecretReferences(readPodSpec(spec))
    .filter((reference) => reference.secret.name === secret)
    .map(toManagedPath)
    .every((path) => owned.some((fields) => at(fields, ...podSpec, ...path) !== undefined))
}

function toManagedPath(reference: SecretReference): readonly string[] {
  const itemOf = (name: string) => `k:${JSON.stringify({ name })}`
  if (reference.via === 'volume') {
    const field = reference.volume.isProjected ? ['f:projected', 'f:sources'] : ['f:secret', 'f:secretName']
    return ['f:volumes', itemOf(reference.volume.name), ...field]
  }
  const { isInit, name } = reference.container
  const container = [isInit ? 'f:initContainers' : 'f:containers', itemOf(name)]
  if (reference.via === 'envFrom') return [...container, 'f:envFrom']
  return [...container, 'f:env', itemOf(reference.variable), 'f:valueFrom', 'f:secretKeyRef']
}
