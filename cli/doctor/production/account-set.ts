/** Reports the protections that an AccountSet lacks, in the order in which to add them. */

import { CONFIRM_ADVICE } from '../../../controllers/core/confirmation.ts'
import { clientTlsMode, operatorTlsMode } from '../../../controllers/k8s/client-tls.ts'
import { checksCertificate } from '../../../src/core/client-tls.ts'
import { shortList } from '../../../src/core/lists.ts'
import { isLoopback } from '../../../src/core/loopback.ts'
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import { ENABLE_CLIENT_TLS } from '../account-sets.ts'
import { type CheckResult, error, orOk, skipped, warning } from '../finding.ts'

export function checkHardening(set: AccountSet): readonly CheckResult[] {
  const object = `accountset/${set.metadata.name} in ${set.metadata.namespace}`
  const checks = [checkOperatorTls, checkClientTls, checkAdminUser, checkTtls]
  return orOk(
    `${object}: TLS modes, admin user and TTLs`,
    checks.flatMap((check) => check(set, object) ?? []),
  )
}

function checkOperatorTls({ spec: { server }, status }: AccountSet, object: string): CheckResult | undefined {
  const { host, clientHost } = server
  const mode = operatorTlsMode(server)
  if (checksCertificate(mode)) return undefined
  const problem = `the operator does not verify the server, because spec.server.tls.mode is ${mode}`
  // Where the clients have a proxy as their sidecar, the operator uses a shared one.
  if (isLoopback(host) || (mode === 'disable' && isLoopback(clientHost)))
    return warning(
      'ServerNotVerified',
      object,
      problem,
      'make sure that its host is a proxy that verifies the server',
    )
  const inherited = status?.inheritedClientTLS
  const forClients = inherited
    ? ` Its clients would inherit that mode before they have the CA, so also set spec.server.clientTLS.mode to ${inherited}.`
    : ''
  return error(
    'ServerNotVerified',
    object,
    problem,
    `set spec.server.tls.mode to verify-full. Unless the CA is public, also put it into the key ca.crt of a Secret, and name that in spec.server.tls.caSecret.${forClients} ${CONFIRM_ADVICE}`,
  )
}

function checkClientTls({ spec: { server }, status }: AccountSet, object: string): CheckResult | undefined {
  const { clientTLS, host, clientHost = host } = server
  if (checksCertificate(clientTlsMode(server, status) ?? '')) return undefined
  const why = clientTLS ? `.mode is ${clientTLS.mode}` : ' is not set'
  const problem = `its clients are not told to verify the server, because spec.server.clientTLS${why}`
  if (isLoopback(clientHost))
    return warning(
      'ClientsDoNotVerify',
      object,
      problem,
      'make sure that the proxy on their loopback address verifies the server',
    )
  return error('ClientsDoNotVerify', object, problem, ENABLE_CLIENT_TLS)
}

function checkAdminUser({ status }: AccountSet, object: string): CheckResult | undefined {
  if (status?.adminIsSuperuser === undefined)
    return skipped(
      'StatusMissing',
      object,
      'its status does not say whether the admin user is a superuser',
      'let the operator log in to the server. The operator and its CustomResourceDefinition must have the version of this command',
    )
  if (!status.adminIsSuperuser) return undefined
  return error(
    'AdminIsSuperuser',
    object,
    'its admin user is a superuser or a member of one, so whoever reads the admin Secret or edits the AccountSet controls the whole server',
    'create a least-privilege admin user ("Switching from a superuser" in docs/databases/admin-user.md)',
  )
}

/**
 * Reports the accounts that have no `deliverTo`, `maxTTL` or `notAfter`. It only warns, because an application may get the
 * password without a Login. The schema requires a `maxTTL` of every team.
 */
function checkTtls({ spec: { accounts = [] } }: AccountSet, object: string): CheckResult | undefined {
  const names = accounts
    .filter(({ deliverTo, maxTTL, notAfter }) => !deliverTo && !maxTTL && !notAfter)
    .map(({ name }) => name)
  if (names.length === 0) return undefined
  return warning(
    'NoMaxTtl',
    object,
    `the passwords of these accounts need not expire: ${shortList(names)}`,
    'set maxTTL for each of them that people use, or replace it with a team',
  )
}
