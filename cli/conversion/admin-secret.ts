/**
 * Reads the admin Secret of a release. The Cozystack charts with one Secret per user also show tenants an admin
 * password, in a separate Secret. Whoever knows it can undo a revocation. The job requires that Secret to be hidden,
 * and reports it until it is rotated manually.
 */
import { ok, type Result } from '../../src/core/result.ts'
import type { StoredSecret } from '../../src/k8s/objects.ts'
import type { ReleaseToConvert } from './accounts.ts'
import { rotatedIn } from './rotate/pending.ts'
import type { ConvertServices } from './services.ts'

/**
 * The admin account and the suffix of its Secret's name, by application kind. RabbitMQ generates the username, so its
 * account is named after the Secret.
 */
const ADMINS = new Map([
  ['RabbitMQ', { account: 'default-user', suffix: '-default-user' }],
  ['MongoDB', { account: 'databaseAdmin', suffix: '-credentials' }],
])

interface Admins {
  readonly secrets: readonly StoredSecret[]
  readonly notRotated: readonly string[]
}

const NONE: Admins = { secrets: [], notRotated: [] }

export async function readAdmins(
  { kube }: ConvertServices,
  { application, release, rules }: ReleaseToConvert,
): Promise<Result<Admins>> {
  const admin = ADMINS.get(application.kind)
  if (admin === undefined || !rules.legacy.isPerUser) return ok(NONE)
  const { namespace = '', name } = release.metadata
  const read = await kube.getSecret(namespace, name + admin.suffix)
  if (!read.ok) return read
  if (read.value === undefined) return ok(NONE)
  const isRotated = rotatedIn(read.value).has(admin.account)
  return ok({ secrets: [read.value], notRotated: isRotated ? [] : [admin.account] })
}
