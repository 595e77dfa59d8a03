/**
 * Decides whether `--leaked` may revoke an account. Being listed in a Login is not enough, because a Login can list any
 * name.
 */

import { CallError } from '../../controllers/k8s/call-error.ts'
import type { Credential } from '../../src/client/client.ts'
import { fullName, isSameName, type Login, type Name } from '../../src/k8s/crds/login.ts'
import type { RotateServices } from './services.ts'

/**
 * How an account relates to a Login:
 *
 * - `owned`: the account names the Login, or still has a password that the Login delivered.
 * - `revoked`: the Login delivered an earlier password, and the account has been revoked since.
 * - `disputed`: the Login reports the current password, but it may belong to the Login that the account names.
 * - `foreign`: none of these.
 */
export type Ownership = 'owned' | 'revoked' | 'disputed' | 'foreign'

/** Lists the active, retiring and delivering passwords in the Login's status, in that order. */
export const recordedPasswords = ({ status }: Login) =>
  [status?.active ?? [], status?.retiring ?? [], status?.delivering ?? []].flat()

export const recordedIds = (login: Login, account: Name): readonly string[] =>
  recordedPasswords(login)
    .filter((password) => isSameName(password, account))
    .map(({ id }) => id)

export async function findOwnership(
  services: RotateServices,
  login: Login,
  account: Credential,
): Promise<Ownership> {
  const { metadata, spec, status } = account
  if (spec.deliverTo === fullName(login.metadata)) return 'owned'
  // With `mintonce deliver --consent rbac`, accounts name no Login, so the status is the only evidence.
  const ids = recordedIds(login, metadata)
  const { origin, id } = status.password
  if (origin === 'Revoked' && ids.length > 0) return 'revoked'
  if (id === undefined || !ids.includes(id)) return 'foreign'
  return (await mayBelongToNamedLogin(services, account)) ? 'disputed' : 'owned'
}

/**
 * Whether the Login that the account names also records its current password. Also true if that Login may exist but
 * cannot be read. One Login's status is no proof, because it repeats an annotation on its Secret, which anyone who can
 * edit that Secret can forge.
 */
async function mayBelongToNamedLogin(
  { logins }: RotateServices,
  { metadata, spec, status }: Credential,
): Promise<boolean> {
  const [namespace, name] = spec.deliverTo?.split('/') ?? []
  if (!namespace || !name) return false
  try {
    return recordedIds(await logins.get({ namespace, name }), metadata).includes(status.password.id ?? '')
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    return error.status !== 404
  }
}
