/**
 * Resolves the environment of a container as the kubelet does. `check` and `import` use it to find a workload's
 * credentials. Never print a value, because it may be a password.
 */
import { textAt } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { decodeData } from '../../../src/core/text.ts'
import {
  type ContainerSpec,
  type EnvVar,
  type KeyRef,
  type ObjectRef,
  toText,
} from '../../../src/k8s/pods/spec.ts'

export type Data = Readonly<Record<string, string>>

/** The data of a Secret or a ConfigMap in the pod's namespace. Empty if it is missing or unreadable. */
export type Lookup = (object: ObjectRef) => Data

/** The keys of a Secret or a ConfigMap with their values, as a pod receives them. */
export function dataOf(kind: ObjectRef['kind'], object: unknown): Data {
  const { data, stringData } = read({ data: Object, stringData: Object }, object)
  const textsIn = (map: object) => Object.entries(map).map(([key, value]) => [key, toText(value)] as const)
  if (kind === 'ConfigMap') return Object.fromEntries(textsIn(data))
  const decoded = textsIn(data).map(([key, text]) => [key, decodeData(text) ?? ''])
  return Object.fromEntries([...decoded, ...textsIn(stringData)])
}

export interface Value {
  /** The value as the container sees it. */
  readonly value: string
  /** The value as it is written, before the kubelet expands $(NAME). */
  readonly literal: string
  /** The key of a Secret or a ConfigMap that holds the value. Undefined if the value comes from neither. */
  readonly source?: KeyRef | undefined
  /**
   * Whether the value comes from a Secret or ConfigMap that the pod takes whole. The container may then not use this
   * key at all.
   */
  readonly isFromWholeObject?: boolean
}

export interface Variable extends Value {
  readonly type: 'variable'
  readonly name: string
  /** Whether the container's `env` lists this name more than once. */
  readonly isRepeated?: boolean
}

export type Variables = ReadonlyMap<string, Variable>

/** Matches `$(NAME)`, or `$$`, which stands for one dollar sign that starts no reference. */
const REFERENCE = /\$\$|\$\(([-.\w]+)\)/g

/** The variables that the kubelet puts into this value. */
export const referencesIn = ({ literal, source }: Value): readonly string[] =>
  source ? [] : [...literal.matchAll(REFERENCE)].flatMap(([, name]) => name ?? [])

export const expand = (text: string, variables: Variables): string =>
  text.replace(REFERENCE, (whole, name?: string) =>
    name === undefined ? '$' : (variables.get(name)?.value ?? whole),
  )

/** Resolves the variables of a container. `env` overrides `envFrom`, and $(NAME) stands for an earlier variable. */
export function readVariables({ env, envFrom }: ContainerSpec, lookup: Lookup): Variables {
  const variables = new Map<string, Variable>()
  for (const { object, prefix } of envFrom) {
    for (const [key, value] of Object.entries(lookup(object))) {
      const name = `${prefix}${key}`
      const source = { ...object, key }
      variables.set(name, { type: 'variable', name, value, literal: value, source, isFromWholeObject: true })
    }
  }

  const listed = new Set<string>()
  for (const entry of env) {
    const { name } = entry
    const value = readEnvValue(entry, variables, lookup)
    const isRepeated = listed.has(name)
    listed.add(name)
    if (value === undefined) continue
    variables.delete(name)
    variables.set(name, { type: 'variable', name, isRepeated, ...value })
  }
  return variables
}

/**
 * Resolves one entry of `env`. Returns undefined for an optional key that is missing, which leaves an earlier variable
 * of that name in effect.
 */
function readEnvValue(entry: EnvVar, earlier: Variables, lookup: Lookup): Value | undefined {
  const { name, value, isLiteral, source, optional } = entry
  if (isLiteral) return { value: expand(value, earlier), literal: value }
  const found = source && textAt(lookup({ kind: source.kind, name: source.name }), source.key)
  if (found === undefined && optional) return undefined
  const text = found ?? `$(${name})`
  return { value: text, literal: text, source }
}
