/** The settings of a workload, in which it can name a Secret that its pod template does not refer to. */
import { isDnsSubdomain } from '../../../src/k8s/names.ts'
import type { ObjectRef } from '../../../src/k8s/pods/spec.ts'
import type { Lookup } from '../../shared/k8s/pod-variables.ts'
import { type Container, describeInput } from '../cluster/inputs.ts'
import { findNamedObjects, type NamedObject } from './named-objects.ts'

export interface Setting {
  /** The name of the variable, or the key in a ConfigMap. Empty for a file or a command line. */
  readonly name: string
  /** The text of the setting. Never show it, because it may be a password. */
  readonly value: string
  /** The Secret or ConfigMap that holds the value. Undefined if the pod template has the value itself. */
  readonly source: ObjectRef | undefined
  /** Where a person finds it, such as "the ConfigMap web". */
  readonly place: string
}

export interface NamedSecret extends NamedObject {
  readonly setting: Setting
}

const placeOf = ({ kind, name }: ObjectRef): string => `the ${kind} ${name}`

const listSettings = (containers: readonly Container[]): readonly Setting[] =>
  containers.flatMap(({ name, inputs }) =>
    inputs.map((input) => ({
      name: input.type === 'variable' ? input.name : '',
      value: input.value,
      source: input.source,
      place: input.source ? placeOf(input.source) : `${describeInput(input)} of the container ${name}`,
    })),
  )

/**
 * Returns the ConfigMaps that the containers' settings name. A controller often reads its ConfigMap through the API,
 * and gets only the name as a flag.
 */
export const listNamedConfigMaps = (containers: readonly Container[]): readonly ObjectRef[] =>
  listSettings(containers)
    .flatMap(({ name, value }) => findNamedObjects('ConfigMap', value, name))
    .filter(({ name }) => isDnsSubdomain(name))
    .map(({ name }) => ({ kind: 'ConfigMap', name }))

/**
 * Returns the Secrets that the containers' settings name. With `lookup`, it also searches the ConfigMaps that they
 * name.
 */
export function listNamedSecrets(containers: readonly Container[], lookup?: Lookup): readonly NamedSecret[] {
  const inConfigMaps = (lookup ? listNamedConfigMaps(containers) : []).flatMap((source) =>
    Object.entries(lookup?.(source) ?? {}).map(([name, value]) => ({
      name,
      value,
      source,
      place: placeOf(source),
    })),
  )
  return [...listSettings(containers), ...inConfigMaps].flatMap((setting) =>
    findNamedObjects('Secret', setting.value, setting.name).map((secret) => ({ ...secret, setting })),
  )
}
