/** Decides whether the values of a known chart change every copy of the password in a release, and nothing else. */
import { posix } from 'node:path'
import type { Chart, Recipe } from '../../shared/charts/chart.ts'
import { CHARTS } from '../../shared/charts/charts.ts'
import { describeInput } from '../cluster/inputs.ts'
import { titleOf } from '../cluster/workloads.ts'
import type { Client } from '../evidence/clients.ts'
import type { Copy } from '../evidence/copies.ts'
import type { FullRelease } from './releases.ts'
import { effectiveValue, hasValue, isEmpty, leavesOf } from './values.ts'

export const findChart = ({ chart }: FullRelease): Chart | undefined =>
  CHARTS.find(({ name }) => name === chart.name)

interface Situation {
  readonly release: FullRelease
  /** The clients in the release, of any user of the server. */
  readonly clients: readonly Client[]
  readonly otherClients: readonly Client[]
}

/** Why the recipe must not be used, as a clause. */
export function findRecipeProblem(recipe: Recipe, situation: Situation): string | undefined {
  return findValuesProblem(recipe, situation.release) ?? findGap(recipe, situation)
}

function findValuesProblem(recipe: Recipe, release: FullRelease): string | undefined {
  const { bundledIf = {}, requiresEmpty = [], credentials } = recipe
  if (Object.entries(bundledIf).some(([path, value]) => effectiveValue(release, path) === value))
    return 'the release runs its own database server'
  // Clearing a value that the chart lacks does no harm.
  if (!leavesOf(credentials('secret')).every(({ path, value }) => value === '' || hasValue(release, path)))
    return 'this chart lacks some of the values that import would set'
  const occupied = requiresEmpty.find((path) => !isEmpty(effectiveValue(release, path)))
  return occupied && `the value ${occupied} is in use`
}

/** The names by which a recipe knows this copy. A file also has that of the _FILE variable that points to it. */
function namesOf({ input, container }: Copy): readonly string[] {
  if (input.type !== 'file') return input.type === 'variable' ? [input.name] : []
  const variables = container.inputs.flatMap((each) =>
    each.type === 'variable' && each.value === input.path ? each.name.replace(/_FILE$/, '') : [],
  )
  return [posix.basename(input.path), ...variables]
}

function findGap({ replaces }: Recipe, { release, clients, otherClients }: Situation): string | undefined {
  if (new Set(clients.map(({ username, workload }) => `${workload.namespace}/${username}`)).size > 1)
    return 'the release needs more than one Login'

  // The chart copies an extra container or variable from the values as it is.
  const texts = leavesOf(release.values).map(({ value }) => String(value))
  const isUsersOwn = ({ input }: Copy) =>
    input.type === 'variable' && texts.some((text) => text.includes(input.name))
  const isReplaced = (copy: Copy) =>
    namesOf(copy).some((name) => replaces.includes(name)) && !isUsersOwn(copy)
  for (const { workload, copies, changes } of clients) {
    if (changes.hasOtherUses) return `${titleOf(workload)} uses the password for something else too`
    if (copies.length === 0) return `import has not found the password in ${titleOf(workload)}`
    const missed = copies.find((copy) => !copy.isDerived && !isReplaced(copy))
    if (missed) return `values would not change ${describeInput(missed.input)} of ${titleOf(workload)}`
  }

  const rendered = release.manifest.overlay(release.namespace, () => ({}))
  const borrower = otherClients.find(
    ({ workload, copies }) =>
      workload.namespace === release.namespace &&
      copies.some(({ input: { source } }) => source && !isEmpty(rendered(source))),
  )
  return borrower && `values could delete the chart's Secret, which ${titleOf(borrower.workload)} also reads`
}
