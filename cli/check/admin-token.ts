/** Warns about manifests that don't work with `adminAuth: token`. */

import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'
import { findKeySetByManifest } from './admin-rotation.ts'
import type { Input } from './input.ts'

/** Warns if a manifest of the admin Secret sets the key that holds the token. Only the refreshing CronJob may write it. */
export function warnOfOverwrittenToken(set: AccountSetManifest, input: Input): Maybe<Finding> {
  const { adminAuth, adminSecret } = set.spec.server
  const key = adminAuth === 'token' && findKeySetByManifest(set, input)
  return (
    key &&
    finding(
      'TokenOverwritten',
      `adminAuth is token, but the manifest of Secret ${quote(adminSecret)} has the key ${key}, so applying it overwrites the current token`,
      'remove that key (see docs/databases/admin-user.md)',
    )
  )
}

/**
 * Matches a host that is not Amazon RDS: Azure, Cloud SQL, or an IP address, which is not stable on RDS. Any other name
 * may be an alias of an RDS endpoint.
 */
const NOT_RDS = /(\.database\.azure\.com|\.sql(-psa|-psc)?\.goog|^[\d.]+)\.?(:\d+)?$/i

export function warnOfTokenWithReplicas({ spec: { server } }: AccountSetManifest): Maybe<Finding> {
  return (
    server.adminAuth === 'token' &&
    server.replicas.some((replica) => !NOT_RDS.test(replica)) &&
    finding(
      'TokenWithReplicas',
      'adminAuth is token, and Amazon RDS signs a token for one host, so the operator could not terminate sessions on spec.server.replicas',
      'on RDS, use an admin password (see "Limitations" in docs/databases/admin-user.md)',
    )
  )
}
