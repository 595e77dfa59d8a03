/**
 * A block keeps one Kubernetes username from minting in any team of a namespace. It is a ConfigMap, which
 * `kubectl revoke --block` creates. Only its name has an effect: the label and the data are for people and reports.
 */
import { sha256Hex } from '#digests'
import { filledAt } from '../../core/json.ts'
import { BLOCK_LABEL } from '../../core/labels.ts'
import { tidy } from '../../core/text.ts'

export { BLOCK_LABEL }

/**
 * Closes the gap between a new block and a mint request that has already checked for it. The plugin waits this long
 * before it lists the passwords to revoke. A faster request has been stored by then, and a slower one checks again.
 */
export const BLOCK_SETTLES_MS = 500

/** The `data` of a block. A ConfigMap that was written manually may lack any key. */
export interface Block {
  /** The full Kubernetes username that is blocked. */
  readonly person?: string | undefined
  /** The Kubernetes username of the author, as they stated it. */
  readonly by?: string | undefined
  /** When the block was created, in RFC 3339. */
  readonly at?: string | undefined
  readonly reason?: string | undefined
}

/** The name of the ConfigMap that blocks a person. It is stored, so it must never change. */
export const nameBlock = (person: string): string => `mintonce-block-${sha256Hex(person).slice(0, 16)}`

/**
 * Reads the `data` of a block, whatever it contains. `person` is unchanged, so that `nameBlock` can show whether the
 * ConfigMap blocks that person at all. The other values are safe to print.
 */
export function readBlock(data: unknown): Block {
  const [by, at, reason] = ['by', 'at', 'reason'].map(
    (key) => tidy(filledAt(data, key) ?? '').trim() || undefined,
  )
  return { person: filledAt(data, 'person'), by, at, reason }
}

export const toBlockConfigMap = (namespace: string, data: Block & { readonly person: string }) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace, name: nameBlock(data.person), labels: { [BLOCK_LABEL]: 'true' } },
  data,
})
