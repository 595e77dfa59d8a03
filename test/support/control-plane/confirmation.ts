/** Confirms a risky edit of an AccountSet, which deploy/operator/risky-edits.yaml would otherwise deny. */
import { randomUUID } from 'node:crypto'
import { CONFIRM_ANNOTATION } from '../../../controllers/core/confirmation.ts'
import type { Anything } from '../kube.ts'

/** The `metadata` for a merge patch or a manifest. */
export const confirmation = () => ({ annotations: { [CONFIRM_ANNOTATION]: randomUUID() } })

/** For `admin.change`: changes `spec.server`, and confirms that. */
export const changeServer =
  (changes: object) =>
  ({ metadata, spec }: Anything): void => {
    metadata.annotations = { ...metadata.annotations, ...confirmation().annotations }
    Object.assign(spec.server, changes)
  }
