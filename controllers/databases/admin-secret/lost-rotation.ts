/**
 * Explains a rejected admin password after a *lost rotation*, in which a failover or a restore has brought back an earlier
 * password. Only `mintonce rotate-admin` tries the earlier passwords.
 */

import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { joinSentences } from '../../core/message.ts'
import type { Endpoint } from '../endpoint.ts'
import { readAdminCredentials } from './credentials.ts'
import { readText } from './decode.ts'
import { previousKeysOf } from './rotation.ts'

/** Adds the remedy to the message for a rejected password, if the Secret has an earlier password of this user. */
export function withLostRotationHint(
  endpoint: Endpoint,
  { metadata, spec }: AccountSet,
  admin: Secret,
): Endpoint {
  if (spec.server.adminAuth === 'token') return endpoint
  const { passwordKeys } = readAdminCredentials(spec.server, admin, Boolean(endpoint.tls.cert))
  if (!passwordKeys.flatMap(previousKeysOf).some((key) => readText(admin, key))) return endpoint
  const hint = `If a failover or a restore has undone a rotation of the admin password, run "mintonce rotate-admin ${metadata.name} -n ${metadata.namespace}" again. It also tries the previous passwords.`
  return { ...endpoint, passwordHint: joinSentences([endpoint.passwordHint, hint]) }
}
