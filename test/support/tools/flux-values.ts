import { join } from 'node:path'
import { succeed } from '../processes/command.ts'
import { goTools } from './go.ts'

/** The inputs to one HelmRelease's values. */
export interface Composition {
  /** `spec.values`. */
  readonly values: object
  /** `spec.valuesFrom`. */
  readonly valuesFrom: readonly unknown[]
  /** `data` of Secrets in its namespace, by name. */
  readonly secrets: Readonly<Record<string, Readonly<Record<string, string>>>>
}

/** The values that the chart gets, or Flux's error. */
export type Composed = { readonly values: Readonly<Record<string, unknown>> } | { readonly error: string }

/** Composes values with helm-controller's own code, built once into the cache folder. */
export async function fluxValues(compositions: readonly Composition[]): Promise<readonly Composed[]> {
  const folder = await goTools('flux-values')
  return JSON.parse(await succeed(join(folder, 'flux-values'), [], { stdin: JSON.stringify(compositions) }))
}
