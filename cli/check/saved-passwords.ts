/** Finds containers of applications that save their password, and that a rotation would therefore lock out. */

import { type Finding, finding } from '../../src/core/finding.ts'
import { at, type Json } from '../../src/core/json.ts'
import { read } from '../../src/core/shape.ts'
import { type ContainerSpec, isSecret, type KeyRef } from '../../src/k8s/pods/spec.ts'
import type { Override } from '../shared/charts/chart.ts'
import {
  describeOverride,
  findSavingApplication,
  isSwitchedOn,
  type SavingApplication,
} from '../shared/charts/saved-password.ts'
import { type Lookup, readVariables, type Variable } from '../shared/k8s/pod-variables.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'

export interface SavingContainer {
  readonly application: SavingApplication
  readonly container: ContainerSpec
  /** The names of the ConfigMaps that may set the switch which overrides the saved password. */
  readonly configMaps: readonly string[]
}

export function readSavingContainers(
  workload: Json,
  containers: readonly ContainerSpec[],
): readonly SavingContainer[] {
  const labels = read(Object, at(workload, 'metadata', 'labels'))
  return containers.flatMap((container) => {
    const variables = container.env.map(({ name }) => name)
    const application = findSavingApplication({ image: container.image, variables, labels })
    if (!application || container.isInit) return []
    const hasSwitch = application.overrides.some((override) => 'value' in override)
    const sources = [
      ...container.envFrom.map(({ object }) => object),
      ...container.env.map(({ source }) => source),
    ]
    const configMaps = sources.flatMap((object) => (object?.kind === 'ConfigMap' ? object.name : []))
    return { application, container, configMaps: hasSwitch ? configMaps : [] }
  })
}

const mayComeFrom = (secret: string, source: KeyRef | undefined, literal: string): boolean =>
  source ? isSecret(source, secret) : literal.includes('$(')

/** Whether the Login's Secret may supply the database password. False if that is known to come from elsewhere. */
function maySupplyPassword({ application, container }: SavingContainer, secret: string): boolean {
  const direct = container.env.filter(({ name }) => application.variables.includes(name))
  return direct.length === 0 || direct.some(({ source, value }) => mayComeFrom(secret, source, value))
}

function mayBeInEffect(override: Override, variable: Variable | undefined, secret: string): boolean {
  if (!variable) return false
  const { source, value, literal } = variable
  if (!('value' in override)) return mayComeFrom(secret, source, literal)
  // The value of a key that is not in the input is a placeholder too.
  return isSwitchedOn(value) || (source !== undefined && hasPlaceholder(value))
}

/** Describes the problem and its remedy, for a workload that reads the Login's Secret. */
export function describeSavedPassword(
  saving: SavingContainer,
  secret: string,
  lookup: Lookup,
): Finding | undefined {
  if (!maySupplyPassword(saving, secret)) return undefined
  const { title, place, overrides } = saving.application
  const variables = readVariables(saving.container, lookup)
  const missing = overrides.filter(
    (override) => !mayBeInEffect(override, variables.get(override.name), secret),
  )
  if (overrides.length > 0 && missing.length === 0) return undefined
  const remedy =
    missing.length > 0
      ? `set ${missing.map((override) => describeOverride(override)).join(', and ')}`
      : 'do not rotate this Login, because the image has no setting that replaces the saved password'
  return finding(
    'SavedPassword',
    `runs ${title}, which saves its password in ${place} and is locked out by a rotation`,
    `${remedy} (examples/helm-charts/README.md)`,
  )
}
