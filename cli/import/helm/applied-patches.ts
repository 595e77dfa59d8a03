/**
 * Records the applied patches in the release. Helm runs only one post-renderer, and does not record which. Each patch
 * therefore stores itself in an annotation, from which a later import of the same release copies it into its own
 * post-renderer.
 */
import { at, parseJson } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import type { TargetedPatch } from '../deployment/kustomize.ts'
import type { FullRelease } from './releases.ts'

/**
 * The prefix of the annotations. The patch's position follows, because a later patch of a volume must replace an
 * earlier one.
 */
const PREFIX = 'delivery.credentials.cozystack.io/import-patch-'

const STORED = { target: { kind: String, name: String }, body: Object }

export function withAnnotation<T extends TargetedPatch>(patch: T, position: number): T {
  const { target, body } = patch
  const annotations = { [`${PREFIX}${position}`]: JSON.stringify({ target, body }) }
  const metadata = { ...read(Object, at(body, 'metadata')), annotations }
  return { ...patch, body: { ...body, metadata } }
}

/** Returns the patches that earlier imports have stored in the release, in the order in which they were applied. */
export function readAppliedPatches({ manifest, hooks }: FullRelease): readonly TargetedPatch[] {
  const stored = [...manifest.annotations, ...hooks.annotations].filter(([name]) => name.startsWith(PREFIX))
  return [...new Map(stored)]
    .toSorted(([a], [b]) => Number(a.slice(PREFIX.length)) - Number(b.slice(PREFIX.length)))
    .map(([, text]) => read(STORED, parseJson(String(text))))
    .filter(({ target }) => target.kind !== '' && target.name !== '')
}
