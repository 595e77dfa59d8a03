/** The platform objects that an Event can refer to. */

import type { Regarding } from '../../credentials/events.ts'
import type { Application } from '../../credentials/secret/application.ts'
import type { HelmRelease } from '../../k8s/objects.ts'
import { RELEASE_KIND } from '../../k8s/resource.ts'

export const regardingApplication = (
  { group, kind, name }: Application,
  release: HelmRelease,
): Regarding => ({
  apiVersion: `${group}/v1alpha1`,
  kind,
  namespace: namespaceOf(release),
  name,
  uid: release.metadata.uid,
})

const namespaceOf = ({ metadata }: HelmRelease): string => metadata.namespace ?? ''

export const regardingRelease = (release: HelmRelease): Regarding => ({
  ...RELEASE_KIND,
  namespace: namespaceOf(release),
  name: release.metadata.name,
  uid: release.metadata.uid,
})
