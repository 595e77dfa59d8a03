/** The resource kinds that the checks support. */
import { type Json, textAt } from '../../src/core/json.ts'
import type { EngineOperator } from '../../src/engines/engine.ts'
import { OPERATORS } from '../../src/engines/index.ts'
import { WRITER_KINDS } from '../../src/k8s/secret-writers.ts'

type Kinds = Pick<EngineOperator, 'groups' | 'kinds'>

const WRITERS: Kinds = {
  groups: /^(external-secrets\.io|bitnami\.com|isindir\.github\.com)$/,
  kinds: WRITER_KINDS,
}

/** The kinds whose objects can name a Secret. */
export const NEIGHBORS: readonly Kinds[] = [...OPERATORS, WRITERS]

const KNOWN: readonly Kinds[] = [
  ...NEIGHBORS,
  { groups: /^$/, kinds: ['Secret'] },
  { groups: /^((delivery\.)?credentials\.cozystack\.io)?$/, kinds: ['Login', 'AccountSet'] },
  { groups: /^(cozystack\.io)?$/, kinds: ['ApplicationDefinition'] },
]

export const groupOf = (object: Json): string => textAt(object, 'apiVersion')?.split('/').at(-2) ?? ''

const isOneOf = ({ groups, kinds }: Kinds, object: Json): boolean =>
  kinds.some((kind) => kind === object.kind) && groups.test(groupOf(object))

export const findOperator = (object: Json): EngineOperator | undefined =>
  OPERATORS.find((operator) => isOneOf(operator, object))

export const isKnown = (object: Json): boolean => KNOWN.some((known) => isOneOf(known, object))

/** The kind that was meant by another case or a plural. The API server rejects both. */
export function findIntendedKind(object: Json): string | undefined {
  const written = textAt(object, 'kind')?.toLowerCase()
  if (written === undefined || isKnown(object)) return undefined
  const group = groupOf(object)
  return KNOWN.flatMap(({ groups, kinds }) => (groups.test(group) ? kinds : [])).find((kind) =>
    [kind, `${kind}s`].some((spelling) => spelling.toLowerCase() === written),
  )
}
