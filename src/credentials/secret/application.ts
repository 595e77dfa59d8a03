/** Identifies the Cozystack application that a HelmRelease belongs to. Only accounts on a platform have one. */
import { filledAt } from '../../core/json.ts'
import { isLabelValue } from '../../k8s/names.ts'
import type { HelmRelease } from '../../k8s/objects.ts'

/** The application behind a HelmRelease. Only three labels link the two. */
export interface Application {
  readonly group: string
  readonly kind: string
  readonly name: string
}

export const APPLICATION_GROUP = 'apps.cozystack.io'
export const GROUP_LABEL = 'apps.cozystack.io/application.group'
export const KIND_LABEL = 'apps.cozystack.io/application.kind'
export const NAME_LABEL = 'apps.cozystack.io/application.name'

/** Reads the application from the labels of a release. Undefined for a release without them, such as a nested one. */
export function readApplication({ metadata }: Pick<HelmRelease, 'metadata'>): Application | undefined {
  const group = filledAt(metadata, 'labels', GROUP_LABEL)
  const kind = filledAt(metadata, 'labels', KIND_LABEL)
  const name = filledAt(metadata, 'labels', NAME_LABEL)
  if (group !== APPLICATION_GROUP || kind === undefined || name === undefined) return undefined
  return { group, kind, name }
}

/** Whether the release is suspended. Flux then skips it, and the engine gets a new password only when it is resumed. */
export const isSuspended = (release: HelmRelease): boolean => release.spec.suspend === true

/** Whether any release can have this kind, which requires it to be a valid label value. */
export const canHaveReleases = (kind: string): boolean => kind !== '' && isLabelValue(kind)
