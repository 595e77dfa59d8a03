/** Handles the applications that save their password at the first start, and ignore a changed variable afterwards. */

import type { Override } from '../../shared/charts/chart.ts'
import {
  describeOverride,
  findSavingApplication,
  isSwitchedOn,
  type SavingApplication,
} from '../../shared/charts/saved-password.ts'
import { type Container, findVariable, variablesOf } from '../cluster/inputs.ts'
import { readsSecret, titleOf, type Workload } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import type { User } from '../findings.ts'
import type { Application, Exclusion } from '../plan.ts'
import { distinct, listOf } from '../wording.ts'

interface SavingContainer {
  readonly container: Container
  readonly application: SavingApplication
}

const findSavingContainers = ({ containers, podLabels }: Workload): readonly SavingContainer[] =>
  containers.flatMap((container) => {
    const variables = variablesOf(container).map(({ name }) => name)
    const application = findSavingApplication({ image: container.image, variables, labels: podLabels })
    if (!application) return []
    // An init container without the application's variables only uses the image to prepare files.
    const hasVariable = variables.some((name) => application.variables.includes(name.replace(/_FILE$/, '')))
    return container.isInit && !hasVariable ? [] : { container, application }
  })

/**
 * Returns the client's containers that save the password. They all count, because they share the saved file. Empty if
 * only a sidecar has this user's password.
 */
function savingContainersOf({ workload, copies }: Client): readonly SavingContainer[] {
  const all = findSavingContainers(workload)
  const hasCopy = ({ container }: SavingContainer) =>
    copies.some((copy) => copy.container.name === container.name)
  return copies.length === 0 || all.some(hasCopy) ? all : []
}

/**
 * Returns the overrides of a saved password that the client's containers lack. An existing variable that holds the
 * credentials does not count, because it is redirected like any other.
 */
export function findMissingOverrides(client: Client): readonly (SavingContainer & { override: Override })[] {
  return savingContainersOf(client).flatMap(({ container, application }) =>
    application.overrides.flatMap((override) => {
      const existing = findVariable(container, override.name)
      const isSet = existing !== undefined && (!('value' in override) || isSwitchedOn(existing.value))
      return isSet ? [] : { container, application, override }
    }),
  )
}

/** The application whose saved password no patch can replace. */
function findUnmovable(client: Client): SavingApplication | undefined {
  const withoutOverride = savingContainersOf(client).find(
    ({ application }) => application.overrides.length === 0,
  )
  const withOtherSyntax = findMissingOverrides(client).find(
    ({ container, override }) =>
      'sameAs' in override &&
      findVariable(container, override.sameAs)?.value.startsWith(override.prefix) === false,
  )
  return (withoutOverride ?? withOtherSyntax)?.application
}

/**
 * Excludes the clients whose saved password no patch can replace, and returns the others with the exclusions. The
 * password of an ordinary user would be revoked, so all of its clients stay. That of an admin user stays valid, so its
 * other clients can move.
 */
export function setAsideSavingClients(all: readonly Client[], users: readonly User[]) {
  const exclusions: Exclusion[] = []
  for (const [username, own] of Map.groupBy(all, (client) => client.username)) {
    const unmovable = own.filter(findUnmovable)
    const [first] = unmovable
    const application = first && findUnmovable(first)
    if (!application) continue
    const isAdmin = users.some(({ name, isAdministrator }) => name === username && isAdministrator)
    const reason = `${application.title} in ${titleOf(first.workload)} has saved the password of ${username} in ${application.place}, and import knows no setting that replaces it. A new password would lock it out. Make it read the password from a variable, and write its entry manually: see docs/databases/importing-an-existing-database.md#clients-that-import-cannot-move.`
    exclusions.push({ username, clients: isAdmin ? unmovable : own, reason })
  }
  const excluded = new Set(exclusions.flatMap(({ clients }) => clients))
  return { clients: all.filter((client) => !excluded.has(client)), exclusions }
}

export function warnOfSavedPasswords(applications: readonly Application[]): readonly string[] {
  const missing = applications.flatMap(({ clients }) => clients).flatMap(findMissingOverrides)
  return distinct(
    missing.map(
      ({ application: { title, place, overrides } }) =>
        `${title} has saved its credentials in ${place}, so the change also sets ${overrides.map(({ name }) => name).join(' and ')}. If you have edited the database settings there, first make its variables match them.`,
    ),
  )
}

function isInEffect(container: Container, override: Override, secret: string): boolean {
  const variable = findVariable(container, override.name)
  if ('value' in override) return isSwitchedOn(variable?.value ?? '')
  if ('key' in override) return variable?.source?.name === secret
  const original = findVariable(container, override.sameAs)
  return (
    original?.source?.name !== secret || (variable !== undefined && original.value.endsWith(variable.value))
  )
}

const claimsOf = ({ spec }: Workload): readonly string[] =>
  (spec.volumes ?? []).flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [])

/**
 * The workloads that would go on using the saved password, each with a sentence. A workload without any credentials,
 * such as a CronJob, can read the saved ones from the volume of a workload that has `moved`.
 */
export function findSavedPasswordUsers(all: readonly Workload[], moved: readonly Workload[], secret: string) {
  const saving = moved.filter((workload) =>
    findSavingContainers(workload).some(({ container }) => readsSecret([container], secret)),
  )
  const sharesVolume = (workload: Workload) =>
    saving.some(
      (each) =>
        each.namespace === workload.namespace &&
        claimsOf(each).some((claim) => claimsOf(workload).includes(claim)),
    )
  return distinct([...saving, ...all.filter(sharesVolume)]).flatMap((workload) => {
    const problems = findSavingContainers(workload).flatMap(
      ({ container, application: { title, place, overrides } }) => {
        const missing = overrides.filter((override) => !isInEffect(container, override, secret))
        if (overrides.length > 0 && missing.length === 0) return []
        const remedy =
          missing.length > 0
            ? `Set ${listOf(missing.map((each) => describeOverride(each)))}.`
            : 'No setting replaces it.'
        return `${title} in the container ${container.name} of ${titleOf(workload)} uses the password that it has saved in ${place}. ${remedy}`
      },
    )
    return problems.length > 0 ? { workload, message: problems.join(' ') } : []
  })
}
