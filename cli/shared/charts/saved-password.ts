/** Recognizes the containers of applications that save their database password. */
import type { Chart, Override, SavedPassword } from './chart.ts'
import { CHARTS } from './charts.ts'

export interface SavingApplication extends SavedPassword {
  readonly title: string
}

interface ContainerFacts {
  readonly image: string
  /** The names of its variables. */
  readonly variables: readonly string[]
  /** The labels of its workload or its pod. */
  readonly labels: Readonly<Record<string, unknown>>
}

const repositoryOf = (image: string): string => image.replace(/@.*$/, '').replace(/:[^/]*$/, '')

/**
 * Whether the labels name this chart. By Helm's convention, one label has the chart's name and another has
 * NAME-VERSION.
 */
function isFromChart({ name }: Chart, labels: ContainerFacts['labels']): boolean {
  if (labels['app.kubernetes.io/name'] === name) return true
  const label = labels['helm.sh/chart'] ?? labels.chart
  return (
    typeof label === 'string' && label.startsWith(`${name}-`) && /^v?\d/.test(label.slice(name.length + 1))
  )
}

/**
 * Identifies an application that saves its password, by its image or its chart's label. A mirrored or rebuilt image has
 * another name. The label counts only for a container with one of the application's variables, because other publishers
 * use the same chart names for images that save nothing.
 */
export function findSavingApplication({
  image,
  variables,
  labels,
}: ContainerFacts): SavingApplication | undefined {
  for (const chart of CHARTS) {
    const saved = chart.savedPassword
    if (!saved) continue
    const hasVariable = variables.some((name) => saved.variables.includes(name.replace(/_FILE$/, '')))
    if (saved.image.test(repositoryOf(image)) || (hasVariable && isFromChart(chart, labels)))
      return { ...saved, title: chart.title }
  }
  return undefined
}

/** Whether a value turns a switch on. Bitnami's images accept all of these. */
export const isSwitchedOn = (value: string): boolean => /^(yes|true|1)$/i.test(value)

/** Describes an override as the text that follows "set", such as `NC_dbuser to the username from the Login's Secret`. */
export function describeOverride(override: Override, format = (name: string) => name): string {
  const name = format(override.name)
  if ('value' in override) return `${name} to ${format(override.value)}`
  if ('key' in override) return `${name} to the ${override.key} from the Login's Secret`
  return `${name} to the same value as ${format(override.sameAs)}`
}
