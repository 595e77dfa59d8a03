/** Warns about an endpoint of Amazon Aurora, or of a Multi-AZ cluster, that leads to another instance at each login. */
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'

/** A reader endpoint or a custom endpoint. In China, the name has `rds` before the region, or ends in `.cn`. */
const BALANCED_ENDPOINT = /\.cluster-(ro|custom)-\w+\.(rds\.[\w-]+|[\w-]+\.rds(-fips)?)\.amazonaws\./i

export const warnOfBalancedEndpoints = ({
  spec: { server },
}: AccountSetManifest): readonly Maybe<Finding>[] => [
  BALANCED_ENDPOINT.test(server.host) &&
    finding(
      'BalancedEndpoint',
      'spec.server.host is a reader endpoint or a custom endpoint, which may not lead to the writer',
      'use the cluster endpoint (docs/databases/managed-services.md#amazon-aurora)',
    ),
  ...server.replicas
    .filter((replica) => BALANCED_ENDPOINT.test(replica))
    .map((replica) =>
      finding(
        'BalancedEndpoint',
        `spec.server.replicas has ${quote(replica)}, which leads to one instance at a time, so sessions on the others would survive a revocation`,
        'list the instance endpoint of every instance instead, including the writer (docs/databases/managed-services.md#amazon-aurora)',
      ),
    ),
]
