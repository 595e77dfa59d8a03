/** Finds an admin token that nothing refreshes. The status does not show that while the operator's connection stays open. */

import { read } from '../../src/core/shape.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { age, type ClusterReader } from '../shared/cluster/reader.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { type CheckResult, warning } from './finding.ts'

/**
 * How long an admin Secret may stay unchanged before its token counts as stale. A provider may return the same token
 * until it is about to expire, and writing that changes nothing.
 */
const STALE_HOURS = 2

const WRITES = { managedFields: [{ time: String }] }

export async function checkAdminToken(
  reader: ClusterReader,
  { metadata, spec }: AccountSet,
): Promise<readonly CheckResult[]> {
  const { adminAuth, adminSecret } = spec.server
  if (adminAuth !== 'token') return []
  const { name, namespace } = metadata
  const [secret] = await reader.list('v1/secrets', namespace, {
    isMetadataOnly: true,
    fieldSelector: `metadata.name=${adminSecret}`,
  })
  const times = read(WRITES, secret?.metadata).managedFields.map(({ time }) => time)
  const lastWrite = times.toSorted().at(-1)
  if (!lastWrite || age(lastWrite) < STALE_HOURS * 3_600_000) return []
  return [
    warning(
      'TokenExpired',
      `accountset/${name} in ${namespace}`,
      `its admin token has probably expired, because Secret ${quote(adminSecret)} has not changed since ${lastWrite}`,
      `kubectl -n ${namespace} get cronjobs,jobs # check the one that refreshes the token (docs/databases/admin-user.md)`,
    ),
  ]
}
