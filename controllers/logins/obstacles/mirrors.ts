/** Recognizes the annotations and labels that show that another tool copies a Secret to other namespaces. */
import { textAt } from '../../../src/core/json.ts'
import type { Obstacle } from './obstacle.ts'
import type { RotationSetup } from './setup.ts'

/** An annotation or label that shows that a tool copies the Secret. */
interface Mark {
  readonly tool: string
  readonly key: string
  /** Set if `key` is a label rather than an annotation. */
  readonly isLabel?: true
  /** The values with which the tool copies the Secret. */
  readonly value: RegExp
  /** An annotation that must also have a value. */
  readonly requires?: string
}

const REPLICATOR = 'replicator.v1.mittwald.de'
/**
 * Matches a list of names: any text except "" and "false". A tool would take "false" for the name of a namespace or a
 * label, which in practice matches nothing.
 */
const NAMES = /^(?!false$)./is
/** Matches a label selector: any text except "false". An empty selector counts, because it selects every namespace. */
const SELECTOR = /^(?!false$)/i

const MARKS: readonly Mark[] = [
  { tool: 'Reflector', key: 'reflector.v1.k8s.emberstack.com/reflection-allowed', value: /^true$/i },
  { tool: 'kubernetes-replicator', key: `${REPLICATOR}/replicate-to`, value: NAMES },
  { tool: 'kubernetes-replicator', key: `${REPLICATOR}/replicate-to-matching`, value: SELECTOR },
  {
    tool: 'kubernetes-replicator',
    key: `${REPLICATOR}/replication-allowed`,
    value: /^(1|t|true)$/i,
    requires: `${REPLICATOR}/replication-allowed-namespaces`,
  },
  { tool: 'Config Syncer', key: 'kubed.appscode.com/sync', value: SELECTOR },
  { tool: 'Config Syncer', key: 'kubed.appscode.com/sync-contexts', value: NAMES },
  { tool: 'Accurate', key: 'accurate.cybozu.com/propagate', value: /^(create|update)$/ },
  { tool: 'Synator', key: 'synator/sync', value: /^yes$/ },
  // Kyverno adds this label itself, to the source of a rule that clones.
  { tool: 'Kyverno', key: 'generate.kyverno.io/clone-source', isLabel: true, value: SELECTOR },
]

/** Finds out whether another tool copies the Secret. The Login controller sees only the workloads that read the original. */
export function findMirror(setup: RotationSetup): Obstacle | undefined {
  const mark = findMirrorMark(setup)
  if (!mark) return undefined
  const field = mark.isLabel ? 'label' : 'annotation'
  return {
    reason: 'MirroredSecret',
    blocks: true,
    allowsRequest: true,
    message: `Secret ${setup.secretName} has ${mark.tool}'s ${field} ${mark.key}, and a rotation does not restart the pods that read a copy, so it can lock them out`,
    remedy: `give each namespace its own accounts and Login, then stop copying the Secret and remove that ${field}`,
  }
}

/**
 * Returns the first mark that is in effect. A value in `spec.secret` overrides the one on the Secret, because the
 * controller is about to write it there.
 */
function findMirrorMark({ spec, secretMetadata }: RotationSetup): Mark | undefined {
  const lookUp = (field: 'annotations' | 'labels', key: string) =>
    (textAt(spec.secret, field, key) ?? textAt(secretMetadata, field, key))?.trim()
  return MARKS.find(({ key, isLabel, value, requires }) => {
    const text = lookUp(isLabel ? 'labels' : 'annotations', key)
    return text !== undefined && value.test(text) && (!requires || lookUp('annotations', requires))
  })
}
