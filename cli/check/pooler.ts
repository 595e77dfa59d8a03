/** Warns of an AccountSet whose clients would not get past their connection pooler. */
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'

type Server = AccountSetManifest['spec']['server']

const PGBOUNCER = /bouncer|pooler|:6432$/i
const RDS_PROXY = /\.proxy-\w+\.[\w-]+\.rds\.amazonaws\.com(:\d+)?$/i
const MANAGED_HOST = /\.(rds\.amazonaws\.com|postgres\.database\.azure\.com|sql\.goog)\.?$/i

export function warnOfPooler({ spec: { server }, users }: AccountSetManifest): readonly Maybe<Finding>[] {
  const lookupUser = server.poolerAuth.user
  const account = users.find(({ username }) => username === lookupUser)?.account
  return [
    RDS_PROXY.test(server.clientHost) &&
      finding(
        'RdsProxy',
        'spec.server.clientHost is an RDS Proxy, which rejects minted passwords',
        'connect directly, or use PgBouncer (docs/databases/pgbouncer.md)',
      ),
    lookupUser === '' &&
      needsPoolerAuth(server) &&
      finding(
        'NoPoolerAuth',
        'spec.server.clientHost looks like PgBouncer in front of a managed service, where it cannot read new passwords from pg_shadow',
        'set spec.server.poolerAuth (docs/databases/pgbouncer.md)',
      ),
    lookupUser !== '' &&
      server.clientHost === '' &&
      finding(
        'NoClientHost',
        "spec.server.poolerAuth is set, but clients get the server's own address",
        "set spec.server.clientHost to PgBouncer's",
      ),
    account &&
      finding(
        'ManagedLookupUser',
        `account ${account.name} manages PgBouncer's lookup user ${quote(lookupUser)}, so minting or revoking its password would lock PgBouncer out`,
        'remove the account, or use another lookup user',
      ),
  ]
}

/**
 * Whether the clients seem to use a separate PgBouncer in front of a managed service. A self-managed server can give
 * PgBouncer access to pg_shadow. A pooler on the server's own host is the provider's.
 */
function needsPoolerAuth({ engine, host, clientHost }: Server): boolean {
  const isBuiltIn = clientHost.replace(/:\d+$/, '') === host
  return engine === 'postgresql' && MANAGED_HOST.test(host) && PGBOUNCER.test(clientHost) && !isBuiltIn
}
